package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Statement;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint.Border;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.EventLog;
import io.pbft.replica.core.replicated.Registry;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The state that the components of the core share: the replica's view, progress and log.
 *
 * <pre>
 * stable.seq (h)   lastExecuted           h + L
 * |--- executed ---|--- being ordered ----|
 * ^ slots start above h                   ^ nothing is accepted above this
 * </pre>
 *
 * <p>Not thread-safe.
 */
public final class ReplicaState {
    public final Config config;
    public final int self;
    public final Quorum quorum;
    public final Members members;
    public final ProtocolParameters parameters;

    public final Registry registry;
    public final ClientTable clients;
    public final EventLog events;
    public final RequestQueue queue = new RequestQueue();
    public final HeldRequests held = new HeldRequests(this);
    public final Holders holders = new Holders();
    public final TreeMap<Long, Slot> slots = new TreeMap<>();
    public final LogSize logSize = new LogSize();

    public final DecisionArchive archive = new DecisionArchive();

    private ReplicaReport.Status status;
    private long view;

    /** Whether the replica started without a complete record of its promises. */
    public final boolean lostDisk;

    /** The NEW-VIEW of the last view that the replica entered, or null in the first view of an era. */
    public @Nullable Signed<NewView> newView;

    /** The ticks since startup. All timers use this clock. */
    public long tick;

    /** The wall clock at the last tick, or 0 before the first tick. */
    public long wallMillis;

    /** The range in which an earlier process may have sent votes that are not in the journal. */
    private final Reservation reserved;

    public CheckpointCertificate stable;

    /** The highest checkpoint known to be stable, whether or not its state is available locally. */
    public long provenSeq;

    public long lastExecuted;
    public long agreedTimeMillis;

    /** Whether diverged states are preventing checkpoints from becoming stable. See {@link DivergenceRecovery}. */
    public boolean statesDiffer;

    /** The target of the running state transfer, or null. Execution is paused during a transfer. */
    public @Nullable CheckpointCertificate installing;

    /** The highest sequence number for which this replica has ever promised a COMMIT. */
    public long commitPromised;

    /** The tick of the last progress in execution or the last view change. The request timer starts there. */
    public long progressTick;

    /** Whether execution made progress in this view. A view that ends without progress has failed. */
    public boolean progressed = true;

    /** The number of consecutive failed views. Each one doubles the timeouts. */
    public int failedViews;

    public long viewChanges;

    /** The stable checkpoint that a rejoining replica must reach before it votes again, or -1 while it is unknown. */
    public long rejoinBound = -1;

    /** For each peer, whether its connection has never opened since this replica started. */
    public final boolean[] absent;

    public final Arrivals arrivals;

    public final boolean[] disconnected;
    public final long[] disconnectedTick;
    private final TreeMap<String, Long> ignored = new TreeMap<>();

    /** The view in which evidence was last recorded, for each replica and type of statement. */
    private final TreeMap<NodeId, EnumMap<MessageType, Long>> accused = new TreeMap<>();

    public ReplicaState(Config config, Recovered recovered) {
        InvariantViolation.check(config.era().members().has(config.self()), "who votes is a member");
        this.config = config;
        this.self = config.self();
        this.quorum = config.quorum();
        this.members = config.era().members();
        this.parameters = config.parameters();
        this.registry = new Registry(config);
        this.clients = new ClientTable(ExecutionParameters.at(config.terms(), recovered.stateSeq() + 1));
        this.events = new EventLog();
        this.lostDisk = recovered.rejoining();
        this.status =
                lostDisk || lacksBase(config, recovered) ? ReplicaReport.Status.REJOINING : ReplicaReport.Status.NORMAL;
        if (!lostDisk && status == ReplicaReport.Status.REJOINING) {
            // The journal is complete, so the replica can vote as soon as it has the state.
            this.rejoinBound = config.era().base().seq();
        }
        this.view = config.era().firstView();
        this.reserved = recovered.reserved();
        this.stable = recovered.stable();
        this.provenSeq = stable.seq();
        this.lastExecuted = recovered.stateSeq();
        this.absent = new boolean[members.end()];
        this.arrivals = new Arrivals(members.end(), quorum);
        this.disconnected = new boolean[members.end()];
        this.disconnectedTick = new long[members.end()];
    }

    /**
     * Returns whether the replica lacks the era's initial state and any later state. It must not vote in that case,
     * because every voter in an era must have all decisions of the previous era.
     */
    private static boolean lacksBase(Config config, Recovered recovered) {
        CheckpointCertificate base = config.era().base();
        return recovered.stateSeq() < base.seq()
                || (base.seq() > 0
                        && recovered.stateSeq() == base.seq()
                        && !recovered.stateRoot().equals(base.state()));
    }

    public long view() {
        return view;
    }

    public ReplicaReport.Status status() {
        return status;
    }

    public boolean normal() {
        return status == ReplicaReport.Status.NORMAL;
    }

    public int primary() {
        return members.primary(view);
    }

    public boolean isPrimary() {
        return normal() && primary() == self;
    }

    /**
     * Returns the PRE-PREPARE for {@code seq} in the current view's NEW-VIEW, or null. It binds the primary even if
     * this replica entered the view, crashed before voting, and knows the set O only from its journal.
     */
    public @Nullable Signed<PrePrepare> carriedOver(long seq) {
        Signed<NewView> begun = newView;
        if (begun == null || begun.statement().view() != view) {
            return null;
        }
        for (Signed<PrePrepare> proposal : begun.statement().proposals()) {
            if (proposal.statement().seq() == seq) {
                return proposal;
            }
        }
        return null;
    }

    /** Changes the view and status. All transitions go through this method; {@link ReplicaReport.Status} lists them. */
    public void enter(ReplicaReport.Status next, long nextView, String reason, Effects out) {
        InvariantViolation.check(nextView >= view, "views only grow");
        InvariantViolation.check(
                next != ReplicaReport.Status.REJOINING || status == next, "no running replica begins to rejoin");
        if (nextView > view) {
            failedViews = progressed ? 0 : failedViews + 1;
            progressed = false;
            logSize.viewBegins();
        }
        status = next;
        view = nextView;
        progressTick = tick;
        note(out, CoreEvent.STATUS_CHANGED, lastExecuted, next + ": " + reason);
    }

    public boolean inWindow(long seq) {
        return seq > stable.seq() && seq <= Math.min(stable.seq() + parameters.window(), border());
    }

    /**
     * Returns the last sequence number of this era, or {@link Long#MAX_VALUE} if no reconfiguration is adopted. A
     * stable checkpoint supplies the boundary even before its state is installed. See {@link
     * io.pbft.replica.core.replicated.ReconfigurationState}.
     */
    public long border() {
        Optional<Border> named = stable.border();
        return named.isPresent() ? named.get().seq() : registry.plans().border();
    }

    /** Returns whether the era boundary is fixed. */
    boolean isEnding() {
        return border() != Long.MAX_VALUE;
    }

    /**
     * Returns whether all replicas are waiting for a sequence number that null requests can reach. This is either the
     * era boundary or the activation of the registry, before which administrators' requests are ignored.
     */
    public boolean awaitsNumber() {
        return isEnding() || registry.awaited(lastExecuted) > 0;
    }

    /** Returns whether every sequence number of this era is executed. */
    public boolean isAtBorder() {
        return lastExecuted >= border();
    }

    /** Returns the slot for a sequence number in the window, creating it if necessary. */
    public Slot slot(long seq) {
        InvariantViolation.check(inWindow(seq), "a slot lies in the window");
        return slots.computeIfAbsent(seq, number -> {
            Slot slot = new Slot(number, logSize, archive);
            if (number <= reserved.upTo()) {
                slot.agreedView = reserved.view();
            }
            return slot;
        });
    }

    /**
     * Returns the end of the reserved range in which this replica cannot vote in this view, or 0 if it is past that
     * range.
     */
    public long abstainsUpTo() {
        return reserved.covers(view, lastExecuted + 1) ? reserved.upTo() : 0;
    }

    /** Returns whether this primary may have proposed batches above {@code last} in this view that a crash erased. */
    public boolean mayHaveProposedBeyond(long last) {
        return isPrimary() && reserved.covers(view, last + 1);
    }

    /**
     * Finds a batch by its digest in any slot or in the archive. A Byzantine primary may propose one batch at several
     * sequence numbers.
     */
    public @Nullable Batch batch(Digest digest) {
        for (Slot slot : slots.values()) {
            if (slot.has(digest)) {
                return slot.batch(digest);
            }
        }
        return archive.batch(digest);
    }

    /** Removes the digests of all locally available batches from {@code digests}, in one pass over the log. */
    public void forgetHeld(Set<Digest> digests) {
        slots.values().forEach(slot -> slot.forgetHeld(digests));
        archive.forgetHeld(digests);
    }

    public void ignore(String reason) {
        ignored.merge(reason, 1L, Long::sum);
    }

    public Map<String, Long> ignored() {
        return new TreeMap<>(ignored);
    }

    public void note(Effects out, CoreEvent event, long seq, String detail) {
        out.add(new Effect.Note(event, view, seq, detail));
    }

    /**
     * Records evidence that a replica signed two conflicting statements. At most one proof is recorded per replica,
     * statement type and view, so that continuous equivocation cannot overload this replica.
     */
    public void accuse(Signed<? extends Statement> first, Signed<? extends Statement> second, Effects out) {
        ignore("contradicts an earlier statement of its sender");
        Long before = accused.computeIfAbsent(second.statement().signer(), node -> new EnumMap<>(MessageType.class))
                .put(second.type(), view);
        if (before != null && before == view) {
            return;
        }
        out.add(new Effect.Accuse(first, second));
        note(out, CoreEvent.EQUIVOCATION, lastExecuted, second.statement().signer() + ": " + second.type());
    }

    /**
     * Reports that the client of {@code request} signed a different request with the same number, which a correct
     * client never does. Both requests were verified with the client's key, so no replica or other client can frame it
     * (rule: one request for a number).
     */
    public void contradicts(Request request, Effects out) {
        ignore("REQUEST that contradicts another one of its client");
        out.add(new Effect.Contradicts(request.client()));
    }

    /** Returns whether a message of this size is so slow to transmit that it should be resent only on demand. */
    public boolean isLarge(long bytes) {
        return bytes > parameters.batchBytesMax() / 16;
    }

    /** Returns whether all correct replicas understand the messages that were added after version 1. */
    public boolean isPastVersion1() {
        return registry.isInForce(lastExecuted + 1);
    }

    public int ticks(int millis) {
        return Math.max(1, (millis + parameters.tickMillis() - 1) / parameters.tickMillis());
    }

    /** Converts {@code millis} to ticks and doubles it for each consecutive failed view, up to the configured limit. */
    public long patienceTicks(int millis) {
        long doubled = (long) ticks(millis) << Math.min(failedViews, 20);
        return Math.min(doubled, Math.max(ticks(millis), ticks(parameters.viewChangeTimeoutMaxMillis())));
    }

    /** Returns whether the connection to {@code replica} has been down long enough to shorten a timeout. */
    public boolean longDisconnected(int replica) {
        return disconnected[replica]
                && tick - disconnectedTick[replica] >= ticks(parameters.disconnectedTimeoutMillis());
    }

    /** Returns whether the connection to {@code replica} is open. */
    public boolean isConnected(int replica) {
        return !absent[replica] && !disconnected[replica];
    }

    public static NodeId to(int replica) {
        return NodeId.replica(replica);
    }
}
