package io.pbft.client;

/** Reports that the cluster configuration does not contain this client, or has a different key for it. */
public final class NotAuthorisedException extends PbftException {
    private static final long serialVersionUID = 1L;

    NotAuthorisedException(String message) {
        super(message);
    }
}
