package io.pbft.protocol;

import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;

/**
 * Proof of what follows after an {@link Era}: its members have come to the border, and this plan is in force from there
 * on. Whoever trusts one era so learns the next, and needs nobody's word for it.
 *
 * @param border the CHECKPOINTs of a quorum of the earlier era at its border, which name the plan
 */
public record Link(Plan.Approved plan, CheckpointCertificate border) implements Message {
    @Override
    public MessageType type() {
        return MessageType.LINK;
    }
}
