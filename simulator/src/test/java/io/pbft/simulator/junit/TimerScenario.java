package io.pbft.simulator.junit;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Timers;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** A pinned service whose timers succeed, fail, repeat and are cancelled, for the tests and planted bugs of timers. */
public final class TimerScenario implements ServiceProvider, StateMachine {
    private static final Bytes LOG = Bytes.utf8("log");
    private static final Bytes PREFIX = Service.prefix("deadlines");

    private final Consumer<Operation> onApply;

    private TimerScenario(Consumer<Operation> onApply) {
        this.onApply = onApply;
    }

    private static PinnedJar jar(int version, Consumer<Operation> onApply) {
        return PinnedJar.of("deadlines", version, () -> new TimerScenario(onApply));
    }

    public static SimResult run(SimOptions options) {
        return run(options, operation -> {});
    }

    /** @param onApply receives every execution of an operation or a timer, on any replica */
    static SimResult run(SimOptions options, Consumer<Operation> onApply) {
        return SimulatedCluster.ofJars(jar(1, onApply)).run(options);
    }

    public static SimResult runWithUpgrade(SimOptions options) {
        return withUpgrade().run(options);
    }

    static SimulatedCluster withUpgrade() {
        return SimulatedCluster.ofJars(jar(1, operation -> {}), jar(2, operation -> {}));
    }

    @Override
    public String name() {
        return "deadlines";
    }

    @Override
    public StateMachine create() {
        return Timers.over(this);
    }

    @Override
    public void migrate(State state) {
        state.timers().set("migrated", 0, Bytes.utf8("once"));
    }

    @Override
    public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
        String[] verbs = {"once", "once", "once", "fail", "repeat", "cancel"};
        Bytes operation = Bytes.utf8(verbs[random.nextInt(verbs.length)] + " " + random.nextInt(1_500));
        Timer later = new Timer.Set("t" + number % 3, Duration.ofMillis(random.nextInt(300)), operation);
        return Optional.of(PREFIX.concat(number % 5 == 4 ? Timer.SERVICE.encode(later) : operation));
    }

    @Override
    public Optional<Bytes> sampleQuery(long number, RandomGenerator random) {
        return Optional.of(PREFIX.concat(LOG));
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        onApply.accept(operation);
        String[] words = operation.payload().toUtf8().split(" ");
        if (operation.isTimer()) {
            Bytes log = query(operation, state).concat(Bytes.utf8(operation.timeMillis() % 10_000 + ";"));
            state.put(LOG, log.slice(Math.max(0, log.size() - 40), log.size()));
            if (words[0].equals("fail")) {
                throw new IllegalStateException("a bug");
            } else if (words[0].equals("repeat")) {
                state.timers().set("repeat", operation.timeMillis() + 700, operation.payload());
            }
        } else if (words.length == 2 && words[1].matches("[0-9]{1,4}")) {
            int delay = Integer.parseInt(words[1]);
            if (words[0].equals("cancel")) {
                state.timers().cancel("t" + delay % 8);
            } else {
                state.timers().set("t" + delay % 8, operation.timeMillis() + delay, Bytes.utf8(words[0]));
            }
        }
        return query(operation, state);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return state.get(LOG).orElse(Bytes.EMPTY);
    }
}
