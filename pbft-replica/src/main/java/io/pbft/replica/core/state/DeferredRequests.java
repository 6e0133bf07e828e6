package io.pbft.replica.core.state;

import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.state.RequestQueue.QueuedRequest;

/**
 * Keeps a request in the {@link RequestQueue} if execution has deferred some of its operations, so that it is ordered again
 * (rule: batch budget). {@link DeferredTurns} decides when. Not thread-safe.
 */
public final class DeferredRequests {
    private final RequestQueue queue;

    DeferredRequests(RequestQueue queue) {
        this.queue = queue;
    }

    /** Makes a request that execution has deferred eligible again. Returns false if it is not queued. */
    public boolean tryAdd(Request request) {
        QueuedRequest pending = queue.withSameNumber(request);
        if (pending == null || !pending.matches(request)) {
            return false;
        }
        queue.requeue(pending);
        if (!contains(request)) {
            queue.clientQueue(request.client()).deferred.requests.add(pending);
        }
        return true;
    }

    public boolean contains(Request request) {
        QueuedRequest pending = queue.withSameNumber(request);
        return pending != null
                && queue.clientQueue(request.client()).deferred.requests.contains(pending);
    }
}
