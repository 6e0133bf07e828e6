package io.pbft.replica.recovery;

/** Reports that no repair or restore follows from the given histories. The message is meant for the operator. */
public final class RecoveryException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final boolean isUsageError;

    RecoveryException(String message) {
        this(message, false);
    }

    private RecoveryException(String message, boolean isUsageError) {
        super(message);
        this.isUsageError = isUsageError;
    }

    static RecoveryException usage(String message) {
        return new RecoveryException(message, true);
    }

    /** Returns whether the operator must select a different replica or add an option. */
    public boolean isUsageError() {
        return isUsageError;
    }
}
