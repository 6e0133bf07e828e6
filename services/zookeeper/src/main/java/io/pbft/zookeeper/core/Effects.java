package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;

/** The outputs of the core. Implementations must perform them in the order of the calls. */
public interface Effects {
    /** Sends a frame to a client. */
    void send(long connection, ByteBuffer frame);

    /** Closes a connection after all queued frames have been sent. */
    void close(long connection);

    /** Closes a connection immediately and discards any unsent data. */
    void abort(long connection);

    /**
     * Submits an operation to the cluster. The outcome arrives through {@link FrontEnd#onResponse} or {@link
     * FrontEnd#onFailure}.
     *
     * @param requestId identifies the operation in those calls
     */
    void submit(long requestId, Bytes operation);

    /**
     * Sends a query that is not ordered. The outcome arrives in the same way as for {@link #submit}.
     *
     * @param upToDate whether the result must reflect every write that completed before this call
     */
    void read(long requestId, Bytes operation, boolean upToDate);

    /** Logs a message for the operator. */
    void log(String message);
}
