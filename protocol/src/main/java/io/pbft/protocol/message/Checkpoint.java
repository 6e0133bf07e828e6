package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import java.util.Optional;

/**
 * A replica's state after executing everything up to {@code seq} has this digest (TOCS'02, section 2.3.4, CHECKPOINT).
 * The digest covers the application's state, the client table and the agreed time.
 *
 * @param era the number of the era in which it is said
 * @param border where that era ends, once that is a part of the state
 */
public record Checkpoint(long seq, Digest state, int replica, long era, Optional<Border> border) implements Statement {
    /** The last sequence number of an era, and the {@link io.pbft.protocol.membership.Plan#digest} of what follows. */
    public record Border(long seq, Digest plan) {}

    /** In the era with which a cluster begins, while no other follows. */
    public Checkpoint(long seq, Digest state, int replica) {
        this(seq, state, replica, 0, Optional.empty());
    }

    /** Whether both say the same of one sequence number. */
    public boolean agrees(Checkpoint other) {
        return seq == other.seq && state.equals(other.state) && border.equals(other.border);
    }

    @Override
    public MessageType type() {
        return MessageType.CHECKPOINT;
    }

    @Override
    public NodeId signer() {
        return NodeId.replica(replica);
    }
}
