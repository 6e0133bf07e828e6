package io.pbft.trials.chaos;

import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftException;
import io.pbft.client.WrongServiceException;
import io.pbft.client.service.TypedClient;
import io.pbft.protocol.service.Timer;
import io.pbft.trials.chaos.BuggyService.Bug;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/** The sequential load on {@link BuggyService}. It increments a counter, and regularly triggers a bug that replicas contain. */
final class BuggyLoad {
    static final List<Bug> CONTAINED = List.copyOf(EnumSet.range(Bug.EXCEPTION, Bug.ALLOCATION));

    /** An endless loop uses a whole work limit on every replica, and all replicas share this machine. */
    private static final int STEPS_PER_BUG = 10;

    private final Map<Bug, Integer> contained = new ConcurrentSkipListMap<>();
    private volatile boolean mayBeSuspended;
    private long steps;
    private int bugs;
    private long counter;
    private long unknownIncrements;

    /** Sets whether the service may reject requests because a repair has suspended it. */
    void allowSuspension(boolean allowed) {
        mayBeSuspended = allowed;
    }

    /** Returns whether the cluster has answered all requests of the step. */
    boolean step(TypedClient service) {
        boolean wasSuspendable = mayBeSuspended;
        try {
            if (++steps % STEPS_PER_BUG == 0) {
                trigger(service, CONTAINED.get(bugs++ % CONTAINED.size()));
            } else {
                increment(service);
            }
            return true;
        } catch (OperationFailedException | WrongServiceException e) {
            if (isSuspension(e) && (wasSuspendable || mayBeSuspended)) {
                return true;
            }
            throw new Violation(Violation.Check.SERVICE_BUG, "The service failed a request: " + e.getMessage());
        } catch (PbftException e) {
            System.err.println(Instant.now() + " " + BuggyService.NAME + ": " + e);
            return false;
        }
    }

    static boolean isSuspension(PbftException failure) {
        return String.valueOf(failure.getMessage()).contains("a repair has suspended it");
    }

    private void increment(TypedClient service) {
        long before = counter;
        try {
            counter = service.call(new BuggyService.Increment(Bug.NONE));
        } catch (PbftException e) {
            unknownIncrements += e instanceof OperationFailedException ? 0 : 1;
            throw e;
        }
        long others = counter - before - 1;
        if (others < 0 || others > unknownIncrements) {
            throw new Violation(
                    Violation.Check.LINEARIZABILITY, "The service's counter went from " + before + " to " + counter);
        }
        unknownIncrements -= others;
    }

    private void trigger(TypedClient service, Bug bug) {
        String error = errorOf(service, bug);
        if (!error.contains(bug == Bug.EXCEPTION ? BuggyService.FAILURE : "the service exceeded its limit")) {
            throw new Violation(Violation.Check.SERVICE_BUG, label(bug) + " ended with the error '" + error + "'");
        }
        if (service.query(new BuggyService.Read(bug)) != 0) {
            throw new Violation(Violation.Check.SERVICE_BUG, label(bug) + " left a write behind");
        }
        contained.merge(bug, 1, Integer::sum);
    }

    /** Returns an empty string if the bug causes no error. */
    private static String errorOf(TypedClient service, Bug bug) {
        if (bug == Bug.TIMER_LOOP) {
            service.call(new BuggyService.IncrementLater(bug));
            Timer.Standing timer;
            do {
                // An earlier request of unknown outcome may set the timer again.
                timer = service.call(new BuggyService.TimerStatus(bug));
            } while (timer.phase() == Timer.Phase.WAITING);
            return timer.failure();
        }
        try {
            if (bug == Bug.QUERY_LOOP) {
                service.query(new BuggyService.Compute(bug));
            } else {
                service.call(new BuggyService.Increment(bug));
            }
            return "";
        } catch (OperationFailedException e) {
            if (isSuspension(e)) {
                throw e;
            }
            return String.valueOf(e.getMessage());
        }
    }

    boolean hasContainedEveryBug() {
        return contained.size() == CONTAINED.size();
    }

    String describe() {
        return contained.values().stream().mapToInt(count -> count).sum() + " contained "
                + contained.toString().toLowerCase(Locale.ROOT);
    }

    static String label(Bug bug) {
        return bug.name().toLowerCase(Locale.ROOT);
    }
}
