package io.pbft.simulator;

import io.pbft.protocol.membership.AdminResult;
import io.pbft.replica.core.Config;
import io.pbft.simulator.node.AdministratorNode;
import io.pbft.simulator.node.NodeKey;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.Fault;
import java.util.ArrayList;
import java.util.List;

/** Starts and ends the processes of replicas, and tells each which of the others come and go. NOT thread-safe. */
final class Processes implements AdministratorNode.Machines {
    /** How long it takes until a replica goes on in another era, at most. */
    private static final long BETWEEN_ERAS_MICROS_MAX = 30_000;

    /** How long a primary that is told to stop stays at most: the next one leads by then, or does not. */
    private static final long HAND_OVER_MICROS_MAX = 30_000;

    private final SimOptions options;
    private final World world;
    private final List<ReplicaNode> replicas;
    private final List<ReplicaNode> twins = new ArrayList<>();

    /** @param replicas all that there will ever be, each in the place of its number */
    Processes(SimOptions options, World world, List<ReplicaNode> replicas) {
        this.options = options;
        this.world = world;
        this.replicas = replicas;
    }

    /** Is told of every end that is nobody's doing. */
    void watch(ReplicaNode node) {
        node.onStoppedByDisk(() -> tellOthers(node, false));
        node.onEraEnded(() -> {
            tellOthers(node, false);
            goesOnLater(node, () -> {
                tellWhoIsAbsent(node);
                tellOthers(node, true);
            });
        });
    }

    /** The second half of twins, of whom nobody hears. */
    void watchTwin(ReplicaNode twin) {
        twins.add(twin);
        twin.onEraEnded(() -> goesOnLater(twin, () -> {}));
    }

    private void goesOnLater(ReplicaNode node, Runnable then) {
        long micros =
                world.keyed().between(Fault.LATENCY, ~node.endpoint(), world.now(), 1_000, BETWEEN_ERAS_MICROS_MAX);
        world.events().after(micros, () -> {
            if (node.goOn()) {
                then.run();
            }
        });
    }

    void goes(ReplicaNode node, Runnable end) {
        end.run();
        tellOthers(node, false);
    }

    /** It is told to stop, and does so at once where it leads nobody. */
    void stops(ReplicaNode node) {
        if (!node.handsOver()) {
            goes(node, node::stop);
            return;
        }
        long run = node.starts();
        long micros = world.keyed().between(Fault.LATENCY, ~node.endpoint(), world.now(), 0, HAND_OVER_MICROS_MAX);
        world.events().after(micros, () -> {
            if (node.isHandingOver() && node.starts() == run) {
                goes(node, node::stop);
            }
        });
    }

    void comes(ReplicaNode node) {
        if (node.isHandingOver()) {
            goes(node, node::stop);
        }
        node.start(node.wasDiskLost());
        tellWhoIsAbsent(node);
        tellOthers(node, true);
    }

    /**
     * A replica that starts learns to whom it has no connection. Where an era follows another, the others are not known to have
     * come there, whatever is connected.
     */
    void tellWhoIsAbsent(ReplicaNode node) {
        for (ReplicaNode other : replicas) {
            boolean isOther = other != node && node.knows(other.index());
            if (isOther && (node.isLate() || !other.isUp())) {
                node.absent(other.index());
                if (other.isUp()) {
                    node.connection(other.index(), true);
                }
            }
        }
    }

    /** Connections break, and come back, within a latency. */
    void tellOthers(ReplicaNode node, boolean up) {
        for (ReplicaNode other : replicas) {
            if (other != node) {
                world.events().after(options.net().latencyMaxMicros(), () -> {
                    if (node.isUp() == up && other.knows(node.index())) {
                        other.connection(node.index(), up);
                    }
                });
            }
        }
    }

    @Override
    public void prepare(int replica, NodeKey next) {
        replicas.get(replica).nextKey(next);
        twins.stream().filter(twin -> twin.index() == replica).forEach(twin -> twin.nextKey(next));
    }

    @Override
    public void start(int replica, AdminResult.Standing now) {
        ReplicaNode node = replicas.get(replica);
        node.joins(now);
        comes(node);
    }

    @Override
    public Config config() {
        return replicas.get(0).config();
    }

    @Override
    public void stop(int replica) {
        stops(replicas.get(replica));
    }
}
