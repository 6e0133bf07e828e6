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
 * What the parts of the core share: where the replica stands, and its log.
 *
 * <pre>
 *   stable.seq (h)      lastExecuted           h + L
 *       |--- executed ---|--- ordered, open ---|
 *       ^ slots begin above h                  ^ nothing is accepted beyond
 * </pre>
 *
 * NOT thread-safe.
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

    /** Whether it began without all that it had promised. */
    public final boolean lostDisk;

    /** The NEW-VIEW that this view began with; none in the first one of an era. */
    public @Nullable Signed<NewView> newView;

    /** Ticks since the start: the only clock that timers know. */
    public long tick;

    /** The wall clock at the last tick; 0 before the first. */
    public long wallMillis;

    /** Where an earlier process may have sent votes that this one does not know. */
    private final Reservation reserved;

    public CheckpointCertificate stable;

    /** The highest checkpoint known to be stable, whether or not its state is here. */
    public long provenSeq;

    public long lastExecuted;
    public long agreedTimeMillis;

    /** Whether no checkpoint becomes stable since replicas have different states: see {@link DivergenceRecovery}. */
    public boolean statesDiffer;

    /** The checkpoint whose state is being fetched, or null: nothing is executed meanwhile. */
    public @Nullable CheckpointCertificate installing;

    /** The highest sequence number for which a COMMIT was ever promised. */
    public long commitPromised;

    /** The tick of the last execution, or of the last view change: the request timer counts from it. */
    public long progressTick;

    /** Whether something was executed in this view: a view that ends without has failed. */
    public boolean progressed = true;

    /** Views that failed in a row: each doubles the timeouts. */
    public int failedViews;

    public long viewChanges;

    /** How far a stable checkpoint must lie for this replica to vote again after it lost its disk; -1 while unknown. */
    public long rejoinBound = -1;

    /** Whose connection has not been open yet since this replica started. */
    public final boolean[] absent;

    /** Who has not come yet since this replica started, and when a quorum had, and each: see {@link Arrivals}. */
    public final Arrivals arrivals;

    public final boolean[] disconnected;
    public final long[] disconnectedTick;
    private final TreeMap<String, Long> ignored = new TreeMap<>();

    /** For each replica and type of statement, the view in which it was accused last. */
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
            // It has promised nothing that it does not know, and votes as soon as it has the state.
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
     * Whether the state is not that with which the era begins, nor a later one. Then it gives no vote: whoever decides
     * something in an era shall have all that the one before decided.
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
     * What the NEW-VIEW of this view proposes for {@code seq}, or null where it says nothing. It binds the view's
     * primary, also towards a replica that entered the view, died before it had voted, and knows O from its journal
     * alone.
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

    /** The one place where view and status change: {@link ReplicaReport.Status} has the transitions. */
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
     * The last number of this era; {@link Long#MAX_VALUE} while nothing is to follow. A stable checkpoint names it
     * where the state is not here yet: see {@link io.pbft.replica.core.replicated.ReconfigurationState}.
     */
    public long border() {
        Optional<Border> named = stable.border();
        return named.isPresent() ? named.get().seq() : registry.plans().border();
    }

    /** Whether this era is to end. */
    boolean isEnding() {
        return border() != Long.MAX_VALUE;
    }

    /**
     * Whether all wait for a number that null requests may lead to: where this era ends, or where administrators begin, who are
     * not heard before it.
     */
    public boolean awaitsNumber() {
        return isEnding() || registry.awaited(lastExecuted) > 0;
    }

    /** Whether all of this era is executed: what is left is to go on to the next. */
    public boolean isAtBorder() {
        return lastExecuted >= border();
    }

    /** The slot of a sequence number in the window. */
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

    /** Up to which number this replica has no vote in this view, as far as that lies ahead; 0: it has one. */
    public long abstainsUpTo() {
        return reserved.covers(view, lastExecuted + 1) ? reserved.upTo() : 0;
    }

    /** Whether it may have proposed batches in this view that it does not know of, beyond {@code last}. */
    public boolean mayHaveProposedBeyond(long last) {
        return isPrimary() && reserved.covers(view, last + 1);
    }

    /** A batch by its digest, wherever it lies: a faulty primary may have proposed the same at several numbers. */
    public @Nullable Batch batch(Digest digest) {
        for (Slot slot : slots.values()) {
            if (slot.has(digest)) {
                return slot.batch(digest);
            }
        }
        return archive.batch(digest);
    }

    /** Takes away the digests of batches that lie somewhere in the log; goes through it once. */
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
     * Keeps the proof that a replica signed two statements that no correct one signs both: one proof for each type of
     * statement in a view, so that a replica that lies without end keeps nobody busy.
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
     * The client of {@code request} signed another one for the same number, which no correct client does. Both were verified with
     * its key, so neither a replica nor another client can bring this about (rule: one request for a number).
     */
    public void contradicts(Request request, Effects out) {
        ignore("REQUEST that contradicts another one of its client");
        out.add(new Effect.Contradicts(request.client()));
    }

    /** Whether so many bytes take long enough on their way to be sent again only where that is known to be needed. */
    public boolean isLarge(long bytes) {
        return bytes > parameters.batchBytesMax() / 16;
    }

    /** Whether all correct replicas know the messages that version 1 has not. */
    public boolean isPastVersion1() {
        return registry.isInForce(lastExecuted + 1);
    }

    public int ticks(int millis) {
        return Math.max(1, (millis + parameters.tickMillis() - 1) / parameters.tickMillis());
    }

    /** {@code millis} in ticks, doubled for each view that failed in a row, up to the configured end of doubling. */
    public long patienceTicks(int millis) {
        long doubled = (long) ticks(millis) << Math.min(failedViews, 20);
        return Math.min(doubled, Math.max(ticks(millis), ticks(parameters.viewChangeTimeoutMaxMillis())));
    }

    /** Whether the connection to {@code replica} has been down for as long as it takes to start a timer early. */
    public boolean longDisconnected(int replica) {
        return disconnected[replica]
                && tick - disconnectedTick[replica] >= ticks(parameters.disconnectedTimeoutMillis());
    }

    /** Whether what is sent to {@code replica} now has a connection to go by. */
    public boolean isConnected(int replica) {
        return !absent[replica] && !disconnected[replica];
    }

    public static NodeId to(int replica) {
        return NodeId.replica(replica);
    }
}
