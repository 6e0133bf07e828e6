package io.pbft.support;

import org.jspecify.annotations.Nullable;

/** Ends a command with an exit code. The message is all that the user sees, so it must be self-contained. */
public final class CliException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final int exitCode;

    private CliException(int exitCode, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.exitCode = exitCode;
    }

    /** Reports invalid usage or configuration. */
    public static CliException usage(String message) {
        return new CliException(Exit.USAGE, message, null);
    }

    public static CliException usage(String message, Throwable cause) {
        return new CliException(Exit.USAGE, message, cause);
    }

    /** @throws CliException if an option's value is out of range */
    public static void checkRange(String option, int value, int min, int max) {
        if (value < min || value > max) {
            throw usage(option + ": expected " + min + " to " + max + ", found " + value);
        }
    }

    /** Reports a failed check or a rejected operation. */
    public static CliException failed(String message) {
        return new CliException(Exit.NEGATIVE_RESULT, message, null);
    }

    /** Reports an unreachable cluster or an unknown outcome. */
    public static CliException unreachable(String message) {
        return new CliException(Exit.UNREACHABLE, message, null);
    }

    public static CliException unreachable(String message, Throwable cause) {
        return new CliException(Exit.UNREACHABLE, message, cause);
    }

    public int exitCode() {
        return exitCode;
    }
}
