package io.pbft.replica.core.monitor;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Detects a primary that delays requests by less than the timeouts (rule: slow primary). Not thread-safe.
 *
 * <p>Each request that this backup forwards has a deadline, see {@link ForwardedRequests}. The time by which requests miss
 * their deadlines is charged to the primary's <em>delay budget</em>, which refills slowly. A primary that exceeds its budget is
 * slow. The budget therefore bounds the share of the time in which a primary makes clients wait, however it distributes the
 * delays. It outlasts the view, so a replica gains no new budget when it leads again.
 */
public final class SlowPrimaryDetector {
    /** The budget is the fairness timeout divided by this value. */
    private static final int BUDGET_DIVISOR = 2;

    /** The budget refills by the elapsed time divided by this value. */
    static final int REFILL_DIVISOR = 500;

    final ExecutionGrace grace;
    final JarChangeWait jarWait;

    private final ReplicaState state;
    private final DelayAllowance allowance;
    private final ForwardedRequests forwarded;

    /** The sequence number of each request that was recently proposed in this view. */
    private final Map<Digest, Long> proposedSeqs = new TreeMap<>();

    /** The keys of {@link #proposedSeqs} by sequence number, so that a PRE-PREPARE does not scan the whole window. */
    private final TreeMap<Long, List<Digest>> proposedBySeq = new TreeMap<>();

    /**
     * The accepted PRE-PREPAREs that contain a request which has not been executed before. Executing such a batch
     * restarts the request timer even if the request is rejected. A correct primary must order those requests too, so a
     * client could otherwise get it replaced by sending only requests that will be rejected.
     */
    private final TreeSet<Long> seqsWithTurn = new TreeSet<>();

    /** The used part of each replica's budget. It can reach twice the budget. */
    private final long[] usedMicros;

    /** The tick until which the primary of this view counts as slow. */
    private long slowUntilTick;

    private long chargedInViewMicros;

    public SlowPrimaryDetector(ReplicaState state, PeerProgress peers, Checkpoints checkpoints) {
        this.state = state;
        this.grace = new ExecutionGrace(state);
        this.jarWait = new JarChangeWait(state, peers, checkpoints);
        this.allowance = new DelayAllowance(state, peers, checkpoints);
        this.forwarded = new ForwardedRequests(state, allowance);
        this.usedMicros = new long[state.members.idLimit()];
    }

    /** Records that {@code request} was forwarded to the primary or proposed. It does not count while the cluster is starting. */
    public void onForwarded(Request request) {
        if (!state.arrivals.isPrimaryOrQuorumAbsent(state.primary())) {
            forwarded.add(request);
        }
    }

    /** Returns whether {@code request} is in an accepted PRE-PREPARE that awaits execution. */
    public boolean isProposed(Request request) {
        return proposedSeqs.getOrDefault(request.digest(), 0L) > state.lastExecuted();
    }

    /** Records that this replica accepted a PRE-PREPARE. */
    public void onProposed(long seq, Batch batch) {
        Map<Long, List<Digest>> executed = proposedBySeq.headMap(state.lastExecuted(), true);
        executed.values().forEach(digests -> digests.forEach(proposedSeqs::remove));
        executed.clear();
        List<Digest> added = proposedBySeq.computeIfAbsent(seq, unused -> new ArrayList<>());
        List<Request> unsettled = new ArrayList<>();
        for (int i = 0; i < batch.requests().size(); i++) {
            // Skip a request that is not signed with its client's current key. It will not be executed, and the primary
            // may have created it with its own key. If it counted, the primary could invent other clients' turns to
            // extend its deadlines.
            if (state.registry.isSignedWithCurrentKey(seq, batch, i)) {
                Request request = batch.requests().get(i).statement();
                state.queue.onProposed(request);
                if (proposedSeqs.putIfAbsent(request.digest(), seq) == null) {
                    added.add(request.digest());
                    if (!state.clientTable.isSettled(request)) {
                        unsettled.add(request);
                    }
                }
            }
        }
        if (!unsettled.isEmpty()) {
            seqsWithTurn.add(seq);
        }
        forwarded.onProposed(seq, batch, unsettled);
    }

    void tickGrace() {
        grace.tick(forwarded::hasSkippedRequest);
    }

    boolean hasSkippedRequest() {
        return forwarded.hasSkippedRequest();
    }

    /** Advances one tick in the normal case. */
    void tick() {
        allowance.tick();
        jarWait.tick();
        if (seqsWithTurn.removeIf(seq -> seq <= state.lastExecuted())) {
            state.progress.recordProgress();
        }
        for (int replica = 0; replica < usedMicros.length; replica++) {
            refill(replica, allowance.tickMicros() / REFILL_DIVISOR);
        }
        // This process has just paused, for example to collect garbage, for long enough to make a request late. A
        // correct primary runs the same workload and probably has similar pauses at other times, which this backup
        // would charge as delays. Credit its budget with twice the pause, in case its pauses are longer.
        if (allowance.pauseMicros() >= allowance.slackMicros()) {
            refill(state.primary(), 2 * allowance.pauseMicros());
        }
        if (state.isTransferringState()) {
            forwarded.clear();
        } else {
            charge(forwarded.tick(grace.suspendsTimers() || jarWait.isExcused()));
        }
    }

    /** Charges the requests that are still waiting, before this replica leaves its view. */
    void onLeavingView() {
        charge(forwarded.clear());
    }

    void onViewStarted(boolean assumesSlowLinks) {
        allowance.assumesSlowLinks = assumesSlowLinks;
        forwarded.clear();
        proposedSeqs.clear();
        seqsWithTurn.clear();
        proposedBySeq.clear();
        slowUntilTick = 0;
        chargedInViewMicros = 0;
    }

    private void refill(int replica, long micros) {
        usedMicros[replica] = Math.max(0, usedMicros[replica] - micros);
    }

    private void charge(long micros) {
        int primary = state.primary();
        chargedInViewMicros += micros;
        usedMicros[primary] = Math.min(2 * budgetMicros(), usedMicros[primary] + micros);
        if (micros > 0 && hasExceededBudget(primary)) {
            // Each backup exceeds the budget at a different moment, and a view change needs several of them to complain
            // at the same time. Keep complaining for long enough that the complaints overlap.
            slowUntilTick = state.currentTick() + 2L * state.toTicks(state.parameters.fairnessTimeoutMillis());
        }
    }

    private long budgetMicros() {
        return 1_000L * state.parameters.fairnessTimeoutMillis() / BUDGET_DIVISOR;
    }

    boolean hasExceededBudget(int replica) {
        return usedMicros[replica] > budgetMicros();
    }

    /** Returns how many whole budgets the primary's delays in this view add up to. */
    long budgetsChargedInView() {
        return chargedInViewMicros / budgetMicros();
    }

    /** Returns whether a request was recently late although the primary had no budget left. */
    boolean isPrimarySlow() {
        return state.currentTick() < slowUntilTick;
    }
}
