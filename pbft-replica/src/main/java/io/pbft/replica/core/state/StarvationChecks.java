package io.pbft.replica.core.state;

import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.replicated.ClientMap;
import io.pbft.replica.core.state.RequestQueue.ClientQueue;
import io.pbft.replica.core.state.RequestQueue.QueuedRequest;
import java.util.ArrayList;
import java.util.List;

/** Finds the requests in a {@link RequestQueue} that have waited too long (rule: no censorship). Not thread-safe. */
final class StarvationChecks {
    private final ClientMap<ClientQueue> clientQueues;

    /**
     * The highest arrival number executed in this view. A request that was executed without being queued here counts as
     * later than all queued requests.
     */
    private long highestExecutedArrival = -1;

    StarvationChecks(ClientMap<ClientQueue> clientQueues) {
        this.clientQueues = clientQueues;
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
     * one was executed. The caller must first run {@link RequestQueue#dropLeadingSettled}.
     */
    boolean hasStarvedClient(long tick, long ticksMax, ClientPacing pacing) {
        for (ClientQueue queue : clientQueues.values()) {
            QueuedRequest first = queue.byArrival.firstEntry().getValue();
            long since = waitingSinceTick(queue, pacing);
            if (tick - since >= ticksMax && first.arrivalNumber < highestExecutedArrival) {
                return true;
            }
        }
        return false;
    }

    void excuseTick(long tick, ClientPacing pacing) {
        for (ClientQueue queue : clientQueues.values()) {
            queue.servedTick = Math.min(tick, waitingSinceTick(queue, pacing) + 1);
        }
    }

    private static long waitingSinceTick(ClientQueue queue, ClientPacing pacing) {
        QueuedRequest first = queue.byArrival.firstEntry().getValue();
        long since = Math.max(first.waitStartTick, queue.servedTick);
        return Math.max(since, pacing.excusedUntilTick(first.request.statement().client()));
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
