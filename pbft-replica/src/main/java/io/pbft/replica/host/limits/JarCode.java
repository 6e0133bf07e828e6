package io.pbft.replica.host.limits;

import io.pbft.protocol.check.MachineErrors;
import io.pbft.replica.limits.FailureText;
import java.util.function.Supplier;

/** Runs the code of pinned jars, so that neither the host's class path nor an error in that code affects a replica. */
public final class JarCode {
    private JarCode() {}

    /** Runs code with its jar's loader as the context class loader, through which libraries look up classes and resources. */
    public static <T> T run(ClassLoader loader, Supplier<T> code) {
        Thread thread = Thread.currentThread();
        ClassLoader host = thread.getContextClassLoader();
        HostContext context = HostContext.ofThisThread();
        boolean wasInJar = context.isInJar;
        thread.setContextClassLoader(loader);
        context.isInJar = true;
        try {
            return containErrors(code);
        } finally {
            context.isInJar = wasInJar;
            thread.setContextClassLoader(host);
        }
    }

    /**
     * Turns an error of the agreed code into a failure. Halting would stop all replicas for good, because the jar cannot be
     * patched. The text omits the error's class, which differs between the first and later uses of a broken class.
     */
    static <T> T containErrors(Supplier<T> code) {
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
