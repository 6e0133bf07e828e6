package io.pbft.trials.chaos;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.service.QueryContext;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;

/**
 * A user's service with ordinary bugs, which runs from a pinned jar. Each bug has a counter that is incremented before the bug
 * takes effect, so the counter reveals a missing rollback, a lost write and a second execution.
 */
public final class BuggyService extends TypedService {
    static final String NAME = "counters";
    static final String FAILURE = "the counter is out of order";

    /** The bugs that a caller can trigger. */
    public enum Bug {
        NONE,
        EXCEPTION,
        COMMAND_LOOP,
        QUERY_LOOP,
        TIMER_LOOP,
        RECURSION,
        ALLOCATION,
        // The remaining bugs stop the cluster. A jar has such a bug only if it contains a resource with the bug's name.
        SET_ORDER,
        STUCK_TIMER,
        STUCK_COMMAND
    }

    /** Increments a counter, runs its bug, and returns the new value. */
    public record Increment(Bug bug) implements Command<Long> {}

    /** Sets a timer that acts like {@link Increment} in the next batch. */
    public record IncrementLater(Bug bug) implements Command<Boolean> {}

    /** The payload of that timer. */
    public record Due(Bug bug) {}

    /** Returns the status of that timer. */
    public record TimerStatus(Bug bug) implements Command<Timer.Standing> {}

    /** Runs a bug in a query. */
    public record Compute(Bug bug) implements Query<Integer> {}

    /** Returns the value of a counter. */
    public record Read(Bug bug) implements Query<Long> {}

    public BuggyService() {
        super(NAME);
        onCommand(Increment.class, (command, tx) -> increment(command.bug(), tx));
        onCommand(IncrementLater.class, (command, tx) -> {
            tx.setTimer(command.bug().name(), tx.now(), new Due(command.bug()));
            return true;
        });
        onTimer(Due.class, (timer, tx) -> increment(timer.bug(), tx));
        onCommand(
                TimerStatus.class,
                (command, tx) -> tx.timers().status(command.bug().name()));
        onQuery(Compute.class, (query, view) -> run(query.bug()));
        onQuery(Read.class, (query, view) -> read(query.bug(), view));
    }

    private static long read(Bug bug, QueryContext view) {
        return Long.parseLong(
                view.get(Bytes.utf8(bug.name())).map(Bytes::toUtf8).orElse("0"));
    }

    private static long increment(Bug bug, Transaction tx) {
        long value = read(bug, tx) + 1;
        tx.put(Bytes.utf8(bug.name()), Bytes.utf8(Long.toString(value)));
        tx.put(Bytes.utf8(bug + "/result"), Bytes.utf8(Integer.toString(run(bug))));
        return value;
    }

    private static int run(Bug bug) {
        return switch (bug) {
            case NONE -> 0;
            case EXCEPTION -> throw new IllegalStateException(FAILURE);
            case COMMAND_LOOP, QUERY_LOOP, TIMER_LOOP -> {
                int even = 0;
                while (even != 1) {
                    even += 2;
                }
                yield even;
            }
            case RECURSION -> run(bug) + 1;
            case ALLOCATION -> new long[1 << 28].length;
            case SET_ORDER -> isFixed(bug) ? 0 : firstOfALargeSet();
            case STUCK_TIMER -> isFixed(bug) ? 0 : new CompletableFuture<Integer>().join();
            case STUCK_COMMAND -> isFixed(bug) || Pattern.matches("((a{1,9}){1,9}){1,9}b", "a".repeat(90)) ? 0 : 1;
        };
    }

    private static boolean isFixed(Bug bug) {
        return BuggyService.class.getResource("/" + bug) == null;
    }

    /** The iteration starts at a slot that differs between JVMs. Two of them agree with a probability of 1 in 100,000. */
    private static int firstOfALargeSet() {
        Object[] elements = new Object[100_000];
        for (int i = 0; i < elements.length; i++) {
            elements[i] = 2 * i;
        }
        return (Integer) saltedSet(elements).iterator().next();
    }

    /** Calls the JDK's {@code Set.of} by reflection, because the loader would replace a direct call. */
    private static Set<?> saltedSet(Object... elements) {
        try {
            return (Set<?>) Set.class.getMethod("of", Object[].class).invoke(null, (Object) elements);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("cannot call Set.of", e);
        }
    }
}
