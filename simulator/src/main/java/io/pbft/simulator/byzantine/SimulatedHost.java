package io.pbft.simulator.byzantine;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.node.NodeKey;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.DecisionKind;
import io.pbft.simulator.world.MessageKey;
import io.pbft.simulator.world.Mix;
import java.util.List;
import java.util.Optional;

/** The host for a simulated replica. */
record SimulatedHost(World world, ReplicaNode node, CollusionState collusionState) implements ByzantineHost {
    @Override
    public int self() {
        return node.index();
    }

    @Override
    public int replicas() {
        return world.options().replicas();
    }

    @Override
    public Sealer sealer() {
        return node.sealer();
    }

    @Override
    public Forgery forge(Request request, long chance) {
        List<NodeKey> leaked = world.leakedKeys(request.signer());
        NodeKey key = leaked.isEmpty() || (chance & 1) == 0
                ? world.newKey(request.signer())
                : leaked.get((int) Long.remainderUnsigned(chance >>> 1, leaked.size()));
        return new Forgery(key.publicKey(), key.sealer().seal(request).message());
    }

    @Override
    public long nowMicros() {
        return world.now();
    }

    @Override
    public void send(NodeId to, Message message, long delayMicros) {
        world.network().send(node.endpoint(), to, message, delayMicros);
    }

    @Override
    public boolean shouldMisbehave(double probability, int stage, NodeId to, long about) {
        long key = Mix.mix(node.endpoint(), stage, Mix.mix(to.isReplica() ? 1 : 2, to.index()));
        return world.keyedRandom().shouldFire(DecisionKind.LIE, probability, key, about, world.now());
    }

    @Override
    public long randomBits(int stage, long about, long which) {
        return world.keyedRandom().randomBits(DecisionKind.MUTATE, Mix.mix(node.endpoint(), stage, about), which);
    }

    @Override
    public void onForged(NodeId to, Message message, String behaviour, Optional<Message> honest) {
        world.trace().forgery(node.name(), to, MessageKey.of(message), behaviour, honest);
    }

    @Override
    public void onWithheld(NodeId to, Message message, String behaviour) {
        world.trace().event("withhold", node.name(), MessageKey.of(message), to.index(), behaviour);
    }

    @Override
    public void onDelayed(NodeId to, Message message, long micros, String behaviour) {
        world.trace().event("delay", node.name(), MessageKey.of(message), micros, behaviour);
    }

    @Override
    public void crash() {
        node.crash();
    }
}
