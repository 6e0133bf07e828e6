package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.ledger.VoterLedger;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.PeriodicTask;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a replica's {@link VoterLedger} on its files and on a dedicated thread, for one era. Thread-safe. */
final class EraLedger implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);
    private static final long CLOSE_SECONDS_MAX = 10;

    private final LedgerFiles files;

    /** {@link VoterLedger} queues one head and one refetch at a time, and limits the reads of each reader. */
    private final ScheduledThreadPoolExecutor thread;

    private final VoterLedger ledger;

    /** @param send must not be called before {@link #start}, because the network is created later */
    EraLedger(EraContext context, Config config, SignatureScheme scheme, BiPredicate<NodeId, Bytes> send) {
        this.files = new DiskLedgerFiles(context.directory.ledger());
        this.thread = new ScheduledThreadPoolExecutor(
                1,
                DaemonThreads.factory(context.threadNamePrefix() + "-ledger"),
                new ThreadPoolExecutor.DiscardPolicy());
        ProofFiles proofs = new ProofFiles(context.directory.path());
        this.ledger = new VoterLedger(
                config,
                new VoterLedger.Environment(
                        files,
                        scheme,
                        thread,
                        System::nanoTime,
                        send,
                        era -> readProof(proofs, era),
                        genesis(context),
                        context::halt));
    }

    private static Optional<Link> readProof(ProofFiles proofs, long era) {
        try {
            return proofs.read(era);
        } catch (StorageFailure e) {
            // The peers also have the proof.
            return Optional.empty();
        }
    }

    /** Returns the cluster's first configuration, unless this replica's directory was created from a later one. */
    private static Optional<Bytes> genesis(EraContext context) {
        Path file = context.directory.firstCluster();
        return Optional.of(Files.exists(file) ? ClusterConfig.read(file, new Ed25519()) : context.cluster)
                .filter(first ->
                        first.era().number() == 0 && first.administrators().configuration() <= 1)
                .map(first -> Bytes.utf8(first.toJson()));
    }

    VoterLedger ledger() {
        return ledger;
    }

    void start(Config config, Recovered recovered) {
        ledger.start(config, recovered);
        Runnable tick = new PeriodicTask("the maintenance of the ledger", ledger::tick);
        var unused = thread.scheduleWithFixedDelay(tick, 0, VoterLedger.TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Lets the queued tasks finish, so that the last head is published. Call it after the state store is idle. */
    @Override
    public void close() {
        thread.shutdown();
        try {
            if (!thread.awaitTermination(CLOSE_SECONDS_MAX, TimeUnit.SECONDS)) {
                LOG.warn("the ledger's thread did not stop within {} s", CLOSE_SECONDS_MAX);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            files.close();
        }
    }
}
