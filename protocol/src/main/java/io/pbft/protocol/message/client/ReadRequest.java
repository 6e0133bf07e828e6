package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;

/**
 * A client asks one replica for the result of a query on its committed state, outside of the order. The client is the
 * connection's.
 *
 * @param nonce chosen by the client, never twice on a connection: the reply carries it
 * @param upToDate whether the replica answers only after it has executed everything that it had sent COMMIT for when
 *     the query arrived, which fast reads need to be linearizable
 * @param full whether to send the result in full, or only its digest
 * @param era the number of the era whose members the client counts: it takes answers of these alone for a quorum
 */
public record ReadRequest(long nonce, boolean upToDate, boolean full, Bytes operation, long era) implements Message {
    /** Of a client that knows the cluster as it began. */
    public ReadRequest(long nonce, boolean upToDate, boolean full, Bytes operation) {
        this(nonce, upToDate, full, operation, 0);
    }

    @Override
    public MessageType type() {
        return MessageType.READ_REQUEST;
    }
}
