package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;

/**
 * An unordered query on one replica's committed state. The connection identifies the client.
 *
 * @param nonce a value that the client never repeats on a connection and that the reply echoes
 * @param upToDate whether the replica first executes every batch for which it had sent a COMMIT when the query arrived.
 *     Fast reads need this to be linearizable
 * @param fullResult whether to send the result or only its digest
 * @param era the era that the client knows. Only replies from members of that era count towards its quorum
 */
public record ReadRequest(long nonce, boolean upToDate, boolean fullResult, Bytes operation, long era)
        implements Message {
    /** Creates a request for era 0. */
    public ReadRequest(long nonce, boolean upToDate, boolean fullResult, Bytes operation) {
        this(nonce, upToDate, fullResult, operation, 0);
    }

    @Override
    public MessageType type() {
        return MessageType.READ_REQUEST;
    }
}
