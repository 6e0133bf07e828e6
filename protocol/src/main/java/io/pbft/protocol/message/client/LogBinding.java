package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.Optional;

/**
 * The operation log to which a client is bound (rule: one log per client).
 *
 * <p>A process with a log puts the log's ID into the number of every operation. The ID is thus signed and resent with each
 * request, and replicas below feature level 8 accept it as an ordinary number.
 *
 * <pre>
 * number   0 (1 bit), 1 (1 bit), log ID (36 bits), position in the session (26 bits)
 * </pre>
 *
 * @param log the log's random ID, from 1 to {@link #LOG_MAX}
 * @param count how often the client has been bound, so that a log that returns has a new {@link #name}
 */
public record LogBinding(long log, long count) {
    public static final long NO_LOG = 0;
    public static final long LOG_MAX = (1L << 36) - 1;
    public static final LogBinding NONE = new LogBinding(NO_LOG, 0);

    /** The code of an operation that failed because its client is bound to a different log. */
    public static final String WRONG_LOG_CODE = "WRONG_LOG";

    /** The unordered read of a client's binding. It has the form of a service's prefix, but no service has this name. */
    public static final Bytes QUERY = Bytes.wrap(new byte[] {(byte) 0xFF, 8}).concat(Bytes.utf8("pbft.log"));

    private static final long LOGGED = 1L << 62;
    private static final int POSITION_BITS = 26;

    /** Returns the number of the first operation in each session of a log. */
    public static long firstNumber(long log) {
        return log == NO_LOG ? 1 : LOGGED | log << POSITION_BITS | 1;
    }

    public static long logOf(long number) {
        return number < LOGGED ? NO_LOG : number >>> POSITION_BITS & LOG_MAX;
    }

    /** Returns whether a log's session has used half of its numbers. It must then end, before they reach a different ID. */
    public static boolean isExhausted(long number) {
        return number >= LOGGED && (number & 1L << (POSITION_BITS - 1)) != 0;
    }

    /** Returns the result of {@link #QUERY}. As an operation, the same bytes replace this binding with the sender's log. */
    public Bytes encode() {
        return QUERY.concat(Bytes.wrap(
                ByteBuffer.allocate(2 * Long.BYTES).putLong(log).putLong(count).array()));
    }

    /** Reverses {@link #encode}, and returns empty for any other bytes. */
    public static Optional<LogBinding> decode(Bytes bytes) {
        return bytes.size() == QUERY.size() + 2 * Long.BYTES && bytes.startsWith(QUERY)
                ? Optional.of(new LogBinding(bytes.getLong(QUERY.size()), bytes.getLong(QUERY.size() + Long.BYTES)))
                : Optional.empty();
    }

    /** Returns the text with which an operator names this binding in a takeover. */
    public String name() {
        return String.format(Locale.ROOT, "%x-%d", log, count);
    }
}
