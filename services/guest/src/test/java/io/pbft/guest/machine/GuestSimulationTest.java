package io.pbft.guest.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.guest.linux.TestGuests;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.SocketInput;
import io.pbft.guest.wire.StepResult;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.simulator.junit.SimulatedCluster;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Runs a guest in the simulator, whose replicas crash, lie, roll back and transfer state. */
class GuestSimulationTest {
    @Test
    void counterHasNoGapUnderFaults() {
        SimulatedCluster.Summary summary = SimulatedCluster.of(SerialClient::new)
                .sameClassLoader()
                .operationsPerSeed(24)
                .operations((number, random) -> Bytes.wrap(new byte[] {(byte) random.nextInt(256)}))
                .check(1, 6);
        assertThat(summary.viewChanges()).isPositive();
    }

    /**
     * Turns each operation into the next step of one connection, because simulated clients send operations in any order.
     * A wrong counter value is an {@link Error}, which fails the simulation.
     */
    private static final class SerialClient implements StateMachine {
        private static final String NAME = "counter";
        private static final Bytes COUNT = Bytes.utf8("test/count");

        private final GuestMachine machine = new GuestMachine(TestReplica.EAGER, Long.MAX_VALUE, GuestListener.NONE);

        @Override
        public Bytes apply(Operation operation, State state) {
            long count = state.get(COUNT).map(value -> value.getLong(0)).orElse(0L) + 1;
            if (count == 1) {
                TestReplica.startRequests(NAME, TestGuests.counterServer(), 0)
                        .forEach(request -> send(request, operation, state));
                send(new GuestRequest.Step(NAME, 1, 0, List.of(), List.of(), false), operation, state);
            }
            state.put(COUNT, FieldCodec.encode(out -> out.i64(count)));
            SocketInput input =
                    new SocketInput(0, count == 1 ? TestGuests.PORT : 0, Bytes.utf8("+"), SocketInput.End.NONE);
            Bytes result =
                    send(new GuestRequest.Step(NAME, 1, count, List.of(input), List.of(), false), operation, state);
            assertThat(StepResult.decode(result).outputs())
                    .extracting(output -> output.data())
                    .containsExactly(FieldCodec.encode(out -> out.i64(Long.reverseBytes(count))));
            return result;
        }

        private Bytes send(GuestRequest request, Operation operation, State state) {
            return machine.apply(operation.withClient(0).withPayload(request.encode()), state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return machine.query(operation, state);
        }
    }
}
