package io.pbft.replica.server.runtime;

import io.pbft.protocol.service.Rejection;
import io.pbft.replica.driver.OperationFailure;
import io.pbft.replica.text.PlainText;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Logs exceptions of the state machine with their stack traces.
 *
 * <p>The message of an exception can quote stored values, so it appears only if the debug level is enabled.
 *
 * <p>Clients can provoke exceptions at will, so each origin (exception class and stack trace) is logged once per
 * {@link #REPEAT_INTERVAL} and repetitions go to the debug level. Failed activations are always logged. Not thread-safe.
 */
final class FailureLog {
    static final Duration REPEAT_INTERVAL = Duration.ofMinutes(10);
    static final int FINGERPRINTS_MAX = 64;

    private static final Logger LOG = LoggerFactory.getLogger("io.pbft.replica.application");
    private static final Pattern CONTROL_CHARACTERS = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]");
    private static final int MESSAGE_CHARS_MAX = 1_000;
    private static final int CAUSES_MAX = 8;
    private static final int FINGERPRINT_FRAMES = 8;

    private final int replica;
    private final LongSupplier nanoClock;
    private final Set<String> loggedFingerprints = new HashSet<>();
    private long intervalStartNanos;

    FailureLog(int replica, LongSupplier nanoClock) {
        this.replica = replica;
        this.nanoClock = nanoClock;
        this.intervalStartNanos = nanoClock.getAsLong();
    }

    void log(OperationFailure failure) {
        try {
            Level level = chooseLevel(failure);
            if (LOG.isEnabledForLevel(level)) {
                LOG.atLevel(level)
                        .setCause(new SanitizedException(failure.cause(), CAUSES_MAX))
                        .log(
                                "replica {}: {} failed at sequence number {} and changed nothing",
                                replica,
                                failure.kind() == OperationFailure.Kind.TIMER
                                        ? "a timer (see pbft timer list)"
                                        : PlainText.toLowerCaseWords(
                                                        failure.kind().name()) + " of client " + failure.client(),
                                failure.seq());
            }
        } catch (RuntimeException e) {
            // The exception's own methods are application code. A bug in them must not halt the replica.
            LOG.debug("replica {} cannot log a {}", replica, failure.cause().getClass());
        }
    }

    /** Names a client that the batch budget could not stop. Such a turn takes so long that it cannot flood the log. */
    void logTurn(String caller, Duration time) {
        LOG.warn(
                "replica {}: {} took {} ms in one batch, which delayed all clients."
                        + " See CLIENT_EXPENSIVE in docs/how-to/troubleshoot.md",
                replica,
                caller,
                time.toMillis());
    }

    private Level chooseLevel(OperationFailure failure) {
        if (failure.kind() == OperationFailure.Kind.ACTIVATION) {
            return Level.WARN;
        }
        long now = nanoClock.getAsLong();
        if (now - intervalStartNanos >= REPEAT_INTERVAL.toNanos()) {
            intervalStartNanos = now;
            loggedFingerprints.clear();
        }
        if (loggedFingerprints.size() >= FINGERPRINTS_MAX
                || !loggedFingerprints.add(stackFingerprint(failure.cause()))) {
            return Level.DEBUG;
        }
        // State machines reject invalid input with exactly this class, which is no reason to alert an operator.
        boolean expected =
                failure.cause().getClass() == IllegalArgumentException.class || failure.cause() instanceof Rejection;
        return expected && failure.kind() != OperationFailure.Kind.TIMER ? Level.INFO : Level.WARN;
    }

    private static String stackFingerprint(Exception cause) {
        StringBuilder origin = new StringBuilder(cause.getClass().getName());
        StackTraceElement[] frames = cause.getStackTrace();
        for (int i = 0; i < Math.min(frames.length, FINGERPRINT_FRAMES); i++) {
            origin.append(' ').append(frames[i]);
        }
        return origin.toString();
    }

    /** A copy of an exception that is safe to log. Messages often quote client input, which could forge log lines. */
    private static final class SanitizedException extends Exception {
        private static final long serialVersionUID = 1;

        SanitizedException(Throwable original, int causes) {
            super(
                    LOG.isDebugEnabled()
                            ? sanitize(original.toString())
                            : original.getClass().getName(),
                    causes > 0 && original.getCause() != null
                            ? new SanitizedException(original.getCause(), causes - 1)
                            : null);
            setStackTrace(original.getStackTrace());
        }

        private static String sanitize(String text) {
            String cut = text.length() <= MESSAGE_CHARS_MAX ? text : text.substring(0, MESSAGE_CHARS_MAX) + "...";
            return CONTROL_CHARACTERS.matcher(cut).replaceAll("?");
        }
    }
}
