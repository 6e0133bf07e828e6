package io.pbft.simulator;

import io.pbft.protocol.membership.AdminResult;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.node.NodeKey;
import io.pbft.simulator.node.ReplicaHosts;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.RandomDecisionKind;
import java.util.ArrayList;
import java.util.List;

/** Starts and stops replica processes, and notifies each replica when peers connect or disconnect. Not thread-safe. */
final class ReplicaProcesses implements ReplicaHosts {
    /** The maximum delay before a replica continues in the next era. */
    private static final long BETWEEN_ERAS_MICROS_MAX = 30_000;

    /** The maximum time that a stopping primary waits, whether or not its successor has taken over. */
    private static final long HAND_OVER_MICROS_MAX = 30_000;

    private final SimOptions options;
    private final World world;
    private final List<ReplicaNode> replicas;
    private final List<ReplicaNode> twins = new ArrayList<>();

    /** @param replicas all replicas of the run, including future members, indexed by ID */
    ReplicaProcesses(SimOptions options, World world, List<ReplicaNode> replicas) {
        this.options = options;
        this.world = world;
        this.replicas = replicas;
    }

    /** Handles the cases in which a replica stops by itself: a disk failure and the end of an era. */
    void registerExitHandlers(ReplicaNode node) {
        node.onStoppedByDisk(() -> notifyPeers(node, false));
        node.onEraEnded(() -> {
            notifyPeers(node, false);
            scheduleNextEra(node, () -> {
                reportAbsentPeers(node);
                notifyPeers(node, true);
            });
        });
    }

    /** Registers the second instance of a twin. Peers are not notified when it starts or stops. */
    void registerTwin(ReplicaNode twin) {
        twins.add(twin);
        twin.onEraEnded(() -> scheduleNextEra(twin, () -> {}));
    }

    private void scheduleNextEra(ReplicaNode node, Runnable then) {
        long micros = world.keyedRandom()
                .randomBetween(
                        RandomDecisionKind.LATENCY, ~node.endpoint(), world.now(), 1_000, BETWEEN_ERAS_MICROS_MAX);
        world.eventQueue().scheduleAfter(micros, () -> {
            if (node.startNextEra()) {
                then.run();
            }
        });
    }

    void stopAndNotifyPeers(ReplicaNode node, Runnable end) {
        end.run();
        notifyPeers(node, false);
    }

    /** Shuts a replica down gracefully. It stops immediately unless it first has to hand over as primary. */
    void stopGracefully(ReplicaNode node) {
        if (!node.startHandover()) {
            stopAndNotifyPeers(node, node::stop);
            return;
        }
        long run = node.startCount();
        long micros = world.keyedRandom()
                .randomBetween(RandomDecisionKind.LATENCY, ~node.endpoint(), world.now(), 0, HAND_OVER_MICROS_MAX);
        world.eventQueue().scheduleAfter(micros, () -> {
            if (node.isHandingOver() && node.startCount() == run) {
                stopAndNotifyPeers(node, node::stop);
            }
        });
    }

    void startAndNotifyPeers(ReplicaNode node) {
        if (node.isHandingOver()) {
            stopAndNotifyPeers(node, node::stop);
        }
        node.start(node.mustRejoin());
        reportAbsentPeers(node);
        notifyPeers(node, true);
    }

    /**
     * Notifies a starting replica of the peers that it is not connected to. At the start of a later era, every peer is
     * first reported as absent, because a connection does not prove that the peer has reached that era.
     */
    void reportAbsentPeers(ReplicaNode node) {
        for (ReplicaNode other : replicas) {
            boolean isOther = other != node && node.hasMember(other.index());
            if (isOther && (node.isInLaterEra() || !other.isUp())) {
                node.onPeerAbsent(other.index());
                if (other.isUp()) {
                    node.onConnectionChange(other.index(), true);
                }
            }
        }
    }

    /** Notifies the peers of a lost or restored connection after one network latency. */
    void notifyPeers(ReplicaNode node, boolean up) {
        for (ReplicaNode other : replicas) {
            if (other != node) {
                world.eventQueue().scheduleAfter(options.net().latencyMaxMicros(), () -> {
                    if (node.isUp() == up && other.hasMember(node.index())) {
                        other.onConnectionChange(node.index(), up);
                    }
                });
            }
        }
    }

    @Override
    public void stageNextEraKey(int replica, NodeKey next) {
        replicas.get(replica).stageNextEraKey(next);
        twins.stream().filter(twin -> twin.index() == replica).forEach(twin -> twin.stageNextEraKey(next));
    }

    @Override
    public void start(int replica, AdminResult.EraStatus now) {
        ReplicaNode node = replicas.get(replica);
        node.joinCurrentEra(now);
        startAndNotifyPeers(node);
    }

    @Override
    public boolean isVoting(int replica) {
        return replicas.get(replica)
                .report()
                .filter(report -> report.status() == ReplicaReport.Status.NORMAL
                        || report.status() == ReplicaReport.Status.VIEW_CHANGE)
                .isPresent();
    }

    @Override
    public void stopUntilReinstall(int replica) {
        replicas.get(replica).blockStartUntilReinstall();
        stop(replica);
    }

    @Override
    public void reinstall(int replica, NodeKey key, AdminResult.EraStatus now) {
        replicas.get(replica).reinstall(key, now);
        startAndNotifyPeers(replicas.get(replica));
    }

    @Override
    public Config anyReplicaConfig() {
        return replicas.get(0).config();
    }

    @Override
    public void stop(int replica) {
        stopGracefully(replicas.get(replica));
    }
}
