package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.client.Spread;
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
    private @Nullable Digest last;

    @Override
    boolean hears(NodeId from, Message message, Way way) {
        if (!(message instanceof Spread spread)) {
            return true;
        }
        last = spread.request().statement().digest();
        NodeId primary = NodeId.replica((int) (way.view() % way.replicas()));
        if (primary.index() == way.self() || !way.dares(0.3, primary, MessageKey.of(message))) {
            return true;
        }
        way.lie(primary, new Held(last));
        return false;
    }

    @Override
    void outgoing(NodeId to, Message message, Way way) {
        Optional<Proposal> own = PrimaryLies.ownProposal(message, way)
                .filter(proposal -> !proposal.batch().requests().isEmpty());
        long about = MessageKey.of(message);
        if (message instanceof Held && way.dares(0.5, to, about)) {
            way.withhold(to, message);
        } else if (own.isPresent() && way.dares(0.7, to, about)) {
            way.lie(to, outline(own.get(), way.chance(Mix.mix(about, to.index()), 0)));
        } else {
            way.pass(to, message);
        }
    }

    private Outline outline(Proposal proposal, long chance) {
        Digest first = proposal.batch().requests().get(0).statement().digest();
        Outline right = Outline.of(proposal, Set.of(first));
        return switch ((int) (chance & 3)) {
            case 0 -> new Outline(right.prePrepare(), right.rest(), List.of(last == null ? Digest.ZERO : last));
            case 1 -> new Outline(right.prePrepare(), PrimaryLies.altered(right.rest(), chance >>> 2), right.leftOut());
            default -> right;
        };
    }
}
