package io.pbft.checkpoint.durable;

import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * Measures the store alone under uniform overwrites. Run it manually on Linux as {@code CheckpointBench FOLDER KEYS
 * PUTS CHANGES...}. It creates a missing state, and then writes PUTS values for each checkpoint size in CHANGES. Only
 * the second half is measured, so PUTS should be large enough for cleaning to reach its steady state.
 */
final class CheckpointBench {
    private static final int VALUE_BYTES = 100;
    private static final int READS = 200_000;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final Random random = new Random(7);
    private final int keys;

    private CheckpointBench(int keys) {
        this.keys = keys;
    }

    public static void main(String[] args) throws IOException {
        Path folder = Path.of(args[0], args[1]);
        int keys = Integer.parseInt(args[1]);
        if (!Files.exists(folder.resolve("state"))) {
            Files.createDirectories(folder);
            BulkLoad.load(folder, keys, VALUE_BYTES);
        }
        CheckpointBench bench = new CheckpointBench(keys);
        long started = System.nanoTime();
        try (LmdbStateStore store = BulkLoad.open(folder, bench.callbacks)) {
            ByHandTest.report("%,d keys: opened in %.1f s", keys, (System.nanoTime() - started) / 1e9);
            for (int i = 3; i < args.length; i++) {
                bench.writes(store, Integer.parseInt(args[2]) / 2, Integer.parseInt(args[i]));
            }
            bench.reads(store);
        }
    }

    private void writes(LmdbStateStore store, int puts, int changes) throws IOException {
        write(store, puts, changes);
        long bytes = bytesWritten();
        long cpu = writerCpuNanos();
        int done = write(store, puts, changes);
        ByHandTest.report(
                "%,d changes per checkpoint: %.1f us of writer CPU and %,d bytes per put; file %,d MB",
                changes,
                (writerCpuNanos() - cpu) / 1e3 / done,
                (bytesWritten() - bytes) / done,
                store.fileBytes() / 1_000_000);
    }

    private int write(LmdbStateStore store, int puts, int changes) {
        int done = 0;
        for (; done < puts; done += changes) {
            for (int i = 0; i < changes; i++) {
                store.state().put(BulkLoad.key(random.nextInt(keys)), BulkLoad.value(random, VALUE_BYTES));
            }
            BulkLoad.checkpoint(store, callbacks);
            store.markStable(store.durableSeq(), Set.of());
        }
        return done;
    }

    private void reads(LmdbStateStore store) {
        long started = System.nanoTime();
        for (int i = 0; i < READS; i++) {
            if (store.state().get(BulkLoad.key(random.nextInt(keys))).isEmpty()) {
                throw new IllegalStateException("the state has fewer keys than expected");
            }
        }
        long between = System.nanoTime();
        long scanned = 0;
        while (scanned < READS) {
            scanned += store.state()
                    .scan(Bytes.EMPTY, BulkLoad.key(random.nextInt(keys)), 100)
                    .size();
        }
        ByHandTest.report(
                "a read: %.1f us; an entry of a scan: %.1f us",
                (between - started) / 1e3 / READS, (System.nanoTime() - between) / 1e3 / scanned);
    }

    private static long writerCpuNanos() {
        return Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> thread.getName().equals("pbft-state"))
                .mapToLong(thread -> ManagementFactory.getThreadMXBean().getThreadCpuTime(thread.getId()))
                .sum();
    }

    private static long bytesWritten() throws IOException {
        return Files.readAllLines(Path.of("/proc/self/io")).stream()
                .filter(line -> line.startsWith("wchar: "))
                .mapToLong(line -> Long.parseLong(line.substring("wchar: ".length())))
                .sum();
    }
}
