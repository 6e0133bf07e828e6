package io.pbft.replica.ledger.files;

import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/** Stores a ledger in memory, for the simulator and for tests. Thread-safe. */
public final class MemoryLedgerFiles implements LedgerFiles {
    private static final class Content {
        private byte[] bytes = new byte[0];
        private int size;

        /** The writes since the last sync, each with the bytes that it replaced. */
        private final List<Write> unsynced = new ArrayList<>();

        private int syncedSize;
    }

    private record Write(int offset, Bytes replaced) {}

    private final Map<String, Content> files = new TreeMap<>();

    @Override
    public synchronized Bytes read(String file, long offset, int length) {
        Content content = files.get(file);
        return content == null || offset >= content.size
                ? Bytes.EMPTY
                : Bytes.copyOf(content.bytes, (int) offset, (int) Math.min(content.size, offset + length));
    }

    @Override
    public synchronized long size(String file) {
        Content content = files.get(file);
        return content == null ? 0 : content.size;
    }

    @Override
    public synchronized void write(String file, long offset, Bytes written) {
        Content content = files.computeIfAbsent(file, name -> new Content());
        int end = Math.toIntExact(offset + written.size());
        if (end > content.bytes.length) {
            content.bytes = Arrays.copyOf(content.bytes, Math.max(end, 2 * content.bytes.length));
        }
        content.unsynced.add(new Write((int) offset, Bytes.copyOf(content.bytes, (int) offset, end)));
        written.copyTo(content.bytes, (int) offset);
        content.size = Math.max(content.size, end);
    }

    @Override
    public synchronized void sync(String file) {
        Content content = files.get(file);
        if (content != null) {
            content.unsynced.clear();
            content.syncedSize = content.size;
        }
    }

    @Override
    public synchronized void replace(String file, Bytes content) {
        files.remove(file);
        write(file, 0, content);
        sync(file);
    }

    /** Simulates a power loss. Each unsynced write survives, is lost or is torn, independently of the others. */
    public synchronized void crash(RandomGenerator random) {
        files.forEach((file, content) -> {
            if (content.unsynced.isEmpty()) {
                return;
            }
            for (int i = content.unsynced.size() - 1; i >= 0; i--) {
                Write write = content.unsynced.get(i);
                int size = write.replaced().size();
                int kept = random.nextBoolean() ? size : random.nextBoolean() ? 0 : random.nextInt(size + 1);
                write.replaced().view(kept, size).copyTo(content.bytes, write.offset() + kept);
            }
            content.size = random.nextBoolean() ? content.size : random.nextInt(content.syncedSize, content.size + 1);
            Arrays.fill(content.bytes, content.size, content.bytes.length, (byte) 0);
            sync(file);
        });
    }

    public synchronized List<String> names() {
        return List.copyOf(files.keySet());
    }

    @Override
    public void close() {}

    @Override
    public String toString() {
        return "memory";
    }
}
