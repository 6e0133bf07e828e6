package io.pbft.simulator.node;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.simulator.NodeFault;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** A change that an {@link AdministratorNode} retries until it has taken effect. */
final class AdminTask {
    private final NodeFault.Kind kind;
    private final int targetId;
    private final UnaryOperator<ProtocolParameters> parameterChange;

    /** The new key of a rotation, generated once per task. */
    private Optional<NodeKey> nextKey = Optional.empty();

    AdminTask(NodeFault.Kind kind, int targetId, UnaryOperator<ProtocolParameters> parameterChange) {
        this.kind = kind;
        this.targetId = targetId;
        this.parameterChange = parameterChange;
    }

    NodeFault.Kind kind() {
        return kind;
    }

    int targetId() {
        return targetId;
    }

    UnaryOperator<ProtocolParameters> parameterChange() {
        return parameterChange;
    }

    Optional<NodeKey> nextKey() {
        return nextKey;
    }

    NodeKey generateNextKey(World world, NodeId owner) {
        nextKey = Optional.of(world.newKey(owner));
        return nextKey.get();
    }
}
