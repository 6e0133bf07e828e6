package io.pbft.gateway;

/** Rejects an HTTP request before anything is sent to the cluster. */
final class RequestException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    final int status;

    RequestException(int status, String reason) {
        super(reason);
        this.status = status;
    }
}
