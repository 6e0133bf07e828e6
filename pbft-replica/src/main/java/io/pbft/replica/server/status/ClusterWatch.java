package io.pbft.replica.server.status;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.server.KeptEras;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.config.BuildVersion;
import io.pbft.replica.server.config.KeptService;
import io.pbft.replica.server.config.TermsFile;
import io.pbft.replica.server.disk.EvidenceFolder;
import io.pbft.replica.server.net.ReplicaIdentity;
import io.pbft.replica.server.net.TransportOutbox;
import io.pbft.transport.Inbound;
import io.pbft.transport.Lane;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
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
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls peers for their status, and responds to status requests from peers and clients. The results are used only for
 * monitoring: {@link Readiness readiness}, the status page, metrics and the log. Thread-safe.
 */
public final class ClusterWatch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterWatch.class);
    private static final long TICK_MILLIS = 250;

    /** A ready replica polls only on every eighth tick. */
    private static final int TICKS_BETWEEN_QUESTIONS = 8;

    private static final long NEWS_NANOS_MAX = TimeUnit.SECONDS.toNanos(5);

    /** Peers that have sent no status this long after a quorum connected are assumed to run a build without it. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final int self;
    private final Quorum quorum;

    /** The replica addresses by ID. */
    private final SortedMap<Integer, String> addresses = new TreeMap<>();

    private final TransportOutbox.Sender sender;
    private final Supplier<ReplicaStatus> own;
    private final Path folder;
    private final ScheduledExecutorService thread;
    private final WatchLog log;
    private final Map<Integer, Heard> heard = new ConcurrentHashMap<>();
    private final Map<Integer, Long> asked = new ConcurrentHashMap<>();
    private final StatusRateLimiter<Long> statusQuestions = new StatusRateLimiter<>(this::later, this::answer);
    private final StatusRateLimiter<EraProofChain.Known> chainQuestions =
            new StatusRateLimiter<>(this::later, this::showChain);
    private final LongSupplier nanoClock;
    private final ClusterConfig cluster;
    private final long administratorsAfter;
    private final KeptService service;
    private final ReplacedPrimaries replaced;
    private final NuisanceWatch nuisances;

    /** The time since which a quorum has been connected, or null if none is. */
    private volatile @Nullable Long quorumSinceNanos;

    /** The key rotations of administrators. */
    private volatile List<Succession> successions = List.of();

    private volatile Supplier<SettingsStatus> settings = () -> SettingsStatus.UNSUPPORTED;

    private volatile boolean isOver;
    private int ticks;

    private record Heard(ReplicaNews news, long nanos, long aheadMillis, long roundTripMillis) {}

    public ClusterWatch(
            int self, ClusterConfig cluster, TransportOutbox.Sender sender, Supplier<ReplicaStatus> own, Path folder) {
        this(self, cluster, sender, own, folder, System::nanoTime);
    }

    /** Creates an instance that reads monotonic nanoseconds from {@code nanoClock}. */
    public ClusterWatch(
            int self,
            ClusterConfig cluster,
            TransportOutbox.Sender sender,
            Supplier<ReplicaStatus> own,
            Path folder,
            LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.cluster = cluster;
        this.service = KeptService.read(new ReplicaFolder(folder));
        this.administratorsAfter = administratorsAfter(new ReplicaFolder(folder));
        this.self = self;
        this.quorum = cluster.quorum();
        this.replaced = new ReplacedPrimaries(cluster.era().members());
        cluster.replicas().forEach(replica -> addresses.put(replica.id(), replica.address()));
        this.nuisances = new NuisanceWatch(nanoClock);
        this.sender = sender;
        this.own = own;
        this.folder = folder;
        this.log = new WatchLog(self, quorum, cluster.parameters().clockSkewMillis());
        this.thread = Executors.newSingleThreadScheduledExecutor(task -> {
            Thread made = new Thread(task, "pbft-replica-" + self + "-watch");
            made.setDaemon(true);
            return made;
        });
    }

    /** Starts polling. {@code listening} is this replica's bind address. */
    public void start(InetSocketAddress listening) {
        later(() -> hidden(listening, List.copyOf(addresses.values())).ifPresent(log::hint));
        var unused = thread.scheduleWithFixedDelay(this::tick, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Returns a hint if the replica listens on loopback although a peer is on a different machine. */
    static Optional<String> hidden(InetSocketAddress listening, List<String> addresses) {
        if (listening.isUnresolved() || !listening.getAddress().isLoopbackAddress()) {
            return Optional.empty();
        }
        for (String address : addresses) {
            try {
                String host = address.substring(0, address.lastIndexOf(':'));
                if (!InetAddress.getByName(host).isLoopbackAddress()) {
                    return Optional.of("it listens at " + listening.getAddress().getHostAddress()
                            + ", which other machines cannot reach, but a peer is at " + address
                            + ": start it with --listen 0.0.0.0, unless a proxy forwards connections to it");
                }
            } catch (UnknownHostException e) {
                LOG.warn("the host name in {} cannot be resolved here: {}", address, e.getMessage());
            }
        }
        return Optional.empty();
    }

    void tick() {
        if (isOver) {
            return;
        }
        try {
            ReplicaStatus status = own.get();
            if (status.state().equals("NORMAL")) {
                replaced.isIn(status.view(), nanoClock.getAsLong());
            }
            boolean hasQuorum =
                    Readiness.hasQuorum(quorum, status.connectedReplicas().size());
            if (!hasQuorum) {
                quorumSinceNanos = null;
            } else if (quorumSinceNanos == null) {
                quorumSinceNanos = nanoClock.getAsLong();
            }
            if (ticks++ % TICKS_BETWEEN_QUESTIONS == 0 || !missing(status).isEmpty()) {
                for (int other : status.connectedReplicas()) {
                    long nonce = nanoClock.getAsLong();
                    asked.put(other, nonce);
                    sender.send(NodeId.replica(other), Lane.PRIORITY, Inquiry.question(nonce));
                }
            }
            log.look(status, sightings(), nanoClock.getAsLong());
        } catch (RuntimeException e) {
            LOG.error("replica {}: cannot poll the status of its peers", self, e);
        }
    }

    /** Returns the collector whose report is included in the {@link #news}. */
    public NuisanceWatch nuisances() {
        return nuisances;
    }

    /** Stops polling and logging, because this replica was removed from the cluster. */
    public void ends() {
        isOver = true;
    }

    /** Sets the key rotations to include in responses. */
    public void shows(List<Succession> ofAdministrators) {
        successions = ofAdministrators;
    }

    /**
     * Sends the proofs that lead from the requester's configuration to the current one. It may need several requests.
     */
    private void showChain(Inbound to, EraProofChain.Known known) {
        long newest = cluster.era().number();
        Iterable<Link> links = new KeptEras(new ReplicaFolder(folder)).linksBehind(known.era(), newest);
        try {
            EraProofChain.answer(known, links, successions).ifPresent(answer -> to.answer(Lane.BULK, answer));
        } catch (StorageFailure e) {
            LOG.warn("replica {}: cannot send the era transition proofs to {}: {}", self, to.peer(), e.getMessage());
        }
    }

    /** Handles the frame and returns true if it is a status or proof chain frame. Called on the network threads. */
    public boolean take(Inbound from, Bytes frame) {
        if (Inquiry.isAnswer(frame)) {
            // One response per request is parsed, so a faulty replica cannot fill the queue with unsolicited ones.
            if (from.peer().isReplica() && asked.remove(from.peer().index(), Inquiry.nonce(frame))) {
                later(() -> hear(from.peer().index(), frame));
            }
            return true;
        }
        Optional<EraProofChain.Known> known = EraProofChain.readQuestion(frame);
        if (known.isPresent()) {
            chainQuestions.ask(from, known.get());
            return true;
        }
        Optional<Long> nonce = Inquiry.readQuestion(frame);
        nonce.ifPresent(number -> statusQuestions.ask(from, number));
        return nonce.isPresent();
    }

    private void later(Runnable task) {
        later(0, task);
    }

    private void later(long nanos, Runnable task) {
        try {
            var unused = thread.schedule(task, nanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("replica {}: dropped a status task during shutdown", self);
        }
    }

    private void hear(int from, Bytes frame) {
        long now = nanoClock.getAsLong();
        Inquiry.readAnswer(frame).ifPresent(answer -> {
            long roundTrip = TimeUnit.NANOSECONDS.toMillis(now - answer.nonce());
            long ahead = answer.news().timeMillis() - (System.currentTimeMillis() - roundTrip / 2);
            heard.put(from, new Heard(answer.news(), now, ahead, roundTrip));
        });
    }

    private void answer(Inbound to, long nonce) {
        try {
            to.answer(Lane.PRIORITY, Inquiry.answer(nonce, news()));
        } catch (IOException | RuntimeException e) {
            LOG.warn("replica {}: cannot report its status to {}", self, to.peer(), e);
        }
    }

    private static long administratorsAfter(ReplicaFolder folder) {
        if (!Files.exists(folder.terms())) {
            return 0;
        }
        List<ExecutionParameters> terms = TermsFile.read(folder.terms());
        return terms.get(terms.size() - 1).after();
    }

    /** Includes the cluster's settings in this replica's status. */
    public void report(Supplier<ClusterSettings> source) {
        settings = () -> SettingsStatus.of(source.get());
    }

    /** Returns this replica's own status. */
    public ReplicaNews news() {
        ReplicaStatus status = own.get();
        String missing = missing(status);
        return new ReplicaNews(
                status,
                missing.isEmpty(),
                missing,
                version(),
                System.currentTimeMillis(),
                freeBytes(),
                EvidenceFolder.liars(new ReplicaFolder(folder).evidence()),
                Versions.of(cluster, administratorsAfter, status, service),
                replaced.lately(nanoClock.getAsLong()),
                nuisances.lately(),
                ReplicaIdentity.nextPublicKey(new ReplicaFolder(folder)),
                settings.get());
    }

    private String missing(ReplicaStatus status) {
        long now = nanoClock.getAsLong();
        List<ReplicaStatus> others = new ArrayList<>();
        heard.forEach((id, answer) -> {
            if (now - answer.nanos() < NEWS_NANOS_MAX
                    && status.connectedReplicas().contains(id)) {
                others.add(answer.news().status());
            }
        });
        Long since = quorumSinceNanos;
        return Readiness.missing(quorum, status, others, since == null || now - since < PATIENCE_NANOS);
    }

    /** Returns the latest probe result for every replica, including this one. */
    public List<ProbeResult> sightings() {
        long now = nanoClock.getAsLong();
        ReplicaNews mine = news();
        List<ProbeResult> sightings = new ArrayList<>();
        for (int id : addresses.keySet()) {
            String address = Objects.requireNonNull(addresses.get(id));
            Heard answer = heard.get(id);
            boolean connected = mine.status().connectedReplicas().contains(id);
            if (id == self) {
                sightings.add(ProbeResult.of(id, address, mine, 0, 0));
            } else if (!connected) {
                sightings.add(ProbeResult.none(id, address, "there is no connection with it"));
            } else if (answer == null || now - answer.nanos() > NEWS_NANOS_MAX) {
                sightings.add(ProbeResult.silent(id, address));
            } else {
                sightings.add(
                        ProbeResult.of(id, address, answer.news(), answer.aheadMillis(), answer.roundTripMillis()));
            }
        }
        return sightings;
    }

    public static String version() {
        return BuildVersion.CURRENT;
    }

    private long freeBytes() {
        try {
            return Files.getFileStore(folder).getUsableSpace();
        } catch (IOException e) {
            return -1;
        }
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
