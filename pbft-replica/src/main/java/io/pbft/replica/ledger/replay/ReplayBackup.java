package io.pbft.replica.ledger.replay;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.disk.BackupFile;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Turns a backup into the state from which a {@link LedgerReplay} continues. */
public final class ReplayBackup {
    private static final long BYTES_PER_CHECKPOINT = 32L << 20;

    /** An estimate of the heap that a buffered entry needs in addition to its bytes, which dominates for small rows. */
    private static final int ENTRY_OVERHEAD_BYTES = 512;

    public static final BiConsumer<State, Map<Bytes, Optional<Bytes>>> NO_EDIT = (state, system) -> {};

    /** Supplies the entries of a state, and fails unless it has verified them all. */
    public interface EntrySource {
        void sendTo(BackupFile.EntrySink sink) throws IOException;
    }

    private final BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final Map<Bytes, Optional<Bytes>> systemEntries = new TreeMap<>();
    private final StateStore store;
    private long bytesSinceCheckpoint;

    private ReplayBackup(Path directory) {
        this.store = LmdbStateStore.open(directory, callbacks::add, failure -> {
            throw failure;
        });
    }

    /**
     * Replaces the state in {@code directory}, unless it is at least as new as the backup. A failure leaves no partial
     * state there.
     *
     * @param check verifies the header before any entry is read
     * @throws BackupFile.InvalidBackupException if the entries do not match the header
     */
    public static void load(InputStream input, Path directory, Consumer<BackupFile.Header> check) throws IOException {
        DataInputStream in = new DataInputStream(new BufferedInputStream(input));
        BackupFile.Header header = BackupFile.readHeader(in);
        check.accept(header);
        long seq = header.checkpoint().seq();
        if (durableSeq(directory) >= seq) {
            return;
        }
        Path partial = directory.resolveSibling(directory.getFileName() + ".new");
        if (Files.exists(partial)) {
            Directories.delete(partial);
        }
        write(sink -> BackupFile.readEntries(in, header, (entries, bytes) -> {}, sink), partial, seq, NO_EDIT);
        deleteState(directory);
        DurableFiles.publish(new ReplicaFolder(partial).state(), new ReplicaFolder(directory).state());
        Directories.delete(partial);
    }

    /** Deletes the state in {@code directory}, but not the other files that an observer stores there. */
    public static void deleteState(Path directory) throws IOException {
        Directories.delete(new ReplicaFolder(directory).state());
    }

    /** Returns the checkpoint of the state in {@code directory}, which no process may be using. */
    public static long durableSeq(Path directory) {
        try (StateStore existing = new ReplayBackup(directory).store) {
            return existing.durableSeq();
        }
    }

    /**
     * Stores the entries of a backup in a new directory as the checkpoint {@code seq}, and returns its root.
     *
     * @param edit may change the application's entries and the system entries, after they have been verified
     */
    public static Digest write(
            EntrySource source, Path directory, long seq, BiConsumer<State, Map<Bytes, Optional<Bytes>>> edit)
            throws IOException {
        ReplayBackup loader = new ReplayBackup(directory);
        try (StateStore store = loader.store) {
            source.sendTo(entry -> loader.add(entry, seq));
            SystemEntry.requireKnown(loader.systemEntries.entrySet().stream()
                    .map(entry ->
                            new StateView.Entry(entry.getKey(), entry.getValue().orElseThrow()))
                    .toList());
            edit.accept(store.state(), loader.systemEntries);
            loader.takeCheckpoint(seq, loader.systemEntries);
            return store.durableRoot();
        }
    }

    private void add(StateEntry entry, long backupSeq) {
        if (entry.system()) {
            systemEntries.put(entry.key(), Optional.of(entry.value()));
            return;
        }
        store.state().put(entry.key(), entry.value());
        bytesSinceCheckpoint +=
                ENTRY_OVERHEAD_BYTES + entry.key().size() + entry.value().size();
        if (bytesSinceCheckpoint >= BYTES_PER_CHECKPOINT && store.durableSeq() + 1 < backupSeq) {
            takeCheckpoint(store.durableSeq() + 1, Map.of());
        }
    }

    private void takeCheckpoint(long seq, Map<Bytes, Optional<Bytes>> system) {
        bytesSinceCheckpoint = 0;
        CompletableFuture<Digest> durable = new CompletableFuture<>();
        store.takeCheckpoint(seq, system, durable::complete);
        try {
            while (!durable.isDone()) {
                callbacks.take().run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException("interrupted while loading the backup");
        }
        store.markStable(seq, Set.of());
    }
}
