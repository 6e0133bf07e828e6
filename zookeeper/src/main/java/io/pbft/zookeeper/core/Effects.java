package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;

/** What the core wants to have done; each is done in the order of the calls. */
public interface Effects {
    /** Sends a frame to a program. */
    void send(long connection, ByteBuffer frame);

    /** Closes a connection once everything was sent. */
    void close(long connection);

    /** Closes a connection immediately and discards any unsent data. */
    void abort(long connection);

    /**
     * Has an operation of the tree ordered. The answer comes back as {@link FrontEnd#answered}, or {@link FrontEnd#failed}.
     *
     * @param question the core's number for it
     */
    void order(long question, Bytes operation);

    /**
     * Asks the replicas without ordering anything; answered like {@link #order}.
     *
     * @param upToDate whether the answer has to show everything that was finished before
     */
    void read(long question, Bytes operation, boolean upToDate);

    /** Something that who runs the front end should know. */
    void note(String what);
}
