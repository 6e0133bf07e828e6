package io.pbft.protocol.service.rules;

import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.service.Rejection;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;

/**
 * Internal. Recognizes messages of the JDK and Jackson, which a jar of feature level 5 does not replicate. They differ between
 * versions, and may contain identity hash codes.
 */
public final class ForeignMessages {
    public static final int CAUSES_MAX = 100;

    private static final Pattern HOST = Pattern.compile("(javax?|jdk|sun|com\\.sun|com\\.fasterxml\\.jackson)\\..*");
    private static final Pattern PBFT = Pattern.compile("io\\.pbft\\.(checkpoint|crypto|protocol|replica)\\..*");

    /** Both services and the JDK throw these, so only the stack trace shows who wrote the message. */
    private static final List<Class<?>> GENERAL = List.of(
            IllegalArgumentException.class, IllegalStateException.class, RuntimeException.class, Exception.class);

    /** The JIT compiler may omit the message and the stack trace of these, so no decision may depend on either. */
    private static final List<Class<?>> IMPLICIT = List.of(
            NullPointerException.class,
            ArithmeticException.class,
            ArrayIndexOutOfBoundsException.class,
            ArrayStoreException.class,
            ClassCastException.class);

    private ForeignMessages() {}

    public static boolean hasForeignClass(Throwable failure) {
        return !GENERAL.contains(failure.getClass())
                && HOST.matcher(failure.getClass().getName()).matches();
    }

    /** Returns whether a jar of level 5 is running, and this failure has a foreign message or may quote one from a cause. */
    public static boolean mustOmit(Throwable failure) {
        try {
            return JarBehavior.OMITS_FOREIGN_MESSAGES.applies()
                    && !(failure instanceof Rejection)
                    && (isForeign(failure) || quotesForeignCause(failure));
        } catch (Throwable e) {
            // The jar has a faulty override of a method of Throwable.
            MachineErrors.rethrow(e);
            return true;
        }
    }

    private static boolean isForeign(Throwable failure) {
        return hasForeignClass(failure) || (GENERAL.contains(failure.getClass()) && isCreatedIn(HOST, failure));
    }

    private static boolean quotesForeignCause(Throwable failure) {
        String message = String.valueOf(failure.getMessage());
        // The only foreign messages that pbft quotes are those of a record's constructor or accessor.
        Class<?> quotable = isCreatedIn(PBFT, failure) ? IllegalArgumentException.class : Throwable.class;
        Throwable cause = failure.getCause();
        for (int i = 0; cause != null && i < CAUSES_MAX; i++, cause = cause.getCause()) {
            if (cause instanceof Error) {
                // The error and its causes differ between the first and later uses of a broken class.
                return quotable.isInstance(cause);
            } else if (quotable.isInstance(cause) && isForeign(cause)) {
                String text = Objects.requireNonNullElse(cause.getMessage(), cause.toString());
                if (IMPLICIT.contains(cause.getClass()) || message.contains(text)) {
                    return true;
                }
            }
        }
        return false;
    }

    private static boolean isCreatedIn(Pattern classes, Throwable failure) {
        StackTraceElement[] stack = failure.getStackTrace();
        if (stack.length == 0 && new Throwable().getStackTrace().length == 0) {
            throw new InternalError("Cannot compute the result of a failed operation without stack traces."
                    + " Start Java without -XX:-StackTraceInThrowable.");
        }
        return stack.length > 0 && classes.matcher(stack[0].getClassName()).matches();
    }
}
