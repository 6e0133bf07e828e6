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
import io.pbft.simulator.model.ModelFollower;
import io.pbft.simulator.model.Step;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.Watch;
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
public final class Checks implements Watch {
    /** The number of journal entries allowed per log slot and retained view. */
    private static final int JOURNAL_ENTRIES_PER_SLOT = 5;

    private static final int VIEWS_REMEMBERED = 64;

    private final World world;
    private final SimOptions options;
    private final Findings findings;
    private final Order order;
    private final Promises promises;
    private final Bonds bonds;
    private final Turns turns;
    private final LeftOut leftOut;
    private final Depositions depositions;
    private final LostDisks lostDisks;
    private final ModelFollower model;
    private final CheckpointCheck checkpoints;
    private final RetainedStates retained;
    private final IntFunction<ReplicaNode> replicas;

    /** Whether there is more than one era. */
    private final boolean hasBorders;

    private final Certificates first;

    /** The certificate checker of each later era that a correct replica has reached. */
    private final Map<Long, Certificates> certificates = new TreeMap<>();

    private final Borders borders;
    private final Access access;
    private final LogReplay logReplay;
    private final Evidence evidence;
    private final Probes probes;
    private final History history;
    private final FollowedEvents followed;
    private final boolean faultFree;
    private final ProtocolParameters limits;

    /**
     * Whether a client may legitimately receive a result that no always-correct replica has executed. This is possible
     * if a lost disk raises the number of faulty replicas above f during the run.
     */
    private final boolean incomplete;

    /** For each replica, the checkpoint that it has reached but not yet taken, or 0 for none. */
    private final long[] due;

    private long highestView;
    private boolean decided = true;

    public Checks(World world, IntFunction<ReplicaNode> replicas) {
        this.world = world;
        this.options = world.options();
        this.findings = new Findings(
                world::now,
                violation -> world.trace()
                        .event("violation", "world", 0, 0, violation.check().label() + ": " + violation.text()));
        this.order = new Order(findings, client -> !options.byzantineClients().containsKey(client));
        this.promises = new Promises(
                findings,
                (replica, kind, seq, view) -> replicas.apply(replica).disk().bounds(kind, seq, view));
        this.bonds = new Bonds(findings);
        this.turns = new Turns(findings);
        this.leftOut = new LeftOut(findings, options.faulty());
        this.depositions = new Depositions(
                findings,
                options.faulty(),
                replica -> replicas.apply(replica).config().era().members());
        this.lostDisks = new LostDisks(findings);
        this.model = new ModelFollower(options.quorum(), options.parameters(), options.faulty());
        this.checkpoints = new CheckpointCheck(findings);
        this.retained = new RetainedStates(findings);
        this.replicas = replicas;
        this.hasBorders = options.borders() > 0;
        this.first =
                certificates(Members.first(options.replicas()), CheckpointCertificate.GENESIS, options.parameters());
        this.borders = new Borders(findings, options.replicas(), options.parameters(), world.eras()::isSigned);
        this.access = new Access(
                findings,
                world.founders(),
                world.clusterId(),
                world.scheme(),
                borders,
                world.options().parameters().window());
        this.logReplay = new LogReplay(findings);
        this.evidence = new Evidence(
                findings,
                options.faulty(),
                client -> options.byzantineClients().containsKey(client),
                world.eras()::isSigned,
                world::probe);
        this.probes = new Probes(world::probe);
        this.history = new History(findings);
        this.incomplete = options.faulty().size() > options.quorum().faulty()
                && options.faults().stream().anyMatch(fault -> fault.kind() == NodeFault.Kind.LOSE_DISK);
        this.followed = new FollowedEvents(findings, options.parameters().eventBytesMax(), incomplete);
        this.due = new long[options.replicas() + options.spares()];
        this.limits = options.greatestLimits();
        this.faultFree = isFaultFree(options);
    }

    /**
     * Returns whether the network, nodes and clocks are healthy, so that no view change is justified. A client that
     * sends to only some replicas does not count as a fault.
     */
    static boolean isFaultFree(SimOptions options) {
        SimOptions.Net net = options.net();
        boolean calmNet = net.drop() == 0
                && net.dropTypes().isEmpty()
                && net.tail() == 0
                && net.reorder() == 0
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
                && !options.has(NodeFault.Kind.BREAK_IN)
                && areHarmless(options.faults(), options.parameters())
                && options.flip() == 0
                && options.net().topology() == io.pbft.simulator.world.Topology.LAN;
    }

    /** Administration is harmless, and so are stalls of backups that the write throttle must absorb (rule: write throttle). */
    private static boolean areHarmless(List<NodeFault> faults, ProtocolParameters parameters) {
        List<NodeFault> others =
                faults.stream().filter(fault -> !fault.kind().isAdministered()).toList();
        long firstMicros = others.stream().mapToLong(NodeFault::atMicros).min().orElse(0);
        long absorbedMicros = parameters.window() < 4 * parameters.checkpointInterval()
                ? 0
                : 1_000L * parameters.requestTimeoutMillis() * parameters.checkpointInterval() / 16;
        return others.stream()
                .allMatch(fault -> fault.kind() == NodeFault.Kind.STALL_STATE
                        && fault.replica() != 0
                        && fault.untilMicros() - firstMicros <= absorbedMicros);
    }

    private Certificates certificates(Members members, CheckpointCertificate base, ProtocolParameters parameters) {
        return new Certificates(
                findings, members.ids(), base, parameters.checkpointInterval(), world::isSigned, world::isSignedBy);
    }

    private Certificates certificates(int replica) {
        if (!hasBorders) {
            return first;
        }
        Config config = replicas.apply(replica).config();
        Era era = config.era();
        return era.number() == 0
                ? first
                : certificates.computeIfAbsent(
                        era.number(), number -> certificates(era.members(), era.base(), config.parameters()));
    }

    public Findings findings() {
        return findings;
    }

    public Order order() {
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
    public boolean decided() {
        return decided;
    }

    /** Runs the checks that need the complete history. */
    public void finish(List<ReplicaNode> replicas, long quietMicros) {
        Optional<Specification> own = world.application().specification();
        if (own.isPresent()) {
            history.replayOn(own.get(), order.agreed());
            own.get().allFailed().ifPresent(why -> findings.report(Check.SUCCESS, why));
        } else {
            decided = history.search();
            if (!incomplete) {
                history.replay(order.agreed());
            }
            logReplay.finish(order.agreed(), checkpoints, borders::isCheckpoint);
        }
        for (ReplicaNode replica : replicas) {
            if (replica.correct()) {
                replica.report().ifPresent(this::sees);
            }
        }
        if (faultFree && !hasBorders && highestView > 0) {
            findings.report(Check.CALM, "view " + highestView + " in a run without faults, quiet from " + quietMicros);
        }
    }

    private void sees(ReplicaReport report) {
        highestView = Math.max(highestView, Era.within(report.view()));
    }

    @Override
    public void crosses(int replica, Config config, Link link) {
        borders.crosses(replica, config, link, checkpoints.state(link.border().seq()));
    }

    @Override
    public FollowedEvents followed() {
        return followed;
    }

    @Override
    public void started(int replica) {
        bonds.started(
                replica, hasBorders ? replicas.apply(replica).config().era().number() : 0);
    }

    @Override
    public void stops(int replica) {
        bonds.stops(replica);
    }

    @Override
    public void executed(int replica, Effect.Execute batch) {
        order.executed(replica, batch);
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
        return World.WALL_MILLIS + ahead + passed / 1_000 + 1;
    }

    @Override
    public void wanted(int replica, Effect effect) {
        certificates(replica).wanted(replica, effect);
        access.wanted(replica, effect);
        if (hasBorders && effect instanceof Effect.Query query) {
            borders.answers(replica, replicas.apply(replica).config(), query);
        }
        if (effect instanceof Effect.Contradicts liar) {
            evidence.contradicts(replica, liar.client());
        }
        if (effect instanceof Effect.Ask) {
            checkpoints.isReady(replica, replicas.apply(replica).report().orElseThrow());
        }
        bonds.wanted(replica, effect);
        turns.wanted(replica, effect);
        leftOut.wanted(replica, effect);
        depositions.wanted(replica, effect);
        probes.wanted(replica, effect);
        if (effect instanceof Effect.TakeSnapshot snapshot) {
            logReplay.taken(snapshot);
            due[replica] = 0;
        } else if (effect instanceof Effect.InstallState install) {
            retained.fetches(replica, install.checkpoint().seq());
            due[replica] = 0;
        } else if (effect instanceof Effect.Execute batch) {
            if (due[replica] != 0 && batch.seq() == due[replica] + 1) {
                findings.report(
                        Check.CHECKPOINTS,
                        "replica " + replica + " takes no checkpoint at " + due[replica] + " and executes on");
            }
            due[replica] = 0;
            if (borders.isCheckpoint(batch.seq())) {
                due[replica] = batch.seq();
                probes.checkpointAfter(batch);
            }
        }
    }

    @Override
    public void serves(int replica, long seq, Map<Integer, PublicKey> keys) {
        access.serves(
                replica, hasBorders ? replicas.apply(replica).config().era().number() : 0, seq, keys);
    }

    /**
     * Rejected requests are exempt, because a replica may forward a request to a peer that has a different key for the
     * client, or none yet.
     */
    @Override
    public void refused(int replica, NodeId from, Message message, Verdict.Rejected why) {
        if (from.isReplica()
                && !options.faulty().contains(from.index())
                && message.type() != MessageType.REQUEST
                && !(message.type() == MessageType.DECISION && options.isImpersonated(from.index()))
                && why.reason() != Rejection.OTHER_ERA
                && (!hasBorders || replicas.apply(replica).knows(from.index()))) {
            findings.report(
                    Check.ROBUSTNESS,
                    "replica " + replica + " refuses a " + message.type() + " of " + from + ", which is correct: "
                            + why);
        }
    }

    @Override
    public void asked(int replica, int client, ReadRequest request) {
        bonds.asked(replica, client, request);
        if (hasBorders) {
            ReplicaNode node = replicas.apply(replica);
            node.report()
                    .ifPresent(report -> borders.asked(replica, node.config(), report.lastExecuted(), client, request));
        }
    }

    @Override
    public void fetches(int replica, BatchFetch fetch, long stable) {
        bonds.fetches(replica, fetch, stable);
    }

    @Override
    public void sent(int replica, Message message) {
        promises.sent(replica, message);
        certificates(replica).sent(replica, message);
        if (hasBorders) {
            ReplicaNode node = replicas.apply(replica);
            node.report().ifPresent(report -> borders.sent(replica, node.config(), report.lastExecuted(), message));
        }
    }

    @Override
    public void losesDisk(int replica) {
        lostDisks.lost(replica);
    }

    /** Skips replicas with corrupt disks, because they can forget votes without having lost the disk. */
    @Override
    public void sentByUnreliable(int replica, long stable, Message message) {
        boolean isSpoilt = options.faults().stream()
                .anyMatch(fault -> fault.replica() == replica
                        && (fault.kind() == NodeFault.Kind.CORRUPT_DISK
                                || fault.kind() == NodeFault.Kind.MISDIRECT_DISK));
        if (!isSpoilt) {
            lostDisks.sent(replica, stable, message);
        }
    }

    @Override
    public void durable(int replica, JournalEntry entry) {
        try {
            promises.durable(replica, entry);
            bonds.durable(replica, entry);
        } catch (MalformedMessage e) {
            findings.report(
                    Check.CERTIFICATES,
                    "replica " + replica + " writes down a " + entry.kind() + " that is no message: " + e.getMessage());
        }
    }

    @Override
    public void did(Step step) {
        model.take(step).ifPresent(wrong -> findings.report(Check.MODEL, wrong));
    }

    @Override
    public void checkpoint(int replica, long seq, Digest state) {
        checkpoints.seen(replica, seq, state);
    }

    @Override
    public void stores(int replica, long stable, boolean hasState) {
        retained.stores(replica, stable, hasState);
    }

    @Override
    public void reinstalled(int replica) {
        retained.reinstalled(replica);
    }

    @Override
    public void reported(int replica, ReplicaReport report, int journalEntries) {
        sees(report);
        bonds.reported(replica, report);
        int window = limits.window();
        if (report.logSlots() > 2 * window) {
            findings.report(
                    Check.MEMORY,
                    "replica " + replica + " holds " + report.logSlots() + " slots, its window has " + window);
        }
        int clientsMax = options.clientsMax() + options.administrators();
        int queueMax = clientsMax * limits.sessionWindow() * limits.sessionsPerClient();
        if (report.queued() > queueMax) {
            findings.report(
                    Check.MEMORY, "replica " + replica + " queues " + report.queued() + " requests of " + queueMax);
        }
        if (report.resultBytes() > limits.resultBytesMax()) {
            findings.report(
                    Check.MEMORY,
                    "replica " + replica + " keeps " + report.resultBytes() + " bytes of results for clients, at most "
                            + limits.resultBytesMax() + " are allowed");
        }
        int answersMax = clientsMax * (2 * limits.sessionWindow() + Limits.BATCH_OPERATIONS_MAX);
        if (report.answers() > answersMax) {
            findings.report(
                    Check.MEMORY, "replica " + replica + " keeps " + report.answers() + " answers of " + answersMax);
        }
        if (journalEntries > JOURNAL_ENTRIES_PER_SLOT * VIEWS_REMEMBERED * window) {
            findings.report(Check.MEMORY, "replica " + replica + " has " + journalEntries + " entries in its journal");
        }
    }

    @Override
    public void noted(int replica, Effect.Note note) {
        if (note.event() == CoreEvent.CHECKPOINT_DIVERGED) {
            findings.report(
                    Check.CHECKPOINTS,
                    "replica " + replica + " finds its state diverged at " + note.seq() + ": " + note.detail());
        }
    }

    @Override
    public void accused(int replica, Signed<?> first, Signed<?> second) {
        evidence.accused(replica, first, second);
    }

    @Override
    public void failed(String node, Throwable cause) {
        StringBuilder text = new StringBuilder(node + " ended with " + cause);
        StackTraceElement[] stack = cause.getStackTrace();
        for (int i = 0; i < Math.min(6, stack.length); i++) {
            text.append(" at ").append(stack[i]);
        }
        findings.report(Check.ROBUSTNESS, text.toString());
    }

    @Override
    public void invoked(int client, boolean correct, Call call, Bytes operation, boolean fast) {
        if (correct) {
            order.issued(client, operation);
        }
        history.invoked(client, call, fast, world.now());
    }

    @Override
    public void withdrawn(int client, Call call) {
        history.withdrawn(call.number());
    }

    @Override
    public void returned(int client, Call call, KeyModel.Answer answer, long seq) {
        history.returned(call.number(), answer, world.now(), seq, order.last());
        if (seq > 0) {
            long place = order.place(client, call.encode()).orElse(0L);
            if (place != seq && (place != 0 || !incomplete)) {
                findings.report(
                        Check.DURABILITY,
                        "client " + client + " was told that " + call + " stands at " + seq
                                + ", correct replicas have it" + (place == 0 ? " nowhere" : " at " + place));
            }
        }
    }

    @Override
    public void badReceipt(int client, String why) {
        findings.report(Check.RECEIPTS, "client " + client + ": " + why);
    }
}
