package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.BroadcastAck;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.client.BroadcastRequest;
import io.pbft.simulator.world.MessageKey;
import io.pbft.simulator.world.Mix;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Abuses requests that clients broadcast. As primary, it omits a request from the proposal even if the backup lacks it,
 * and may reference a different request. As backup, it conceals requests that it has, or acknowledges requests that it
 * discarded.
 */
final class FalseOutlines extends Behaviour {
    /** The digest of the last broadcast request. */
    private @Nullable Digest lastRequestDigest;

    @Override
    boolean shouldDeliver(NodeId from, Message message, BehaviourContext way) {
        if (!(message instanceof BroadcastRequest spread)) {
            return true;
        }
        lastRequestDigest = spread.request().statement().digest();
        NodeId primary = NodeId.replica((int) (way.view() % way.replicas()));
        if (primary.index() == way.self() || !way.shouldMisbehave(0.3, primary, MessageKey.of(message))) {
            return true;
        }
        way.sendForged(primary, new BroadcastAck(lastRequestDigest));
        return false;
    }

    @Override
    void onSend(NodeId to, Message message, BehaviourContext way) {
        Optional<Proposal> own = PrimaryBehaviours.ownProposal(message, way)
                .filter(proposal -> !proposal.batch().requests().isEmpty());
        long about = MessageKey.of(message);
        if (message instanceof BroadcastAck && way.shouldMisbehave(0.5, to, about)) {
            way.withhold(to, message);
        } else if (own.isPresent() && way.shouldMisbehave(0.7, to, about)) {
            way.sendForged(to, outline(own.get(), way.randomBits(Mix.mix(about, to.index()), 0)));
        } else {
            way.forward(to, message);
        }
    }

    private Outline outline(Proposal proposal, long chance) {
        Digest first = proposal.batch().requests().get(0).statement().digest();
        Outline right = Outline.of(proposal, Set.of(first));
        return switch ((int) (chance & 3)) {
            case 0 ->
                new Outline(
                        right.prePrepare(),
                        right.partialBatch(),
                        List.of(lastRequestDigest == null ? Digest.ZERO : lastRequestDigest));
            case 1 ->
                new Outline(
                        right.prePrepare(),
                        PrimaryBehaviours.alterBatch(right.partialBatch(), chance >>> 2),
                        right.omittedDigests());
            default -> right;
        };
    }
}
