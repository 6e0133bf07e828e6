package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.simulator.world.MessageHash;
import io.pbft.simulator.world.SplitMix64;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Abuses requests that clients spread. As primary, it omits a request from the PRE-PREPARE even if the backup lacks it,
 * and may reference a different request. As backup, it conceals requests that it has, or acknowledges requests that it
 * discarded.
 */
final class FalseOutlines extends Behaviour {
    /** The digest of the last spread request. */
    private @Nullable Digest lastRequestDigest;

    @Override
    boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
        if (!(message instanceof SpreadRequest spread)) {
            return true;
        }
        lastRequestDigest = spread.request().statement().digest();
        NodeId primary = NodeId.replica((int) (context.highestSentView() % context.replicaCount()));
        if (primary.index() == context.self()
                || !context.shouldMisbehave(0.3, primary, MessageHash.decisionKey(message))) {
            return true;
        }
        context.sendForged(primary, new Held(lastRequestDigest));
        return false;
    }

    @Override
    void onSend(NodeId to, Message message, BehaviourContext context) {
        Optional<ProposedBatch> ownPrePrepare = PrimaryBehaviours.ownPrePrepare(message, context)
                .filter(proposed -> !proposed.batch().requests().isEmpty());
        long about = MessageHash.decisionKey(message);
        if (message instanceof Held && context.shouldMisbehave(0.5, to, about)) {
            context.withhold(to, message);
        } else if (ownPrePrepare.isPresent() && context.shouldMisbehave(0.7, to, about)) {
            context.sendForged(
                    to, forgeOutline(ownPrePrepare.get(), context.randomBits(SplitMix64.mix(about, to.index()), 0)));
        } else {
            context.forward(to, message);
        }
    }

    private Outline forgeOutline(ProposedBatch proposed, long chance) {
        Digest first = proposed.batch().requests().get(0).statement().digest();
        Outline right = Outline.of(proposed, Set.of(first));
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
