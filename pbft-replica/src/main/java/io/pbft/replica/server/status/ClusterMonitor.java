package io.pbft.replica.server.status;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.io.FileSystemType;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.outcome.DivergentBatch;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.config.BuildVersion;
import io.pbft.replica.server.config.ExecutionParametersFile;
import io.pbft.replica.server.config.ServiceIdentity;
import io.pbft.replica.server.config.SharedFiles;
import io.pbft.replica.server.disk.CommitHorizon;
import io.pbft.replica.server.disk.EvidenceStore;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.EraStore;
import io.pbft.replica.server.net.ReplicaIdentity;
import io.pbft.replica.server.net.TransportOutbox;
import io.pbft.replica.votes.VoteReport;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.PeriodicTask;
import io.pbft.transport.dial.NameResolver;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls peers for their status, and responds to status requests from peers and clients. The results are used for
 * {@link Readiness readiness}, the status page, metrics, the log and the {@link CommitHorizon} of a backup. Thread-safe.
 */
public final class ClusterMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterMonitor.class);
    private static final long TICK_MILLIS = 250;

    /** A ready replica polls the peers in its view only on every eighth tick. */
    private static final int TICKS_BETWEEN_POLLS = 8;

    private static final long REPORT_AGE_NANOS_MAX = TimeUnit.SECONDS.toNanos(5);

    /** Peers that have sent no status this long after a quorum connected are assumed to run a build without it. */
    private static final long STATUS_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final int self;
    private final Quorum quorum;

    /** The replica addresses by ID. */
    private final SortedMap<Integer, String> addresses = new TreeMap<>();

    private final TransportOutbox.Sender sender;
    private final Supplier<ReplicaStatus> localStatus;
    private final Path directory;
    private final ScheduledExecutorService scheduler;
    private final PeerProblemLog problemLog;
    private final Map<Integer, PeerReport> peerReports = new ConcurrentHashMap<>();
    private final Map<Integer, Long> pendingNonces = new ConcurrentHashMap<>();
    private final StatusRateLimiter<Long> statusRequestLimiter =
            new StatusRateLimiter<>(this::schedule, this::sendStatus);
    private final StatusRateLimiter<EraProofChain.KnownEra> proofRequestLimiter =
            new StatusRateLimiter<>(this::schedule, this::sendProofs);
    private final LongSupplier nanoClock;
    private final ClusterConfig cluster;
    private final long registryActivationSeq;
    private final String copyOnWrite;
    private final boolean dataInMemory;
    private final ServiceIdentity service;
    private final ReplacedPrimaries replacedPrimaries;
    private final AbuseTracker abuseTracker;
    private final ReadinessTracker readiness;
    private final DivergenceReporter divergence;

    /** The time since which a quorum has been connected, or null if none is. */
    private volatile @Nullable Long quorumSinceNanos;

    /** The key rotations of administrators. */
    private volatile List<Succession> adminKeySuccessions = List.of();

    private volatile Supplier<SettingsStatus> settings = () -> SettingsStatus.UNKNOWN;
    private volatile Map<Integer, Integer> roundTrips = Map.of();

    private volatile Supplier<Optional<Long>> highestCommit = Optional::empty;

    private volatile Supplier<Optional<DivergentBatch>> divergentBatch = Optional::empty;
    private volatile Supplier<VoteReport> votes = () -> new VoteReport(0, List.of(), false);
    private volatile long heapBytes;
    private volatile boolean stopped;
    private int ticks;

    private record PeerReport(
            HealthReport report,
            long requestedNanos,
            long receivedNanos,
            long clockOffsetMillis,
            long roundTripMillis) {}

    public ClusterMonitor(
            int self,
            ClusterConfig cluster,
            TransportOutbox.Sender sender,
            Supplier<ReplicaStatus> localStatus,
            Path directory) {
        this(self, cluster, sender, localStatus, directory, System::nanoTime);
    }

    /** Creates an instance that reads monotonic nanoseconds from {@code nanoClock}. */
    public ClusterMonitor(
            int self,
            ClusterConfig cluster,
            TransportOutbox.Sender sender,
            Supplier<ReplicaStatus> localStatus,
            Path directory,
            LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.cluster = cluster;
        this.service = ServiceIdentity.read(new ReplicaFolder(directory));
        this.copyOnWrite = LmdbStateStore.copyOnWriteFileSystem(directory).orElse("");
        this.dataInMemory = FileSystemType.isInMemory(new ReplicaFolder(directory).journal())
                || FileSystemType.isInMemory(new ReplicaFolder(directory).state());
        this.registryActivationSeq = readRegistryActivationSeq(new ReplicaFolder(directory));
        this.self = self;
        this.quorum = cluster.quorum();
        this.divergence = new DivergenceReporter(new ReplicaFolder(directory).divergence());
        this.readiness = new ReadinessTracker(quorum);
        this.replacedPrimaries = new ReplacedPrimaries(cluster.era().members());
        cluster.replicas().forEach(replica -> addresses.put(replica.id(), replica.address()));
        this.abuseTracker = new AbuseTracker(nanoClock);
        this.sender = sender;
        this.localStatus = localStatus;
        this.directory = directory;
        this.problemLog = new PeerProblemLog(self, quorum, cluster.parameters().clockSkewMillis());
        this.scheduler = Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("pbft-" + self + "-watch"));
    }

    public void setHeapBytes(long bytes) {
        heapBytes = bytes;
    }

    /** Starts polling. {@code listening} is this replica's bind address. */
    public void start(InetSocketAddress listening) {
        findLoopbackHint(listening, addresses.values(), hint -> schedule(() -> problemLog.setNoQuorumHint(hint)));
        Runnable poll = new PeriodicTask("replica " + self + ": the poll of its peers' status", this::tick);
        var unused = scheduler.scheduleWithFixedDelay(poll, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Reports a hint, without blocking, if the replica listens on loopback although a peer is on a different machine. */
    static void findLoopbackHint(InetSocketAddress listening, Collection<String> addresses, Consumer<String> onHint) {
        if (listening.isUnresolved() || !listening.getAddress().isLoopbackAddress()) {
            return;
        }
        for (String address : addresses) {
            String host = Addresses.parse(address).getHostString();
            var unused = NameResolver.SYSTEM.resolve(host).whenComplete((found, failure) -> {
                if (failure != null) {
                    LOG.warn(
                            "the host name in {} cannot be resolved here: {}",
                            address,
                            String.valueOf(failure.getCause()));
                } else if (!found.get(0).isLoopbackAddress()) {
                    onHint.accept("it listens at " + listening.getAddress().getHostAddress()
                            + ", which other machines cannot reach, but a peer is at " + address
                            + ": start it with --listen 0.0.0.0, unless a proxy forwards connections to it");
                }
            });
        }
    }

    void tick() {
        if (stopped) {
            return;
        }
        ReplicaStatus status = localStatus.get();
        if (status.state().equals("NORMAL")) {
            replacedPrimaries.recordView(status.view(), nanoClock.getAsLong());
        }
        boolean hasQuorum =
                Readiness.hasQuorum(quorum, status.connectedReplicas().size());
        if (!hasQuorum) {
            quorumSinceNanos = null;
        } else if (quorumSinceNanos == null) {
            quorumSinceNanos = nanoClock.getAsLong();
        }
        boolean ready = notReadyReason(status).isEmpty();
        boolean pollsAll = ticks++ % TICKS_BETWEEN_POLLS == 0 || !ready;
        for (int other : Stream.concat(status.connectedReplicas().stream(), awaitedLearners(status))
                .toList()) {
            if (pollsAll || (predatesView(other, status.view()) && !pendingNonces.containsKey(other))) {
                long nonce = nanoClock.getAsLong();
                pendingNonces.put(other, nonce);
                sender.send(NodeId.replica(other), Lane.PRIORITY, StatusCodec.encodeRequest(nonce));
            }
        }
        List<ProbeResult> peers = addresses.keySet().stream()
                .filter(id -> id != self)
                .map(id -> peerResult(id, status))
                .toList();
        problemLog.logProblemChanges(status, peers, nanoClock.getAsLong());
        divergence.update(divergentBatch.get());
    }

    /** Such a report would make a completed failover look like an outage until the next regular poll. */
    private boolean predatesView(int peer, long view) {
        return Optional.ofNullable(peerReports.get(peer))
                .map(response -> response.report().status())
                .filter(status -> status.view() < view
                        || (status.view() == view && status.state().equals("VIEW_CHANGE")))
                .isPresent();
    }

    /** Returns the collector whose report is included in the {@link #healthReport}. */
    public AbuseTracker abuseTracker() {
        return abuseTracker;
    }

    /** Stops polling and logging, because this replica was removed from the cluster. */
    public void stopPolling() {
        stopped = true;
    }

    /** Sets the key rotations to include in responses. */
    public void setSuccessions(List<Succession> ofAdministrators) {
        adminKeySuccessions = ofAdministrators;
    }

    /**
     * Sends the proofs that lead from the requester's configuration to the current one. It may need several requests.
     */
    private void sendProofs(InboundConnection to, EraProofChain.KnownEra known) {
        long newest = cluster.era().number();
        Iterable<Link> proofs = new EraStore(new ReplicaFolder(directory)).proofsAfter(known.era(), newest);
        try {
            EraProofChain.encodeResponse(known, proofs, adminKeySuccessions)
                    .ifPresent(response -> to.respond(Lane.BULK, response));
        } catch (StorageFailure e) {
            LOG.warn("replica {}: cannot send the era transition proofs to {}: {}", self, to.peer(), e.getMessage());
        }
    }

    /** Handles the frame and returns true if it is a status or proof chain frame. Called on the network threads. */
    public boolean tryHandleFrame(InboundConnection from, Bytes frame) {
        if (StatusCodec.isResponse(frame)) {
            // One response per request is parsed, so a faulty replica cannot fill the queue with unsolicited ones.
            if (from.peer().isReplica() && pendingNonces.remove(from.peer().index(), StatusCodec.nonce(frame))) {
                schedule(() -> onStatusResponse(from.peer().index(), frame));
            }
            return true;
        }
        Optional<EraProofChain.KnownEra> known = EraProofChain.decodeRequest(frame);
        if (known.isPresent()) {
            proofRequestLimiter.submit(from, known.get());
            return true;
        }
        Optional<Long> nonce = StatusCodec.decodeRequest(frame);
        nonce.ifPresent(number -> statusRequestLimiter.submit(from, number));
        return nonce.isPresent();
    }

    private void schedule(Runnable task) {
        schedule(0, task);
    }

    private void schedule(long nanos, Runnable task) {
        // The executor would discard a failure. Peers repeat their requests.
        Runnable logged = new PeriodicTask("a status task", task);
        try {
            var unused = scheduler.schedule(logged, nanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("replica {}: dropped a status task during shutdown", self);
        }
    }

    private void onStatusResponse(int from, Bytes frame) {
        long now = nanoClock.getAsLong();
        StatusCodec.decodeResponse(frame).ifPresent(response -> {
            long roundTrip = TimeUnit.NANOSECONDS.toMillis(now - response.nonce());
            long ahead = response.report().timeMillis() - (System.currentTimeMillis() - roundTrip / 2);
            peerReports.put(from, new PeerReport(response.report(), response.nonce(), now, ahead, roundTrip));
            if (addresses.containsKey(from)) {
                divergence.onStatusResponse(from, frame);
            }
        });
    }

    private void sendStatus(InboundConnection to, long nonce) {
        try {
            to.respond(Lane.PRIORITY, statusFor(to.peer(), nonce));
        } catch (IOException | RuntimeException e) {
            LOG.warn("replica {}: cannot report its status to {}", self, to.peer(), e);
        }
    }

    private Bytes statusFor(NodeId requester, long nonce) throws IOException {
        if (requester.isClient() && LearnerIds.isLearner(requester.index())) {
            return StatusCodec.encodeResponse(nonce, healthReport(), SharedFiles.read(new ReplicaFolder(directory)));
        }
        Optional<OutcomeComparison.Fingerprints> fingerprints =
                requester.isReplica() ? divergence.fingerprintsFor(requester.index()) : Optional.empty();
        return fingerprints.isPresent()
                ? StatusCodec.encodeResponse(nonce, healthReport(), fingerprints.get())
                : StatusCodec.encodeResponse(nonce, healthReport());
    }

    private static long readRegistryActivationSeq(ReplicaFolder folder) {
        if (!Files.exists(folder.terms())) {
            return 0;
        }
        List<ExecutionParameters> parameterHistory = ExecutionParametersFile.read(folder.terms());
        return parameterHistory.get(parameterHistory.size() - 1).afterSeq();
    }

    /** Includes the cluster's settings in this replica's status. */
    public void setSettingsSource(Supplier<SettingsStatus> source) {
        settings = source;
    }

    /** Includes the current content of this thread-safe map in this replica's status. */
    public void setRoundTripSource(Map<Integer, Integer> millisByPeer) {
        roundTrips = millisByPeer;
    }

    /** Includes {@link HealthReport#highestCommit} in this replica's status. */
    public void setHighestCommitSource(Supplier<Optional<Long>> source) {
        highestCommit = source;
    }

    /** Includes the observations of the peers' votes in this replica's status. */
    public void setVoteSource(Supplier<VoteReport> source) {
        votes = source;
    }

    /** Sets the source of the batch whose outcome this replica compares with those of its peers. */
    public void setDivergenceSource(Supplier<Optional<DivergentBatch>> source) {
        divergentBatch = source;
    }

    /** Returns the latest bounds that the members of this era have reported for their COMMITs. */
    public CommitHorizon commitHorizon() {
        long now = nanoClock.getAsLong();
        long era = cluster.era().number();
        List<CommitHorizon.Bound> bounds = new ArrayList<>();
        highestCommit.get().ifPresent(seq -> bounds.add(new CommitHorizon.Bound(now, seq)));
        peerReports.forEach((id, peer) -> {
            Long seq = peer.report().highestCommit();
            if (seq != null
                    && addresses.containsKey(id)
                    && peer.report().status().era() == era) {
                bounds.add(new CommitHorizon.Bound(peer.requestedNanos(), seq));
            }
        });
        return new CommitHorizon(now, era, quorum.quorum(), bounds);
    }

    /** Returns this replica's own status. */
    public HealthReport healthReport() {
        ReplicaStatus status = localStatus.get();
        String missing = notReadyReason(status);
        Path evidence = new ReplicaFolder(directory).evidence();
        List<Integer> accused = EvidenceStore.accusedReplicas(evidence);
        return new HealthReport(
                status,
                missing.isEmpty(),
                missing,
                buildVersion(),
                System.currentTimeMillis(),
                freeDiskBytes(),
                accused,
                Versions.of(cluster, registryActivationSeq, status, service),
                replacedPrimaries.recent(nanoClock.getAsLong()),
                abuseTracker.recentReport(),
                ReplicaIdentity.nextPublicKey(new ReplicaFolder(directory)),
                settings.get(),
                roundTrips,
                copyOnWrite,
                highestCommit.get().orElse(null),
                DirectoryMarkers.hasRejoined(new ReplicaFolder(directory), status.era()),
                votes.get(),
                EvidenceStore.encodedProofs(evidence, accused),
                heapBytes,
                dataInMemory,
                haltedLearners(status));
    }

    private static Stream<Integer> awaitedLearners(ReplicaStatus status) {
        return status.concerns().stream()
                .filter(concern -> concern.kind() == Concern.Kind.AWAITED)
                .map(Concern::replica);
    }

    /**
     * Relays the halts of learners, because a learner accepts no connection from a tool. It lists only this replica's own
     * jars, so that a faulty learner can add no text to the report.
     */
    private Map<Integer, List<ServiceReport.Entry>> haltedLearners(ReplicaStatus status) {
        Map<Integer, List<ServiceReport.Entry>> halted = new TreeMap<>();
        awaitedLearners(status)
                .forEach(id -> Optional.ofNullable(peerReports.get(id))
                        .filter(peer -> nanoClock.getAsLong() - peer.receivedNanos() < REPORT_AGE_NANOS_MAX)
                        .map(peer -> peer.report().status())
                        .filter(learner -> learner.halted() != null)
                        .ifPresent(learner -> halted.put(
                                id,
                                status.services().active().stream()
                                        .filter(jar -> jar.kind().equals(ServiceReport.PINNED)
                                                && !learner.services().jars().contains(jar))
                                        .toList())));
        return halted;
    }

    private String notReadyReason(ReplicaStatus status) {
        long now = nanoClock.getAsLong();
        List<ReplicaStatus> others = new ArrayList<>();
        peerReports.forEach((id, response) -> {
            if (now - response.receivedNanos() < REPORT_AGE_NANOS_MAX
                    && status.connectedReplicas().contains(id)) {
                others.add(response.report().status());
            }
        });
        Long since = quorumSinceNanos;
        return readiness.update(status, others, since == null || now - since < STATUS_TIMEOUT_NANOS, now);
    }

    /** Returns the latest probe result for every replica, including this one. */
    public List<ProbeResult> probeResults() {
        HealthReport own = healthReport();
        List<ProbeResult> probes = new ArrayList<>();
        addresses.forEach((id, address) ->
                probes.add(id == self ? ProbeResult.of(id, address, own, 0, 0) : peerResult(id, own.status())));
        return probes;
    }

    private ProbeResult peerResult(int id, ReplicaStatus own) {
        String address = Objects.requireNonNull(addresses.get(id));
        if (!own.connectedReplicas().contains(id)) {
            return ProbeResult.unreachable(id, address, ProbeResult.NOT_CONNECTED);
        }
        PeerReport response = peerReports.get(id);
        if (response == null || nanoClock.getAsLong() - response.receivedNanos() > REPORT_AGE_NANOS_MAX) {
            return ProbeResult.silent(id, address);
        }
        return ProbeResult.of(id, address, response.report(), response.clockOffsetMillis(), response.roundTripMillis());
    }

    public static String buildVersion() {
        return BuildVersion.CURRENT;
    }

    private long freeDiskBytes() {
        try {
            // Only the file store distinguishes an error from a full disk, but finding it parses the mount table.
            long free = directory.toFile().getUsableSpace();
            return free > 0 ? free : Files.getFileStore(directory).getUsableSpace();
        } catch (IOException e) {
            return -1;
        }
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}
