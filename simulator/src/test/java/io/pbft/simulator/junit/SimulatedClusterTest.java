package io.pbft.simulator.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TimeZone;
import java.util.UUID;
import java.util.function.BiFunction;
import org.junit.jupiter.api.Test;

class SimulatedClusterTest {
    /** An account in which "17" deposits 17, "" reads the balance, and non-numeric input fails. */
    private static class Account implements StateMachine {
        private static final Bytes KEY = Bytes.utf8("balance");

        @Override
        public Bytes apply(Operation operation, State state) {
            String text = operation.payload().toUtf8();
            long sum = balance(state) + (text.isEmpty() ? 0 : Long.parseLong(text));
            if (sum < 0) {
                state.put(KEY, Bytes.utf8("overdrawn"));
                throw new IllegalArgumentException("not enough money: " + sum);
            }
            state.put(KEY, Bytes.utf8(Long.toString(sum)));
            return Bytes.utf8(Long.toString(sum));
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(Long.toString(balance(state)));
        }

        private static long balance(StateView state) {
            return state.get(KEY).map(value -> Long.parseLong(value.toUtf8())).orElse(0L);
        }
    }

    /** An account that appends an extra, possibly nondeterministic value to each result. */
    private static final class NondeterministicMachine extends Account {
        private final BiFunction<NondeterministicMachine, Operation, Object> addition;
        private long field;

        NondeterministicMachine(BiFunction<NondeterministicMachine, Operation, Object> addition) {
            this.addition = addition;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            Bytes result = super.apply(operation, state);
            return result.concat(Bytes.utf8(" " + addition.apply(this, operation)));
        }
    }

    private static SimulatedCluster cluster(java.util.function.Supplier<StateMachine> machines) {
        return SimulatedCluster.of(machines)
                .operations((number, random) -> Bytes.utf8(Long.toString(random.nextInt(100) - 30)))
                .reads(0.2, (number, random) -> Bytes.EMPTY);
    }

    private static void caught(BiFunction<NondeterministicMachine, Operation, Object> addition) {
        assertThatThrownBy(() ->
                        cluster(() -> new NondeterministicMachine(addition)).check(1, 3))
                .isInstanceOf(AssertionError.class)
                .hasMessageStartingWith("seed 1: safety")
                .hasMessageContaining("has two outcomes")
                .hasMessageContaining(".replay(\"--seed 1 ");
    }

    @Test
    void aDeterministicMachinePasses() {
        Locale locale = Locale.getDefault();
        TimeZone zone = TimeZone.getDefault();
        SimulatedCluster.Summary summary = cluster(Account::new).check(1, 40);
        assertThat(summary.seeds()).isEqualTo(40);
        assertThat(summary.operations()).isGreaterThan(40 * 20);
        assertThat(summary.viewChanges()).isPositive();
        assertThat(cluster(Account::new).check(1, 40)).isEqualTo(summary);
        assertThat(Locale.getDefault()).isEqualTo(locale);
        assertThat(TimeZone.getDefault()).isEqualTo(zone);
    }

    @Test
    void sevenReplicasPassToo() {
        assertThat(cluster(Account::new)
                        .replicas(7)
                        .operationsPerSeed(12)
                        .check(5, 8)
                        .seeds())
                .isEqualTo(4);
    }

    @Test
    void agreedTimeAndSeedAreDeterministic() {
        assertThat(cluster(() -> new NondeterministicMachine(
                                (self, operation) -> operation.timeMillis() + " " + operation.seed()))
                        .check(1, 5)
                        .seeds())
                .isEqualTo(5);
    }

    @Test
    void randomnessIsCaught() {
        caught((self, operation) -> UUID.randomUUID());
    }

    @Test
    void nanoTimeIsCaught() {
        caught((self, operation) -> System.nanoTime());
    }

    @Test
    void theWallClockIsCaught() {
        caught((self, operation) -> System.currentTimeMillis());
    }

    @Test
    void stateInAFieldIsCaught() {
        caught((self, operation) -> self.field++);
    }

    @Test
    void theOrderOfIdentityHashesIsCaught() {
        caught((self, operation) -> {
            Map<Object, Integer> places = new HashMap<>();
            for (int i = 0; i < 12; i++) {
                places.put(new Object(), i);
            }
            return places.values();
        });
    }

    @Test
    void theLocaleIsCaught() {
        caught((self, operation) ->
                String.format(Locale.getDefault(), "title %d", operation.seq()).toUpperCase(Locale.getDefault()));
    }

    @Test
    void theTimeZoneIsCaught() {
        caught((self, operation) ->
                java.time.Instant.ofEpochMilli(operation.timeMillis()).atZone(java.time.ZoneId.systemDefault()));
    }

    @Test
    void aReadThatDependsOnMoreThanTheStateIsCaught() {
        assertThatThrownBy(() -> cluster(() -> new Account() {
                            @Override
                            public Bytes query(Operation operation, StateView state) {
                                return Bytes.utf8("" + System.nanoTime());
                            }
                        })
                        .check(1, 3))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("has two outcomes");
    }

    @Test
    void replayReproducesTheFailure() {
        SimulatedCluster strange = cluster(() -> new NondeterministicMachine((self, operation) -> self.field++));
        assertThatThrownBy(() -> strange.replay("--seed 9 --ops 6"))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("has two outcomes");
        cluster(Account::new).replay("--seed 9 --ops 6");
    }

    /** Large results exhaust the result capacity. The affected operations are rolled back, also in the final replay. */
    @Test
    void replayRollsBackOperationsThatExceedResultCapacity() {
        SimulatedCluster talkative = SimulatedCluster.of(() -> new Account() {
                    @Override
                    public Bytes apply(Operation operation, State state) {
                        return super.apply(operation, state).concat(Bytes.utf8(" ".repeat(700)));
                    }
                })
                .operations((number, random) -> Bytes.utf8("1"));
        SimResult result = talkative.run(SimOptions.parse(List.of(
                "--seed",
                "1",
                "--clients",
                "1",
                "--ops",
                "40",
                "--think",
                "1ms",
                "--parameters",
                "resultBytesMax=2048")));
        assertThat(result.probeHits().getOrDefault("answered RESULTS_FULL", 0L)).isPositive();
        assertThat(result.violations()).isEmpty();
    }

    @Test
    void oversizedResultIsReported() {
        SimulatedCluster talkative = cluster(() -> new Account() {
            @Override
            public Bytes apply(Operation operation, State state) {
                Bytes sum = super.apply(operation, state);
                return operation.seq() % 3 == 0 ? Bytes.wrap(new byte[Limits.RESULT_BYTES_MAX + 1]) : sum;
            }
        });
        assertThatThrownBy(() -> talkative.replay("--seed 1 --ops 12"))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("exceeded a limit: a result has at most 262144 bytes")
                .hasMessageContaining("has 262145. Return large results in pages");
    }

    @Test
    void readThatApplyRejectsIsReported() {
        SimulatedCluster divided = cluster(() -> new Account() {
            @Override
            public Bytes apply(Operation operation, State state) {
                if (operation.payload().isEmpty()) {
                    throw new IllegalArgumentException("ask with a query");
                }
                return super.apply(operation, state);
            }
        });
        assertThatThrownBy(() -> divided.check(1, 3))
                .isInstanceOf(AssertionError.class)
                .hasMessageStartingWith("seed 1: ")
                .hasMessageContaining("the read \"\" of client ")
                .hasMessageContaining("succeeds in query, but apply rejects it: ask with a query");
    }

    @Test
    void runFailsIfEveryOperationFails() {
        SimulatedCluster misspelt = SimulatedCluster.of(Account::new)
                .operations((number, random) -> Bytes.utf8("deposit " + number))
                .reads(0.3, (number, random) -> Bytes.utf8("balance"));
        assertThatThrownBy(() -> misspelt.replay("--seed 1 --ops 12"))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("success: all operations failed, \"")
                .hasMessageContaining("java.lang.NumberFormatException");
        assertThatThrownBy(() -> misspelt.check(7, 8))
                .isInstanceOf(AssertionError.class)
                .hasMessageStartingWith("seed 7: ");
    }

    @Test
    void stackOverflowIsReportedWithOperationAndSeed() {
        SimulatedCluster deep = cluster(() -> new Account() {
            @Override
            public Bytes apply(Operation operation, State state) {
                return operation.payload().toUtf8().startsWith("1")
                        ? apply(operation, state)
                        : super.apply(operation, state);
            }
        });
        assertThatThrownBy(() -> deep.check(3, 4))
                .isInstanceOf(AssertionError.class)
                .hasMessageStartingWith("seed 3: ")
                .hasMessageContaining("the operation \"1")
                .hasMessageContaining("ends in java.lang.StackOverflowError: a replica halts for that");
    }

    @Test
    void wrappedStackOverflowIsReportedAsAHalt() {
        SimulatedCluster wrapping = cluster(() -> new NondeterministicMachine((machine, operation) -> {
            throw new IllegalArgumentException("invalid", new StackOverflowError());
        }));
        assertThatThrownBy(() -> wrapping.check(3, 3))
                .hasMessageContaining("ends in java.lang.StackOverflowError: a replica halts for that");
    }

    @Test
    void randomValuesOfAnOperationAreEqualOnReplicasAndInTheReplay() {
        SimulatedCluster drawing = cluster(() -> new NondeterministicMachine((machine, operation) ->
                operation.payload().isEmpty() ? "" : operation.newRandom().nextUuid()));
        assertThat(drawing.check(1, 5).seeds()).isEqualTo(5);
    }

    @Test
    void generatorFailureIsReportedWithSeed() {
        SimulatedCluster broken = SimulatedCluster.of(Account::new).operations((number, random) -> {
            throw new IllegalArgumentException("no operation " + number);
        });
        assertThatThrownBy(() -> broken.check(5, 6))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("seed 5 ended with java.lang.IllegalArgumentException: no operation ");
    }

    @Test
    void missingOperationsAreReported() {
        assertThatThrownBy(() -> SimulatedCluster.of(Account::new).check(1, 1))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("operations");
    }
}
