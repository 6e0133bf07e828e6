package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.io.CheckedFile;
import io.pbft.checkpoint.lmdb.DamagedPages;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * An index by digest of the tree nodes and large values in a corrupt state file. It covers the last checkpoint, earlier
 * checkpoints, unfinished transfers and leftovers on free pages. The contents are untrusted and can only be found
 * through a digest from the certified tree.
 *
 * <p><b>Memory.</b> Each node needs two longs in a hash table that is at most three quarters full, or 22 to 43 bytes.
 * There is about one node per eight entries, plus one per large value. At most {@link #countMax} nodes are indexed.
 *
 * <p>Not thread-safe. The thread that builds the index passes ownership to its user.
 */
final class SavedNodes implements AutoCloseable {
    /** The maximum value size, plus space for the checksum and a long key with its length. */
    private static final int RECORD_BYTES_MAX = StateTree.VALUE_BYTES_MAX + (8 << 10);

    private static final int LENGTH_BITS = 20;
    private static final int CHECKSUM_BYTES = Integer.BYTES;
    private static final int SLOTS_FIRST = 1 << 10;

    private final Path path;
    private final CheckedFile file;
    private final int countMax;

    /** The offset of the digest bytes used as hash key. It is random, so clients cannot craft colliding values. */
    private final int taken = ThreadLocalRandom.current().nextInt(Digest.SIZE - Long.BYTES);

    private long[] digests = new long[SLOTS_FIRST];

    /** The packed file offset and length, or 0 for an empty slot. */
    private long[] places = new long[SLOTS_FIRST];

    private int count;

    SavedNodes(Path path, int countMax) throws IOException {
        this.path = path;
        this.file = CheckedFile.cached(path);
        this.countMax = countMax;
    }

    Path path() {
        return path;
    }

    int count() {
        return count;
    }

    boolean isFull() {
        return count >= countMax;
    }

    /**
     * Indexes the whole file.
     *
     * @return the number of unreadable pages
     */
    long read(BooleanSupplier stopped) throws IOException {
        DamagedPages pages = new DamagedPages(file, RECORD_BYTES_MAX);
        pages.forEach(this::take, () -> stopped.getAsBoolean() || isFull());
        return pages.pagesUnreadable();
    }

    /** Indexes a record. The form of its key identifies its table; see {@link StateTables}. */
    private void take(ByteBuffer key, ByteBuffer value, long at) {
        Bytes place = LmdbEnvironment.copy(key);
        if (place.startsWith(StateTables.nodeKey(Bytes.EMPTY))) {
            takeNode(place, value, 0, at);
        } else if (!UndoLog.isKey(place)) {
            takeEntry(place, value, 0, at);
        } else if (UndoLog.isNode(place)) {
            takeNode(UndoLog.place(place), value, UndoLog.RECORD_HEAD_BYTES, at);
        } else {
            takeEntry(UndoLog.place(place), value, UndoLog.RECORD_HEAD_BYTES, at);
        }
    }

    private void takeNode(Bytes path, ByteBuffer record, int skipped, long at) {
        if (record.remaining() > skipped) {
            Bytes content = LmdbEnvironment.copy(record.slice(skipped, record.remaining() - skipped));
            put(
                    StateTree.isValuePath(path) ? TreeNode.digestOfValue(content) : Digest.of(content),
                    at + skipped,
                    content);
        }
    }

    /** Indexes only large values, because the tree's leaves contain the small ones. */
    private void takeEntry(Bytes place, ByteBuffer record, int skipped, long at) {
        int header = skipped + CHECKSUM_BYTES;
        if (place.size() > StateTables.PLAIN_KEY_BYTES_MAX && record.remaining() >= header + Short.BYTES) {
            header += Short.BYTES
                    + Short.toUnsignedInt(
                            record.duplicate().order(ByteOrder.BIG_ENDIAN).getShort(header));
        }
        int size = record.remaining() - header;
        if (size > StateTree.INLINE_VALUE_BYTES_MAX && size <= StateTree.VALUE_BYTES_MAX) {
            Bytes value = LmdbEnvironment.copy(record.slice(header, size));
            put(TreeNode.digestOfValue(value), at + header, value);
        }
    }

    private void put(Digest digest, long at, Bytes content) {
        if (isFull()) {
            return;
        }
        if (4L * (count + 1) > 3L * places.length) {
            grow();
        }
        count += put(number(digest), at << LENGTH_BITS | content.size()) ? 1 : 0;
    }

    private boolean put(long digest, long place) {
        int slot = slot(digest);
        boolean isNew = places[slot] == 0;
        if (isNew) {
            digests[slot] = digest;
            places[slot] = place;
        }
        return isNew;
    }

    private void grow() {
        long[] digestsBefore = digests;
        long[] placesBefore = places;
        digests = new long[2 * digestsBefore.length];
        places = new long[2 * placesBefore.length];
        for (int i = 0; i < placesBefore.length; i++) {
            if (placesBefore[i] != 0) {
                put(digestsBefore[i], placesBefore[i]);
            }
        }
    }

    /** Returns the slot that contains the digest, or the empty slot for it. */
    private int slot(long digest) {
        int slot = (int) digest & places.length - 1;
        while (places[slot] != 0 && digests[slot] != digest) {
            slot = slot + 1 & places.length - 1;
        }
        return slot;
    }

    private long number(Digest digest) {
        return digest.toBytes().asReadOnlyBuffer().getLong(taken);
    }

    /** Returns a candidate for this digest, which the caller must verify, or null if there is none. */
    @Nullable
    Bytes find(Digest digest) throws IOException {
        long place = places[slot(number(digest))];
        if (place == 0) {
            return null;
        }
        ByteBuffer content = ByteBuffer.allocate((int) (place & (1 << LENGTH_BITS) - 1));
        file.read(place >>> LENGTH_BITS, content);
        return Bytes.wrap(content.array());
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
