package io.pbft.replica.ledger.replay;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.durable.TemporaryState;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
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
import java.util.List;
import java.util.function.Consumer;

/** Turns a backup into the state from which a {@link LedgerReplay} continues. */
public final class ReplayBackup {
    private ReplayBackup() {}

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
        write(in, header, (entries, bytes) -> {}, partial);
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
        try (StateStore existing = LmdbStateStore.open(directory, Runnable::run, failure -> {})) {
            return existing.durableSeq();
        }
    }

    /** Stores the entries of a backup in a temporary directory, and rejects the state of a newer release. */
    public static BackupFile.EntrySummary write(
            DataInputStream in, BackupFile.Header header, BackupFile.ProgressListener progress, Path directory)
            throws IOException {
        BackupFile.EntrySummary totals = BackupFile.loadEntries(in, header, progress, directory);
        try (TemporaryState state = new TemporaryState(directory)) {
            state.store().scanDurable(true, Bytes.EMPTY, (key, value) -> {
                SystemEntry.requireKnown(List.of(new StateView.Entry(key, value.get())));
                return true;
            });
        }
        return totals;
    }
}
