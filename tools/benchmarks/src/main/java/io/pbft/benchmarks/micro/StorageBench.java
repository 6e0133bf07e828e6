package io.pbft.benchmarks.micro;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;

/**
 * Benchmarks storage in the temporary directory. To measure a different disk, pass {@code -jvmArgsAppend
 * -Djava.io.tmpdir=...}.
 */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MICROSECONDS)
public class StorageBench {
    private static final int ENTRY_BYTES = 1_024;
    private static final int GROUP_SIZE = 100;
    private static final int KEYS = 100_000;
    private static final int VALUE_BYTES = 100;
    private static final long BASELINE_FILE_BYTES_MAX = 256L << 20;

    @Param({"10", "1000"})
    int changed;

    private final BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final SplittableRandom random = new SplittableRandom(1);
    private final ByteBuffer baselineBuffer = ByteBuffer.allocateDirect(ENTRY_BYTES);
    private Path directory;
    private SegmentJournal journal;
    private LmdbStateStore store;
    private FileChannel baselineFile;
    private long seq;
    private int pendingWriteCount;

    @Setup
    public void setUp() throws IOException, InterruptedException {
        directory = Files.createTempDirectory("pbft-storage-bench-");
        journal = SegmentJournal.open(directory, callbacks::add, failure -> {
            throw failure;
        });
        journal.load();
        store = LmdbStateStore.open(directory, callbacks::add, failure -> {
            throw failure;
        });
        baselineFile =
                FileChannel.open(directory.resolve("raw"), StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
        for (int key = 0; key < KEYS; key++) {
            put(key);
        }
        checkpoint();
    }

    /** Appends one record and waits until it is durable, which is the cost of a single vote. */
    @Benchmark
    public void journalSynchronised() throws InterruptedException {
        append();
        awaitDurable();
    }

    /**
     * Appends a group of records and waits until all are durable. Divide by {@value #GROUP_SIZE} for the cost per record.
     */
    @Benchmark
    public void journalGroupOfHundred() throws InterruptedException {
        for (int i = 0; i < GROUP_SIZE; i++) {
            append();
        }
        awaitDurable();
    }

    /** Writes a record-sized buffer without fsync, as a baseline that excludes disk latency. */
    @Benchmark
    public int fileNotSynchronised() throws IOException {
        if (baselineFile.position() > BASELINE_FILE_BYTES_MAX) {
            baselineFile.position(0);
        }
        baselineBuffer.clear();
        return baselineFile.write(baselineBuffer);
    }

    /** Changes some of {@value #KEYS} keys and waits for a durable checkpoint. */
    @Benchmark
    public long checkpointOfChangedKeys() throws InterruptedException {
        for (int i = 0; i < changed; i++) {
            put(random.nextInt(KEYS));
        }
        checkpoint();
        return store.durableSeq();
    }

    private void append() {
        seq++;
        JournalEntry entry = new JournalEntry(JournalEntry.Kind.COMMIT, seq, 0, Bytes.wrap(new byte[ENTRY_BYTES]));
        pendingWriteCount++;
        journal.append(() -> List.of(entry), () -> pendingWriteCount--);
        if (seq % 1_000 == 0) {
            journal.truncate(seq - 1);
        }
    }

    /** A single callback may complete several writes. */
    private void awaitDurable() throws InterruptedException {
        while (pendingWriteCount > 0) {
            callbacks.take().run();
        }
    }

    private void put(int key) {
        byte[] value = new byte[VALUE_BYTES];
        random.nextBytes(value);
        store.state().put(Bytes.utf8("user/" + key), Bytes.wrap(value));
    }

    private void checkpoint() throws InterruptedException {
        seq++;
        pendingWriteCount++;
        store.takeCheckpoint(seq, Map.of(), root -> pendingWriteCount--);
        awaitDurable();
        store.markStable(seq, Set.of());
    }

    @TearDown
    public void tearDown() throws IOException {
        baselineFile.close();
        journal.close();
        store.close();
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path path : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }
}
