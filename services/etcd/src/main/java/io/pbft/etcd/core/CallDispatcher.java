package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.Requests;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.core.Effects.Mode;
import io.pbft.replica.frontend.Upload;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends calls to the cluster. Calls that wait at the same time share one command, which amortizes signatures, replies
 * and the update of the store's counters. A call is sent again only if the cluster reports that it did not run.
 *
 * <p>A linearizable read never joins a command that was sent before the read arrived. Not thread-safe.
 */
final class CallDispatcher {
    /** A call that could not be sent within this time fails. */
    private static final int QUEUE_MILLIS_MAX = 10_000;

    /** While a command of their lane is in flight, calls wait until they fill a command or the last one is this old. */
    private static final int ORDERED_INTERVAL_MILLIS = 20;

    /** The same interval for reads, which are cheaper and take only one round trip. */
    private static final int READ_INTERVAL_MILLIS = 10;

    private static final int COMMANDS_IN_FLIGHT_MAX = 16;

    /**
     * Limits the weight of a command, and a lane sends no further command while this weight is in flight. The cluster
     * defers the commands that exceed the work of a batch, and heartbeats and renewals would wait behind them, because all
     * share one session. Bulk work therefore stays in its lane, so that they can overtake it. A second session would halve
     * the number of front ends that can share a client key.
     */
    private static final int WEIGHT_MAX = EtcdLimits.COMMAND_BYTES_MAX;

    /** A call weighs its size, which limits its work on the replicas, but at least this much for each of its operations. */
    private static final int OP_WEIGHT = WEIGHT_MAX / EtcdLimits.CALLS_MAX;

    /** Larger calls leave a quarter of the memory to small calls, so that they cannot end watches and locks. */
    private static final int SMALL_CALL_BYTES_MAX = 4 << 10;

    private static final int CALL_OVERHEAD_BYTES = 512;

    /** A call that exceeded the work limit of its command is padded to at least this size, and then grows eightfold. */
    private static final int PADDED_BYTES_MIN = 4 << 10;

    private record QueuedCall(Bytes call, int ops, long queuedAtMillis, Callback<Result> callback) {
        int weight() {
            return Math.clamp((long) ops * OP_WEIGHT, call.size(), WEIGHT_MAX);
        }

        /** Returns the call with more padding, or null if it already fills a command. */
        @Nullable
        QueuedCall padded() {
            int size = Math.min(EtcdLimits.COMMAND_BYTES_MAX, Math.max(PADDED_BYTES_MIN, call.size() * 8));
            Bytes padded = CallCodec.pad(call, size);
            return padded.size() > call.size() ? new QueuedCall(padded, ops, queuedAtMillis, callback) : null;
        }
    }

    private final Effects effects;
    private final long frontEndId;
    private final long admittedBytesMax;
    private final Map<Long, Callback<List<Result>>> inFlight = new TreeMap<>();
    private final CallQueue writes = new CallQueue(Mode.ORDERED, EtcdLimits.CALLS_MAX);
    private final CallQueue reads = new CallQueue(Mode.FAST, EtcdLimits.CALLS_MAX);

    /** A page may fill a whole result, so each has its own command. */
    private final CallQueue historyReads = new CallQueue(Mode.STALE, 1);

    /** Heartbeats expire leases without waiting for other writes, so renewals must not wait for them either. */
    private final CallQueue renewals = new CallQueue(Mode.ORDERED, EtcdLimits.CALLS_MAX);

    private final CallQueue heartbeats = new CallQueue(Mode.ORDERED, 1);
    private final CallQueue uploads = new CallQueue(Mode.ORDERED, 1);
    private final CallQueue probes = new CallQueue(Mode.FAST, 1);
    private final List<CallQueue> callQueues =
            List.of(renewals, heartbeats, probes, writes, reads, historyReads, uploads);
    private long admittedBytes;
    private long lastCommandId;
    private long nowMillis;

    CallDispatcher(Effects effects, long frontEndId, long admittedBytesMax) {
        this.effects = effects;
        this.frontEndId = frontEndId;
        this.admittedBytesMax = admittedBytesMax;
    }

    void setTime(long millis) {
        nowMillis = millis;
    }

    long nowMillis() {
        return nowMillis;
    }

    /** Runs a call on the current state. An etcd error reaches the callback as a failure. */
    void call(Call call, Callback<Result> callback) {
        Bytes encoded = CallCodec.encode(call);
        if (encoded.size() > Upload.PARTS_MAX * EtcdLimits.COMMAND_BYTES_MAX) {
            callback.fail(new EtcdException(EtcdError.REQUEST_TOO_LARGE));
            return;
        }
        CallQueue lane = encoded.size() > EtcdLimits.COMMAND_BYTES_MAX ? uploads : call.isReadOnly() ? reads : writes;
        int ops = call instanceof Call.Txn txn ? Requests.countOps(txn.request()) : 1;
        admit(
                CALL_OVERHEAD_BYTES + encoded.size(),
                admittedBytesMax,
                callback,
                admitted -> lane.add(new QueuedCall(encoded, ops, nowMillis, admitted), false));
    }

    /** Admits a transaction. Even small ones leave an eighth of the memory, because a rejected watcher ends its stream. */
    <T> void admitTransaction(long bytes, Callback<T> callback, Consumer<Callback<T>> request) {
        admit(bytes, admittedBytesMax / 8 * 7, callback, request);
    }

    /** Starts a request and counts its memory until its callback runs, or rejects it if the memory for calls is full. */
    private <T> void admit(long bytes, long limitIfSmall, Callback<T> callback, Consumer<Callback<T>> request) {
        if (admittedBytes > (bytes > SMALL_CALL_BYTES_MAX ? admittedBytesMax / 4 * 3 : limitIfSmall)) {
            callback.fail(new EtcdException(EtcdError.TOO_MANY_REQUESTS));
        } else {
            admittedBytes += bytes;
            request.accept(callback.after(() -> admittedBytes -= bytes));
        }
    }

    /** Renews a lease, even if the queues of other calls are full. {@link Renewals} limits these calls. */
    void renewLease(long lease, Callback<Result> callback) {
        renewals.add(CallCodec.encode(new Call.KeepAlive(lease)), callback);
    }

    /** Reads committed history. It never changes, so f + 1 matching replies suffice unless those replicas are behind. */
    void readHistory(Call call, Callback<Result> callback) {
        historyReads.add(CallCodec.encode(call), callback);
    }

    /** Sends a heartbeat, which never waits behind other writes. */
    void heartbeat(long clockMillis, Callback<Result> callback) {
        heartbeats.add(CallCodec.encode(new Call.Heartbeat(frontEndId, clockMillis)), callback);
    }

    /** Reads the first page of the leases, which never waits behind other reads. */
    void probe(Callback<Result> callback) {
        probes.add(CallCodec.encode(new Call.ListLeases(0)), callback);
    }

    /** Returns whether a write other than a heartbeat or a renewal is queued or in flight. */
    boolean hasWrites() {
        return writes.commandsInFlight + uploads.commandsInFlight > 0
                || !writes.queue.isEmpty()
                || !uploads.queue.isEmpty();
    }

    /**
     * Sends the calls that are due.
     *
     * @param registered whether the cluster has executed a recent heartbeat, without which it rejects uploads
     */
    void flush(boolean registered) {
        for (CallQueue lane : callQueues) {
            lane.failOverdueCalls();
            while (lane != uploads && lane.isDue()) {
                lane.sendBatch();
            }
        }
        if (registered && uploads.commandsInFlight == 0 && !uploads.queue.isEmpty()) {
            upload(uploads.poll());
        }
    }

    /** Returns the time at which delayed writes become due. */
    long writeDelayEndMillis() {
        return writes.delay.endMillis();
    }

    private void upload(QueuedCall queued) {
        Bytes call = queued.call();
        Bytes start = call.view(0, EtcdLimits.COMMAND_BYTES_MAX);
        int parts = (call.size() - 1) / EtcdLimits.COMMAND_BYTES_MAX;
        Callback<List<Result>> done = uploads.trackInFlight(List.of(queued));
        List<EtcdException> failures = new ArrayList<>();
        int[] missing = {parts};
        Runnable partEnded = () -> {
            if (--missing[0] == 0 && failures.isEmpty()) {
                send(Mode.ORDERED, Command.encodeFinishUpload(frontEndId, start, parts, Digest.of(call)), done);
            } else if (missing[0] == 0) {
                done.fail(failures.get(0));
            }
        };
        for (int part = 0; part < parts; part++) {
            int from = (part + 1) * EtcdLimits.COMMAND_BYTES_MAX;
            Bytes content = call.view(from, Math.min(call.size(), from + EtcdLimits.COMMAND_BYTES_MAX));
            send(
                    Mode.ORDERED,
                    Command.encodeUploadPart(frontEndId, part, content),
                    Callback.of(stored -> partEnded.run(), error -> {
                        failures.add(error);
                        partEnded.run();
                    }));
        }
    }

    private void send(Mode mode, Bytes command, Callback<List<Result>> callback) {
        inFlight.put(++lastCommandId, callback);
        effects.send(lastCommandId, mode, command);
    }

    void onResponse(long id, Bytes result) {
        Callback<List<Result>> callback = inFlight.get(id);
        if (callback != null) {
            List<Result> results = ResultCodec.decode(result);
            inFlight.remove(id);
            callback.succeed(results);
        }
    }

    void onFailure(long id, EtcdException error) {
        Callback<List<Result>> callback = inFlight.remove(id);
        if (callback != null) {
            callback.fail(error);
        }
    }

    /** Fails all calls that are queued or in flight. */
    void failAll(EtcdException error) {
        List.copyOf(inFlight.keySet()).forEach(id -> onFailure(id, error));
        for (CallQueue lane : callQueues) {
            while (!lane.queue.isEmpty()) {
                lane.poll().callback().fail(error);
            }
        }
    }

    /** A queue of calls that run in the same mode. */
    private final class CallQueue {
        private final Mode mode;
        private final int callsMax;
        private final ArrayDeque<QueuedCall> queue = new ArrayDeque<>();
        private final BatchDelay delay = new BatchDelay();
        private long queuedBytes;
        private int commandsInFlight;
        private int weightInFlight;
        private long nextCommandMillis;

        /** The calls in the next command. It shrinks while commands run only partly, to limit what is sent again. */
        private int batchSize;

        CallQueue(Mode mode, int callsMax) {
            this.mode = mode;
            this.callsMax = callsMax;
            this.batchSize = callsMax;
        }

        void add(Bytes call, Callback<Result> callback) {
            add(new QueuedCall(call, 0, nowMillis, callback), false);
        }

        private void add(QueuedCall queued, boolean first) {
            queuedBytes += CALL_OVERHEAD_BYTES + queued.call().size();
            if (first) {
                queue.addFirst(queued);
            } else {
                queue.addLast(queued);
            }
        }

        QueuedCall poll() {
            QueuedCall queued = queue.remove();
            queuedBytes -= CALL_OVERHEAD_BYTES + queued.call().size();
            return queued;
        }

        void failOverdueCalls() {
            while (!queue.isEmpty() && nowMillis - queue.element().queuedAtMillis() > QUEUE_MILLIS_MAX) {
                poll().callback().fail(new EtcdException(EtcdError.TIMEOUT));
            }
        }

        boolean isDue() {
            return !queue.isEmpty()
                    && commandsInFlight < COMMANDS_IN_FLIGHT_MAX
                    && weightInFlight < WEIGHT_MAX
                    && (queue.size() >= batchSize
                            || queuedBytes >= EtcdLimits.COMMAND_BYTES_MAX
                            || (commandsInFlight == 0
                                    ? delay.isOver(queue.size(), nowMillis)
                                    : nowMillis >= nextCommandMillis));
        }

        void sendBatch() {
            delay.onSent(queue.size());
            List<QueuedCall> batch = new ArrayList<>();
            List<Bytes> calls = new ArrayList<>();
            int space = WEIGHT_MAX;
            while (!queue.isEmpty()
                    && batch.size() < batchSize
                    && queue.element().weight() <= space) {
                QueuedCall queued = poll();
                space -= queued.weight();
                batch.add(queued);
                calls.add(queued.call());
            }
            nextCommandMillis = nowMillis + (mode == Mode.ORDERED ? ORDERED_INTERVAL_MILLIS : READ_INTERVAL_MILLIS);
            int weight = WEIGHT_MAX - space;
            weightInFlight += weight;
            send(mode, Command.encodeBatch(calls), trackInFlight(batch).after(() -> weightInFlight -= weight));
        }

        /** Counts a command as in flight, and returns the callback for its results. */
        Callback<List<Result>> trackInFlight(List<QueuedCall> batch) {
            commandsInFlight++;
            long sentMillis = nowMillis;
            return Callback.of(results -> complete(batch, results, sentMillis), error -> {
                commandsInFlight--;
                batch.forEach(queued -> queued.callback().fail(error));
            });
        }

        private void complete(List<QueuedCall> batch, List<Result> results, long sentMillis) {
            commandsInFlight--;
            if (this == writes && commandsInFlight == 0) {
                delay.onCompleted(results.size(), queue.size(), sentMillis, nowMillis);
            }
            int fitting = results.size() < batch.size() ? results.size() + 1 : batchSize * 2;
            batchSize = Math.min(callsMax, fitting);
            for (int i = batch.size() - 1; i >= results.size(); i--) {
                // The first call of a command always runs unless it is postponed, as by a large delete. It then moves
                // to the end of the queue, or such calls would occupy all commands and block unrelated writes.
                add(batch.get(i), i > 0);
            }
            for (int i = 0; i < results.size(); i++) {
                Result result = results.get(i);
                if (result instanceof Result.RevisionNotReached) {
                    reads.add(batch.get(i), true);
                } else if (result instanceof Result.Failed failed) {
                    retryPaddedOrFail(batch.get(i), failed.error());
                } else {
                    batch.get(i).callback().succeed(result);
                }
            }
        }

        private void retryPaddedOrFail(QueuedCall queued, EtcdError error) {
            QueuedCall padded = error == EtcdError.TOO_MANY_KEYS ? queued.padded() : null;
            if (padded != null) {
                add(padded, true);
            } else {
                queued.callback().fail(new EtcdException(error));
            }
        }
    }
}
