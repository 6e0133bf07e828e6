package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.Outbox;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import java.util.function.Predicate;

/**
 * A Byzantine replica that withholds its own OUTCOMEs and CHECKPOINTs. Instead, it signs a copy of a peer's vote for that peer.
 *
 * @param copies selects the received votes to copy
 * @param excluded the peer that receives no messages at all, or -1
 */
record OutcomeLiar(World world, ReplicaNode node, Predicate<Statement> copies, int excluded) implements Outbox {
    void install() {
        node.makeByzantine(this, this::onReceived, () -> {});
    }

    private boolean onReceived(NodeId from, Message message) {
        if (message instanceof Signed<?> signed && copies.test(signed.statement())) {
            int self = node.index();
            if (signed.statement() instanceof OutcomeVote vote) {
                sign(from, new OutcomeVote(vote.era(), vote.seq(), vote.digest(), self));
            } else if (signed.statement() instanceof Checkpoint vote) {
                sign(from, new Checkpoint(vote.seq(), vote.state(), self, vote.era(), vote.boundary(), vote.ledger()));
            }
        }
        return true;
    }

    private void sign(NodeId to, Statement vote) {
        world.network().send(node.endpoint(), to, node.sealer().seal(vote).message(), 0);
    }

    @Override
    public void send(NodeId to, Message message) {
        boolean isWithheld = message.type() == MessageType.OUTCOME || message.type() == MessageType.CHECKPOINT;
        if (!isWithheld && to.isReplica() && to.index() != excluded) {
            world.network().send(node.endpoint(), to, message, 0);
        }
    }

    @Override
    public void broadcast(Message message) {
        node.config().era().members().ids().stream()
                .filter(id -> id != node.index())
                .forEach(id -> send(NodeId.replica(id), message));
    }
}
