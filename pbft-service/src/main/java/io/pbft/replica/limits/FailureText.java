package io.pbft.replica.limits;

import io.pbft.protocol.check.MachineErrors;

/** Converts an application exception into the error text that clients receive. */
public final class FailureText {
    /** The maximum length of the text, in code points. */
    public static final int CHARS_MAX = 500;

    private FailureText() {}

    /**
     * Returns an error text that is identical on all replicas. The messages of JDK exceptions vary between Java
     * versions, and the JIT compiler may omit them in hot code. The message is therefore used only for the
     * application's own exception classes, {@link IllegalArgumentException} and {@link IllegalStateException}. Other
     * exceptions are described by their class name.
     *
     * @throws VirtualMachineError if the exception wraps one, because it must halt the replica instead
     */
    public static String describe(Exception e) {
        MachineErrors.rethrow(e);
        Class<?> kind = e.getClass();
        boolean hasStableMessage = !kind.getName().startsWith("java")
                || kind == IllegalArgumentException.class
                || kind == IllegalStateException.class;
        String message = hasStableMessage ? e.getMessage() : null;
        String text = message == null || message.isEmpty() ? kind.getName() : message;
        int points = Math.min(CHARS_MAX, text.codePointCount(0, text.length()));
        return text.substring(0, text.offsetByCodePoints(0, points));
    }
}
