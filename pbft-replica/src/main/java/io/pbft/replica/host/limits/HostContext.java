package io.pbft.replica.host.limits;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.bytecode.IndexDigest;
import io.pbft.replica.limits.CallContext;
import io.pbft.replica.limits.CallWork;
import java.util.function.Supplier;

/** Holds everything that the host knows about the call that one thread is running. */
public final class HostContext implements CallContext {
    private static final long NO_STEP_LIMIT = Long.MAX_VALUE / 2;

    final ServiceCallTracker tracker = new ServiceCallTracker();
    private final CallWork work = new CallWork();

    /** The innermost meter. A format continues deep JSON on a new thread, which shares this context while the caller waits. */
    WorkMeter meter = WorkMeter.unlimited();

    boolean isInJar;

    /** Lowers the step limit of every jar. */
    long stepsMax = NO_STEP_LIMIT;

    private ClusterRules clusterRules = ClusterRules.DEFAULT;

    static HostContext ofThisThread() {
        return (HostContext) CallContext.current();
    }

    @Override
    public int level() {
        return meter.level;
    }

    @Override
    public void charge(long steps) {
        meter.orLogging().chargeData(steps > meter.stepsMax ? meter.stepsMax + 1 : steps);
    }

    @Override
    public CallWork work() {
        return work;
    }

    @Override
    public boolean isCalledByReplica() {
        return meter.isLimited() && meter.depth == 0;
    }

    /** Runs a call under the cluster's rules. */
    public static <T> T runWith(ClusterRules rules, Supplier<T> code) {
        HostContext context = ofThisThread();
        ClusterRules outer = context.clusterRules;
        context.clusterRules = rules;
        try {
            return code.get();
        } finally {
            context.clusterRules = outer;
        }
    }

    /** Runs a call in which no jar may exceed {@code steps}, whatever its own limit is. */
    public static <T> T runWithin(long steps, Supplier<T> code) {
        HostContext context = ofThisThread();
        context.stepsMax = steps;
        try {
            return code.get();
        } finally {
            context.stepsMax = NO_STEP_LIMIT;
        }
    }

    private boolean runsJar() {
        return isInJar || meter.level > 0;
    }

    @Override
    public boolean guardsServices() {
        return runsJar() ? JarBehavior.GUARDED_BY_DEFAULT.appliesAt(meter.level) : clusterRules.guardsServices();
    }

    @Override
    public boolean checksRanges() {
        return runsJar() ? JarBehavior.CHECKED_RANGES.appliesAt(meter.level) : clusterRules.checksRanges();
    }

    @Override
    public boolean deniesLimitedTimers() {
        return runsJar()
                ? JarBehavior.NO_TIMERS_FOR_LIMITED_CLIENTS.appliesAt(meter.level)
                : clusterRules.deniesLimitedTimers();
    }

    @Override
    public boolean followsRestore() {
        return clusterRules.followsRestore() && !runsJar();
    }

    @Override
    public boolean hidesService(String name) {
        return refusesEmbedded() && !EmbeddedCode.isBuiltIn(name);
    }

    @Override
    public void requireAllowed(StateMachine unnamed) {
        if (refusesEmbedded() && EmbeddedCode.existsIn(unnamed)) {
            throw EmbeddedCode.refusal();
        }
    }

    private boolean refusesEmbedded() {
        return clusterRules.refusesEmbedded() && !runsJar();
    }

    @Override
    public boolean isMigration() {
        return meter.isMigration;
    }

    @Override
    public boolean isExactCode() {
        return !meter.isVariable && meter.callee != MeteredFrame.LOGGER;
    }

    @Override
    public long operationStepsMax() {
        return meter.stepsMax / (meter.isMigration ? WorkMeter.MIGRATION_FACTOR : 1);
    }

    @Override
    public long loweredStepsMax() {
        return meter.isLimited() ? stepsMax : NO_STEP_LIMIT;
    }

    @Override
    public long agreedSteps() {
        return meter.agreedSteps;
    }

    @Override
    public long dataSteps() {
        return meter.exactDataSteps + meter.variableDataSteps;
    }

    @Override
    public Bytes indexDigest(String index, Class<?> function, Class<?> keyType, Class<?> rowType, int rowVersion) {
        return IndexDigest.of(index, function, keyType, rowType, rowVersion);
    }

    @Override
    public <T> T runRow(Supplier<T> code, boolean isIsolated, T ifExceeded) {
        return WorkMeter.runPart(code, operationStepsMax(), isIsolated, ifExceeded);
    }

    @Override
    public <T> T runTogether(Supplier<T> code) {
        return WorkMeter.runTogether(code);
    }

    /** Outside a pinned jar an error propagates, because the code may differ between replicas. */
    @Override
    public <T> T runSeparately(Supplier<T> code) {
        return WorkMeter.runSeparately(() -> isInJar ? JarCode.containErrors(code) : code.get());
    }

    @Override
    public <T> T runNested(Operation enclosing, Operation part, boolean isTimer, Supplier<T> code) {
        return tracker.runNested(enclosing, part, isTimer, code);
    }

    @Override
    public void runRollback(Runnable code) {
        WorkMeter.measure(code);
    }
}
