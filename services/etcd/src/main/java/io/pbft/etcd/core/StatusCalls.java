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
    private final Dispatcher dispatcher;
    private final ResponseHeaders headers;
    private final Heartbeats heartbeats;
    private final TreeMap<Long, Callback<Status>> waiting = new TreeMap<>();
    private long lastId;

    StatusCalls(Dispatcher dispatcher, ResponseHeaders headers, Heartbeats heartbeats) {
        this.dispatcher = dispatcher;
        this.headers = headers;
        this.heartbeats = heartbeats;
    }

    void read(Callback<Status> callback) {
        if (heartbeats.isOverdue()) {
            callback.succeed(lastKnown());
            return;
        }
        long id = ++lastId;
        waiting.put(id, callback);
        dispatcher.call(
                new Call.Status(),
                Callback.of(
                        result -> end(id, open -> open.succeed(current((Result.StoreStatus) result))),
                        error -> end(id, open -> open.fail(error))));
    }

    private void end(long id, Consumer<Callback<Status>> outcome) {
        Callback<Status> callback = waiting.remove(id);
        if (callback != null) {
            outcome.accept(callback);
        }
    }

    void tick() {
        while (heartbeats.isOverdue() && !waiting.isEmpty()) {
            waiting.pollFirstEntry().getValue().succeed(lastKnown());
        }
    }

    private Status current(Result.StoreStatus store) {
        return new Status(headers.forRevision(store.revision()), store.compactRevision(), store.bytes(), true);
    }

    private Status lastKnown() {
        Result.StoreStatus store = heartbeats.lastStatus();
        return new Status(headers.forRevision(headers.latestRevision()), store.compactRevision(), store.bytes(), false);
    }
}
