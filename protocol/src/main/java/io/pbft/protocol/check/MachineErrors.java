package io.pbft.protocol.check;

import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Keeps an exhausted stack or heap from becoming a replicated result. Whether either suffices depends on the JVM's options
 * and on the code that it has compiled so far, so the other replicas or a later replay may succeed. Call {@link #rethrow}
 * wherever an exception of application code turns into a result.
 */
public final class MachineErrors {
    /** Exceeds the frames of a stack, each of which may wrap the error. An overridden getCause can form an endless chain. */
    private static final int THROWABLES_MAX = 100_000;

    /** Of the error that broke a static initializer, the JVM retains only this description for later uses of the class. */
    private static final Pattern BROKEN_INITIALIZER =
            Pattern.compile("Exception java\\.lang\\.(StackOverflow|OutOfMemory|Internal|Unknown)Error\\b");

    private MachineErrors() {}

    /** Throws the {@link VirtualMachineError} among a failure's causes and suppressed exceptions, if there is one. */
    public static void rethrow(Throwable failure) {
        Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        Deque<Throwable> pending = new ArrayDeque<>();
        for (Throwable next = failure; next != null && seen.size() < THROWABLES_MAX; next = pending.poll()) {
            if (next instanceof VirtualMachineError error) {
                throw error;
            }
            if (next.getClass() == ExceptionInInitializerError.class
                    && BROKEN_INITIALIZER
                            .matcher(String.valueOf(next.getMessage()))
                            .lookingAt()) {
                throw new InternalError("A class is unusable until this JVM restarts. " + next.getMessage(), failure);
            }
            if (seen.add(next)) {
                Collections.addAll(pending, next.getSuppressed());
                Throwable cause = causeOf(next);
                if (cause != null) {
                    pending.add(cause);
                }
            }
        }
    }

    /** A faulty override of getCause must not replace the result that the exception itself produces. */
    private static @Nullable Throwable causeOf(Throwable failure) {
        try {
            return failure.getCause();
        } catch (VirtualMachineError e) {
            throw e;
        } catch (Throwable e) {
            return e;
        }
    }
}
