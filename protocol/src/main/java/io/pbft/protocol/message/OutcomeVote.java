package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;

/**
 * A replica's vote for the chain of outcomes that ends at {@code seq}. See spec/outcomes.md.
 *
 * @param digest the {@link OutcomeRecord#digest} of the last outcome, or the digest of an accepted repair that ends there
 */
public record OutcomeVote(long era, long seq, Digest digest, int replica) implements Statement {
    @Override
    public MessageType type() {
        return MessageType.OUTCOME;
    }

    @Override
    public NodeId signer() {
        return NodeId.replica(replica);
    }
}
