package io.pbft.replica.core.state;

import io.pbft.replica.core.state.RequestQueue.QueuedRequest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Chooses the next request of a client that has deferred requests, which are requests with operations that did not fit
 * into the budget of their batch (rule: batch budget). Not thread-safe.
 *
 * <p>Such a client has only one request in flight at a time, and several sessions may share its key. If the oldest
 * request always went first, one session with a long burst would starve the other sessions. If new requests went first,
 * they could starve the deferred ones. The sessions with deferred requests are therefore served round-robin, and the
 * client's other sessions get every second turn.
 */
final class DeferredTurns {
    final List<QueuedRequest> requests = new ArrayList<>();
    private boolean hadLastTurn;

    /** Selects one of the client's requests, none of which may be in flight. */
    QueuedRequest next(Collection<QueuedRequest> byArrival) {
        Set<Long> epochs = new TreeSet<>();
        requests.forEach(deferred -> epochs.add(epochOf(deferred)));
        return byArrival.stream()
                .filter(other -> hadLastTurn && !epochs.contains(epochOf(other)))
                .findFirst()
                .orElse(requests.get(0));
    }

    void onTurn(QueuedRequest taken) {
        hadLastTurn = requests.contains(taken);
        if (hadLastTurn) {
            // Move the requests of the session that was just served to the end. The sort is stable, so each session
            // keeps its order.
            requests.sort(Comparator.comparing(deferred -> epochOf(deferred) == epochOf(taken)));
        }
    }

    private static long epochOf(QueuedRequest queued) {
        return queued.request.statement().epoch();
    }
}
