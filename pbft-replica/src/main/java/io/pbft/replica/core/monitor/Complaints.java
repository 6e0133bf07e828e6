package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Tracks which backups find the primary slow, and whether they are enough to replace it (rule: complaints). Not thread-safe.
 *
 * <p>A single backup cannot distinguish a slow primary from its own slow connection. It therefore first sends a
 * non-binding complaint, and leaves the view only when every possible quorum contains a backup that complains.
 *
 * <p>If the whole cluster is slow, every primary looks slow, and view changes only add to the delay. Once a replica has
 * recently helped to replace f other primaries, it therefore complains only after four times the usual delay, and each
 * further replacement multiplies that by four again. It never stops complaining altogether, because the next primary
 * may be Byzantine.
 */
public final class Complaints {
    /** How long the replacement of a slow primary is counted and reported, in maximum view-change timeouts. */
    static final int SLOW_VIEW_RETENTION_TIMEOUTS = 10;

    /** The number of status intervals after which a complaint expires unless it is repeated. */
    static final int EXPIRY_STATUS_INTERVALS = 3;

    /** The logged reason for leaving the view. */
    static final String VIEW_CHANGE_REASON = "backups complain that the primary is slow";

    private record SlowView(long view, long tick) {}

    private final ReplicaState state;
    private final PeerProgress peers;
    private final SlowPrimaryDetector slowPrimary;

    /** When each backup, including this one, last complained in this view. */
    private final Map<Integer, Long> lastComplaintTicks = new TreeMap<>();

    /** For each primary, the last view that this replica left because that primary was slow. */
    private final Map<Integer, SlowView> slowViewByPrimary = new TreeMap<>();

    public Complaints(ReplicaState state, PeerProgress peers, SlowPrimaryDetector slowPrimary) {
        this.state = state;
        this.peers = peers;
        this.slowPrimary = slowPrimary;
    }

    void onViewStarted() {
        lastComplaintTicks.clear();
    }

    /** Returns whether this replica should send a complaint. */
    public boolean shouldComplain() {
        if (!state.isNormal() || state.isTransferringState() || !slowPrimary.isPrimarySlow()) {
            return false;
        }
        long excess = excessSlowPrimaries();
        return excess <= 0 || slowPrimary.budgetsChargedInView() >= 1L << (2 * excess);
    }

    /**
     * Returns how many of the recently replaced slow primaries must have been correct, assuming that the current
     * primary is faulty. At most f - 1 of the earlier primaries can then be faulty. A positive result shows that even a
     * correct primary can look slow in this cluster.
     */
    long excessSlowPrimaries() {
        long others = slowPrimaryConcerns().stream()
                .filter(concern -> concern.replica() != state.primary())
                .count();
        return others + 1 - state.quorum.faulty();
    }

    /** Records a complaint from {@code replica} about the primary of {@code view}. */
    public void add(int replica, long view) {
        if (view == state.view()) {
            lastComplaintTicks.put(replica, state.currentTick());
        }
    }

    /** Returns whether there are enough complaints for this replica to leave its view. */
    boolean areEnoughForViewChange() {
        // Check the complaint that this replica has sent, and not whether it still finds the primary slow. Its peers
        // count that complaint until it expires, and may leave the view because of it. If this replica stayed, too few
        // might leave to change the view.
        if (!isComplaining(state.self)) {
            return false;
        }
        long complainers = state.members.ids().stream()
                .filter(replica -> replica != state.primary() && (isComplaining(replica) || hasLeftView(replica)))
                .count();
        return complainers > state.quorum.replicas() - state.quorum.quorum();
    }

    private boolean isComplaining(int replica) {
        Long tick = lastComplaintTicks.get(replica);
        long validTicks = (long) EXPIRY_STATUS_INTERVALS * state.toTicks(state.parameters.statusIntervalMillis());
        return tick != null && state.currentTick() - tick < validTicks;
    }

    /**
     * A replica that has left the view counts as complaining. Its last complaint may have been lost, and it sends no
     * more.
     */
    private boolean hasLeftView(int replica) {
        Status status = peers.lastStatus(replica);
        return status != null && status.view() > state.view();
    }

    /** Records the primary as slow if complaints end its view, even if this replica only follows its peers. */
    void onLeavingView() {
        boolean peersComplain =
                state.members.ids().stream().filter(this::isComplaining).count() >= state.quorum.weak();
        if (state.isNormal() && !state.isPrimary() && (peersComplain || areEnoughForViewChange())) {
            slowViewByPrimary.put(state.primary(), new SlowView(state.view(), state.currentTick()));
        }
    }

    private boolean isRecent(SlowView view) {
        return state.currentTick() - view.tick()
                < (long) SLOW_VIEW_RETENTION_TIMEOUTS * state.toTicks(state.parameters.viewChangeTimeoutMaxMillis());
    }

    public List<Concern> slowPrimaryConcerns() {
        return slowViewByPrimary.values().stream()
                .filter(this::isRecent)
                .map(ended -> new Concern(Concern.Kind.SLOW, state.members.primary(ended.view()), ended.view()))
                .toList();
    }
}
