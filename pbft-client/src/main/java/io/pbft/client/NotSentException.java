package io.pbft.client;

/**
 * Reports that the deadline passed before the operation could be sent, because no replica was reachable or earlier
 * operations had not completed. The operation will never be executed, so it is safe to resubmit.
 */
public final class NotSentException extends PbftException {
    private static final long serialVersionUID = 1L;

    NotSentException(String message) {
        super(message);
    }
}
