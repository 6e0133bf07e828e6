package io.pbft.simulator.junit;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** A service whose every version adds an operation, for the tests and planted bugs of rollouts. */
public final class RolloutScenario {
    private static final Bytes KEY = Bytes.utf8("log");
    private static final Bytes GET = Bytes.utf8("get");
    static final Bytes RANDOM = Bytes.utf8("random");

    private RolloutScenario() {}

    /** Rolls from version 1 to version 3. */
    public static SimResult run(SimOptions options) {
        return SimulatedCluster.ofJars(jar(1), jar(2), jar(3)).run(options);
    }

    static PinnedJar jar(int version) {
        return jar(version, state -> append(state, "migrated to " + version));
    }

    static PinnedJar jar(int version, Consumer<State> migration) {
        return PinnedJar.of("log", version, () -> new Version(version, migration));
    }

    private static Bytes append(State state, String text) {
        Bytes log = state.get(KEY).orElse(Bytes.EMPTY).concat(Bytes.utf8(text + ";"));
        state.put(KEY, log.slice(Math.max(0, log.size() - 40), log.size()));
        return Bytes.EMPTY;
    }

    private record Version(int version, Consumer<State> migration) implements ServiceProvider, StateMachine {
        @Override
        public String name() {
            return "log";
        }

        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public void migrate(State state) {
            migration.accept(state);
        }

        @Override
        public Optional<Bytes> sampleOperation(long number, RandomGenerator random, List<String> organizations) {
            String target = organizations.isEmpty() ? "" : organizations.get(random.nextInt(organizations.size()));
            return Optional.of(Service.prefix(name()).concat(Bytes.utf8(version + target)));
        }

        @Override
        public Optional<Bytes> sampleQuery(long number, RandomGenerator random) {
            return Optional.of(Service.prefix(name()).concat(GET));
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            if (operation.payload().equals(GET)) {
                return query(operation, state);
            }
            if (operation.payload().equals(RANDOM)) {
                return operation.newRandom().nextBytes(4);
            }
            if (operation.payload().isEmpty() || operation.payload().get(0) > '0' + version) {
                throw new IllegalArgumentException("version " + version + " has no such operation");
            }
            return append(
                    state,
                    operation.organization().orElse("") + operation.payload().toUtf8());
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return state.get(KEY).orElse(Bytes.EMPTY);
        }
    }
}
