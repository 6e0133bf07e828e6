package io.pbft.client;

/**
 * Reports that a read did not complete before its deadline, that a stale read depends on an overdue confirmation, or that too
 * few replicas can answer a certified read. Reads have no effect, so it is safe to retry.
 */
public final class ReadTimeoutException extends PbftException {
    private static final long serialVersionUID = 1L;

    ReadTimeoutException(String message) {
        super(message);
    }
}
