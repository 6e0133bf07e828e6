package io.pbft.client;

/**
 * Reports that too many operations are outstanding; see {@link ClientConfig#outstandingMax()}. The operation was not
 * sent, so it is safe to resubmit later. It also ends a new subscription if the client has too many.
 */
public final class OverloadedException extends PbftException {
    private static final long serialVersionUID = 1L;

    OverloadedException(String message) {
        super(message);
    }
}
