package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.message.Message;
import java.util.Optional;

/**
 * One replica's response to a {@link ReadRequest}. It is unsigned, so only the connection authenticates it.
 *
 * @param seq the last sequence number executed before the query ran
 * @param timeMillis the agreed time of the queried state
 * @param outcome {@link Outcome#EXECUTED} or {@link Outcome#FAILED}
 * @param digest the digest of the result
 */
public record ReadReply(long nonce, long seq, long timeMillis, Outcome outcome, Digest digest, Optional<Bytes> result)
        implements Message {
    @Override
    public MessageType type() {
        return MessageType.READ_REPLY;
    }
}
