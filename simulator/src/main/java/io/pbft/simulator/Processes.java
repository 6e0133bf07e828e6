package io.pbft.simulator;

import io.pbft.protocol.membership.AdminResult;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.node.Machines;
import io.pbft.simulator.node.NodeKey;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.Fault;
import java.util.ArrayList;
import java.util.List;

/** Starts and stops replica processes, and notifies each replica when peers connect or disconnect. Not thread-safe. */
final class Processes implements Machines {
    /** The maximum delay before a replica continues in the next era. */
    private static final long BETWEEN_ERAS_MICROS_MAX = 30_000;

    /** The maximum time that a stopping primary waits, whether or not its successor has taken over. */
    private static final long HAND_OVER_MICROS_MAX = 30_000;

    private final SimOptions options;
    private final World world;
    private final List<ReplicaNode> replicas;
    private final List<ReplicaNode> twins = new ArrayList<>();

    /** @param replicas all replicas of the run, including future members, indexed by ID */
    Processes(SimOptions options, World world, List<ReplicaNode> replicas) {
        this.options = options;
        this.world = world;
        this.replicas = replicas;
    }

    /** Handles the cases in which a replica stops by itself: a disk failure and the end of an era. */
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

    /** Registers the second instance of a twin. Peers are not notified when it starts or stops. */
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

    /** Shuts a replica down gracefully. It stops immediately unless it first has to hand over as primary. */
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
     * Notifies a starting replica of the peers that it is not connected to. At the start of a later era, every peer is
     * first reported as absent, because a connection does not prove that the peer has reached that era.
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

    /** Notifies the peers of a lost or restored connection after one network latency. */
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
    public boolean votes(int replica) {
        return replicas.get(replica)
                .report()
                .filter(report -> report.status() == ReplicaReport.Status.NORMAL
                        || report.status() == ReplicaReport.Status.VIEW_CHANGE)
                .isPresent();
    }

    @Override
    public void hold(int replica) {
        replicas.get(replica).hold();
        stop(replica);
    }

    @Override
    public void reinstall(int replica, NodeKey key, AdminResult.Standing now) {
        replicas.get(replica).reinstall(key, now);
        comes(replicas.get(replica));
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
