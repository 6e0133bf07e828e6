package io.pbft.replica.limits;

import io.pbft.crypto.Bytes;
import java.util.Arrays;

/** The failure of a call that exceeded a work limit. Its stack is the one at which that happened. */
public final class LimitExceededException extends IllegalStateException {
    public static final String TEXT_START = "the service exceeded its limit of ";

    private static final long serialVersionUID = 1;

    public LimitExceededException(Error thrown) {
        super(thrown.getMessage());
        StackTraceElement[] stack = thrown.getStackTrace();
        setStackTrace(stack);
        // The log prints stacks only on request, but the messages of causes always.
        Arrays.stream(stack)
                .filter(frame -> "pinned-jar".equals(frame.getClassLoaderName()))
                .findFirst()
                .ifPresent(frame -> initCause(new Error("a work limit was exceeded in " + frame)));
    }

    /** Returns whether a failed call has this exception's message as its result. */
    public static boolean isText(Bytes result) {
        return result.startsWith(Bytes.utf8(TEXT_START));
    }
}
