package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.state.Peers;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.List;

/**
 * Finds a primary that is slow to everybody, though not slow enough for the request timer (rule: slow primary), by the
 * time that it takes to propose what this replica told it of. NOT thread-safe.
 *
 * <p>A correct primary proposes at once what it knows while its pipeline has room. So a backup counts how long a request that it
 * handed to the primary stays unproposed, and of that only the ticks in which <em>nothing at all is in flight here</em>: then the
 * pipeline is empty, and neither agreement, nor disks, nor execution can be what is waited for. A request that was proposed only
 * after half of the request timeout of such ticks counts as slow.
 *
 * <p>Aardvark (NSDI'09, section 4.1.3) demands of each view a share of the throughput of those before it and asks for more and
 * more, so that every primary is replaced in the end. Here nobody is ever replaced without cause, so the judgement needs all of:
 *
 * <ul>
 *   <li>a period of at least the fairness timeout with at least {@link #SAMPLES_MIN} requests, three of four of them slow;
 *   <li>little work done in it: fewer operations, and bytes, for each fairness timeout than one batch may hold. Where more
 *       is done the primary is busy, not slow;
 *   <li>fewer than f views in a row that this replica found slow before. Of f + 1 primaries one is correct, so where all were
 *       slow it is the network or the machines. It counts anew once a primary has been quick.
 * </ul>
 *
 * <p>Nobody but the primary can make a request slow: the time runs from when this replica itself sent the request to the primary,
 * not from when a client or another replica says that it did. Clients whose answers take long tell all replicas of some of their
 * requests at once, so that there is something to measure.
 *
 * <p>This is what one backup may act on by itself. {@link Turnaround} is told the same, and finds shorter delays.
 */
public final class PrimaryPace {
    /** With fewer requests the primary is not judged. */
    static final int SAMPLES_MIN = 4;

    /** Fairness timeouts after which a period with too few requests is forgotten. */
    static final int PERIODS_MAX = 8;

    private final ReplicaState state;
    private final Peers peers;
    private final Turnaround turnaround;

    /** Ticks in which nothing was in flight here: the clock that requests are measured by. */
    private long emptyTicks;

    private long periodTick;
    private int samples;
    private int slow;
    private long operations;
    private long bytes;

    /** Views in a row whose primary this replica found slow. */
    private int slowViews;

    public PrimaryPace(ReplicaState state, Peers peers, Turnaround turnaround) {
        this.state = state;
        this.peers = peers;
        this.turnaround = turnaround;
    }

    void viewBegins() {
        turnaround.viewBegins();
        // The others may have found this replica slow in the view before. It does not judge itself, so it counts that
        // view all the same: otherwise it would be the one that accuses a primary more than the others do, and leave
        // alone.
        if (state.members.primary(state.view() - 1) == state.self) {
            slowViews = Math.min(slowViews + 1, state.quorum.faulty());
        }
        begin();
    }

    private void begin() {
        periodTick = state.tick;
        samples = 0;
        slow = 0;
        operations = 0;
        bytes = 0;
    }

    /** This replica sends {@code request} to the primary; without a connection it has not told it. */
    public void told(Request request) {
        if (state.isConnected(state.primary())) {
            state.queue.told(request, emptyTicks);
            turnaround.told(request);
        }
    }

    /** A proposal of another replica, the primary, is accepted. */
    public void proposed(long seq, Batch batch) {
        for (int i = 0; i < batch.requests().size(); i++) {
            // What is signed with another key than its client's is never executed, and may be the primary's own.
            if (state.registry.admits(seq, batch, i)) {
                proposed(batch.requests().get(i).statement());
            }
        }
    }

    private void proposed(Request request) {
        if (!state.clients.settled(request)) {
            operations += request.operations().size();
            bytes += request.operationBytes();
            turnaround.proposed(request);
        }
        long toldAt = state.queue.proposed(request);
        if (toldAt >= 0) {
            samples++;
            if (emptyTicks - toldAt >= slowTicks()) {
                slow++;
            }
        }
    }

    private long slowTicks() {
        return Math.max(1, state.patienceTicks(state.parameters.requestTimeoutMillis()) / 2);
    }

    /** One tick of a backup in its view; true when the primary is to be replaced. */
    boolean tick() {
        // A replica that is behind does not know what is in flight.
        boolean empty = !peers.areAhead() && !inFlight();
        if (empty) {
            emptyTicks++;
        }
        turnaround.tick(empty);
        long elapsed = state.tick - periodTick;
        long periodTicks = state.ticks(state.parameters.fairnessTimeoutMillis());
        if (elapsed < periodTicks) {
            return false;
        }
        if (samples >= SAMPLES_MIN) {
            boolean isSlow = 4 * slow >= 3 * samples && littleDone(elapsed, periodTicks);
            begin();
            if (!isSlow) {
                slowViews = 0;
                return false;
            }
            return slowViews++ < state.quorum.faulty();
        }
        if (slow == 0) {
            if (operations > 0) {
                slowViews = 0;
            }
            begin();
        } else if (elapsed >= PERIODS_MAX * periodTicks) {
            begin();
        }
        return false;
    }

    private boolean littleDone(long elapsed, long periodTicks) {
        return operations * periodTicks <= state.parameters.batchOperationsMax() * elapsed
                && bytes * periodTicks <= state.parameters.batchBytesMax() * elapsed;
    }

    /**
     * Whether a batch of this view is under way here. One without requests, or with such alone as are old or not their clients',
     * hides no idleness.
     */
    private boolean inFlight() {
        for (Slot slot : state.slots.tailMap(state.lastExecuted, false).values()) {
            Signed<PrePrepare> accepted = slot.acceptedIn(state.view());
            if (accepted != null && hasWork(slot, slot.proposal(accepted).batch())) {
                return true;
            }
        }
        return false;
    }

    /**
     * Goes on where it ended the last time: to look through a window of old requests in each tick would take all the
     * time.
     */
    private boolean hasWork(Slot slot, Batch batch) {
        List<Signed<Request>> requests = batch.requests();
        while (slot.settledRequests < requests.size()) {
            if (state.registry.admits(slot.seq, batch, slot.settledRequests)
                    && !state.clients.settled(requests.get(slot.settledRequests).statement())) {
                return true;
            }
            slot.settledRequests++;
        }
        return false;
    }
}
