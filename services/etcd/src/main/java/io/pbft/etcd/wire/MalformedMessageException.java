package io.pbft.etcd.wire;

/** Reports input that is not a valid encoding of the expected message. */
public final class MalformedMessageException extends RuntimeException {
    private static final long serialVersionUID = 1;

    MalformedMessageException(String message) {
        super(message, null, false, false);
    }
}
