package io.pbft.replica.host.limits;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.protocol.service.rules.ForeignMessages;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.limits.CallWork;
import io.pbft.replica.limits.FailureText;
import io.pbft.replica.limits.LimitExceededException;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Counts the work of the call that a thread is running, and fails the call if it exceeds a limit.
 *
 * <p>There are two counts, and the step limit applies to each. The <i>variable</i> count receives all work that may differ
 * between replicas: callbacks from a library, methods that fill a cache or test a log level, and the sizes of strings and arrays.
 * The <i>exact</i> count receives the rest. If JDKs call a comparator a different number of times, the operation
 * therefore has the same outcome, unless the variable work reaches the limit by itself.
 *
 * <p>From feature level 5 on, each count has a second one for <i>data</i>: the state, formats and tables. Ordinary code reaches
 * the limit through its data, and the steps of a hash table or of a first use then cannot change the outcome.
 */
public final class WorkMeter {
    /** A migration runs only once, and has to visit all data. */
    public static final int MIGRATION_FACTOR = 10;

    /** Limits the data that a call with the default limits can read or allocate to 80 MB, which the smallest heap can hold. */
    static final int BYTES_PER_STEP = 8;

    final long stepsMax;
    private final int depthMax;

    /** The feature level of the jar's activation, or 0 outside a limited call and {@link #runStart}. */
    final int level;

    /** The jar's own step limit, which {@link HostContext#runWithin} does not lower. */
    private long jarStepsMax;

    private @Nullable WorkMeter outer;
    private @Nullable WorkMeter logging;
    boolean isMigration;

    /** Whether the calls within this meter continue its counts. */
    private boolean isShared;

    private long exactSteps;
    private long variableSteps;
    long exactDataSteps;
    long variableDataSteps;

    /** The steps for the batch budget, which consist of the exact data and the work of {@link AgreedCode}. */
    long agreedSteps;

    private long writtenBytes;
    private int deepest;

    /** The most work among the limited calls that have ended within this meter. */
    private Usage peak = Usage.NONE;

    /** Is set for good, so that a jar cannot continue by catching it. */
    private @Nullable Error exceeded;

    // These four describe the innermost method of the jar. MeteredFrame maintains them.
    int depth;
    boolean isVariable;
    boolean isAgreed = true;
    int callee = MeteredFrame.LAYER;

    /** The largest of a call's counts, and its greatest depth. */
    public record Usage(long steps, int depth) {
        public static final Usage NONE = new Usage(0, 0);

        public Usage max(Usage other) {
            return new Usage(Math.max(steps, other.steps), Math.max(depth, other.depth));
        }
    }

    private WorkMeter(long stepsMax, int depthMax, int level) {
        this.level = level;
        this.stepsMax = stepsMax;
        this.jarStepsMax = stepsMax;
        this.depthMax = depthMax;
    }

    static WorkMeter unlimited() {
        return new WorkMeter(Long.MAX_VALUE, Integer.MAX_VALUE, 0);
    }

    static WorkMeter current() {
        return HostContext.ofThisThread().meter;
    }

    /** Returns the meter to charge. Each replica has its own log level, so the arguments of a logger have a separate meter. */
    static WorkMeter charged() {
        return current().orLogging();
    }

    WorkMeter orLogging() {
        if (callee != MeteredFrame.LOGGER) {
            return this;
        }
        if (logging == null) {
            logging = new WorkMeter(stepsMax, depthMax, level);
        }
        return logging;
    }

    /** @throws LimitExceededException if the code exceeds a limit, even if it later returns or throws */
    public static <T> T run(JarRules rules, Supplier<T> code) {
        return of(rules, 1).run(code);
    }

    private static WorkMeter of(JarRules rules, int factor) {
        long steps = rules.limits().steps() * factor;
        long lowered = Math.min(steps, HostContext.ofThisThread().stepsMax);
        WorkMeter meter = new WorkMeter(lowered, rules.limits().depth(), rules.level());
        meter.jarStepsMax = steps;
        return meter;
    }

    public static <T> T runMigration(JarRules rules, Supplier<T> code) {
        WorkMeter meter = of(rules, MIGRATION_FACTOR);
        meter.isMigration = true;
        return meter.run(code);
    }

    static <T> T runSeparately(Supplier<T> code) {
        return new WorkMeter(current().stepsMax, current().depthMax, current().level).runAlone(code);
    }

    /**
     * Runs a part of the current call within the limit of one operation, and adds its steps to the call. A part that
     * exceeds the limit may stop at different points, so it costs a fixed quarter of it, and the call can continue.
     *
     * @param isIsolated omits the part's steps from the call, so that they decide nothing. If such a part exceeds the
     *     limit, it uses up the batch budget
     */
    static <T> T runPart(Supplier<T> code, long stepsMax, boolean isIsolated, T ifExceeded) {
        current().requireWithinLimits();
        WorkMeter part = new WorkMeter(stepsMax, current().depthMax, current().level);
        WorkMeter call = part.open();
        part.depth = call.depth;
        part.isVariable = call.isVariable;
        part.isAgreed = call.isAgreed;
        part.callee = MeteredFrame.LIBRARY;
        try {
            T result = code.get();
            part.requireWithinLimits();
            return result;
        } catch (Throwable e) {
            MachineErrors.rethrow(e);
            if (part.findExcess() == null) {
                throw e;
            }
            return ifExceeded;
        } finally {
            call.makeCurrent();
            if (isIsolated) {
                CallWork.ofThisThread().addMetered(part.totalSteps(), 0);
                call.agreedSteps += part.exceeded == null ? 0 : Math.max(part.stepsMax, WorkBudget.STEPS);
            } else if (part.exceeded == null) {
                call.exactSteps += part.exactSteps;
                call.variableSteps += part.variableSteps;
                call.exactDataSteps += part.exactDataSteps;
                call.variableDataSteps += part.variableDataSteps;
                call.agreedSteps += part.agreedSteps;
                call.reach(part.deepest);
            }
            call.chargeData(part.exceeded == null ? 0 : part.stepsMax / 4);
        }
    }

    /** Runs a jar's code in its fixed environment, because it may keep decoded values. Only an enclosing call limits it. */
    public static <T> T runStart(int level, Supplier<T> code) {
        if (!JarBehavior.FIXED_ENVIRONMENT.appliesAt(level) || current().isLimited()) {
            return code.get();
        }
        WorkMeter enclosing = new WorkMeter(Long.MAX_VALUE, Integer.MAX_VALUE, level).open();
        try {
            return code.get();
        } finally {
            enclosing.makeCurrent();
        }
    }

    static <T> T runTogether(Supplier<T> code) {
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

    boolean isLimited() {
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
        exactDataSteps = other.exactDataSteps;
        variableDataSteps = other.variableDataSteps;
    }

    private <T> T runAlone(Supplier<T> code) {
        long stepsBefore = totalSteps();
        WorkMeter enclosing = open();
        try {
            T result = JarBehavior.OMITS_FOREIGN_MESSAGES.appliesAt(level) ? withoutForeignMessages(code) : code.get();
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
            enclosing.makeCurrent();
            enclosing.peak = enclosing.peak.max(peak);
            if (isLimited()) {
                enclosing.peak = enclosing.peak.max(new Usage(largestCount(), deepest));
                long agreed = JarBehavior.BUDGETED_STEPS.appliesAt(level) ? agreedSteps : 0;
                // The charge that exceeds a lowered limit can be huge, for example for an array that was never
                // allocated.
                long steps = Math.min(totalSteps() - stepsBefore, 2 * HostContext.ofThisThread().stepsMax);
                // A call may exceed a limit at different points, so that charge is fixed.
                CallWork.ofThisThread().addMetered(steps, exceeded == null ? agreed : WorkBudget.STEPS);
            }
        }
    }

    /** Replaces a foreign message with the name of its class. The replica's log still shows the cause. */
    private static <T> T withoutForeignMessages(Supplier<T> code) {
        try {
            return code.get();
        } catch (Exception e) {
            String name = e.getClass().getName();
            if (e instanceof StorageFailure || !ForeignMessages.mustOmit(e) || name.equals(FailureText.describe(e))) {
                throw e;
            }
            IllegalStateException replacement = new IllegalStateException(name, e);
            if (e.getClass().getClassLoader() == null) {
                // The log tells failures apart by their origin. A class of the jar could override this method.
                replacement.setStackTrace(e.getStackTrace());
            }
            throw replacement;
        }
    }

    private WorkMeter open() {
        WorkMeter enclosing = current();
        outer = enclosing;
        makeCurrent();
        return enclosing;
    }

    private void makeCurrent() {
        HostContext.ofThisThread().meter = this;
    }

    /** A class initializer runs in whichever call first needs the class, so it must not count towards that call. */
    static void beginInitializer() {
        WorkMeter enclosing = current();
        WorkLimits least = WorkLimits.DEFAULT;
        long steps = Math.max(enclosing.jarStepsMax, least.steps());
        new WorkMeter(steps, Math.max(enclosing.depthMax, least.depth()), enclosing.level).open();
    }

    /** Fails with the error that every later use of the class throws, so that a warm and a restarted replica agree. */
    void endInitializer() {
        Objects.requireNonNull(outer).makeCurrent();
        Error cause = findExcess();
        if (cause != null) {
            throw (Error) new NoClassDefFoundError("a class initializer exceeded a work limit").initCause(cause);
        }
    }

    void add(long steps, boolean variable, boolean agreed) {
        agreedSteps += agreed ? steps : 0;
        if (variable) {
            variableSteps += steps;
        } else {
            exactSteps += steps;
        }
    }

    /** Adds steps, and throws an {@link Error} if the call has exceeded a limit. */
    void charge(long steps, boolean variable, boolean agreed) {
        add(steps, variable, agreed);
        requireWithinLimits();
    }

    /** Charges for an access to the state, or for the work of a format or table. */
    void chargeData(long steps) {
        agreedSteps += isAgreed || !isVariable ? steps : 0;
        if (!JarBehavior.METERED_DATA.appliesAt(level)) {
            add(steps, isVariable, false);
        } else if (isVariable) {
            variableDataSteps += steps;
        } else {
            exactDataSteps += steps;
        }
        requireWithinLimits();
    }

    private long totalSteps() {
        return exactSteps + variableSteps + exactDataSteps + variableDataSteps;
    }

    private long largestCount() {
        return Math.max(Math.max(exactSteps, variableSteps), Math.max(exactDataSteps, variableDataSteps));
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
                && (largestCount() > stepsMax
                        || deepest > depthMax
                        || (isMigration && writtenBytes > migratedBytesMax()))) {
            exceeded = new Error(LimitExceededException.TEXT_START + describeLimits());
        }
        return exceeded;
    }

    /**
     * The heap must hold all writes of a migration, so they do not grow with its {@link #MIGRATION_FACTOR}.
     * From feature level 5 on, it also holds their copy in the outcome.
     */
    private long migratedBytesMax() {
        return stepsMax
                / MIGRATION_FACTOR
                * BYTES_PER_STEP
                / (JarBehavior.HALVED_MIGRATION_WRITES.appliesAt(level) ? 2 : 1);
    }

    /**
     * Returns part of a replicated result, so the text must not change. It does not name which limit was exceeded first, because
     * for a deep and long call that can depend on the variable count.
     */
    private String describeLimits() {
        return isMigration
                ? stepsMax + " steps, " + depthMax + " nested calls or " + migratedBytesMax()
                        + " written bytes in the migration. Look for an endless loop or recursion, raise --max-steps,"
                        + " or declare large tables "
                        + (JarBehavior.ROW_VERSIONS.appliesAt(level) ? "withConversion()" : "withDeferredIndexBuilds()")
                : stepsMax + " steps or " + depthMax
                        + " nested calls. Look for an endless loop or recursion, or do less in one operation";
    }
}
