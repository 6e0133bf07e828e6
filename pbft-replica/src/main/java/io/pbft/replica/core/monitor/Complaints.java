package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.state.Peers;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Which backups find the primary's {@link Turnaround} too long, and whether they are enough to replace it (rule: turnaround).
 * NOT thread-safe.
 *
 * <p>One backup cannot tell a slow primary from its own slow connection. So it first complains, which binds it to nothing, and
 * leaves the view once so many complain that every quorum has one of them.
 *
 * <p>Liars may complain of anybody, and all primaries may be slow. So a replica helps to replace f different ones at most in
 * {@link #REMEMBERED_TIMEOUTS} of the longest view-change timeouts.
 */
public final class Complaints {
    /** Longest view-change timeouts for which a view that was left for its primary's pace counts, and is shown. */
    static final int REMEMBERED_TIMEOUTS = 10;

    /** Status intervals after which a complaint ends that is not repeated. */
    static final int VALID_INTERVALS = 3;

    /** Why a view is left, for the log. */
    static final String REASON = "backups complain that the primary is slow";

    private record Left(long view, long tick) {}

    private final ReplicaState state;
    private final Peers peers;
    private final Turnaround turnaround;

    /** When each backup complained last in this view, this one too. */
    private final Map<Integer, Long> complainedTick = new TreeMap<>();

    /** By its primary, the last view that this replica left since that was slow. */
    private final Map<Integer, Left> left = new TreeMap<>();

    public Complaints(ReplicaState state, Peers peers, Turnaround turnaround) {
        this.state = state;
        this.peers = peers;
        this.turnaround = turnaround;
    }

    void viewBegins() {
        complainedTick.clear();
    }

    /** Whether this replica has to complain. */
    public boolean hasOwn() {
        return state.normal() && state.installing == null && turnaround.isTooLong() && mayAccuse(state.primary());
    }

    /** A liar that comes back into office is not spared for having been replaced before. */
    private boolean mayAccuse(int primary) {
        List<Integer> slow = concerns().stream().map(Concern::replica).toList();
        return slow.contains(primary) || slow.size() < state.quorum.faulty();
    }

    /** {@code replica} has sent a complaint of the primary of {@code view}. */
    public void add(int replica, long view) {
        if (view == state.view()) {
            complainedTick.put(replica, state.tick);
        }
    }

    /** Whether this replica is to leave its view. */
    boolean areEnough() {
        // It stands by its complaint for as long as others may count on it.
        if (!complains(state.self)) {
            return false;
        }
        long against = state.members.ids().stream()
                .filter(replica -> replica != state.primary() && (complains(replica) || hasLeft(replica)))
                .count();
        return against > state.quorum.replicas() - state.quorum.quorum();
    }

    private boolean complains(int replica) {
        Long tick = complainedTick.get(replica);
        long validTicks = (long) VALID_INTERVALS * state.ticks(state.parameters.statusIntervalMillis());
        return tick != null && state.tick - tick < validTicks;
    }

    /** Its last complaint may have been lost, and it sends no other. */
    private boolean hasLeft(int replica) {
        Status said = peers.said(replica);
        return said != null && said.view() > state.view();
    }

    /** This replica leaves its view since the primary is slow. */
    void leaves() {
        left.put(state.primary(), new Left(state.view(), state.tick));
    }

    private boolean isRemembered(Left view) {
        return state.tick - view.tick()
                < (long) REMEMBERED_TIMEOUTS * state.ticks(state.parameters.viewChangeTimeoutMaxMillis());
    }

    public List<Concern> concerns() {
        return left.values().stream()
                .filter(this::isRemembered)
                .map(ended -> new Concern(Concern.Kind.SLOW, state.members.primary(ended.view()), ended.view()))
                .toList();
    }
}
