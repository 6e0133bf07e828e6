package io.pbft.audit.observer;

import io.pbft.audit.ledger.ReplayAudit;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerDirectory;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Opens an observer on its data directory, which contains the ledger and the state of the replay. */
public final class ObserverDirectory {
    /** Opens a replay whose state is in {@code directory}. {@code checkBackup} verifies the header of its backup, if any. */
    public interface ReplayFactory {
        LedgerReplay open(
                LedgerSource source, ClusterConfig genesis, Path directory, Consumer<BackupFile.Header> checkBackup);
    }

    /** Starts an observer, serves its files, and closes it. */
    public interface Session<T> {
        T run(Observer observer, LedgerFiles files) throws Exception;
    }

    private final Path data;
    private final ClusterConfig genesis;
    private final ReplayFactory replays;

    public ObserverDirectory(Path data, ClusterConfig genesis, ReplayFactory replays) {
        this.data = data;
        this.genesis = genesis;
        this.replays = replays;
    }

    /** Keeps the directory locked until the session ends. Connects to the voters only after the directory has been checked. */
    @SuppressWarnings("try")
    public <T> T run(List<LedgerSource> otherCopies, Supplier<Optional<VoterSources>> connect, Session<T> session)
            throws Exception {
        LedgerFiles files = DiskLedgerFiles.unreadableForOthers(data.resolve("ledger"));
        try (DirectoryLock lock = DirectoryLock.acquire(createDataDirectory(), "the observer's directory");
                LedgerDirectory directory = openLedger(files)) {
            directory.putGenesis(Bytes.utf8(genesis.toJson()));
            requireSameGenesis();
            LedgerReplay replay = openReplay(directory);
            replay.waitForMissingJars();
            Optional<VoterSources> voters = connect.get();
            // The group keeps its access, so that a web server can publish the copy.
            Stream.of("ledger", "replay").map(data::resolve).forEach(Directories::closeToOthers);
            return session.run(new Observer(genesis, data, directory, replay, otherCopies, voters), files);
        }
    }

    /** A new observer cannot verify its backup yet, but it serves a state only if a head certifies it. */
    private LedgerReplay openReplay(LedgerDirectory ledger) {
        Path directory = data.resolve("replay");
        long knownEra = ledger.head().map(HeadFrames::era).orElse(0L);
        return replays.open(ledger.source(), genesis, directory, backup -> {
            Runnable verify = () -> {
                if (backup.cluster().era().number() > knownEra) {
                    throw new BackupFile.InvalidBackupException("the observer has not copied its era yet. Run the"
                            + " observer without --backup until it has, and retry");
                }
                ReplayAudit.requireCertified(backup, ledger.source(), genesis);
            };
            new ReplayProgress(directory).beforeBackup(backup.checkpoint().seq(), verify);
        });
    }

    private LedgerDirectory openLedger(LedgerFiles files) {
        DiskLedgerFiles.discardFailedWrites(data.resolve("ledger"));
        return new LedgerDirectory(files);
    }

    private Path createDataDirectory() {
        try {
            if (!Files.isDirectory(data)) {
                DurableFiles.createDirectories(data.toAbsolutePath().resolveSibling("."));
                DurableFiles.createPrivateDirectory(data);
            }
        } catch (IOException e) {
            throw CliException.usage("--data: cannot create " + data + ". Specify a writable directory", e);
        }
        return data;
    }

    private void requireSameGenesis() {
        Path stored = data.resolve("ledger").resolve(LedgerLayout.GENESIS);
        if (!ClusterConfig.read(stored, new Ed25519()).equals(genesis)) {
            throw CliException.usage(
                    "--genesis differs from " + stored + ". Pass that genesis, or use a new directory as --data");
        }
    }
}
