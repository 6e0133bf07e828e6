package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The behaviours that attack the transition between two eras. */
final class BoundaryBehaviours {
    private BoundaryBehaviours() {}

    /**
     * Signs a false state or nothing at an era boundary, but votes correctly before it. The era then cannot end without
     * every correct replica, and a false state makes the restarted ones roll back.
     */
    static final class BadBoundary extends Behaviour {
        private static final Digest FALSE_STATE = Digest.of(Bytes.utf8("false state at the boundary"));

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<Checkpoint> vote = boundaryVote(message).filter(own -> own.replica() == context.self());
            if (vote.isEmpty()) {
                context.forward(to, message);
            } else if (Math.floorMod(context.randomBits(vote.get().era(), 0), 3) == 0) {
                context.withhold(to, message);
            } else {
                context.sendForged(
                        to, context.sign(ReplicaBehaviours.BadCheckpoint.withState(vote.get(), FALSE_STATE)));
            }
        }

        /** The core would otherwise complete the certificate with its own correct vote, and end the era. */
        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
            return boundaryVote(message).isEmpty();
        }

        private static Optional<Checkpoint> boundaryVote(Message message) {
            return message instanceof Signed<?> signed && signed.statement() instanceof Checkpoint vote
                    ? vote.boundary()
                            .filter(boundary -> boundary.seq() == vote.seq())
                            .map(boundary -> vote)
                    : Optional.empty();
        }
    }

    /** Alters the approvals in era transition proofs. The rest stays valid, because the certificate does not cover them. */
    static final class AlterProofs extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (!(message instanceof Link proof) || proof.plan().approvals().isEmpty()) {
                context.forward(to, message);
                return;
            }
            Plan plan = proof.plan().plan();
            List<Change.Approval> approvals = new ArrayList<>(proof.plan().approvals());
            Change.Approval own = context.approveWithUnregisteredKey(plan);
            switch (Math.floorMod(context.randomBits(SplitMix64.mix(plan.era(), to.index()), 0), 5)) {
                case 0 -> approvals.clear();
                case 1 -> approvals.remove(0);
                case 2 -> approvals.set(0, new Change.Approval(approvals.get(0).signerKey(), own.signature()));
                case 3 -> approvals.add(own);
                default -> approvals = List.of(own);
            }
            context.sendForged(to, new Link(new Plan.Approved(plan, approvals), proof.border()));
        }
    }
}
