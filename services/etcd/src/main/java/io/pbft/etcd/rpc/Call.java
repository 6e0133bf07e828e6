package io.pbft.etcd.rpc;

/** The server's side of one call. Thread-safe. */
public interface Call {
    /** Sends a response on a stream. Runs {@code written} when the response has left this process. */
    void send(Object response, Runnable written);

    /** Ends the call with an error, unless it has already ended. */
    void fail(Throwable failure);

    /**
     * Sets the action that runs when the call ends for any reason, and replaces the previous action. If the call has
     * already ended, the action runs promptly.
     */
    void onEnd(Runnable action);

    /** Returns the URL at which the caller can reach this front end. */
    String clientUrl();

    /** Returns an ID that only the calls of one connection share. */
    String connectionId();
}
