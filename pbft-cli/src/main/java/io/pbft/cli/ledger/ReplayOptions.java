package io.pbft.cli.ledger;

import io.pbft.audit.ledger.ReplayAudit;
import io.pbft.cli.backup.JournalOptions;
import io.pbft.cli.backup.SuccessorState;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.cli.support.InputFile;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.ledger.replay.ReplayBackup;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.service.Services;
import io.pbft.support.CliException;
import io.pbft.support.jar.ServiceFiles;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The code and the initial state of a replay. */
public final class ReplayOptions {
    @Option(
            names = "--service",
            paramLabel = "JAR|DIR",
            description = "A service jar that the replicas have run, or a directory of pinned jars. Repeatable.")
    private List<Path> jarFiles = List.of();

    @Option(
            names = "--backup",
            paramLabel = "FILE",
            description = "Start from the state in this backup. Needed if the ledger began later than the cluster,"
                    + " if its first bodies were pruned, or to continue after a result that cannot be reproduced.")
    private Optional<Path> backupFile = Optional.empty();

    @Option(
            names = "--predecessor-backup",
            paramLabel = "FILE",
            description = "For a successor: derive the initial state from the backup that its genesis names. Repeat it"
                    + " for the backups that the founders passed as --other-backup.")
    private List<Path> predecessorBackups = List.of();

    @Spec
    private CommandSpec spec;

    /** Opens a replay whose state is in {@code directory}. {@code checkBackup} verifies the header of the backup. */
    public LedgerReplay open(
            LedgerSource source, ClusterConfig genesis, Path directory, Consumer<BackupFile.Header> checkBackup) {
        Services services = ServiceFiles.of(jarFiles).forReplay(BuiltInServices.of(genesis));
        if (!predecessorBackups.isEmpty() && genesis.era().predecessor().isEmpty()) {
            throw CliException.usage("--predecessor-backup: --genesis is not the genesis of a successor");
        }
        if (!predecessorBackups.isEmpty()) {
            List<Path> others = predecessorBackups.subList(1, predecessorBackups.size());
            JournalOptions journal = new JournalOptions().with(others, jarFiles);
            PrintWriter err = spec.commandLine().getErr();
            SuccessorState.install(
                    new SuccessorState.Sources(predecessorBackups.get(0), journal, err), genesis, directory);
        }
        backupFile.map(InputFile::new).ifPresent(file -> {
            try (InputStream in = file.open()) {
                ReplayBackup.load(in, directory, header -> {
                    BackupFile.requireSameCluster(header, genesis);
                    checkBackup.accept(header);
                });
            } catch (BackupFile.InvalidBackupException e) {
                throw CliException.failed("cannot use the backup " + file + ": " + e.getMessage());
            } catch (IOException e) {
                throw file.readError(e);
            }
        });
        return new LedgerReplay(source, genesis, Ed25519.accelerated(), services, directory);
    }

    /** Returns options with the same code that start from a different backup. */
    ReplayOptions startingFrom(Path backup) {
        ReplayOptions copy = new ReplayOptions();
        copy.jarFiles = jarFiles;
        copy.backupFile = Optional.of(backup);
        return copy;
    }

    /** Opens a replay whose backup, if there is one, the ledger's replicas have certified before {@code head}. */
    LedgerReplay openBefore(CheckpointCertificate head, LedgerSource source, ClusterConfig genesis, Path directory) {
        return open(source, genesis, directory, backup -> {
            if (backup.checkpoint().seq() > head.seq()) {
                throw new BackupFile.InvalidBackupException("it is newer than this copy of the ledger");
            }
            ReplayAudit.requireCertified(backup, source, genesis);
        });
    }

    static Path createTemporaryDirectory(Path workDirectory) {
        try {
            return Files.createTempDirectory(workDirectory, "pbft-replay-");
        } catch (IOException e) {
            throw CliException.usage(
                    "--work-dir: cannot write to " + workDirectory + ". Specify an existing, writable directory", e);
        }
    }
}
