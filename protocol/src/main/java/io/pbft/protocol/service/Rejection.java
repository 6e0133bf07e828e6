package io.pbft.protocol.service;

import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.service.rules.ForeignMessages;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jetbrains.annotations.ApiStatus;

/**
 * Rejects an operation with a code for programs and a message for people. The operation is rolled back, and the caller
 * receives the text {@code [CODE] message}, from which clients extract the code. Both must be deterministic.
 *
 * <p>A text of more than 500 characters is cut and ends with {@code (shortened)}. An unpaired surrogate, which UTF-8
 * cannot represent, appears as a Java escape.
 */
public class Rejection extends IllegalArgumentException {
    /** The code for input that is not an operation of a typed service. */
    public static final String INVALID_OPERATION = "INVALID_OPERATION";

    /** The code for a command that was sent as a query, or by a client that may only read. */
    public static final String NOT_A_QUERY = "NOT_A_QUERY";

    /** The code for an operation that exceeds the permissions of its client, from feature level 7 on. */
    public static final String NOT_PERMITTED = "NOT_PERMITTED";

    /** The code that a typed service adds to an exception that has a message but no code. */
    public static final String REJECTED = "REJECTED";

    private static final long serialVersionUID = 1L;
    private static final String CODE = "[A-Z][A-Z0-9_]{0,63}";
    private static final Pattern TEXT = Pattern.compile("\\[(" + CODE + ")] ");
    private static final String SHORTENED = " (shortened)";

    /** Replicas cut any failure at this number of code points, without a mark. */
    private static final int CHARS_MAX = 500;

    private final String code;

    /**
     * Creates a rejection.
     *
     * @param code a letter from A to Z, followed by at most 63 such letters, digits and underscores
     */
    public Rejection(String code, String message) {
        super(text(code, message));
        this.code = code;
    }

    /** Returns the code. */
    public final String code() {
        return code;
    }

    /** Returns the code in the text of a failure, such as the result in a receipt, if the text has one. */
    public static Optional<String> codeOf(String failure) {
        Matcher text = TEXT.matcher(failure);
        return text.lookingAt() ? Optional.of(text.group(1)) : Optional.empty();
    }

    private static String text(String code, String message) {
        if (!code.matches(CODE)) {
            throw new IllegalArgumentException("Cannot reject an operation with the code \"" + code
                    + "\". Use at most 64 capital letters, digits and underscores, as in NO_ACCOUNT.");
        }
        StringBuilder text = new StringBuilder("[" + code + "] ");
        message.codePoints()
                .limit(CHARS_MAX)
                .forEach(c -> text.append(
                        ExactScalar.isSurrogate(c)
                                ? "\\u" + HexFormat.of().toHexDigits((char) c)
                                : Character.toString(c)));
        return text.codePointCount(0, text.length()) <= CHARS_MAX
                ? text.toString()
                : text.substring(0, text.offsetByCodePoints(0, CHARS_MAX - SHORTENED.length())) + SHORTENED;
    }

    /**
     * Internal. Returns the first rejection among a failure and its causes. Without one, the first message that is the
     * same on all replicas receives the given code. The result is empty if there is no such message either.
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static Optional<Rejection> find(Throwable failure, String code) {
        MachineErrors.rethrow(failure);
        List<Throwable> chain = new ArrayList<>();
        for (Throwable next = failure;
                next != null && chain.size() < ForeignMessages.CAUSES_MAX;
                next = next.getCause()) {
            if (next instanceof Rejection rejection) {
                return Optional.of(rejection);
            }
            chain.add(next);
        }
        return chain.stream().filter(Rejection::hasOwnMessage).findFirst().map(source -> {
            Rejection rejection = new Rejection(code, String.valueOf(source.getMessage()));
            rejection.initCause(failure);
            // The replica's log tells failures apart by their origin.
            rejection.setStackTrace(source.getStackTrace());
            return rejection;
        });
    }

    /** Excludes the classes whose version differs between replicas, and wrappers that only quote their cause. */
    private static boolean hasOwnMessage(Throwable failure) {
        boolean stable = !ForeignMessages.hasForeignClass(failure) && !ForeignMessages.mustOmit(failure);
        String message = stable ? failure.getMessage() : null;
        return message != null && !message.isEmpty() && !message.equals(String.valueOf(failure.getCause()));
    }
}
