package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Signed;

/**
 * Sends each peer a false OUTCOME, an OUTCOME for the wrong sequence number, none, or the correct one. Some peers can
 * therefore confirm a batch while others see a divergence.
 */
final class FalseOutcomes extends Behaviour {
    @Override
    void onSend(NodeId to, Message message, BehaviourContext context) {
        if (!(message instanceof Signed<?> signed && signed.statement() instanceof OutcomeVote vote)
                || vote.replica() != context.self()
                || !context.shouldMisbehave(0.75, to, vote.seq())) {
            context.forward(to, message);
            return;
        }
        switch (Math.floorMod(context.randomBits(vote.seq(), to.index()), 4)) {
            case 0 -> context.withhold(to, message);
            case 1 ->
                context.sendForged(
                        to, context.sign(new OutcomeVote(vote.era(), vote.seq() + 1, vote.digest(), vote.replica())));
            default -> {
                Digest other = Digest.of(vote.digest().toBytes());
                context.sendForged(to, context.sign(new OutcomeVote(vote.era(), vote.seq(), other, vote.replica())));
            }
        }
    }
}
