package io.pbft.protocol;

import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import org.jetbrains.annotations.ApiStatus;

/**
 * Proves the transition from one {@link Era} to the next: the members reached the era boundary, and {@code plan}
 * applies from there on. A node that trusts one era can verify the next without trusting the sender.
 *
 * @param border the CHECKPOINTs of a quorum of the earlier era at its boundary, which name the plan
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Link(Plan.Approved plan, CheckpointCertificate border) implements Message {
    @Override
    public MessageType type() {
        return MessageType.LINK;
    }
}
