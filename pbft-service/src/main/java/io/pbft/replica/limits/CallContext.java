package io.pbft.replica.limits;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.FormatMeter;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import java.util.ServiceLoader;
import java.util.function.Supplier;

/**
 * Connects tables, formats and layers to the host that runs the current call. It is bound to the thread, because the signatures
 * of a service have no parameter for it. {@code pbft-replica} supplies the implementation. The default methods apply without
 * that module, and neither count nor limit anything.
 */
public interface CallContext extends FormatMeter.Call {
    static CallContext current() {
        if (FormatMeter.context() instanceof CallContext bound) {
            return bound;
        }
        CallContext context = ServiceLoader.load(CallContext.class, CallContext.class.getClassLoader())
                .findFirst()
                .orElseGet(() -> new CallContext() {});
        FormatMeter.bind(context);
        return context;
    }

    @Override
    default int level() {
        return 0;
    }

    @Override
    default void charge(long steps) {}

    default CallWork work() {
        return new CallWork();
    }

    /** Returns whether a limited call is running, and no method of its jar is on the stack. */
    default boolean isCalledByReplica() {
        return false;
    }

    /** Returns whether a service without its own checks gets a guard, and a denial has its own code. */
    default boolean guardsServices() {
        return true;
    }

    /** Returns whether a client needs the permission for a whole index range, and a cursor names its table and index. */
    default boolean checksRanges() {
        return true;
    }

    /** Returns whether the timer layer refuses to set a timer for a client that is limited to operations. */
    default boolean deniesLimitedTimers() {
        return true;
    }

    /**
     * Returns whether a built-in service must advance its counters at its first use, because the cluster was restored
     * or is a successor. The original cluster may have first used that service after the backup. The restore itself
     * cannot store a counter for an unused service, because an embedded state machine without named services would see
     * that entry.
     */
    default boolean followsRestore() {
        return false;
    }

    /**
     * Returns whether the cluster treats this service on the class path as absent, because it would not confirm its
     * outcomes.
     */
    default boolean hidesService(String name) {
        return false;
    }

    /** Fails the call if the cluster would not confirm the outcomes of this unnamed service. */
    default void requireAllowed(StateMachine unnamed) {}

    /** Returns whether the call is a migration of a jar with limits. */
    default boolean isMigration() {
        return false;
    }

    /** Returns whether the running method counts as exact work, which every replica does in the same order. */
    default boolean isExactCode() {
        return false;
    }

    default long operationStepsMax() {
        return Long.MAX_VALUE;
    }

    /** Returns the step limit of a jar's certified query, and a practically infinite number for any other call. */
    default long loweredStepsMax() {
        return Long.MAX_VALUE;
    }

    /** Returns the steps of the call that are the same on every replica. */
    default long agreedSteps() {
        return 0;
    }

    /** Returns the steps of the call for data, which are 0 below feature level 5. */
    default long dataSteps() {
        return 0;
    }

    /** Returns the digest of an index function's bytecode, which is empty if a change of the code cannot be detected. */
    default Bytes indexDigest(String index, Class<?> function, Class<?> keyType, Class<?> rowType, int rowVersion) {
        return Bytes.EMPTY;
    }

    /**
     * Runs the code for one row within the limit of one operation, and adds its steps to the call.
     *
     * @param isIsolated omits the row's steps from the call, so that they decide nothing
     * @param ifExceeded the result if the code exceeds the limit
     */
    default <T> T runRow(Supplier<T> code, boolean isIsolated, T ifExceeded) {
        return code.get();
    }

    /** Runs the parts of a bundle, whose steps add up. */
    default <T> T runTogether(Supplier<T> code) {
        return code.get();
    }

    /** Runs a timer with the current limits, but with its own counts, so that it cannot fail the enclosing operation. */
    default <T> T runSeparately(Supplier<T> code) {
        return code.get();
    }

    /** Runs the code of {@code part}, which a layer has derived from {@code enclosing}, and names it if it gets stuck. */
    default <T> T runNested(Operation enclosing, Operation part, boolean isTimer, Supplier<T> code) {
        return code.get();
    }

    /** Undoes the writes of a failed timer, which is free of charge. */
    default void runRollback(Runnable code) {
        code.run();
    }
}
