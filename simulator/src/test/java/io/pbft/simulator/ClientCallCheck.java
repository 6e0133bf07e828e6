package io.pbft.simulator;

import io.pbft.client.Follower;
import io.pbft.client.NotSentException;
import io.pbft.client.OutcomeUnknownException;
import io.pbft.client.OverloadedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.ReadTimeoutException;
import io.pbft.client.RejectedException;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.node.World;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Makes an application's calls through the client's public API, and checks their ends. Not thread-safe.
 *
 * <ul>
 *   <li>{@code calls}: every call ends by its deadline, and with its true result if the cluster is healthy.
 *   <li>{@code not-sent}: an operation that was reported as not sent never executes.
 *   <li>{@code later}: every unknown outcome arrives once the cluster is back.
 *   <li>{@code backpressure}: the unknown outcomes stay within the client's limit, and cost no read its admission.
 *   <li>{@code watches}: no watch ends, and each receives the event of every successful write once.
 * </ul>
 */
final class ClientCallCheck {
    static final Bytes READ = Bytes.utf8("read");

    /** The client looks for expired calls once per tick. */
    private static final int DEADLINE_TICKS = 2;

    enum End {
        OPEN,
        UNKNOWN,
        NOT_SENT,
        REJECTED,
        SUCCEEDED,
        SUCCEEDED_LATER
    }

    final class Write {
        private final int id = writes.size();
        private final int resultBytes;
        private End end = End.OPEN;
        private boolean wasExecuted;
        private int eventCount;

        private Write(int resultBytes) {
            this.resultBytes = resultBytes;
        }

        Bytes eventKey() {
            return prefix(id % watchCount);
        }

        Bytes result() {
            byte[] result = new byte[resultBytes];
            Arrays.fill(result, (byte) id);
            return Bytes.wrap(result);
        }

        private boolean hasSucceeded() {
            return end == End.SUCCEEDED || end == End.SUCCEEDED_LATER;
        }
    }

    private final World world;
    private final PbftClient client;
    private final int outstandingMax;
    private final int watchCount;
    private final List<Write> writes = new ArrayList<>();
    private final Map<End, Integer> counts = new EnumMap<>(End.class);
    private final List<Violation> violations = new ArrayList<>();
    private int openCallCount;
    private int eventCount;

    ClientCallCheck(World world, PbftClient client, int outstandingMax, int watchCount) {
        this.world = world;
        this.client = client;
        this.outstandingMax = outstandingMax;
        this.watchCount = watchCount;
        for (int watch = 0; watch < watchCount; watch++) {
            watch(prefix(watch));
        }
    }

    private static Bytes prefix(int watch) {
        return Bytes.utf8(watch + "/");
    }

    private void watch(Bytes prefix) {
        client.follow(prefix, Place.START, new Follower<>() {
            @Override
            public void onEvents(List<Emitted> events) {
                for (Emitted event : events) {
                    Write write = writeOf(event.body());
                    eventCount++;
                    if (++write.eventCount > 1 || !write.eventKey().equals(prefix)) {
                        report("watches", "the event of write " + write.id + " is repeated or misdirected");
                    }
                }
            }

            @Override
            public void onEnd(PbftException cause) {
                report("watches", "a watch ends with " + cause);
            }
        });
    }

    void write(int resultBytes, Duration deadline) {
        Write write = new Write(resultBytes);
        writes.add(write);
        counts.merge(End.OPEN, 1, Integer::sum);
        var unused = track(client.submit(Bytes.utf8(Integer.toString(write.id)), deadline), deadline)
                .whenComplete((reply, failure) -> onEnd(write, reply, failure));
    }

    void read(ReadMode mode, Duration deadline) {
        var unused = track(client.read(READ, mode, deadline), deadline).whenComplete((reply, failure) -> {
            boolean timedOut = failure instanceof ReadTimeoutException
                    || (mode == ReadMode.ORDERED
                            && (failure instanceof NotSentException || failure instanceof OutcomeUnknownException));
            if (!timedOut && (reply == null || !reply.result().equals(READ))) {
                report(
                        failure instanceof OverloadedException ? "backpressure" : "calls",
                        "a read ends with " + failure);
            }
        });
    }

    private CompletableFuture<Reply> track(CompletableFuture<Reply> call, Duration deadline) {
        openCallCount++;
        var unused = call.whenComplete((reply, failure) -> openCallCount--);
        long millis = deadline.toMillis()
                + (long) DEADLINE_TICKS * world.options().parameters().tickMillis();
        world.eventQueue().scheduleAfter(1_000 * millis, () -> {
            if (!call.isDone()) {
                report("calls", "a call is still open after its deadline");
            }
        });
        return call;
    }

    private void onEnd(Write write, Reply reply, Throwable failure) {
        boolean isLater = write.end == End.UNKNOWN;
        if (reply != null && reply.result().equals(write.result())) {
            setEnd(write, isLater ? End.SUCCEEDED_LATER : End.SUCCEEDED);
        } else if (failure instanceof RejectedException rejected
                && rejected.reason() == RejectedException.Reason.RESULTS_FULL) {
            setEnd(write, End.REJECTED);
        } else if (isLater) {
            report("later", "later() of write " + write.id + " ends with " + failure);
        } else if (failure instanceof NotSentException || failure instanceof OverloadedException) {
            setEnd(write, End.NOT_SENT);
        } else if (failure instanceof OutcomeUnknownException unknown) {
            setEnd(write, End.UNKNOWN);
            var unused = unknown.later().whenComplete((late, lateFailure) -> onEnd(write, late, lateFailure));
        } else {
            report("calls", "write " + write.id + " ends with " + (reply == null ? failure : "a wrong result"));
        }
        if (count(End.UNKNOWN) > outstandingMax) {
            report("backpressure", count(End.UNKNOWN) + " outcomes are unknown, with a limit of " + outstandingMax);
        }
    }

    private void setEnd(Write write, End end) {
        counts.merge(write.end, -1, Integer::sum);
        counts.merge(end, 1, Integer::sum);
        write.end = end;
    }

    /** Records that a replica executes this operation, even if it rolls it back. */
    Write onExecuted(Bytes operation) {
        Write write = writeOf(operation);
        write.wasExecuted = true;
        return write;
    }

    private Write writeOf(Bytes operation) {
        return writes.get(Integer.parseInt(operation.toUtf8()));
    }

    int count(End end) {
        return counts.getOrDefault(end, 0);
    }

    boolean haveAllCallsEnded() {
        return openCallCount == 0;
    }

    boolean isSettled() {
        return haveAllCallsEnded()
                && count(End.UNKNOWN) == 0
                && eventCount >= count(End.SUCCEEDED) + count(End.SUCCEEDED_LATER);
    }

    void requireAllSucceeded() {
        if (count(End.SUCCEEDED) < writes.size()) {
            throw new Violation("calls", "on a healthy cluster, " + writes.size() + " writes end as " + counts);
        }
    }

    /** Applies the checks that need a cluster which has recovered and served the last write. */
    void finish() {
        for (Write write : writes) {
            if (write.end == End.NOT_SENT && write.wasExecuted) {
                report("not-sent", "write " + write.id + " was reported as not sent, but has executed");
            } else if (write.end == End.UNKNOWN) {
                report("later", "later() of write " + write.id + " is still open, although the cluster is back");
            } else if (write.eventCount != (write.hasSucceeded() ? 1 : 0)) {
                report("watches", "write " + write.id + " is " + write.end + " with " + write.eventCount + " events");
            }
        }
        if (!writes.get(writes.size() - 1).hasSucceeded()) {
            report("calls", "the client does not work after the outages");
        }
        throwFirstViolation();
    }

    /** Records a violation. The client would swallow an exception from a callback. */
    void report(String check, String text) {
        violations.add(new Violation(check, "at " + world.now() / 1_000 + " ms, " + text));
    }

    void throwFirstViolation() {
        if (!violations.isEmpty()) {
            throw violations.get(0);
        }
    }
}
