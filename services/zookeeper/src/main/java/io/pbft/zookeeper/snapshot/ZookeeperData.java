package io.pbft.zookeeper.snapshot;

import static io.pbft.zookeeper.snapshot.ImportException.hex;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/** Recovers the tree from the files of a ZooKeeper server. The files are only read. */
public final class ZookeeperData {
    private ZookeeperData() {}

    /**
     * Reads a snapshot and replays the transaction logs, which yields every write that the server has logged.
     *
     * @param source the server's {@code dataDir}, or one snapshot in it. If the newest snapshot of a directory is unusable, for
     *     example because the server stopped while writing it, an older snapshot is used
     * @param logDirectory the server's {@code dataLogDir}, if the logs are not stored with the snapshots
     * @param risks receives a message for each log that may be truncated
     */
    public static ImportedTree recover(
            Path source, Optional<Path> logDirectory, Consumer<String> warnings, Consumer<String> risks)
            throws IOException, ImportException {
        List<DataFile> snapshots = Files.isDirectory(source) ? snapshotsIn(source) : List.of(parseSnapshotName(source));
        DataFile newest = snapshots.get(snapshots.size() - 1);
        Path logsIn = logDirectory.orElse(
                Objects.requireNonNull(newest.path().toAbsolutePath().getParent()));
        List<DataFile> logs = DataFile.list(logsIn, DataFile.LOG);
        if (logs.isEmpty()) {
            throw new ImportException("There are no transaction logs in " + logsIn
                    + ", so writes after the snapshot would be lost. Pass ZooKeeper's dataLogDir with --log-dir, or"
                    + " use --snapshot-only if the snapshot was taken after the last write.");
        }
        for (int i = snapshots.size() - 1; ; i--) {
            DataFile snapshot = snapshots.get(i);
            SourceTree tree;
            try {
                tree = SnapshotReader.read(snapshot.path());
            } catch (ImportException e) {
                if (i == 0) {
                    throw e;
                }
                warnings.accept(e.getMessage() + " Trying the previous snapshot.");
                continue;
            }
            // A new leader names its snapshot after the start of its epoch, which is not a transaction.
            long expected = Math.max(tree.newestZxid(), (int) newest.zxid() == 0 ? 0 : newest.zxid());
            LogReplay replay = new LogReplay(tree, snapshot.zxid(), warnings);
            replay.run(logs);
            if (replay.lastZxid() < expected) {
                throw new ImportException("The transaction logs in " + logsIn + " end at " + hex(replay.lastZxid())
                        + ", but the snapshots reach " + hex(expected)
                        + ". Stop ZooKeeper, copy all of its files and retry.");
            }
            replay.truncationRisks().forEach(risks);
            return new ImportedTree(tree, snapshot.path(), replay.replayedCount(), replay.lastZxid(), warnings);
        }
    }

    /**
     * Reads a snapshot without any transaction log.
     *
     * @param source a snapshot with any name, or a directory whose newest snapshot is read
     */
    public static ImportedTree readSnapshot(Path source, Consumer<String> warnings)
            throws IOException, ImportException {
        Path file = source;
        if (Files.isDirectory(source)) {
            List<DataFile> snapshots = snapshotsIn(source);
            file = snapshots.get(snapshots.size() - 1).path();
        }
        SourceTree tree = SnapshotReader.read(file);
        long named = DataFile.parse(file, DataFile.SNAPSHOT).map(DataFile::zxid).orElse(0L);
        return new ImportedTree(tree, file, 0, Math.max(named, tree.newestZxid()), warnings);
    }

    private static List<DataFile> snapshotsIn(Path directory) throws IOException, ImportException {
        List<DataFile> snapshots = DataFile.list(directory, DataFile.SNAPSHOT);
        if (snapshots.isEmpty()) {
            throw new ImportException("There is no snapshot in " + directory + ". Pass ZooKeeper's dataDir.");
        }
        return snapshots;
    }

    private static DataFile parseSnapshotName(Path file) throws ImportException {
        Optional<DataFile> snapshot = DataFile.parse(file, DataFile.SNAPSHOT);
        if (snapshot.isEmpty()) {
            throw new ImportException("The name of " + file
                    + " does not have the form snapshot.ZXID, so the transactions to replay are unknown. Pass"
                    + " ZooKeeper's dataDir, or use --snapshot-only if the snapshot was taken after the last write.");
        }
        return snapshot.get();
    }
}
