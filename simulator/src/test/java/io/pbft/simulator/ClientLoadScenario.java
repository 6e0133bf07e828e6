package io.pbft.simulator;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.byzantine.ByzantineReplica;
import io.pbft.simulator.byzantine.CollusionState;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.RunObserver;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.world.SplitMix64;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.BooleanSupplier;

/**
 * Runs the client library as an application embeds it, with the default parameters. The application first submits a burst of
 * writes with large results to the healthy cluster. It then keeps writing and reading with short deadlines through two outages,
 * with 100 or 1,000 watches open. {@link ClientCallCheck} checks the outcomes of its calls. In every third seed, one replica
 * is Byzantine.
 */
public final class ClientLoadScenario {
    private static final int[] LARGE_RESULT_BYTES = {16_000, 200_000, Limits.RESULT_BYTES_MAX};

    /** The results of the first burst overflow a send queue three times, but fit into the client's quota. */
    private static final int BURST_BYTES = 14_000_000;

    private static final int[] MEGABYTES_PER_SECOND = {12, 100, 1_000};
    private static final List<String> BEHAVIOURS = List.of("mute", "replay", "lie-events");
    private static final long RECOVERY_MICROS_MAX = 120_000_000;

    private enum Outage {
        TWO_PAUSE,
        TWO_CRASH,
        ALL_CRASH,
        CLIENT_DISCONNECTS
    }

    final World world;
    final ClientCallCheck check;
    private final Random random;
    private final List<ReplicaNode> replicas = new ArrayList<>();
    private final ReplicaProcesses processes;
    private final SimulatedConnections connections;
    private final int largeResultBytes;

    ClientLoadScenario(long seed) {
        random = new Random(SplitMix64.mix(seed, 3));
        String faulty = " --byzantine " + random.nextInt(4) + "=" + BEHAVIOURS.get(random.nextInt(BEHAVIOURS.size()));
        String line = "--seed " + seed + " --clients 1 --crypto real --gst 0ms" + (seed % 3 == 0 ? faulty : "");
        SimOptions options = SimOptions.parse(List.of(line.split(" "))).toBuilder()
                .parameters(ProtocolParameters.builder().eventBytesMax(8 << 20).build())
                .build();
        world = new World(options, false, unused -> new Service());
        processes = new ReplicaProcesses(options, world, replicas);
        connections = new SimulatedConnections(world, MEGABYTES_PER_SECOND[random.nextInt(3)]);
        largeResultBytes = LARGE_RESULT_BYTES[random.nextInt(3)];
        startReplicas(options);
        Bytes key = world.clientPrivateKey(0);
        ClusterConfig first = world.firstConfig();
        ClusterConfig cluster = new ClusterConfig(
                first.clusterId(),
                first.replicas(),
                List.of(new ClusterConfig.ClientInfo(
                        0, world.scheme().signer(key).publicKey())),
                first.parameters(),
                first.administrators());
        ClientConfig config = ClientConfig.of(cluster, 0, key)
                .withOutstandingMax(
                        seed % 2 == 0 ? BURST_BYTES / largeResultBytes : ClientConfig.OUTSTANDING_MAX,
                        ClientConfig.OUTSTANDING_BYTES_MAX);
        PbftClient client = connections.connect(config);
        check = new ClientCallCheck(world, client, config.outstandingMax(), seed % 4 == 1 ? 1_000 : 100);
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed) {
        try {
            new ClientLoadScenario(seed).run();
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        }
    }

    private void startReplicas(SimOptions options) {
        RunCheckers unusedCheckers = new RunCheckers(world, replicas::get);
        InvocationHandler handler = (proxy, method, args) -> {
            if (method.getName().equals("onFailure")) {
                check.report("robustness", args[0] + " fails with " + args[1]);
            }
            return method.getName().equals("subscriptionCheck") ? unusedCheckers.subscriptionCheck() : null;
        };
        RunObserver observer = (RunObserver)
                Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {RunObserver.class}, handler);
        for (int id = 0; id < options.replicas(); id++) {
            boolean correct = !options.faultyReplicas().contains(id);
            replicas.add(new ReplicaNode(world, id, false, world.takeSealer(NodeId.replica(id)), correct, observer));
        }
        options.byzantineReplicas()
                .forEach((id, behaviours) -> ByzantineReplica.install(
                        world, replicas.get(id), behaviours, new CollusionState(options.quorum(), about -> 0)));
        replicas.forEach(replica -> replica.start(false));
    }

    void run() {
        for (int i = 0; i < BURST_BYTES / largeResultBytes; i++) {
            check.write(largeResultBytes, ClientConfig.DEADLINE);
        }
        runUntil(check::haveAllCallsEnded, RECOVERY_MICROS_MAX);
        check.requireAllSucceeded();
        for (int round = 0; round < 2; round++) {
            load(500);
            Outage outage = Outage.values()[random.nextInt(Outage.values().length)];
            int first = random.nextInt(replicas.size());
            setOutage(outage, first, true);
            load(1_000 + random.nextInt(5_000));
            setOutage(outage, first, false);
            load(500);
        }
        runUntil(check::isSettled, RECOVERY_MICROS_MAX);
        // This write follows every request that the client has sent, so none of them can execute after the final check.
        check.write(1, ClientConfig.DEADLINE);
        runUntil(check::isSettled, RECOVERY_MICROS_MAX);
        check.finish();
    }

    private void setOutage(Outage outage, int first, boolean begins) {
        int count = outage == Outage.TWO_PAUSE || outage == Outage.TWO_CRASH ? 2 : replicas.size();
        for (int i = 0; i < count; i++) {
            ReplicaNode replica = replicas.get((first + i) % replicas.size());
            if (outage == Outage.TWO_PAUSE) {
                Runnable change = begins ? replica::pause : replica::resume;
                change.run();
                continue;
            }
            if (outage != Outage.CLIENT_DISCONNECTS && begins) {
                processes.stopAndNotifyPeers(replica, replica::crash);
            } else if (outage != Outage.CLIENT_DISCONNECTS) {
                processes.startAndNotifyPeers(replica);
            }
            connections.setConnected(replica.index(), !begins);
        }
    }

    /** Submits groups of calls, whatever happens to the earlier ones. An outage may begin just after the last group. */
    private void load(int millis) {
        List<ReadMode> modes = List.of(ReadMode.values());
        long endMicros = world.now() + 1_000L * millis;
        while (world.now() < endMicros) {
            runUntil(() -> false, 1_000L * random.nextInt(300));
            Duration deadline = Duration.ofMillis(1 + random.nextInt(random.nextBoolean() ? 20 : 1_500));
            for (int count = 1 + random.nextInt(60); count > 0; count--) {
                check.write(random.nextInt(50) == 0 ? largeResultBytes : 1 + random.nextInt(100), deadline);
            }
            check.read(modes.get(random.nextInt(modes.size())), deadline);
            runUntil(() -> false, random.nextInt(5_000));
        }
    }

    private void runUntil(BooleanSupplier isReached, long microsMax) {
        long endMicros = world.now() + microsMax;
        world.eventQueue().scheduleAt(endMicros, () -> {});
        while (!isReached.getAsBoolean() && world.now() < endMicros) {
            world.eventQueue().runNextEvent();
            check.throwFirstViolation();
        }
    }

    /** Executes the writes of {@link ClientCallCheck}. A repeated execution changes the result. */
    private final class Service implements Application, StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            if (operation.payload().equals(ClientCallCheck.READ)) {
                return query(operation, state);
            }
            ClientCallCheck.Write write = check.onExecuted(operation.payload());
            boolean isRepeated = state.get(operation.payload()).isPresent();
            state.put(operation.payload(), Bytes.utf8("executed"));
            state.emit(write.eventKey(), operation.payload());
            return isRepeated ? Bytes.EMPTY : write.result();
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return ClientCallCheck.READ;
        }

        @Override
        public StateMachine newMachine(String node, boolean correct) {
            return this;
        }

        @Override
        public Call generateCall(long number) {
            throw new UnsupportedOperationException("the scenario submits all operations");
        }

        @Override
        public boolean isFastRead(long number) {
            return false;
        }

        @Override
        public Optional<Specification> specification() {
            return Optional.empty();
        }
    }
}
