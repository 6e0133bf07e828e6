package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Learners;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.DriverListener;
import io.pbft.replica.OperationFailure;
import io.pbft.replica.Outbox;
import io.pbft.replica.ReplicaDriver;
import io.pbft.replica.Stage;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.engine.Learner;
import io.pbft.replica.core.engine.Replica;
import io.pbft.replica.server.Corruption;
import io.pbft.replica.server.KeptEras;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.admin.RecentEvents;
import io.pbft.replica.server.admin.ServerMetrics;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.PeerConfigTracker;
import io.pbft.replica.server.config.PeerJars;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.server.disk.CertifiedCheckpoint;
import io.pbft.replica.server.disk.EvidenceFolder;
import io.pbft.replica.server.disk.OwnVotes;
import io.pbft.replica.server.disk.Storage;
import io.pbft.replica.server.doctor.ClusterPicture;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.net.ConnectionFlow;
import io.pbft.replica.server.net.Counters;
import io.pbft.replica.server.net.EarlyFrames;
import io.pbft.replica.server.net.FollowFrame;
import io.pbft.replica.server.net.Inbox;
import io.pbft.replica.server.net.RemovalWatch;
import io.pbft.replica.server.net.ReplicaIdentity;
import io.pbft.replica.server.net.TransportOutbox;
import io.pbft.replica.server.net.VerifierPool;
import io.pbft.replica.server.net.VoteQuota;
import io.pbft.replica.server.status.ClusterWatch;
import io.pbft.replica.server.status.HaltCause;
import io.pbft.replica.server.status.OwnStatus;
import io.pbft.replica.server.status.Readiness;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.Inbound;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a replica for one era, by wiring storage, network and threads to a driver. See {@link ReplicaServer}.
 * Thread-safe.
 */
public final class EraServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    private static final long CLOSE_MILLIS_MAX = 10_000;

    private final int id;
    private final ClusterConfig cluster;

    /** Whether the replica is a {@link Learner} instead of a member. */
    private final boolean learns;

    private final Consumer<ClusterConfig> next;
    private final KeptEras eras;
    private final MissedEras missedEras;
    private final ReplicaFolder folder;
    private final String name;
    private final Quorum quorum;
    private final String signatures;
    private final ServerOptions options;
    private final Counters counters = new Counters();
    private final Admission admission = new Admission();
    private final EarlyFrames early;
    private final RecentEvents recentEvents = new RecentEvents();
    private final Frames frames = new Frames();
    private final Inbox inbox = new Inbox();
    private final HandOver handOver = new HandOver(inbox);
    private final ConcurrentSkipListSet<Integer> connected = new ConcurrentSkipListSet<>();
    private final OwnStatus ownStatus;
    private final PeerConfigTracker neighbours;
    private final PeerJars peerJars;
    private final JarServices jars;
    private final Map<NodeId, Bytes> greetings = new ConcurrentHashMap<>();
    private final EvidenceFolder evidence;
    private final Journal journal;
    private final EraStorage eraStorage;
    private final TransportOutbox outbox;
    private final Transport transport;
    private final VerifierPool verifiers;
    private final ReplyThread replies;
    private final ReplicaDriver driver;
    private final CoreLoop loop;
    private final CoreThread coreThread;
    private final TransferLog transfers;
    private final ServerMetrics metrics;
    private final ClusterWatch watch;
    private final AdminEndpoint.Sources sources;

    /** The open resources, in the reverse order of opening, which is the order in which they are closed. */
    private final Deque<AutoCloseable> opened = new ArrayDeque<>();

    /** The client keys, if the replicated state defines them. */
    private volatile Map<Integer, PublicKey> served = Map.of();

    /** The last stable checkpoint whose state this replica has. */
    private volatile CheckpointCertificate stable = CheckpointCertificate.GENESIS;

    /** Whether the state determines the version of every service in the jars, which then remains true. */
    private boolean versionsDetermined;

    private volatile boolean closing;

    /** Whether the connections are handed to the next era instead of being closed. */
    private volatile boolean leaves;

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
        this.id = id;
        this.cluster = cluster;
        this.learns = !cluster.era().members().has(id);
        this.ownStatus = new OwnStatus(id, cluster, counters, connected);
        this.next = next;
        this.eras = new KeptEras(folder);
        this.missedEras = opened(new MissedEras(id, cluster, folder, connected, missed));
        this.early = new EarlyFrames(cluster.era().number());
        this.folder = folder;
        this.name = "pbft-replica-" + id;
        this.options = options;
        this.jars = JarServices.of(stateMachine);
        this.quorum = cluster.quorum();
        this.evidence = new EvidenceFolder(folder.evidence());
        try {
            Bytes privateKey = ReplicaIdentity.privateKey(cluster, id, folder);
            Ed25519 scheme = Ed25519.accelerated();
            this.signatures = scheme.accelerator().orElse("Bouncy Castle");
            EraConfiguration configuration = new EraConfiguration(id, cluster, folder, stateMachine, before != null);
            this.neighbours = configuration.peers();
            Verifier verifier = configuration.verifier(scheme, () -> served);
            Config config = configuration.coreConfig(eras);
            this.eraStorage = new EraStorage(id, folder, before, inbox, this::failed);
            if (!learns) {
                eraStorage.recordMembership();
            }
            Recovered recovered = opened(eraStorage).recover(config, verifier, storage, options);
            Storage.Opened disk = eraStorage.disk();
            this.peerJars = configuration.adoptJars(disk.store().state(), recovered, () -> isEmpty(recovered));
            this.journal = disk.journal();
            this.replies = opened(new ReplyThread(name + "-replies", this::failed));
            this.verifiers = opened(verifierPool(verifier));
            this.transport = connections(
                    before,
                    ReplicaIdentity.transport(cluster, NodeId.replica(id), folder, privateKey, options)
                            .withGreeting(neighbours.greeting()));
            transport.tellFormer(configuration.removalProofs(config));
            OwnVotes ownVotes = remember(recovered);
            this.outbox = new TransportOutbox(id, cluster.era().members(), TransportOutbox.Sender.of(transport));
            Sealer sealer = sealer(scheme, privateKey);
            Corruption.Parts parts = parts(config, sealer, recovered, ownVotes);
            this.driver = driver(config, parts, recovered, seams(sealer, disk, stateMachine, parts.outbox()));
            this.loop = coreLoop(ownVotes, cluster.parameters().tickMillis());
            this.metrics = opened(metrics(disk.journal()));
            this.watch = opened(new ClusterWatch(id, cluster, transport::send, this::status, folder.path()));
            watch.report(driver::settings);
            this.sources = sources(cluster, watch, metrics);
            this.transfers = new TransferLog(id);
            this.coreThread = coreThread();
            receive(before);
            coreThread.start();
            metrics.register(admission, inbox, driver::settings);
            metrics.add(cluster, id, watch);
            startWatching();
            announce();
        } catch (RuntimeException | Error e) {
            closeOpened();
            throw e;
        }
    }

    private void receive(@Nullable EraHandoff before) {
        checkJarVersions();
        if (before == null) {
            transport.start();
        } else {
            before.greetings().forEach(frames::compareJars);
            before.end(frames, (from, frame) -> verifiers.submit(from, frame, ConnectionFlow.NONE));
        }
    }

    /** Reads the state, so it runs on the core's thread or before that thread starts. */
    private void checkJarVersions() {
        if (versionsDetermined) {
            return;
        }
        List<ServiceBuild> undetermined =
                jars.undetermined(eraStorage.disk().store().state());
        versionsDetermined = undetermined.isEmpty();
        ReplicaReport report = driver.report();
        // The checkpoint of a rejoining replica may precede an activation.
        boolean current = report.lastExecuted() > 0 && report.status() != ReplicaReport.Status.REJOINING;
        peerJars.stateChanged(undetermined, current).ifPresent(this::jarsConflict);
    }

    private void jarsConflict(String reason) {
        failed(new ConfigException("--service", "", reason));
    }

    private Sealer sealer(Ed25519 scheme, Bytes privateKey) {
        return new Sealer(cluster.clusterId(), NodeId.replica(id), scheme.signer(privateKey)).in(cluster.era());
    }

    /** Returns whether the replica has neither recovered nor reached a checkpoint. */
    private boolean isEmpty(Recovered recovered) {
        return recovered.stateSeq() == 0 && stable.seq() == 0;
    }

    private void startWatching() {
        watch.start(transport.listenAddress());
        missedEras.start(transport, neighbours.greeting());
        opened(new RemovalWatch(
                transport, () -> !ownStatus.isRemoved() && !Readiness.hasQuorum(quorum, connected.size())));
    }

    private Transport connections(@Nullable EraHandoff before, TransportConfig config) {
        Transport made = before == null ? new Transport(config, frames) : before.transport();
        opened.push(() -> {
            if (!leaves) {
                made.close();
            }
        });
        if (before != null) {
            served = before.served();
            made.goOn(config);
        }
        return made;
    }

    /** Restores the stable checkpoint and the votes of an earlier process. */
    private OwnVotes remember(Recovered found) {
        if (found.holdsStable()) {
            stable = found.stable();
        }
        return new OwnVotes(id, found);
    }

    private Corruption.Parts parts(Config config, Sealer sealer, Recovered found, OwnVotes ownVotes) {
        if (learns) {
            return new Corruption.Parts(new Learner(config, found), new LearnerOutbox(remembering(ownVotes), folder));
        }
        Corruption.Parts honest = new Corruption.Parts(new Replica(config, found), remembering(ownVotes));
        return options.corruption()
                .map(corruption -> corruption.corrupt(config, sealer, found, honest))
                .orElse(honest);
    }

    private AdminEndpoint.Sources sources(ClusterConfig cluster, ClusterWatch others, ServerMetrics numbers) {
        return new AdminEndpoint.Sources(
                this::status,
                numbers::scrape,
                others::news,
                () -> ClusterPicture.of(id, cluster, others.sightings()),
                this::checkpoint,
                () -> numbers.latencyTotals().set("events", recentEvents.toJson()));
    }

    /** Requests a checkpoint, because a backup must include everything executed so far, even on an idle cluster. */
    private CertifiedCheckpoint checkpoint() {
        long executed = loop.report().lastExecuted();
        inbox.execute(() -> driver.handle(new Input.CheckpointAwaited(executed)));
        return CertifiedCheckpoint.of(executed, stable);
    }

    private VerifierPool verifierPool(Verifier verifier) {
        return new VerifierPool(
                options.verifierThreads(),
                verifier,
                this::isSpent,
                new VoteQuota(cluster.parameters().window(), System::nanoTime),
                admission,
                inbox,
                counters,
                early,
                this::failed,
                name);
    }

    private boolean isSpent(Message message) {
        return driver.spentVotes().has(message);
    }

    private ReplicaDriver.Seams seams(Sealer sealer, Storage.Opened disk, StateMachine application, Outbox out) {
        return new ReplicaDriver.Seams(
                sealer, disk.journal(), disk.store(), application, out, new Listener(), this::reply);
    }

    private ReplicaDriver driver(Config config, Corruption.Parts parts, Recovered found, ReplicaDriver.Seams seams) {
        FetchTurns turns = opened(FetchTurns.ofThisProcess(options.ownProcess() ? Compilers::giveWay : () -> {}));
        return new ReplicaDriver(config, parts.core(), found.reserved(), seams, turns);
    }

    private CoreLoop coreLoop(OwnVotes ownVotes, int tickMillis) {
        return new CoreLoop(
                driver,
                guard(ownVotes),
                inbox,
                admission,
                client -> watch.nuisances().greedy(client),
                tickMillis,
                System::nanoTime,
                System::currentTimeMillis);
    }

    private ServerMetrics metrics(Journal disk) {
        return new ServerMetrics(loop::report, loop::transfer, counters, transport::stats, disk, eraStorage::status);
    }

    private Consumer<Message> guard(OwnVotes ownVotes) {
        // A replica that is made Byzantine for a test may send votes that it did not record.
        boolean lies = options.corruption().filter(Corruption::lies).isPresent();
        return message -> {
            metrics.stages().arrives(message);
            if (!lies) {
                ownVotes.check(message);
            }
        };
    }

    private Outbox remembering(OwnVotes ownVotes) {
        return new NotingOutbox(outbox, ownVotes, message -> metrics.leaves(message, System.nanoTime()));
    }

    private void announce() {
        ReplicaReport report = loop.report();
        if (learns) {
            LOG.info(
                    "replica {} is joining on {}: it fetches the state from replicas {} and then starts voting",
                    id,
                    transport.listenAddress(),
                    cluster.era().members().ids());
            return;
        }
        LOG.info(
                "replica {} serves on {}: view {}, executed up to {}, stable checkpoint {}; signatures by {}",
                id,
                transport.listenAddress(),
                Era.text(report.view()),
                report.lastExecuted(),
                report.stableCheckpoint(),
                signatures);
    }

    /** Returns the replica's status, which may be a few hundred milliseconds old. */
    public ReplicaStatus status() {
        return ownStatus.of(loop.report(), loop.transfer(), eraStorage.status(), neighbours.differences());
    }

    /** Returns the data sources for the admin endpoint. */
    public AdminEndpoint.Sources sources() {
        return sources;
    }

    public RecentEvents recentEvents() {
        return recentEvents;
    }

    /** Returns the configuration of this era. */
    public ClusterConfig cluster() {
        return cluster;
    }

    /** Returns the address on which the replica accepts connections. */
    public InetSocketAddress listenAddress() {
        return transport.listenAddress();
    }

    /**
     * Closes the server like {@link #close}, but hands reusable resources to the next era. Called once, when the era
     * ends.
     *
     * @param base the checkpoint at which the next era starts
     */
    public EraHandoff leave(CheckpointCertificate base) {
        leaves = true;
        EraHandoff crossing = new EraHandoff(transport, served, greetings).begin();
        try {
            leaveTo(crossing, base);
            return crossing;
        } catch (RuntimeException | Error e) {
            close();
            crossing.close();
            throw e;
        }
    }

    private void leaveTo(EraHandoff crossing, CheckpointCertificate base) {
        boolean ended = coreThread.stop(CLOSE_MILLIS_MAX);
        if (ended) {
            eraStorage.handOff(crossing, base, driver.report().lastExecuted());
        }
        close();
        for (Signed<Request> request : ended ? driver.waiting() : List.<Signed<Request>>of()) {
            crossing.add(NodeId.client(request.statement().client()), Bytes.wrap(Codec.encode(request)));
        }
        // Preserve each sender's order by draining the oldest queues first.
        early.drain(crossing::add);
        for (Inbox.Arrival arrival = inbox.next(); arrival != null; arrival = inbox.next()) {
            admission.release(arrival.from(), arrival.bytes());
            crossing.add(arrival.from(), arrival.frame());
        }
        verifiers.drain(crossing::add);
        admission.end();
    }

    /** If this replica is the primary, hands over to the next one before the process exits. */
    public void handOver() {
        if (!learns && connected.size() >= quorum.quorum()) {
            handOver.run(driver, () -> connected.size() >= quorum.quorum());
        }
    }

    /** Shuts the server down gracefully. All its promises are durable when this method returns. Idempotent. */
    @Override
    public void close() {
        synchronized (opened) {
            if (closing) {
                return;
            }
            closing = true;
        }
        outbox.stop();
        if (coreThread.stop(CLOSE_MILLIS_MAX)) {
            guarded(driver::rest);
        }
        closeOpened();
        LOG.info("replica {} is closed", id);
    }

    private CoreThread coreThread() {
        CoreThread.Work work = new CoreThread.Work() {
            private boolean begun;

            @Override
            public boolean turn(boolean mayWait) {
                if (!begun) {
                    begun = true;
                    guarded(EraServer.this::begin);
                }
                guarded(mayWait ? loop::waitAndPass : loop::pass);
                guarded(() -> transfers.log(loop.transfer(), System.nanoTime()));
                return !closing && !driver.halted();
            }

            @Override
            public long untilNextNanos() {
                return loop.untilTickNanos();
            }
        };
        return options.verifierThreads() == 0
                ? CoreThread.shared(transport.executor(), inbox, work)
                : CoreThread.own(name + "-core", work);
    }

    private void begin() {
        // The core needs the current time before its first message, to validate the timestamp of the first proposal.
        driver.handle(new Input.Tick(System.currentTimeMillis()));
        outbox.others().forEach(other -> driver.handle(new Input.Absent(other.index())));
    }

    private void guarded(Runnable work) {
        try {
            work.run();
        } catch (Throwable cause) {
            driver.halt(cause);
        }
    }

    private void reply(Runnable signing) {
        if (closing) {
            return;
        }
        if (options.verifierThreads() == 0) {
            signing.run();
            return;
        }
        replies.execute(signing);
    }

    private void failed(Throwable cause) {
        inbox.execute(() -> driver.halt(cause));
    }

    private <T extends AutoCloseable> T opened(T resource) {
        opened.push(resource);
        return resource;
    }

    private void closeOpened() {
        while (!opened.isEmpty()) {
            AutoCloseable next = opened.pop();
            try {
                next.close();
            } catch (Exception e) {
                LOG.warn("replica {}: failed to close {}", id, next.getClass().getSimpleName(), e);
            }
        }
    }

    private static Thread daemon(Runnable task, String name) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }

    private final class Frames implements FrameHandler {
        @Override
        public void onFrame(Inbound from, Bytes frame) {
            boolean wantsOnlyProofs =
                    from.peer().isClient() && Learners.has(from.peer().index());
            if (watch.take(from, frame)
                    || wantsOnlyProofs
                    || (from.peer().isReplica() && peerJars.drops(from.peer().index(), frame))) {
                return;
            }
            if (ownStatus.isRemoved() && frame.get(0) == MessageType.LINK.code()) {
                // This peer is in a later era and will never accept this replica again. Peers that have not sent a LINK
                // may still need this replica's vote for the era boundary.
                transport.stopDialling(from.peer());
            }
            FollowFrame.id(from.peer(), frame).ifPresent(from::asked);
            verifiers.submit(from.peer(), frame, new ConnectionFlow(from));
        }

        @Override
        public void onStranger(InetAddress address) {
            watch.nuisances().stranger(address);
        }

        @Override
        public void onUnread(NodeId client) {
            watch.nuisances().deaf(client);
        }

        /** A connection to a removed replica may briefly outlive its era. */
        private boolean isMember(NodeId peer) {
            return peer.isReplica() && cluster.era().members().has(peer.index());
        }

        void compareJars(NodeId peer, Bytes greeting) {
            if (peer.isReplica()) {
                greetings.put(peer, greeting);
            }
            if (isMember(peer)) {
                peerJars.heard(peer.index(), greeting).ifPresent(EraServer.this::jarsConflict);
            }
        }

        @Override
        public void onGreeting(NodeId peer, Bytes greeting) {
            compareJars(peer, greeting);
            if (isMember(peer)) {
                missedEras.onGreeting(peer.index(), greeting);
            }
            // A learner gets its initial parameters from the replicated state, so its greeting is not comparable.
            if (!learns && isMember(peer)) {
                neighbours.heard(peer.index(), greeting);
                neighbours.conflict().ifPresent(why -> failed(new ConfigException("cluster configuration", "", why)));
            }
        }

        @Override
        public void onPeer(NodeId peer, boolean up) {
            if (!isMember(peer)) {
                return;
            }
            boolean changed = up ? connected.add(peer.index()) : connected.remove(peer.index());
            if (changed) {
                recentEvents.add(!up, (up ? "Connected to replica " : "Disconnected from replica ") + peer.index());
            }
            LOG.debug("replica {}: the connection to {} is {}", id, peer, up ? "up" : "down");
            inbox.execute(() -> driver.handle(new Input.Connection(peer.index(), up)));
        }
    }

    private final class Listener implements DriverListener {
        private final FailureLog failures = new FailureLog(id, System::nanoTime);

        @Override
        public void failed(OperationFailure failure) {
            failures.log(failure);
        }

        @Override
        public void note(Effect.Note note) {
            counters.noted(note.event());
            handOver.noted(note.event());
            NoteLog.log(id, cluster.era().members(), note, recentEvents);
            if (note.event() == CoreEvent.REMOVED) {
                watch.ends();
            }
            if (note.event() == CoreEvent.STATUS_CHANGED
                    && driver.report().status() != ReplicaReport.Status.REJOINING) {
                eraStorage.finishRejoin(journal);
                if (driver.transfer().isEmpty()) {
                    checkJarVersions();
                }
            }
        }

        @Override
        public void accuse(Signed<?> first, Signed<?> second) {
            evidence.keep(first, second);
        }

        @Override
        public void contradicts(int client) {
            verifiers.contradicts(NodeId.client(client));
        }

        @Override
        public void completes(NodeId from, Proposal proposal) {
            verifiers.submit(from, Codec.frame(proposal), ConnectionFlow.NONE);
        }

        @Override
        public void enters(long seq, Stage stage) {
            metrics.stages().enters(seq, stage);
        }

        @Override
        public void answered(long seq, int operations) {
            metrics.stages().answered(seq, operations);
        }

        @Override
        public void stable(CheckpointCertificate checkpoint) {
            checkJarVersions();
            stable = checkpoint;
        }

        @Override
        public void serves(Map<Integer, PublicKey> clients, List<Succession> successions) {
            served = clients;
            watch.shows(successions);
            Map<NodeId, PublicKey> keys = new TreeMap<>();
            clients.forEach((client, key) -> keys.put(
                    Learners.has(client) ? NodeId.replica(Learners.replica(client)) : NodeId.client(client), key));
            transport.serve(keys);
        }

        @Override
        public void crosses(Link link) {
            ClusterConfig following = cluster.next(link);
            eras.keep(link, following);
            next.accept(following);
        }

        @Override
        public void halted(Throwable cause) {
            ownStatus.halted(cause);
            outbox.stop();
            if (cause instanceof StorageFailure failure && failure.isDamageOf(StorageFailure.Part.STATE)) {
                eraStorage.recordStateDamaged();
            }
            HaltCause.log(id, cause);
            // Use a separate thread, because a handler that exits the process waits for this server, which waits for
            // the core.
            daemon(() -> options.onHalt().accept(cause), name + "-halt").start();
        }
    }
}
