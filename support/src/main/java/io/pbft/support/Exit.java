package io.pbft.support;

/** The exit codes of every command. */
public final class Exit {
    public static final int OK = 0;

    /** A negative result: a check failed, safety was violated, a receipt is invalid or a key does not exist. */
    public static final int NEGATIVE_RESULT = 1;

    /** Invalid usage or configuration. */
    public static final int USAGE = 2;

    /** The cluster is unreachable, or the command timed out with an unknown outcome. */
    public static final int UNREACHABLE = 3;

    /** No check of a simulation failed, but a requested fault never acted. */
    public static final int INCONCLUSIVE = 3;

    /** The operation of {@code pbft call} was not executed and never will be, so it is safe to repeat. */
    public static final int NOT_EXECUTED = 4;

    private Exit() {}
}
