package io.pbft.replica.transfer;

import io.pbft.crypto.Bytes;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/** A {@link SpoolFile} for simulations and tests. As in a file, only {@link #clear} frees space. Not thread-safe. */
public final class MemorySpoolFile implements SpoolFile {
    private final Deque<Bytes> records = new ArrayDeque<>();
    private final long bytesMax;
    private long bytes;

    public MemorySpoolFile(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    @Override
    public boolean tryAppend(Bytes record) {
        bytes += record.size();
        return bytes <= bytesMax && records.add(record);
    }

    @Override
    public Optional<Bytes> poll() {
        return Optional.ofNullable(records.poll());
    }

    @Override
    public void clear() {
        records.clear();
        bytes = 0;
    }
}
