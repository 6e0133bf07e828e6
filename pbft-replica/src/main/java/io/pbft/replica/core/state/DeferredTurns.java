package io.pbft.replica.core.state;

import io.pbft.replica.core.state.RequestQueue.QueuedRequest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Shares the turns of a client that has deferred requests (rule: batch budget). The sessions with such requests are served
 * round-robin, and the client's other sessions get every second turn. Not thread-safe.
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
            // The sort is stable, so each session keeps its order.
            requests.sort(Comparator.comparing(deferred -> epochOf(deferred) == epochOf(taken)));
        }
    }

    private static long epochOf(QueuedRequest queued) {
        return queued.request.statement().epoch();
    }
}
