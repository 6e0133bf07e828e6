package io.pbft.guest.front.core;

import io.pbft.crypto.Bytes;
import io.pbft.guest.wire.GuestRequest;

/** The actions that a {@link ForwarderCore} requests. An implementation must not call the core from these methods. */
public interface Effects {
    /** Submits a step to the cluster. Its outcome must be reported to the core exactly once. */
    void submit(GuestRequest.Step step);

    void write(int connection, Bytes data);

    /** Ends the output to a client after all data is written. May be called repeatedly. */
    void shutdown(int connection);

    /** Closes a connection after all data is written. */
    void close(int connection);

    /** Resets a connection, so that its client does not mistake the end for a complete response. */
    void abort(int connection);

    void warn(String message);

    /** Returns a random number other than zero. */
    long newSessionId();
}
