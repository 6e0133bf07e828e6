package io.pbft.replica.core.execution;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Collections;
import java.util.Set;
import java.util.TreeSet;

/**
 * Defers the operations of the running batch that exceed a budget (rule: batch budget). The client table keeps them in
 * order, and the request queue has them proposed again. The paper's replicas execute every batch in full. Not thread-safe.
 */
final class BatchDeferral {
    private final ReplicaState state;

    /** The clients of which the running batch has executed an operation. */
    private final Set<Integer> served = new TreeSet<>();

    /** The requests of the running batch that must be ordered again. */
    private final Set<Digest> deferredRequests = new TreeSet<>();

    private long missedTurnCheckpoint;

    BatchDeferral(ReplicaState state) {
        this.state = state;
    }

    void onBatchStarted() {
        deferredRequests.clear();
        served.clear();
    }

    /** Defers a request that would overtake deferred operations of its session, and returns whether it did. */
    boolean tryDeferBehindEarlier(Request request) {
        boolean isDeferred = state.clientTable.deferred.tryDeferBehindEarlier(request);
        if (isDeferred) {
            deferredRequests.add(request.digest());
        }
        return isDeferred;
    }

    static boolean isDeferred(Input.Executed executed, int call) {
        return !executed.deferredCalls().isEmpty() && Collections.binarySearch(executed.deferredCalls(), call) >= 0;
    }

    /**
     * Defers an operation that the batch did not run (rule: outcome budget).
     *
     * <p>Once the outcomes of a checkpoint interval have used up their budget, a client may get none of its operations
     * executed. The primary's round robin has still moved past that client, so the same client could miss its turn in
     * every interval. The round robin is therefore moved back to the first client that misses its turn in an interval.
     */
    void defer(long seq, ClientTable.PlannedOperation planned) {
        state.clientTable.deferred.defer(planned);
        deferredRequests.add(planned.request().digest());
        if (seq > missedTurnCheckpoint && !served.contains(planned.request().client())) {
            missedTurnCheckpoint = state.config.checkpointFrom(seq);
            state.queue.startNextBatchWith(planned.request().client());
        }
    }

    /** Records that an operation of {@code client} has run, so the client has not missed its turn. */
    void markServed(int client) {
        if (served.add(client)) {
            state.queue.markServed(client, state.currentTick());
        }
    }

    /** Makes a deferred request eligible again, and returns whether it stays in the queue. */
    boolean tryRequeue(Request request) {
        if (deferredRequests.isEmpty() || !deferredRequests.contains(request.digest())) {
            return false;
        }
        if (served.contains(request.client())) {
            // A correct primary may pause a client briefly after its turn. Recording the turn makes a backup allow for
            // that pause, and restarts the timer with which it detects a starved client. This must not happen if none
            // of the client's operations ran. Otherwise, a faulty primary could order the client only into batches that
            // defer all of its operations, and would never be replaced.
            state.pacing.onWork(request.client(), 0);
        }
        return state.queue.deferred.tryAdd(request);
    }
}
