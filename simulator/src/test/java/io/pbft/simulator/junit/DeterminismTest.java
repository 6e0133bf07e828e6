package io.pbft.simulator.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.Bundles;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** Non-determinism in events, hash tables and migrations of a user's state machine. */
class DeterminismTest {
    private static final Bytes KEY = Bytes.utf8("key");

    /** Configured by a test, so reloaded copies of this class see a different value. */
    private static String setting = "default";

    private enum Currency {
        EUR,
        USD,
        GBP,
        JPY
    }

    private record FunctionMachine(Function<State, Object> answer) implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            return Bytes.utf8(String.valueOf(answer.apply(state)));
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.EMPTY;
        }
    }

    private static SimulatedCluster cluster(SimulatedCluster.Factory machines) {
        return SimulatedCluster.of(machines).operations((number, random) -> KEY).operationsPerSeed(12);
    }

    private static String filled(Map<Currency, Integer> balances) {
        for (Currency currency : Currency.values()) {
            balances.put(currency, 0);
        }
        return balances.toString();
    }

    private static StateMachine versioned(Consumer<State> migration, Set<Integer> versionsRun) {
        return Bundles.over(Releases.of("bank", 1, new FunctionMachine(state -> ran(1, versionsRun)))
                .with(2, new FunctionMachine(state -> 2), state -> {})
                .with(3, new FunctionMachine(state -> 3), state -> {})
                .with(
                        4,
                        new FunctionMachine(
                                state -> state.get(KEY).orElseThrow().toUtf8() + ran(4, versionsRun)),
                        migration));
    }

    private static int ran(int version, Set<Integer> versionsRun) {
        versionsRun.add(version);
        return version;
    }

    @Test
    void randomEventIsDetected() {
        SimulatedCluster cluster = cluster(() -> new FunctionMachine(state -> {
            state.emit(KEY, Bytes.utf8(UUID.randomUUID().toString()));
            return "ok";
        }));
        assertThatThrownBy(() -> cluster.replay("--seed 1 --ops 4"))
                .hasMessageContaining("has two outcomes")
                .hasMessageContaining("emitted \"key\"");
    }

    @Test
    void hashMapWithEnumKeysIsDetected() {
        SimulatedCluster cluster = cluster(() -> new FunctionMachine(state -> filled(new HashMap<>())));
        assertThatThrownBy(() -> cluster.replay("--seed 1 --ops 4"))
                .hasMessageContaining("has two outcomes")
                .hasMessageContaining("enum constants");
        assertThat(cluster.sameClassLoader().check(1, 1).operations()).isPositive();
    }

    @Test
    void enumMapAndStaticConfigurationPass() {
        setting = "configured";
        SimulatedCluster cluster =
                cluster(() -> new FunctionMachine(state -> setting + filled(new EnumMap<>(Currency.class))));
        assertThat(cluster.check(1, 3).operations()).isPositive();
        assertThat(cluster.reloadedMachines()).isNotEmpty();
    }

    @Test
    void activationRunsBetweenOperationsUnderFaults() {
        Set<Integer> versionsRun = new TreeSet<>();
        SimulatedCluster cluster = cluster(() -> versioned(state -> state.put(KEY, KEY), versionsRun))
                .activates("bank", 4);
        int both = 0;
        for (long seed = 1; seed <= 30; seed++) {
            versionsRun.clear();
            cluster.check(seed, seed);
            both += versionsRun.size() == 2 ? 1 : 0;
        }
        assertThat(both)
                .as("runs with operations before and after the activation")
                .isGreaterThan(15);
    }

    @Test
    void randomMigrationIsDetected() {
        SimulatedCluster cluster = cluster(() -> versioned(
                        state -> state.put(KEY, Bytes.utf8(UUID.randomUUID().toString())), new TreeSet<>()))
                .activates("bank", 4);
        assertThatThrownBy(() -> cluster.replay("--seed 1 --ops 4 --activate-version 4@1ms"))
                .hasMessageContaining("\"activate bank 1 to 4\"")
                .hasMessageContaining("has two outcomes");
    }

    @Test
    void failingMigrationFailsTheRun() {
        SimulatedCluster cluster = cluster(() -> versioned(
                        state -> {
                            throw new IllegalStateException("account x is odd");
                        },
                        new TreeSet<>()))
                .activates("bank", 4);
        assertThatThrownBy(() -> cluster.replay("--seed 1 --ops 4 --activate-version 4@1ms"))
                .hasMessageContaining("\"activate bank 1 to 4\" failed: account x is odd");
        assertThatThrownBy(() -> cluster.activates("bank", 5)).hasMessageContaining("has [1, 2, 3, 4]");
    }
}
