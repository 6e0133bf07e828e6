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
 * Nodes of the state's tree and large values in a file that is damaged, by their digests: of the last checkpoint, of those before
 * it, of unfinished transfers, and what is left of them on pages that were free. Nothing of it is trusted: it is found by a
 * digest that the certified tree names, or not at all.
 *
 * <p><b>Memory.</b> Two numbers for each node, in tables that are at most three quarters full: 22 to 43 bytes. There is a
 * node for each eight entries or so, and one for each large value. Beyond {@link #countMax} none is remembered.
 *
 * <p>NOT thread-safe: whoever reads it in hands it over.
 */
final class SavedNodes implements AutoCloseable {
    /** Behind what a value has at most: its checksum, and a long key with its size. */
    private static final int RECORD_BYTES_MAX = StateTree.VALUE_BYTES_MAX + (8 << 10);

    private static final int LENGTH_BITS = 20;
    private static final int CHECKSUM_BYTES = Integer.BYTES;
    private static final int SLOTS_FIRST = 1 << 10;

    private final Path path;
    private final CheckedFile file;
    private final int countMax;

    /**
     * Where in a digest the number is taken from that stands for it here. Nobody knows it who writes values, and could make some
     * that hide others.
     */
    private final int taken = ThreadLocalRandom.current().nextInt(Digest.SIZE - Long.BYTES);

    private long[] digests = new long[SLOTS_FIRST];

    /** Offset and length; 0: nothing is there. */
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
     * Reads the whole file.
     *
     * @return how many pages the disk did not give back
     */
    long read(BooleanSupplier stopped) throws IOException {
        DamagedPages pages = new DamagedPages(file, RECORD_BYTES_MAX);
        pages.forEach(this::take, () -> stopped.getAsBoolean() || isFull());
        return pages.pagesUnreadable();
    }

    /** Which table it is from, its key tells: {@link StateTables}. */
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

    /** Small values stand in the leaves of the tree. */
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

    /** Where it is, or would be. */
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

    /** What may have this digest: that is for the caller to see. Null: nothing here has. */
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
