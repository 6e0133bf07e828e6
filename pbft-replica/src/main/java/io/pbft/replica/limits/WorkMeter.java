package io.pbft.replica.limits;

import io.pbft.protocol.MachineErrors;
import io.pbft.protocol.service.WorkLimits;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Counts the work of the call that a thread is running, and fails the call if it exceeds a limit.
 *
 * <p>There are two counts, and the step limit applies to each. The <i>variable</i> count receives all work that may differ
 * between replicas: callbacks from a library, methods that fill a cache or test a log level, and the sizes of strings and arrays.
 * The <i>exact</i> count receives the rest. If JDKs call a comparator a different number of times, the operation
 * therefore has the same outcome, unless the variable work reaches the limit by itself.
 */
public final class WorkMeter {
    /** A migration runs only once, and has to visit all data. */
    public static final int MIGRATION_FACTOR = 10;

    /** Limits the data that a call with the default limits can read or allocate to 80 MB, which the smallest heap can hold. */
    static final int BYTES_PER_STEP = 8;

    private static final ThreadLocal<WorkMeter> CURRENT = ThreadLocal.withInitial(WorkMeter::unlimited);

    private final long stepsMax;
    private final int depthMax;
    private @Nullable WorkMeter outer;
    private @Nullable WorkMeter logging;
    private boolean isMigration;

    /** Whether the calls within this meter continue its counts. */
    private boolean isShared;

    private long exactSteps;
    private long variableSteps;
    private long writtenBytes;
    private int deepest;

    /** The most work among the limited calls that have ended within this meter. */
    private Usage peak = Usage.NONE;

    /** Is set for good, so that a jar cannot continue by catching it. */
    private @Nullable Error exceeded;

    // These three describe the innermost method of the jar. MeteredFrame maintains them.
    int depth;
    boolean isVariable;
    int callee = MeteredFrame.LAYER;

    /** The larger of a call's two counts, and its greatest depth. */
    public record Usage(long steps, int depth) {
        public static final Usage NONE = new Usage(0, 0);

        public Usage max(Usage other) {
            return new Usage(Math.max(steps, other.steps), Math.max(depth, other.depth));
        }
    }

    private WorkMeter(long stepsMax, int depthMax) {
        this.stepsMax = stepsMax;
        this.depthMax = depthMax;
    }

    private static WorkMeter unlimited() {
        return new WorkMeter(Long.MAX_VALUE, Integer.MAX_VALUE);
    }

    static WorkMeter current() {
        return CURRENT.get();
    }

    /** Returns the meter to charge. Each replica has its own log level, so the arguments of a logger have a separate meter. */
    static WorkMeter charged() {
        WorkMeter meter = current();
        if (meter.callee != MeteredFrame.LOGGER) {
            return meter;
        }
        if (meter.logging == null) {
            meter.logging = new WorkMeter(meter.stepsMax, meter.depthMax);
        }
        return meter.logging;
    }

    /** @throws LimitExceededException if the code exceeds a limit, even if it later returns or throws */
    public static <T> T run(WorkLimits limits, Supplier<T> code) {
        return new WorkMeter(limits.steps(), limits.depth()).run(code);
    }

    public static <T> T runMigration(WorkLimits limits, Supplier<T> code) {
        WorkMeter meter = new WorkMeter(limits.steps() * MIGRATION_FACTOR, limits.depth());
        meter.isMigration = true;
        return meter.run(code);
    }

    /** Runs a timer with the current limits, but with its own counts, so that it cannot fail the enclosing operation. */
    public static <T> T runSeparately(Supplier<T> code) {
        return new WorkMeter(current().stepsMax, current().depthMax).runAlone(code);
    }

    /** Runs work of pbft that is no part of the current call. */
    public static void runUnlimited(Runnable code) {
        measure(code);
    }

    /** Runs the parts of a bundle, whose steps add up. */
    public static <T> T runTogether(Supplier<T> code) {
        if (current().isLimited() || current().isShared) {
            return code.get();
        }
        WorkMeter meter = unlimited();
        meter.isShared = true;
        return meter.runAlone(code);
    }

    /** Returns the most work among the limited calls that the code makes. */
    public static Usage measure(Runnable code) {
        WorkMeter meter = unlimited();
        meter.runAlone(() -> {
            code.run();
            return meter;
        });
        return meter.peak;
    }

    private boolean isLimited() {
        return stepsMax < Long.MAX_VALUE;
    }

    private <T> T run(Supplier<T> code) {
        WorkMeter enclosing = current();
        if (!enclosing.isShared) {
            return runAlone(code);
        }
        continueFrom(enclosing);
        try {
            return runAlone(code);
        } finally {
            enclosing.continueFrom(this);
        }
    }

    private void continueFrom(WorkMeter other) {
        exactSteps = other.exactSteps;
        variableSteps = other.variableSteps;
    }

    private <T> T runAlone(Supplier<T> code) {
        WorkMeter enclosing = open();
        try {
            T result = code.get();
            requireWithinLimits();
            return result;
        } catch (Throwable e) {
            Error cause = findExcess();
            if (cause == null) {
                throw e;
            }
            MachineErrors.rethrow(e);
            throw new LimitExceededException(cause);
        } finally {
            CURRENT.set(enclosing);
            Usage own = isLimited() ? new Usage(Math.max(exactSteps, variableSteps), deepest) : Usage.NONE;
            enclosing.peak = enclosing.peak.max(peak).max(own);
        }
    }

    private WorkMeter open() {
        WorkMeter enclosing = current();
        outer = enclosing;
        CURRENT.set(this);
        return enclosing;
    }

    /** A class initializer runs in whichever call first needs the class, so it must not count towards that call. */
    static void beginInitializer() {
        WorkMeter enclosing = current();
        WorkLimits least = WorkLimits.DEFAULT;
        new WorkMeter(Math.max(enclosing.stepsMax, least.steps()), Math.max(enclosing.depthMax, least.depth())).open();
    }

    /** Fails with the error that every later use of the class throws, so that a warm and a restarted replica agree. */
    void endInitializer() {
        CURRENT.set(outer);
        Error cause = findExcess();
        if (cause != null) {
            throw (Error) new NoClassDefFoundError("a class initializer exceeded a work limit").initCause(cause);
        }
    }

    void add(long steps, boolean variable) {
        if (variable) {
            variableSteps += steps;
        } else {
            exactSteps += steps;
        }
    }

    /** Adds steps, and throws an {@link Error} if the call has exceeded a limit. */
    void charge(long steps, boolean variable) {
        add(steps, variable);
        requireWithinLimits();
    }

    void addWrittenBytes(long bytes) {
        writtenBytes += bytes;
    }

    void reach(int newDepth) {
        deepest = Math.max(deepest, newDepth);
    }

    private void requireWithinLimits() {
        Error error = findExcess();
        if (error != null) {
            throw error;
        }
    }

    private @Nullable Error findExcess() {
        if (exceeded == null
                && (exactSteps > stepsMax
                        || variableSteps > stepsMax
                        || deepest > depthMax
                        || (isMigration && writtenBytes > migratedBytesMax()))) {
            exceeded = new Error(LimitExceededException.TEXT_START + describeLimits());
        }
        return exceeded;
    }

    /** The heap must hold all writes of a migration, so they do not grow with its {@link #MIGRATION_FACTOR}. */
    private long migratedBytesMax() {
        return stepsMax / MIGRATION_FACTOR * BYTES_PER_STEP;
    }

    /**
     * Returns part of a replicated result, so the text must not change. It does not name which limit was exceeded first, because
     * for a deep and long call that can depend on the variable count.
     */
    private String describeLimits() {
        return isMigration
                ? stepsMax + " steps, " + depthMax + " nested calls or " + migratedBytesMax()
                        + " written bytes in the migration. Look for an endless loop or recursion, raise --max-steps,"
                        + " or declare large tables withDeferredIndexBuilds()"
                : stepsMax + " steps or " + depthMax
                        + " nested calls. Look for an endless loop or recursion, or do less in one operation";
    }
}
