package io.pbft.etcd.core;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.workload.Specification;
import io.pbft.testing.InMemoryState;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.BiFunction;

/**
 * Runs one front end on each client of the simulator, and the etcd state machine on its replicas. Whenever a simulated
 * client may submit an operation, its front end runs a round. Commands and results travel as hexadecimal text, and
 * stale reads are executed as linearizable ones because the simulated clients have no other kind.
 */
final class SimulatedEtcd implements Application {
    final History history = new History();

    /** Receives the agreed log when the simulator replays it at the end of the run. */
    final LogReplay log = new LogReplay();

    /** Changes a result on its way to the front end, to show that the checks can fail. */
    BiFunction<LocalCluster.SentCommand, Bytes, Bytes> tamper = (command, result) -> result;

    private final List<SimulatedFrontEnd> frontEnds = new ArrayList<>();
    private final Map<Long, LocalCluster.SentCommand> inFlight = new HashMap<>();
    private final long busyOperations;
    private final long[] rounds;

    SimulatedEtcd(SimOptions options) {
        Random random = new Random(options.seed());
        // The additional lease is never granted, so some puts fail with every seed.
        RandomRequests requests = new RandomRequests(random, 10, SimulatedFrontEnd.LEASES + 1);
        for (int i = 0; i < options.clients(); i++) {
            frontEnds.add(new SimulatedFrontEnd(i, history, random, requests));
        }
        busyOperations = options.operationCount() / 2;
        rounds = new long[options.clients()];
    }

    private SimulatedFrontEnd frontEnd(long number) {
        return frontEnds.get((int) (number % frontEnds.size()));
    }

    @Override
    public Call generateCall(long number) {
        // All front ends stop writing when the first one has used half of its operations.
        rounds[(int) (number % rounds.length)] = number;
        boolean busy = true;
        for (long round : rounds) {
            busy &= round < busyOperations;
        }
        SimulatedFrontEnd frontEnd = frontEnd(number);
        if (frontEnd.sent.isEmpty()) {
            frontEnd.round(busy, frontEnds);
        }
        LocalCluster.SentCommand command = frontEnd.sent.poll();
        if (command == null) {
            return new Call(number, "get", "-", Command.encodeBatch(List.of()).toHex(), "");
        }
        inFlight.put(number, command);
        return new Call(
                number,
                command.mode() == Effects.Mode.ORDERED ? "run" : "get",
                "-",
                command.command().toHex(),
                "");
    }

    @Override
    public void onCallEnded(Call call, Optional<KeyModel.Response> answer) {
        LocalCluster.SentCommand command = inFlight.remove(call.number());
        FrontEnd core = frontEnd(call.number()).core;
        if (command != null && answer.isPresent()) {
            core.onResponse(
                    command.id(),
                    tamper.apply(command, Bytes.fromHex(answer.get().text())));
        } else if (command != null) {
            core.onFailure(command.id(), new EtcdException(EtcdError.TIMEOUT));
        }
    }

    @Override
    public boolean isFastRead(long number) {
        return true;
    }

    @Override
    public StateMachine newMachine(String node, boolean correct) {
        return new HexMachine();
    }

    @Override
    public Optional<Specification> specification() {
        return Optional.of(new Replay());
    }

    private static Bytes command(Bytes payload) {
        return Bytes.fromHex(Call.decode(payload).orElseThrow().firstArgument());
    }

    private static final class HexMachine implements StateMachine {
        private final EtcdMachine machine = new EtcdMachine();

        @Override
        public Bytes apply(Operation operation, State state) {
            return Bytes.utf8(machine.apply(operation.withPayload(command(operation.payload())), state)
                    .toHex());
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(machine.query(operation.withPayload(command(operation.payload())), state)
                    .toHex());
        }
    }

    /** Executes the agreed log on one more state machine for the simulator's checks, and on the model. */
    private final class Replay implements Specification {
        private final StateMachine machine = new HexMachine();
        private final InMemoryState state = new InMemoryState();

        @Override
        public Optional<KeyModel.Response> apply(
                Effect.Execute batch, Effect.OperationCall call, ResultBudget.Meter room) {
            Operation operation =
                    new Operation(call.operation(), call.client(), batch.seq(), batch.timeMillis(), batch.seed());
            String result = state.apply(machine, operation).toUtf8();
            if (!room.tryCharge(call.client(), result.length())) {
                throw new IllegalStateException("resultBytesMax is too small for this run");
            }
            List<Result> results = ResultCodec.decode(Bytes.fromHex(result));
            Command.Batch command = (Command.Batch) Command.decode(command(call.operation()));
            for (int i = 0; i < results.size(); i++) {
                log.apply(operation, command.calls().get(i), results.get(i));
            }
            return Optional.of(new KeyModel.Response(false, result));
        }

        @Override
        public KeyModel.Response query(int client, Call call) {
            return new KeyModel.Response(
                    false, state.query(machine, Operation.of(call.encode())).toUtf8());
        }

        @Override
        public List<String> findings() {
            return List.of();
        }
    }
}
