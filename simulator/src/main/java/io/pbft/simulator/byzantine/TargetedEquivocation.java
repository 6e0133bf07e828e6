package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import io.pbft.simulator.world.MessageHash;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Equivocates towards chosen replicas, in every role. They receive a different batch instead of each PRE-PREPARE, and a
 * conflicting vote before each PREPARE and COMMIT. All other replicas receive the correct messages.
 */
final class TargetedEquivocation extends Behaviour {
    private final List<Integer> targets;

    /** The digest that the targets received in place of each proposed digest. */
    private final Map<Digest, Digest> alternateDigests = new HashMap<>();

    TargetedEquivocation(List<Integer> targets) {
        this.targets = targets;
    }

    @Override
    void onSend(NodeId to, Message message, BehaviourContext context) {
        Optional<Message> conflicting =
                to.isReplica() && targets.contains(to.index()) ? conflictingWith(message, context) : Optional.empty();
        if (conflicting.isPresent() && context.shouldMisbehave(1, to, MessageHash.decisionKey(message))) {
            context.sendForged(to, conflicting.get());
            if (message instanceof ProposedBatch) {
                return;
            }
        }
        context.forward(to, message);
    }

    private Optional<Message> conflictingWith(Message message, BehaviourContext context) {
        Optional<ProposedBatch> proposed = PrimaryBehaviours.ownPrePrepare(message, context);
        if (proposed.isPresent()) {
            PrePrepare header = proposed.get().prePrepare().statement();
            Batch other = PrimaryBehaviours.alterBatch(proposed.get().batch(), 0);
            alternateDigests.put(header.digest(), other.digest());
            return Optional.of(PrimaryBehaviours.signedPrePrepare(header.view(), header.seq(), other, context));
        }
        if (message instanceof Signed<?> signed
                && signed.statement() instanceof Vote vote
                && (vote instanceof Prepare || vote instanceof Commit)
                && vote.replica() == context.self()) {
            Digest other = alternateDigests.getOrDefault(
                    vote.digest(), Digest.of(vote.digest().toBytes()));
            return Optional.of(
                    vote instanceof Prepare
                            ? context.sign(new Prepare(vote.view(), vote.seq(), other, vote.replica()))
                            : context.sign(new Commit(vote.view(), vote.seq(), other, vote.replica())));
        }
        return Optional.empty();
    }
}
