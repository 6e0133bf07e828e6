package io.pbft.simulator.byzantine;

import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.node.NodeKey;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.FaultCounts;
import io.pbft.simulator.world.MessageHash;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SplitMix64;
import java.util.List;
import java.util.Optional;

/** The host for a simulated replica. */
record SimulatedHost(World world, ReplicaNode node, CollusionState collusionState) implements ByzantineHost {
    private static final long EXTRA_MESSAGES_BASE = 1_000_000;

    @Override
    public int self() {
        return node.index();
    }

    @Override
    public int replicaCount() {
        return world.options().replicas();
    }

    @Override
    public ProtocolParameters parameters() {
        return world.options().parameters();
    }

    @Override
    public long wallMillis() {
        return World.START_WALL_MILLIS + world.now() / 1_000;
    }

    @Override
    public void onAttackFailed(AttackException failure) {
        world.eventQueue().abort(failure);
    }

    @Override
    public Sealer sealer() {
        return node.sealer();
    }

    @Override
    public SignatureScheme scheme() {
        return world.scheme();
    }

    @Override
    public ForgedRequest forgeRequest(Request request, long chance) {
        List<NodeKey> leaked = world.leakedKeys(request.signer());
        NodeKey key = leaked.isEmpty() || (chance & 1) == 0
                ? world.newKey(request.signer())
                : leaked.get((int) Long.remainderUnsigned(chance >>> 1, leaked.size()));
        return new ForgedRequest(key.publicKey(), key.sealer().seal(request).message());
    }

    @Override
    public long nowMicros() {
        return world.now();
    }

    @Override
    public void send(NodeId to, Message message, long delayMicros) {
        if (node.isSecondTwin()) {
            world.options().byzantineReplicas().getOrDefault(self(), List.of()).stream()
                    .filter(spec -> spec.name().equals("twin"))
                    .forEach(this::onAction);
        }
        world.network().send(node.endpoint(), to, message, delayMicros);
    }

    @Override
    public boolean shouldMisbehave(double probability, int stage, NodeId to, long about) {
        long key = SplitMix64.mix(node.endpoint(), stage, SplitMix64.mix(to.isReplica() ? 1 : 2, to.index()));
        return world.keyedRandom().shouldInjectFault(RandomDecisionKind.LIE, probability, key, about, world.now());
    }

    @Override
    public long randomBits(int stage, long about, long drawIndex) {
        return world.keyedRandom()
                .randomBits(RandomDecisionKind.MUTATE, SplitMix64.mix(node.endpoint(), stage, about), drawIndex);
    }

    @Override
    public void onForged(NodeId to, Message message, String behaviour, Optional<Message> honest) {
        world.trace().recordForgery(node.name(), to, MessageHash.of(message), behaviour, honest);
    }

    @Override
    public void onWithheld(NodeId to, Message message, String behaviour) {
        world.trace().recordEvent("withhold", node.name(), MessageHash.of(message), to.index(), behaviour);
    }

    @Override
    public void onDelayed(NodeId to, Message message, long micros, String behaviour) {
        world.trace().recordEvent("delay", node.name(), MessageHash.of(message), micros, behaviour);
    }

    @Override
    public void onAction(BehaviourSpec spec) {
        world.faultCounts().add(new FaultCounts.NodeBehaviour(node.node(), spec));
    }

    @Override
    public void onMisaddressed(BehaviourSpec spec) {
        world.faultCounts().add(new FaultCounts.Misaddressed(node.node(), spec));
    }

    @Override
    public boolean isPeer(NodeId other) {
        return !other.equals(node.node()) && world.network().hasEndpoint(other);
    }

    /** The limit grows with the workload and the virtual time, so that it does not end a long run of a modest attack. */
    @Override
    public long extraMessagesMax() {
        return EXTRA_MESSAGES_BASE + replicaCount() * (100L * world.options().operationCount() + world.now() / 1_000);
    }

    @Override
    public void crash() {
        node.crash();
    }
}
