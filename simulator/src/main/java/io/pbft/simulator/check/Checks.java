package io.pbft.simulator.check;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.Verdict;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.model.ModelCheck;
import io.pbft.simulator.model.Step;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.RunObserver;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.workload.Specification;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.IntFunction;

/** Dispatches the observations of a run to all checkers. Not thread-safe. */
public final class Checks implements RunObserver {
    /** The number of journal entries allowed per log slot and retained view. */
    private static final int JOURNAL_ENTRIES_PER_SLOT = 5;

    private static final int VIEWS_REMEMBERED = 64;

    private final World world;
    private final SimOptions options;
    private final Findings findings;
    private final OrderCheck order;
    private final PromiseCheck promises;
    private final DurableStateCheck durableState;
    private final FairnessCheck fairness;
    private final OmittedRequestCheck omittedRequests;
    private final ComplaintCheck complaints;
    private final LostDiskCheck lostDisks;
    private final ModelCheck model;
    private final CheckpointCheck checkpoints;
    private final StateRetentionCheck retained;
    private final IntFunction<ReplicaNode> replicas;

    /** Whether there is more than one era. */
    private final boolean hasEraChanges;

    private final CertificateCheck firstEraCertificates;

    /** The certificate checker of each later era that a correct replica has reached. */
    private final Map<Long, CertificateCheck> certificates = new TreeMap<>();

    private final EraBoundaryCheck boundaries;
    private final AccessCheck access;
    private final LogReplayCheck logReplay;
    private final EvidenceCheck evidence;
    private final CoverageProbes probes;
    private final History history;
    private final SubscriptionCheck subscriptions;
    private final boolean faultFree;
    private final ProtocolParameters limits;

    /**
     * Whether a client may legitimately receive a result that no always-correct replica has executed. This is possible
     * if a lost disk raises the number of faulty replicas above f during the run.
     */
    private final boolean logMayBeIncomplete;

    /** For each replica, the checkpoint that it has reached but not yet taken, or 0 for none. */
    private final long[] dueCheckpoints;

    private long highestView;
    private boolean searchCompleted = true;

    public Checks(World world, IntFunction<ReplicaNode> replicas) {
        this.world = world;
        this.options = world.options();
        this.findings = new Findings(
                world::now,
                violation -> world.trace()
                        .event("violation", "world", 0, 0, violation.check().label() + ": " + violation.text()));
        this.order =
                new OrderCheck(findings, client -> !options.byzantineClients().containsKey(client));
        this.promises = new PromiseCheck(
                findings,
                (replica, kind, seq, view) -> replicas.apply(replica).disk().covers(kind, seq, view));
        this.durableState = new DurableStateCheck(findings);
        this.fairness = new FairnessCheck(findings);
        this.omittedRequests = new OmittedRequestCheck(findings, options.faultyReplicas());
        this.complaints = new ComplaintCheck(
                findings,
                options.faultyReplicas(),
                replica -> replicas.apply(replica).config().era().members());
        this.lostDisks = new LostDiskCheck(findings);
        this.model = new ModelCheck(options.quorum(), options.parameters(), options.faultyReplicas());
        this.checkpoints = new CheckpointCheck(findings);
        this.retained = new StateRetentionCheck(findings);
        this.replicas = replicas;
        this.hasEraChanges = options.eraChangeCount() > 0;
        this.firstEraCertificates =
                certificates(Members.initial(options.replicas()), CheckpointCertificate.GENESIS, options.parameters());
        this.boundaries =
                new EraBoundaryCheck(findings, options.replicas(), options.parameters(), world.eras()::isSigned);
        this.access = new AccessCheck(
                findings,
                world.genesis(),
                world.clusterId(),
                world.scheme(),
                boundaries,
                world.options().parameters().window());
        this.logReplay = new LogReplayCheck(findings);
        this.evidence = new EvidenceCheck(
                findings,
                options.faultyReplicas(),
                client -> options.byzantineClients().containsKey(client),
                world.eras()::isSigned,
                world::probe);
        this.probes = new CoverageProbes(world::probe);
        this.history = new History(findings);
        this.logMayBeIncomplete =
                options.faultyReplicas().size() > options.quorum().faulty()
                        && options.faults().stream().anyMatch(fault -> fault.kind() == NodeFault.Kind.LOSE_DISK);
        this.subscriptions =
                new SubscriptionCheck(findings, options.parameters().eventBytesMax(), logMayBeIncomplete);
        this.dueCheckpoints = new long[options.replicas() + options.spareReplicaCount()];
        this.limits = options.maxParameters();
        this.faultFree = isFaultFree(options);
    }

    /**
     * Returns whether the network, nodes and clocks are healthy, so that no view change is justified. A client that
     * sends to only some replicas does not count as a fault.
     */
    static boolean isFaultFree(SimOptions options) {
        SimOptions.Net net = options.net();
        boolean calmNet = net.dropRate() == 0
                && net.dropTypes().isEmpty()
                && net.tailRate() == 0
                && net.reorderRate() == 0
                && net.partitions().isEmpty()
                && net.cuts().isEmpty()
                && 8 * net.latencyMaxMicros() < 1_000L * options.parameters().requestTimeoutMillis();
        boolean calmClocks = options.clocks().driftPpm() < 10_000
                && options.clocks().skewMillis().values().stream()
                        .allMatch(skew -> Math.abs(skew) < options.parameters().clockSkewMillis() / 4);
        return calmNet
                && calmClocks
                && options.byzantine().isEmpty()
                && options.byzantineClients().values().stream()
                        .flatMap(List::stream)
                        .allMatch(lie -> lie.name().startsWith("partial-"))
                && !options.hasFault(NodeFault.Kind.BREAK_IN)
                && areHarmless(options.faults(), options.parameters())
                && options.bitFlipRate() == 0
                && options.net().topology() == io.pbft.simulator.world.Topology.LAN;
    }

    /** Administration is harmless, and so are stalls of backups that the write throttle must absorb (rule: write throttle). */
    private static boolean areHarmless(List<NodeFault> faults, ProtocolParameters parameters) {
        List<NodeFault> others = faults.stream()
                .filter(fault -> !fault.kind().needsAdministrators())
                .toList();
        long firstMicros = others.stream().mapToLong(NodeFault::atMicros).min().orElse(0);
        long absorbedMicros = parameters.window() < 4 * parameters.checkpointInterval()
                ? 0
                : 1_000L * parameters.requestTimeoutMillis() * parameters.checkpointInterval() / 16;
        return others.stream()
                .allMatch(fault -> fault.kind() == NodeFault.Kind.STALL_STATE
                        && fault.replica() != 0
                        && fault.untilMicros() - firstMicros <= absorbedMicros);
    }

    private CertificateCheck certificates(Members members, CheckpointCertificate base, ProtocolParameters parameters) {
        return new CertificateCheck(
                findings, members.ids(), base, parameters.checkpointInterval(), world::isSigned, world::isSignedBy);
    }

    private CertificateCheck certificates(int replica) {
        if (!hasEraChanges) {
            return firstEraCertificates;
        }
        Config config = replicas.apply(replica).config();
        Era era = config.era();
        return era.number() == 0
                ? firstEraCertificates
                : certificates.computeIfAbsent(
                        era.number(), number -> certificates(era.members(), era.base(), config.parameters()));
    }

    public Findings findings() {
        return findings;
    }

    public OrderCheck order() {
        return order;
    }

    public History history() {
        return history;
    }

    /** Returns the highest view that a correct replica reached. */
    public long highestView() {
        return highestView;
    }

    /** Returns whether the linearizability search finished for every key. */
    public boolean searchCompleted() {
        return searchCompleted;
    }

    /** Runs the checks that need the complete history. */
    public void finish(List<ReplicaNode> replicas, long quietMicros) {
        Optional<Specification> own = world.application().specification();
        if (own.isPresent()) {
            history.replayOn(own.get(), order.agreedLog());
            own.get().allFailed().ifPresent(why -> findings.report(Check.SUCCESS, why));
        } else {
            searchCompleted = history.checkLinearizable();
            if (!logMayBeIncomplete) {
                history.replay(order.agreedLog());
            }
            logReplay.finish(order.agreedLog(), checkpoints, boundaries::isCheckpoint);
        }
        for (ReplicaNode replica : replicas) {
            if (replica.isCorrect()) {
                replica.report().ifPresent(this::trackView);
            }
        }
        if (faultFree && !hasEraChanges && highestView > 0) {
            findings.report(Check.CALM, "view " + highestView + " in a run without faults, quiet from " + quietMicros);
        }
    }

    private void trackView(ReplicaReport report) {
        highestView = Math.max(highestView, Era.within(report.view()));
    }

    @Override
    public void onEraTransition(int replica, Config config, Link link) {
        boundaries.onEraTransition(
                replica, config, link, checkpoints.state(link.border().seq()));
    }

    @Override
    public SubscriptionCheck subscriptions() {
        return subscriptions;
    }

    @Override
    public void onStarted(int replica) {
        durableState.onStarted(
                replica, hasEraChanges ? replicas.apply(replica).config().era().number() : 0);
    }

    @Override
    public void onStopping(int replica) {
        durableState.onStopping(replica);
    }

    @Override
    public void onExecuted(int replica, Effect.Execute batch) {
        order.onExecuted(replica, batch);
        long ahead =
                batch.timeMillis() - latestClockMillis() - options.parameters().clockSkewMillis();
        if (ahead > 0) {
            findings.report(
                    Check.VALIDITY,
                    "replica " + replica + " executes " + batch.seq() + " at a time " + ahead
                            + " ms later than any correct replica could vouch for");
        }
    }

    /** Returns an upper bound on every time that a replica's clock has shown so far. */
    private long latestClockMillis() {
        long latest = latestClockMillis(world.now());
        for (NodeFault fault : options.faults()) {
            if (fault.kind() == NodeFault.Kind.STEP_CLOCK && fault.atMicros() <= world.now()) {
                latest = Math.max(latest, latestClockMillis(fault.atMicros() - 1));
            }
        }
        return latest;
    }

    private long latestClockMillis(long micros) {
        long ahead = 0;
        for (int i = 0; i < options.replicas(); i++) {
            ahead = Math.max(ahead, options.clockAheadMillis(i, micros));
        }
        long passed = micros + micros * options.clocks().driftPpm() / 1_000_000;
        return World.START_WALL_MILLIS + ahead + passed / 1_000 + 1;
    }

    @Override
    public void onEffect(int replica, Effect effect) {
        certificates(replica).onEffect(replica, effect);
        access.onEffect(replica, effect);
        if (hasEraChanges && effect instanceof Effect.RunQuery query) {
            boundaries.checkReadReply(replica, replicas.apply(replica).config(), query);
        }
        if (effect instanceof Effect.ReportClientConflict liar) {
            evidence.checkClientAccusation(replica, liar.client());
        }
        if (effect instanceof Effect.SubmitRequest) {
            checkpoints.onLearnerReady(replica, replicas.apply(replica).report().orElseThrow());
        }
        durableState.onEffect(replica, effect);
        fairness.onEffect(replica, effect);
        omittedRequests.onEffect(replica, effect);
        complaints.onEffect(replica, effect);
        probes.onEffect(replica, effect);
        if (effect instanceof Effect.TakeSnapshot snapshot) {
            logReplay.onSnapshot(snapshot);
            dueCheckpoints[replica] = 0;
        } else if (effect instanceof Effect.InstallState install) {
            retained.onStateTransfer(replica, install.checkpoint().seq());
            dueCheckpoints[replica] = 0;
        } else if (effect instanceof Effect.Execute batch) {
            if (dueCheckpoints[replica] != 0 && batch.seq() == dueCheckpoints[replica] + 1) {
                findings.report(
                        Check.CHECKPOINTS,
                        "replica " + replica + " takes no checkpoint at " + dueCheckpoints[replica]
                                + " and executes on");
            }
            dueCheckpoints[replica] = 0;
            if (boundaries.isCheckpoint(batch.seq())) {
                dueCheckpoints[replica] = batch.seq();
                probes.onCheckpoint(batch);
            }
        }
    }

    @Override
    public void onAcceptedKeys(int replica, long seq, Map<Integer, PublicKey> keys) {
        access.checkAcceptedKeys(
                replica, hasEraChanges ? replicas.apply(replica).config().era().number() : 0, seq, keys);
    }

    /**
     * Rejected requests are exempt, because a replica may forward a request to a peer that has a different key for the
     * client, or none yet.
     */
    @Override
    public void onRejected(int replica, NodeId from, Message message, Verdict.Rejected why) {
        if (from.isReplica()
                && !options.faultyReplicas().contains(from.index())
                && message.type() != MessageType.REQUEST
                && !(message.type() == MessageType.DECISION && options.isImpersonated(from.index()))
                && why.reason() != Rejection.OTHER_ERA
                && (!hasEraChanges || replicas.apply(replica).hasMember(from.index()))) {
            findings.report(
                    Check.ROBUSTNESS,
                    "replica " + replica + " refuses a " + message.type() + " of " + from + ", which is correct: "
                            + why);
        }
    }

    @Override
    public void onRead(int replica, int client, ReadRequest request) {
        durableState.onRead(replica, client, request);
        if (hasEraChanges) {
            ReplicaNode node = replicas.apply(replica);
            node.report()
                    .ifPresent(report ->
                            boundaries.onRead(replica, node.config(), report.lastExecuted(), client, request));
        }
    }

    @Override
    public void onBatchFetch(int replica, BatchFetch fetch, long stable) {
        durableState.onBatchFetch(replica, fetch, stable);
    }

    @Override
    public void onSent(int replica, Message message) {
        promises.onSent(replica, message);
        certificates(replica).onSent(replica, message);
        if (hasEraChanges) {
            ReplicaNode node = replicas.apply(replica);
            node.report()
                    .ifPresent(report -> boundaries.onSent(replica, node.config(), report.lastExecuted(), message));
        }
    }

    @Override
    public void onDiskLost(int replica) {
        lostDisks.onDiskLost(replica);
    }

    /** Skips replicas with corrupt disks, because they can forget votes without having lost the disk. */
    @Override
    public void onSentByUnreliable(int replica, long stable, Message message) {
        boolean isSpoilt = options.faults().stream()
                .anyMatch(fault -> fault.replica() == replica
                        && (fault.kind() == NodeFault.Kind.CORRUPT_DISK
                                || fault.kind() == NodeFault.Kind.MISDIRECT_DISK));
        if (!isSpoilt) {
            lostDisks.onSent(replica, stable, message);
        }
    }

    @Override
    public void onDurable(int replica, JournalEntry entry) {
        try {
            promises.onDurable(replica, entry);
            durableState.onDurable(replica, entry);
        } catch (MalformedMessage e) {
            findings.report(
                    Check.CERTIFICATES,
                    "replica " + replica + " writes down a " + entry.kind() + " that is no message: " + e.getMessage());
        }
    }

    @Override
    public void onModelStep(Step step) {
        model.apply(step).ifPresent(wrong -> findings.report(Check.MODEL, wrong));
    }

    @Override
    public void onCheckpoint(int replica, long seq, Digest state) {
        checkpoints.onCheckpoint(replica, seq, state);
    }

    @Override
    public void onStoreReport(int replica, long stable, boolean hasState) {
        retained.onStoreReport(replica, stable, hasState);
    }

    @Override
    public void onReinstalled(int replica) {
        retained.onReinstalled(replica);
    }

    @Override
    public void onReport(int replica, ReplicaReport report, int journalEntries) {
        trackView(report);
        durableState.onReport(replica, report);
        int window = limits.window();
        if (report.logSlots() > 2 * window) {
            findings.report(
                    Check.MEMORY,
                    "replica " + replica + " holds " + report.logSlots() + " slots, its window has " + window);
        }
        int clientsMax = options.clientsMax() + options.administrators();
        int queueMax = clientsMax * limits.sessionWindow() * limits.sessionsPerClient();
        if (report.queuedRequests() > queueMax) {
            findings.report(
                    Check.MEMORY,
                    "replica " + replica + " queues " + report.queuedRequests() + " requests of " + queueMax);
        }
        if (report.resultBytes() > limits.resultBytesMax()) {
            findings.report(
                    Check.MEMORY,
                    "replica " + replica + " keeps " + report.resultBytes() + " bytes of results for clients, at most "
                            + limits.resultBytesMax() + " are allowed");
        }
        int answersMax = clientsMax * (2 * limits.sessionWindow() + Limits.BATCH_OPERATIONS_MAX);
        if (report.cachedReplies() > answersMax) {
            findings.report(
                    Check.MEMORY,
                    "replica " + replica + " keeps " + report.cachedReplies() + " answers of " + answersMax);
        }
        if (journalEntries > JOURNAL_ENTRIES_PER_SLOT * VIEWS_REMEMBERED * window) {
            findings.report(Check.MEMORY, "replica " + replica + " has " + journalEntries + " entries in its journal");
        }
    }

    @Override
    public void onNote(int replica, Effect.ReportEvent note) {
        if (note.event() == CoreEvent.CHECKPOINT_DIVERGED) {
            findings.report(
                    Check.CHECKPOINTS,
                    "replica " + replica + " finds its state diverged at " + note.seq() + ": " + note.detail());
        }
    }

    @Override
    public void onAccusation(int replica, Signed<?> first, Signed<?> second) {
        evidence.onAccusation(replica, first, second);
    }

    @Override
    public void onFailure(String node, Throwable cause) {
        StringBuilder text = new StringBuilder(node + " ended with " + cause);
        StackTraceElement[] stack = cause.getStackTrace();
        for (int i = 0; i < Math.min(6, stack.length); i++) {
            text.append(" at ").append(stack[i]);
        }
        findings.report(Check.ROBUSTNESS, text.toString());
    }

    @Override
    public void onInvoked(int client, boolean correct, Call call, Bytes operation, boolean fast) {
        if (correct) {
            order.onIssued(client, operation);
        }
        history.onInvoked(client, call, fast, world.now());
    }

    @Override
    public void onWithdrawn(int client, Call call) {
        history.onWithdrawn(call.number());
    }

    @Override
    public void onReturned(int client, Call call, KeyModel.Response answer, long seq) {
        history.onReturned(call.number(), answer, world.now(), seq, order.lastSeq());
        if (seq > 0) {
            long place = order.seqOf(client, call.encode()).orElse(0L);
            if (place != seq && (place != 0 || !logMayBeIncomplete)) {
                findings.report(
                        Check.DURABILITY,
                        "client " + client + " was told that " + call + " stands at " + seq
                                + ", correct replicas have it" + (place == 0 ? " nowhere" : " at " + place));
            }
        }
    }

    @Override
    public void onBadReceipt(int client, String why) {
        findings.report(Check.RECEIPTS, "client " + client + ": " + why);
    }
}
