package io.pbft.replica.server.runtime;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.replica.host.limits.EmbeddedCode;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.admin.RecentEvents;
import io.pbft.replica.server.config.EmbeddedServices;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.PeerConfigTracker;
import io.pbft.replica.server.config.PeerJars;
import io.pbft.replica.server.disk.ExecutedBatchesFile;
import io.pbft.replica.server.disk.RepairStore;
import io.pbft.replica.server.disk.Storage;
import io.pbft.replica.server.files.EraStore;
import io.pbft.replica.server.net.RemovalDetector;
import io.pbft.replica.server.net.ReplicaIdentity;
import io.pbft.replica.server.net.TransportOutbox;
import io.pbft.replica.server.status.ClusterMonitor;
import io.pbft.replica.server.status.Readiness;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a replica for one era. It starts and stops the storage, the network, the core and the monitoring in the required
 * order. See {@link ReplicaServer}. Thread-safe.
 */
public final class EraServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    private final EraContext context;
    private final EraStorage eraStorage;
    private final EraNetwork network;
    private final EraCore core;
    private final EraMonitoring monitoring;
    private final PrimaryHandover primaryHandover;

    /**
     * Starts the replica.
     *
     * @param before the handoff from the previous era in this process, or null
     * @param next called on one of the server's threads with the next configuration when this era ends
     * @param missed called on one of the server's threads if the peers prove a later era, which is not stored yet
     */
    public EraServer(
            ClusterConfig cluster,
            int id,
            ReplicaFolder folder,
            StateMachine stateMachine,
            ServerOptions options,
            Storage storage,
            @Nullable EraHandoff before,
            Consumer<ClusterConfig> next,
            Consumer<ClusterConfig> missed) {
        JarServices services = JarServices.of(stateMachine);
        this.context = new EraContext(id, cluster, folder, options, services, this::driver);
        this.primaryHandover = new PrimaryHandover(context.inbox);
        EraStore eras = new EraStore(folder);
        try {
            Bytes privateKey = ReplicaIdentity.loadOrPromoteKey(cluster, id, folder);
            Ed25519 scheme = Ed25519.accelerated();
            MissedEraFinder missedEras = context.resources.add(new MissedEraFinder(
                    id, scheme.signer(privateKey).publicKey(), cluster, folder, context.connectedMembers, missed));
            EmbeddedServices.requireAllowed(id, cluster, folder, stateMachine, options.rejoin());
            EraConfiguration configuration = new EraConfiguration(id, cluster, folder, stateMachine, before != null);
            PeerConfigTracker neighbours = configuration.peerConfigs();
            AtomicReference<Map<Integer, PublicKey>> served = new AtomicReference<>(Map.of());
            Verifier verifier = configuration.createVerifier(scheme, served::get);
            Config config = configuration.coreConfig(eras, context.heap);
            // The state store's thread writes to the ledger, so the ledger must be closed after the store.
            OpenResources closedAfterStorage = new OpenResources(id);
            context.resources.<AutoCloseable>add(closedAfterStorage::closeAll);
            this.eraStorage = new EraStorage(id, folder, before, context.inbox, context::halt);
            Recovered recovered = recover(config, verifier, storage, before != null);
            Optional<EraLedger> ledger =
                    openLedger(config, scheme, before != null).map(closedAfterStorage::add);
            Storage.OpenStores disk = eraStorage.openStores();
            PeerJars peerJars = configuration.checkJars(disk.store(), recovered, () -> hasNoCheckpoint(recovered));
            JarVersionCheck jars = new JarVersionCheck(context, eraStorage, services, peerJars);
            ReplyThreads replies = context.resources.add(
                    new ReplyThreads(options.replyThreads(), context.threadNamePrefix(), context::halt));

            PeerConnections peers = new PeerConnections(context, neighbours, jars, missedEras);
            this.network =
                    new EraNetwork(context, privateKey, verifier, served, peers, jars, this::clusterMonitor, before);
            Transport transport = network.transport();
            transport.setRetiredKeyFrames(configuration.proofsByRetiredKey(config));
            adoptStableCheckpoint(recovered);

            TransportOutbox outbox =
                    new TransportOutbox(id, cluster.era().members(), TransportOutbox.Sender.of(transport));
            Consumer<Link> onEnd = proof -> endEra(proof, eras, missedEras, next);
            EraListener listener = new EraListener(
                    context, recovered, eraStorage, network, outbox, jars, primaryHandover, this::monitoring, onEnd);
            EraCore.StartParameters start = new EraCore.StartParameters(
                    config, sealer(scheme, privateKey), services.machine(), disk, recovered);
            this.core = new EraCore(context, start, network, outbox, replies, listener, this::monitoring);
            this.monitoring = new EraMonitoring(context, core.loop(), eraStorage, transport, configuration, verifier);

            jars.checkActiveVersions();
            listener.onVersionsMayHaveChanged();
            network.start(before);
            ledger.ifPresent(open -> open.start(config, recovered));
            core.start();
            monitoring.start(network.admission(), transport.listenAddress());
            missedEras.start(transport, neighbours.greeting());
            context.resources.add(new RemovalDetector(transport, this::shouldProbeForRemoval));
            warnIfServicesAreRefused(stateMachine);
            logStartup(scheme.accelerator().orElse("Bouncy Castle"));
        } catch (RuntimeException | Error e) {
            context.resources.closeAll();
            throw e;
        }
    }

    /** Must follow the storage, whose locks exclude a second process. */
    private Optional<EraLedger> openLedger(Config config, Ed25519 scheme, boolean followsEra) {
        if (!config.parameters().hasLedger()) {
            return Optional.empty();
        }
        if (!followsEra) {
            DiskLedgerFiles.discardFailedWrites(context.directory.ledger());
        }
        EraLedger opened = new EraLedger(
                context, config, scheme, (to, frame) -> network.transport().send(to, Lane.BULK, frame));
        context.ledger = Optional.of(opened.ledger());
        return Optional.of(opened);
    }

    private Recovered recover(Config config, Verifier verifier, Storage storage, boolean followsEra) {
        if (!context.isLearner()) {
            eraStorage.recordMembership();
        }
        Recovered recovered = context.resources.add(eraStorage).recover(config, verifier, storage, context.options);
        // After an era change, this process has already checked the earlier proofs.
        long fromEra = followsEra ? config.era().number() : 1;
        new EraStore(context.directory).correctProofs(recovered.system(), fromEra);
        context.executedBatches = Optional.of(ExecutedBatchesFile.open(context.directory));
        return new RepairStore(context.directory).recover(config, recovered, verifier, context.cluster.clusterId());
    }

    private void adoptStableCheckpoint(Recovered recovered) {
        if (recovered.holdsStable()) {
            eraStorage.setStableCheckpoint(recovered.stable());
        }
    }

    // The parts refer to each other, so the earlier parts get the later parts through these three methods.

    private ReplicaDriver driver() {
        return core.driver();
    }

    private EraMonitoring monitoring() {
        return monitoring;
    }

    private ClusterMonitor clusterMonitor() {
        return monitoring.clusterMonitor();
    }

    private Sealer sealer(Ed25519 scheme, Bytes privateKey) {
        return new Sealer(context.cluster.clusterId(), NodeId.replica(context.id), scheme.signer(privateKey))
                .in(context.cluster.era());
    }

    /** Returns whether the replica has neither recovered nor reached a checkpoint. */
    private boolean hasNoCheckpoint(Recovered recovered) {
        return recovered.stateSeq() == 0 && eraStorage.stableCheckpoint().seq() == 0;
    }

    private boolean shouldProbeForRemoval() {
        return !context.localStatus.isRemoved()
                && !Readiness.hasQuorum(context.cluster.quorum(), context.connectedMembers.size());
    }

    private void endEra(Link proof, EraStore eras, MissedEraFinder missedEras, Consumer<ClusterConfig> next) {
        ClusterConfig following = context.cluster.next(proof);
        if (missedEras.mustSkip(following)) {
            // Peers accept the learner only after that member has left, so their greetings start the search for later
            // eras.
            LOG.info("replica {} skips the eras in which a former member had its ID", context.id);
            return;
        }
        eras.storeEra(proof, following);
        next.accept(following);
    }

    /** Only warns, because the replica may not have executed the change that turns on the confirmation yet. */
    private void warnIfServicesAreRefused(StateMachine stateMachine) {
        if (driver().refusesEmbedded() && EmbeddedCode.existsIn(stateMachine)) {
            LOG.warn(
                    "replica {} refuses calls to its embedded services and unpinned jars until the cluster confirms"
                            + " their outcomes. Unless an administrator has already done so, run:"
                            + " pbft upgrade activate --service pbft-outcomes=2",
                    context.id);
        }
    }

    private void logStartup(String signatures) {
        ReplicaReport report = core.loop().report();
        // A learner's empty state names the jars of the genesis, which the cluster may have replaced.
        if (!context.isLearner()) {
            for (ServiceReport.Entry jar : status().services().missingJars()) {
                LOG.warn(
                        "replica {} lacks the jar with {}. Put it where --service finds it",
                        context.id,
                        jar.describe());
            }
        }
        if (context.cluster.parameters().checkpointInterval() == 1) {
            LOG.warn("a cluster with checkpointInterval=1 cannot be repaired after a bug in a service."
                    + " Choose at least 2");
        }
        context.checkHeap(context.cluster.clients().size());
        if (context.isLearner()) {
            LOG.info(
                    "replica {} is joining on {}: it fetches the state from replicas {} and then starts voting",
                    context.id,
                    listenAddress(),
                    context.cluster.era().members().ids());
            return;
        }
        LOG.info(
                "replica {} serves on {}: view {}, executed up to {}, stable checkpoint {}; signatures by {}",
                context.id,
                listenAddress(),
                Era.text(report.view()),
                report.lastExecuted(),
                report.stableCheckpoint(),
                signatures);
    }

    /** Returns the replica's status, which may be a few hundred milliseconds old. */
    public ReplicaStatus status() {
        return monitoring.status();
    }

    /** Returns the data sources for the admin endpoint. */
    public AdminEndpoint.Sources adminSources() {
        return monitoring.adminSources();
    }

    public RecentEvents recentEvents() {
        return context.recentEvents;
    }

    /** Returns the configuration of this era. */
    public ClusterConfig cluster() {
        return context.cluster;
    }

    /** Returns the address on which the replica accepts connections. */
    public InetSocketAddress listenAddress() {
        return network.transport().listenAddress();
    }

    /**
     * Closes the server like {@link #close}, but hands reusable resources to the next era. Called once, when the era
     * ends.
     *
     * @param base the checkpoint at which the next era starts
     */
    public EraHandoff handOffToNextEra(CheckpointCertificate base) {
        EraHandoff handoff = network.beginHandoff();
        try {
            fillHandoff(handoff, base);
            return handoff;
        } catch (RuntimeException | Error e) {
            close();
            handoff.close();
            throw e;
        }
    }

    private void fillHandoff(EraHandoff handoff, CheckpointCertificate base) {
        boolean ended = core.stopCoreThread();
        if (ended) {
            eraStorage.handOff(handoff, base, driver().report().lastExecuted());
        }
        close();
        for (Signed<Request> request : ended ? driver().pendingRequests() : List.<Signed<Request>>of()) {
            handoff.addUnprocessedFrame(NodeId.client(request.statement().client()), Bytes.wrap(Codec.encode(request)));
        }
        network.drainTo(handoff);
    }

    /** If this replica is the primary, hands over to the next one before the process exits. */
    public void handOverPrimaryRole() {
        if (!context.isLearner() && isConnectedToQuorum()) {
            primaryHandover.run(driver(), this::isConnectedToQuorum);
        }
    }

    private boolean isConnectedToQuorum() {
        return context.connectedMembers.size() >= context.cluster.quorum().quorum();
    }

    /** Shuts the server down gracefully. All its promises are durable when this method returns. Idempotent. */
    @Override
    public void close() {
        core.shutDown(() -> {
            context.resources.closeAll();
            LOG.info("replica {} is closed", context.id);
        });
    }

    /** Returns whether {@link #close} has left the data directory and the port open for a call that is still running. */
    public boolean isClosingLate() {
        return core.isClosingLate();
    }
}
