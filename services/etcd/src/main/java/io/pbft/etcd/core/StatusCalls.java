package io.pbft.etcd.core;

import io.pbft.etcd.api.Status;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.Result;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Answers status requests. Operators need the status most during an outage, so a request waits for the cluster only
 * until a heartbeat is overdue, and then receives the last known state. Not thread-safe.
 */
final class StatusCalls {
    private final CallDispatcher dispatcher;
    private final ResponseHeaders headers;
    private final Heartbeats heartbeats;
    private final TreeMap<Long, Callback<Status>> pendingCallbacks = new TreeMap<>();
    private long lastId;

    StatusCalls(CallDispatcher dispatcher, ResponseHeaders headers, Heartbeats heartbeats) {
        this.dispatcher = dispatcher;
        this.headers = headers;
        this.heartbeats = heartbeats;
    }

    void read(Callback<Status> callback) {
        if (heartbeats.isOverdue()) {
            callback.succeed(lastKnownStatus());
            return;
        }
        long id = ++lastId;
        pendingCallbacks.put(id, callback);
        dispatcher.call(
                new Call.Status(),
                Callback.of(
                        result -> completeIfPending(id, open -> open.succeed(toStatus((Result.StoreStatus) result))),
                        error -> completeIfPending(id, open -> open.fail(error))));
    }

    private void completeIfPending(long id, Consumer<Callback<Status>> outcome) {
        Callback<Status> callback = pendingCallbacks.remove(id);
        if (callback != null) {
            outcome.accept(callback);
        }
    }

    void tick() {
        while (heartbeats.isOverdue() && !pendingCallbacks.isEmpty()) {
            pendingCallbacks.pollFirstEntry().getValue().succeed(lastKnownStatus());
        }
    }

    private Status toStatus(Result.StoreStatus store) {
        return new Status(headers.forRevision(store.revision()), store.compactRevision(), store.usedBytes(), true);
    }

    private Status lastKnownStatus() {
        Result.StoreStatus store = heartbeats.lastStatus();
        return new Status(
                headers.forRevision(headers.latestRevision()), store.compactRevision(), store.usedBytes(), false);
    }
}
