package io.pbft.replica.service;

import io.pbft.protocol.check.MachineErrors;
import io.pbft.replica.limits.FailureText;
import io.pbft.replica.limits.WorkMeter;
import java.util.function.Supplier;

/** Runs the code of pinned jars, so that neither the host's class path nor an error in that code affects a replica. */
final class JarCode {
    /** Whether this thread is inside a call to a pinned jar. */
    private static final ThreadLocal<Boolean> RUNNING = ThreadLocal.withInitial(() -> false);

    private JarCode() {}

    /** Runs code with its jar's loader as the context class loader, through which libraries look up classes and resources. */
    static <T> T run(ClassLoader loader, Supplier<T> code) {
        Thread thread = Thread.currentThread();
        ClassLoader host = thread.getContextClassLoader();
        boolean wasRunning = RUNNING.get();
        thread.setContextClassLoader(loader);
        RUNNING.set(true);
        try {
            return containErrors(code);
        } finally {
            RUNNING.set(wasRunning);
            thread.setContextClassLoader(host);
        }
    }

    /**
     * Runs a nested operation that must fail independently of the enclosing one. Outside a pinned jar an error propagates,
     * because the code may differ between replicas.
     */
    static <T> T runNested(Supplier<T> code) {
        return WorkMeter.runSeparately(() -> RUNNING.get() ? containErrors(code) : code.get());
    }

    /**
     * Turns an error of the agreed code into a failure. Halting would stop all replicas for good, because the jar cannot be
     * patched. The text omits the error's class, which differs between the first and later uses of a broken class.
     */
    private static <T> T containErrors(Supplier<T> code) {
        try {
            return checkFailureText(code);
        } catch (Exception e) {
            throw e;
        } catch (Throwable e) {
            MachineErrors.rethrow(e);
            // This message becomes a replicated result, so it must not change.
            throw new IllegalStateException("the service's code threw an Error, which the replicas have logged", e);
        }
    }

    /** An exception's {@code getMessage} is code of the jar too. If it throws, that must happen here and not in the caller. */
    private static <T> T checkFailureText(Supplier<T> code) {
        try {
            return code.get();
        } catch (Exception e) {
            FailureText.describe(e);
            throw e;
        }
    }
}
