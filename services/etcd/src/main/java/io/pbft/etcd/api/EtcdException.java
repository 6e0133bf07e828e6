package io.pbft.etcd.api;

/** A failed request. The message is the text to send to the client. It has no stack trace. */
public final class EtcdException extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final EtcdError error;

    public EtcdException(EtcdError error) {
        super(error.text(), null, false, false);
        this.error = error;
    }

    /** Creates an exception whose message adds a cause to the error's text. */
    public EtcdException(EtcdError error, String detail) {
        super(error.text() + ": " + detail, null, false, false);
        this.error = error;
    }

    public EtcdError error() {
        return error;
    }
}
