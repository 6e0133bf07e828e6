package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.io.IntegrityCheckReader;
import io.pbft.checkpoint.legacy.Format1Salvage;
import io.pbft.checkpoint.lmdb.PageSalvage;
import io.pbft.checkpoint.nodelog.LogSalvage;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.ByteBuffer;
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
 * There is one node per two to eight entries, plus one per large value. At most {@link #nodeCountMax} nodes are indexed.
 *
 * <p>Not thread-safe. The thread that builds the index passes ownership to its user.
 */
final class SalvageIndex implements LogSalvage.Sink, AutoCloseable {
    private static final int LENGTH_BITS = 20;
    private static final int INITIAL_SLOTS = 1 << 10;

    private final Path path;
    private final IntegrityCheckReader file;
    private final LogSalvage logSalvage;
    private final int nodeCountMax;

    /** The offset of the digest bytes used as hash key. It is random, so clients cannot craft colliding values. */
    private final int digestOffset = ThreadLocalRandom.current().nextInt(Digest.SIZE - Long.BYTES);

    private long[] digestKeys = new long[INITIAL_SLOTS];

    /** The packed file offset and length, or 0 for an empty slot. A patch has the length 0. */
    private long[] fileLocations = new long[INITIAL_SLOTS];

    private int nodeCount;

    SalvageIndex(Path path, int nodeCountMax) throws IOException {
        this.path = path;
        this.file = IntegrityCheckReader.openCached(path);
        this.logSalvage = new LogSalvage(file, nodeCountMax);
        this.nodeCountMax = nodeCountMax;
    }

    Path path() {
        return path;
    }

    int nodeCount() {
        return nodeCount;
    }

    boolean isFull() {
        return nodeCount >= nodeCountMax;
    }

    /**
     * Indexes the whole file.
     *
     * @return the number of unreadable pages
     */
    long indexFile(BooleanSupplier stopped) throws IOException {
        BooleanSupplier done = () -> stopped.getAsBoolean() || isFull();
        logSalvage.search(this, done);
        PageSalvage pages = new PageSalvage(file, Format1Salvage.RECORD_BYTES_MAX);
        pages.forEach(new Format1Salvage(this), done);
        return pages.unreadablePageCount();
    }

    @Override
    public void onPatch(Digest digest, long offset) {
        onContent(digest, offset, 0);
    }

    @Override
    public void onContent(Digest digest, long offset, int size) {
        if (isFull()) {
            return;
        }
        if (4L * (nodeCount + 1) > 3L * fileLocations.length) {
            grow();
        }
        nodeCount += put(digestKey(digest), offset << LENGTH_BITS | size) ? 1 : 0;
    }

    private boolean put(long digest, long location) {
        int slot = findSlot(digest);
        boolean isNew = fileLocations[slot] == 0;
        if (isNew) {
            digestKeys[slot] = digest;
            fileLocations[slot] = location;
        }
        return isNew;
    }

    private void grow() {
        long[] digestsBefore = digestKeys;
        long[] locationsBefore = fileLocations;
        digestKeys = new long[2 * digestsBefore.length];
        fileLocations = new long[2 * locationsBefore.length];
        for (int i = 0; i < locationsBefore.length; i++) {
            if (locationsBefore[i] != 0) {
                put(digestsBefore[i], locationsBefore[i]);
            }
        }
    }

    /** Returns the slot that contains the digest, or the empty slot for it. */
    private int findSlot(long digest) {
        int slot = (int) digest & fileLocations.length - 1;
        while (fileLocations[slot] != 0 && digestKeys[slot] != digest) {
            slot = slot + 1 & fileLocations.length - 1;
        }
        return slot;
    }

    private long digestKey(Digest digest) {
        return digest.toBytes().asReadOnlyBuffer().getLong(digestOffset);
    }

    /** Returns a candidate for this digest, which the caller must verify, or null if there is none. */
    @Nullable
    Bytes find(Digest digest) throws IOException {
        long location = fileLocations[findSlot(digestKey(digest))];
        if (location == 0) {
            return null;
        }
        ByteBuffer content = ByteBuffer.allocate((int) (location & (1 << LENGTH_BITS) - 1));
        if (!content.hasRemaining()) {
            return logSalvage.patchedContent(location >>> LENGTH_BITS);
        }
        file.read(location >>> LENGTH_BITS, content);
        return Bytes.wrap(content.array());
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
