package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.SendOnlyEndpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/**
 * Starts a view with a VIEW-CHANGE that replica 3 signed before it lost its disk, after that replica has rejoined and restarted.
 * In odd seeds, replica 2 is Byzantine and replays the message. In even seeds, the next primary has simply kept it, and the
 * first primary crashes.
 */
public final class RejoinScenario {
    private static final long LIVENESS_BOUND_MICROS = 120_000_000;

    private final World world;
    private final List<ReplicaNode> replicas = new ArrayList<>();
    private final RunCheckers checks;
    private final ReplicaProcesses processes;
    private final List<Message> keptByLiar = new ArrayList<>();

    private RejoinScenario(long seed) {
        SimOptions options = SimOptions.parse(List.of("--seed", Long.toString(seed))).toBuilder()
                .parameters(ProtocolParameters.DEFAULT.toBuilder()
                        .checkpointInterval(8)
                        .window(32)
                        .build())
                .build();
        world = new World(options, false);
        checks = new RunCheckers(world, replicas::get);
        processes = new ReplicaProcesses(options, world, replicas);
        for (int id = 0; id < 4; id++) {
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), false, checks));
        }
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed) {
        try {
            new RejoinScenario(seed).run(seed % 2 == 1);
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        }
    }

    private void run(boolean withLiar) {
        ReplicaNode victim = replicas.get(3);
        if (withLiar) {
            installLiar(replicas.get(2));
        }
        start(withLiar ? 2 : 1, 3);
        request(0, 3);
        runUntil("the VIEW-CHANGE", () -> report(3).view() == 1);
        deliverMessages();

        processes.stopAndNotifyPeers(victim, victim::loseDisk);
        start(0, withLiar ? 1 : 2, 3);
        runUntil("the rejoin", () -> !victim.mustRejoin());
        processes.stopAndNotifyPeers(victim, victim::stop);
        start(3);
        if (report(3).view() != 0 || report(3).status() != ReplicaReport.Status.NORMAL) {
            throw new Violation("liveness", "the rejoined replica does not vote in the first view");
        }

        if (withLiar) {
            replay(replicas.get(2));
        } else {
            // The replica misses the start of the view change, so it learns of it from the NEW-VIEW.
            processes.stopAndNotifyPeers(replicas.get(0), replicas.get(0)::crash);
            processes.stopAndNotifyPeers(victim, victim::stop);
            request(1, 1, 2);
            runUntil("the new view", () -> isInSecondView(1) && isInSecondView(2));
            deliverMessages();
            start(3);
        }
        runUntil("the rejoined replica to follow", () -> isInSecondView(3));
    }

    private void installLiar(ReplicaNode liar) {
        Outbox unchanged = new Outbox() {
            @Override
            public void send(NodeId to, Message message) {
                world.network().send(liar.endpoint(), to, message, 0);
            }

            @Override
            public void broadcast(Message message) {
                IntStream.of(0, 1, 3).forEach(id -> send(NodeId.replica(id), message));
            }
        };
        liar.makeByzantine(
                unchanged,
                (from, message) -> message.type() != MessageType.VIEW_CHANGE || !keptByLiar.add(message),
                () -> {});
    }

    /** Only the next primary receives the two messages, so the victim has no reason to request the view itself. */
    private void replay(ReplicaNode liar) {
        ViewChange own = new ViewChange(1, CheckpointCertificate.GENESIS, List.of(), liar.index());
        for (Message message :
                List.of(keptByLiar.get(0), liar.sealer().seal(own).message())) {
            world.network().send(liar.endpoint(), NodeId.replica(1), message, 0);
        }
    }

    private void deliverMessages() {
        long endMicros = world.now() + 100_000;
        runUntil("the messages in flight", () -> world.now() > endMicros);
    }

    private void start(int... ids) {
        IntStream.of(ids).forEach(id -> processes.startAndNotifyPeers(replicas.get(id)));
    }

    private void request(int client, int... receivers) {
        NodeId node = NodeId.client(client);
        Request request = new Request(
                client,
                World.START_WALL_MILLIS << 20,
                1,
                1,
                -1,
                List.of(new Call(client, "put", "key", "value", "").encode()));
        Message message = world.takeSealer(node).seal(request).message();
        int endpoint = world.network().addEndpoint(new SendOnlyEndpoint(node, "c" + client, false));
        IntStream.of(receivers).forEach(id -> world.network().send(endpoint, NodeId.replica(id), message, 0));
    }

    private ReplicaReport report(int id) {
        return replicas.get(id).report().orElseThrow();
    }

    private boolean isInSecondView(int id) {
        return report(id).view() == 1 && report(id).status() == ReplicaReport.Status.NORMAL;
    }

    private void runUntil(String goal, BooleanSupplier isReached) {
        long deadline = world.now() + LIVENESS_BOUND_MICROS;
        while (!isReached.getAsBoolean()) {
            if (world.eventQueue().nextEventMicros() > deadline) {
                throw new Violation("liveness", "the run waits in vain for " + goal);
            }
            world.eventQueue().runNextEvent();
            checks.findings().violations().stream()
                    .filter(violation -> violation.check() == Check.ROBUSTNESS)
                    .findFirst()
                    .ifPresent(violation -> {
                        throw new Violation(violation.check().label(), violation.text());
                    });
        }
    }
}
