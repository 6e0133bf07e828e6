package io.pbft.simulator.attack;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.attack.AttackPlan.Parameter;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.SendOnlyEndpoint;
import java.util.ArrayList;
import java.util.List;

/**
 * A client of the {@link Adversary}, which sends bursts of requests and ignores the replies. Its requests make a Byzantine
 * primary look busy, and can make a correct one look slow. Not thread-safe.
 */
final class ColludingClient {
    private final World world;
    private final AttackPlan plan;
    private final ReplicaNode accomplice;
    private final int id;
    private final Sealer sealer;
    private final int endpoint;
    private long nextNumber = 1;

    ColludingClient(World world, AttackPlan plan, ReplicaNode accomplice, int id) {
        this.world = world;
        this.plan = plan;
        this.accomplice = accomplice;
        this.id = id;
        this.sealer = world.takeSealer(NodeId.client(id));
        this.endpoint = world.network().addEndpoint(new SendOnlyEndpoint(NodeId.client(id), "c" + id, true));
    }

    /** Sends a burst and schedules the next one. */
    void sendBursts() {
        int primary =
                accomplice.report().map(report -> (int) (report.view() % 4)).orElse(0);
        int route = plan.get(Parameter.ROUTE);
        nextNumber = plan.get(Parameter.REJECTED) == 1 ? 1L << 32 : nextNumber;
        List<Message> burst = new ArrayList<>();
        for (int i = 0; i < plan.get(Parameter.BURST); i++) {
            burst.add(nextRequest());
        }
        for (int i = burst.size() - 1; i >= 0; i--) {
            boolean toBackups = (route == 2 && i == 0) || (route == 3 && i == burst.size() - 1);
            for (int replica = 0; replica < 4; replica++) {
                if (route == 4 ? replica == i % 4 : (route == 1 || (replica == primary) != toBackups)) {
                    world.network().send(endpoint, NodeId.replica(replica), burst.get(i), 0);
                }
            }
        }
        world.eventQueue().scheduleAfter(1_000L * plan.get(Parameter.BURST_INTERVAL), this::sendBursts);
    }

    private Message nextRequest() {
        int padding = plan.get(Parameter.BYTES);
        int count = Math.min(plan.get(Parameter.OPERATIONS), Limits.REQUEST_BYTES_MAX / (padding + 64));
        long first = nextNumber;
        List<Bytes> operations = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            operations.add(new Call(-nextNumber++, "get", "unused", "x".repeat(padding), "").encode());
        }
        long unacknowledged =
                Math.min(world.options().parameters().sessionWindow(), 16L * count * plan.get(Parameter.BURST));
        long lowest = plan.get(Parameter.REJECTED) == 1 ? 1 : Math.max(1, nextNumber - unacknowledged);
        return sealer.seal(new Request(id, World.START_WALL_MILLIS << 20, lowest, first, -1, operations))
                .message();
    }
}
