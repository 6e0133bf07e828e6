package io.pbft.replica.server;

import io.pbft.checkpoint.io.Directories;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.StateMachine;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.location.LedgerLocation;
import io.pbft.replica.ledger.replay.CompleteReplay;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.server.disk.BackupFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Executes the ledger of embedded replicas again, and compares every outcome and the certified state root, as {@code pbft
 * ledger replay} does for jars. Only {@code pbft ledger verify} checks the signatures of clients. Immutable.
 *
 * <pre>{@code
 * Replay.Result result = Replay.of("my-cluster/replica-0/ledger", genesis).run(new Bank(), workDirectory);
 * }</pre>
 */
public final class Replay {
    private final LedgerSource source;
    private final ClusterConfig genesis;
    private final Optional<Path> backup;

    /**
     * A successful replay.
     *
     * @param entries the number of replayed entries, each of which is a batch of operations
     * @param seq the sequence number of the ledger's head
     * @param stateRoot the root that the replicas certified there, and that the replay has reproduced
     */
    public record Result(long entries, long seq, Digest stateRoot) {}

    /** Reports a replay that could not reproduce the history. */
    public static final class FailedException extends Exception {
        private static final long serialVersionUID = 1L;

        private final boolean mismatch;

        private FailedException(String reason, boolean mismatch, Throwable cause) {
            super("Cannot replay the ledger: " + reason, cause);
            this.mismatch = mismatch;
        }

        /** Returns true if a result differs from the certified one, and false if the inputs did not allow a comparison. */
        public boolean isMismatch() {
            return mismatch;
        }
    }

    private Replay(LedgerSource source, ClusterConfig genesis, Optional<Path> backup) {
        this.source = source;
        this.genesis = genesis;
        this.backup = backup;
    }

    /**
     * Describes a replay from the genesis.
     *
     * @param location a copy of the ledger: a directory such as {@code replica-0/ledger}, or an HTTP URL
     * @param genesis the cluster's first {@code cluster.json}, from a source that you trust
     * @throws IllegalArgumentException if the location is neither a directory nor a URL
     */
    public static Replay of(String location, ClusterConfig genesis) {
        return new Replay(LedgerLocation.open(location), genesis, Optional.empty());
    }

    /** Returns a copy that starts from a backup, for a ledger that began later than its cluster or was pruned. */
    public Replay withBackup(Path file) {
        return new Replay(source, genesis, Optional.of(file));
    }

    /**
     * Replays the ledger up to its newest head. It changes neither the ledger nor the backup.
     *
     * @param machine a new state machine with the layers of the replicas, and every version that was ever active
     * @param workDirectory an existing directory with space for the whole state, which the replay deletes at its end
     * @throws IOException if the ledger or backup cannot be read, or the directory cannot be written
     */
    public Result run(StateMachine machine, Path workDirectory) throws IOException, FailedException {
        Path temporary = Files.createTempDirectory(workDirectory, "pbft-replay-");
        try {
            CompleteReplay replay = new CompleteReplay(source, genesis, temporary.resolve("replay"));
            if (backup.isPresent()) {
                try (InputStream in = Files.newInputStream(backup.get())) {
                    replay.startFrom(in);
                }
            }
            CheckpointCertificate head = replay.head().certificate();
            return new Result(replay.run(machine, entry -> {}), head.seq(), head.state());
        } catch (LedgerReplay.ReplayException e) {
            String reason = e.difference()
                    .map(text -> text + ". Check that the state machine has the layers and versions of the replicas."
                            + LedgerReplay.javaAdvice())
                    .orElseGet(() -> String.valueOf(e.getMessage()).replace("Pass --backup", "Call withBackup"));
            throw new FailedException(reason, e.difference().isPresent(), e);
        } catch (LedgerException e) {
            throw new FailedException("this copy is unusable: " + e.getMessage(), false, e);
        } catch (BackupFile.InvalidBackupException e) {
            throw new FailedException("the backup is unusable, because " + e.getMessage(), false, e);
        } catch (UncheckedIOException e) {
            throw new IOException(e.getMessage(), e);
        } finally {
            Directories.delete(temporary);
        }
    }
}
