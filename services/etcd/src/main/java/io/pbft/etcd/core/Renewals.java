package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.Result;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.TreeMap;

/**
 * Passes lease renewals to the dispatcher, round-robin by connection. An application that renews faster than the cluster
 * executes therefore delays and loses only its own renewals. Not thread-safe.
 */
final class Renewals {
    /** A new renewal waits for all dispatched ones, so they are limited to the work of about one batch. */
    static final int DISPATCHED_MAX = 2 * EtcdLimits.CALLS_MAX;

    /** Above this total, the connection with the most waiting renewals loses them. */
    static final int WAITING_MAX = 32_768;

    private record Renewal(long lease, Callback<Result> callback) {}

    private final CallDispatcher dispatcher;
    private final TreeMap<String, Queue<Renewal>> waiting = new TreeMap<>();
    private String lastServed = "";
    private int waitingCount;
    private int dispatchedCount;

    Renewals(CallDispatcher dispatcher) {
        this.dispatcher = dispatcher;
    }

    void add(String connection, long lease, Callback<Result> callback) {
        waiting.computeIfAbsent(connection, _ -> new ArrayDeque<>(1)).add(new Renewal(lease, callback));
        if (++waitingCount > WAITING_MAX) {
            var longest = Collections.max(
                    waiting.entrySet(), Map.Entry.comparingByValue(Comparator.comparingInt(Queue::size)));
            Queue<Renewal> rejected = longest.getValue();
            waiting.remove(longest.getKey());
            waitingCount -= rejected.size();
            rejected.forEach(renewal -> renewal.callback().fail(new EtcdException(EtcdError.TOO_MANY_REQUESTS)));
        }
        dispatch();
    }

    private void dispatch() {
        while (dispatchedCount < DISPATCHED_MAX && !waiting.isEmpty()) {
            var turn = Objects.requireNonNullElseGet(waiting.higherEntry(lastServed), waiting::firstEntry);
            lastServed = turn.getKey();
            Renewal next = turn.getValue().remove();
            if (turn.getValue().isEmpty()) {
                waiting.remove(lastServed);
            }
            waitingCount--;
            dispatchedCount++;
            dispatcher.renewLease(next.lease(), next.callback().after(() -> {
                dispatchedCount--;
                dispatch();
            }));
        }
    }
}
