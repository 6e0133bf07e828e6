package io.pbft.simulator.attack;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.attack.AttackPlan.Parameter;
import io.pbft.simulator.node.NodeKey;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.UnusedJarApplication;
import io.pbft.simulator.world.SendOnlyEndpoint;
import java.util.List;

/**
 * Activates a jar without confirmed outcomes, and then keeps submitting the same approved change. Execution refuses each
 * repetition, but only after the replicas have waited for a checkpoint (rule: checkpoint before a jar change). Not thread-safe.
 */
final class ColludingAdministrator {
    private static final NodeId NODE = NodeId.client(Administrators.FIRST_ID);
    private static final long START_MICROS = 500_000;
    private static final long APPROVAL_MILLIS = 86_400_000;
    private static final int UNACKNOWLEDGED_MAX = 1_024;

    private final World world;
    private final AttackPlan plan;
    private final ReplicaNode accomplice;
    private final NodeKey key;
    private final Bytes change;
    private final int endpoint;
    private long number;

    ColludingAdministrator(World world, AttackPlan plan, ReplicaNode accomplice) {
        this.world = world;
        this.plan = plan;
        this.accomplice = accomplice;
        this.key = world.takeKey(NODE);
        Action.ChangeJar activation =
                new Action.ChangeJar(UnusedJarApplication.jar(), Digest.ZERO).withoutConfirmation();
        this.change = new JarChange(activation, World.START_WALL_MILLIS + APPROVAL_MILLIS)
                .approve(world.clusterId(), List.of(key.signer()))
                .encode();
        this.endpoint = world.network().addEndpoint(new SendOnlyEndpoint(NODE, "admin", true));
    }

    void start() {
        world.eventQueue().scheduleAfter(START_MICROS, this::submit);
    }

    private void submit() {
        number++;
        long lowest = Math.max(1, number - UNACKNOWLEDGED_MAX);
        Message request = key.sealer()
                .seal(new Request(NODE.index(), World.START_WALL_MILLIS << 20, lowest, number, -1, List.of(change)))
                .message();
        long primary = accomplice.report().map(report -> report.view() % 4).orElse(0L);
        for (int replica = 0; replica < 4; replica++) {
            if (replica == primary || plan.get(Parameter.ROUTE) == 1) {
                world.network().send(endpoint, NodeId.replica(replica), request, 0);
            }
        }
        world.eventQueue().scheduleAfter(1_000L * plan.get(Parameter.JAR_CHANGES), this::submit);
    }
}
