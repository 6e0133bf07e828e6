package io.pbft.replica.core.state;

import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.replicated.ClientMap;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.state.RequestQueue.ClientQueue;
import io.pbft.replica.core.state.RequestQueue.QueuedRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Finds the requests in a {@link RequestQueue} that have waited too long (rule: no censorship). Not thread-safe. */
final class StarvationChecks {
    private final ClientMap<ClientQueue> clientQueues;
    private final Consumer<Request> removeSettled;

    /**
     * The highest arrival number executed in this view. A request that was executed without being queued here counts as
     * later than all queued requests.
     */
    private long highestExecutedArrival = -1;

    StarvationChecks(ClientMap<ClientQueue> clientQueues, Consumer<Request> removeSettled) {
        this.clientQueues = clientQueues;
        this.removeSettled = removeSettled;
    }

    void onViewStarted() {
        highestExecutedArrival = -1;
    }

    void onExecuted(long arrivalNumber) {
        highestExecutedArrival = Math.max(highestExecutedArrival, arrivalNumber);
    }

    /**
     * Returns whether the primary is starving a client (Aardvark, NSDI'09, on fairness). A client is
     * starved if it has waited {@code ticksMax} without being served, although a request that arrived after its oldest
     * one was executed.
     */
    boolean hasStarvedClient(long tick, long ticksMax, ClientTable table) {
        List<Request> settled = new ArrayList<>();
        boolean passedOver = false;
        for (ClientQueue queue : clientQueues.values()) {
            QueuedRequest first = queue.byArrival.firstEntry().getValue();
            long since = Math.max(first.waitStartTick, queue.servedTick);
            if (tick - since < ticksMax || first.arrivalNumber >= highestExecutedArrival) {
                continue;
            }
            if (table.isSettled(first.request.statement())) {
                settled.add(first.request.statement());
            } else {
                passedOver = true;
            }
        }
        settled.forEach(removeSettled);
        return passedOver;
    }

    /**
     * Returns each client's oldest request if it is still unproposed after {@code ticks}, up to {@code max} requests in
     * total.
     */
    List<Signed<Request>> overdueRequests(long tick, long ticks, int max) {
        List<Signed<Request>> overdue = new ArrayList<>();
        for (ClientQueue queue : clientQueues.values()) {
            QueuedRequest first = queue.byArrival.firstEntry().getValue();
            if (!first.proposed && tick - first.waitStartTick >= ticks && overdue.size() < max) {
                overdue.add(first.request);
            }
        }
        return overdue;
    }
}
