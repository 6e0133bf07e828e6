package io.pbft.simulator.junit;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.world.Fault;
import io.pbft.simulator.world.Keyed;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * Adapts a user's state machine to the simulator. Operations are wrapped in uniquely numbered {@link Call}s so that the
 * checkers can distinguish them. The state machine receives the user's original payload, or the raw bytes that a
 * Byzantine client sent. Not thread-safe.
 */
final class UserApplication implements Application {
    /** The state machine and the operations that the user has configured. */
    interface Settings {
        /** Creates a state machine. */
        StateMachine machine();

        /** Returns copies of the state machine, each from its own class loader. */
        List<StateMachine> reloadedMachines();

        /** Returns the name of the service whose versions are activated. */
        String service();

        /** Returns whether trial executions use a different locale and time zone. */
        boolean travels();

        /** Returns whether a random number between 0 and 1 selects a read. */
        boolean isRead(double unit);

        Bytes operation(boolean read, long number, RandomGenerator random);
    }

    /** The final replay waits this long, so that a state machine that reads the clock produces different results. */
    private static final long CLOCK_MILLIS = 2;

    private final Settings settings;
    private final Keyed keyed;
    private final Divergences divergences = new Divergences();

    UserApplication(Settings settings, Keyed keyed) {
        this.settings = settings;
        this.keyed = keyed;
    }

    @Override
    public StateMachine machine(String node, boolean correct) {
        return new Watched(node, correct);
    }

    @Override
    public Call call(long number) {
        boolean read = settings.isRead(keyed.unit(Fault.WORKLOAD, number, 2));
        SplittableRandom random = new SplittableRandom(keyed.bits(Fault.WORKLOAD, number, 7));
        Bytes payload = settings.operation(read, number, random);
        return new Call(number, read ? "get" : "run", "-", payload.toHex(), "");
    }

    @Override
    public boolean fast(long number) {
        return true;
    }

    @Override
    public Optional<Specification> specification() {
        return Optional.of(new Replay());
    }

    @Override
    public String versionedService() {
        return settings.service();
    }

    /** Describes an activation as an operation, for messages. */
    private static Operation activation(String service, int from, int to) {
        return Operation.of(Bytes.utf8("activate " + service + " " + from + " to " + to))
                .withClient(Administrators.FIRST_ID);
    }

    private static Bytes unwrap(Bytes wrapped) {
        return asked(wrapped).orElse(wrapped);
    }

    /** Returns the user's payload, or empty for other bytes from a Byzantine client. */
    private static Optional<Bytes> asked(Bytes wrapped) {
        return Call.decode(wrapped)
                .filter(call -> call.key().equals("-") && call.first().matches("([0-9a-f]{2})*"))
                .map(call -> Bytes.fromHex(call.first()));
    }

    /** Returns whether a correct client submitted the operation as a read. */
    private static boolean isQuestion(Bytes wrapped) {
        return Call.decode(wrapped)
                .filter(call -> call.isRead() && call.number() >= 0)
                .isPresent();
    }

    private static Operation unwrap(Operation o) {
        return o.withPayload(unwrap(o.payload()));
    }

    private Outcome elsewhere(Supplier<Outcome> run) {
        return settings.travels() ? Abroad.run(run) : run.get();
    }

    /**
     * The state machine of one replica. It executes every operation twice on the same state: on a new instance with a
     * different locale and time zone, and on the replica's own instance.
     */
    private final class Watched implements StateMachine {
        private final String node;
        private final boolean correct;
        private final StateMachine machine = settings.machine();

        Watched(String node, boolean correct) {
            this.node = node;
            this.correct = correct;
        }

        @Override
        public Bytes apply(Operation wrapped, State state) {
            Operation operation = unwrap(wrapped);
            Outcome trial = elsewhere(() -> Outcome.ofApply(settings.machine(), operation, state));
            Outcome outcome = Outcome.ofApply(machine, operation, state);
            divergences.compare(operation, outcome, node, trial, "a new instance elsewhere");
            if (correct) {
                divergences.agree(wrapped.payload(), operation, outcome, node);
            }
            requireFits(wrapped, operation, outcome);
            outcome.writeTo(state);
            return outcome.answer();
        }

        @Override
        public List<VersionedService> versionedServices() {
            return machine.versionedServices().stream()
                    .map(service -> new VersionedService(
                            service.name(),
                            service.versions(),
                            (from, to, state) -> activate(service.name(), from, to, state)))
                    .toList();
        }

        private int activate(String service, int from, int to, State state) {
            Operation operation = activation(service, from, to);
            Outcome trial =
                    elsewhere(() -> Outcome.ofActivation(settings.machine(), service, from, to, operation, state));
            Outcome outcome = Outcome.ofActivation(machine, service, from, to, operation, state);
            divergences.compare(operation, outcome, node, trial, "a new instance elsewhere");
            outcome.writeTo(state);
            return Integer.parseInt(outcome.answer().toUtf8());
        }

        @Override
        public Bytes query(Operation wrapped, StateView state) {
            Operation operation = unwrap(wrapped);
            Outcome trial = elsewhere(() -> Outcome.ofQuery(settings.machine(), operation, state));
            Outcome outcome = Outcome.ofQuery(machine, operation, state);
            divergences.compare(operation, outcome, node, trial, "a new instance elsewhere");
            requireFits(wrapped, operation, outcome);
            if (correct && outcome.failure().isEmpty() && isQuestion(wrapped.payload())) {
                divergences.ordered(operation, Outcome.ofApply(settings.machine(), operation, new Overlay(state)));
            }
            return outcome.answer();
        }

        private void requireFits(Operation wrapped, Operation operation, Outcome outcome) {
            if (outcome.tooLong() && asked(wrapped.payload()).isPresent()) {
                divergences.tooLong(operation, outcome);
            }
        }
    }

    /** Replays the agreed log at the end of the run. */
    private final class Replay implements Specification {
        private final StateMachine machine = settings.machine();
        private final Overlay state = new Overlay(new Nothing());
        private long seq;
        private long timeMillis;
        private boolean anySucceeded;
        private Optional<String> firstFailed = Optional.empty();

        Replay() {
            long began = System.currentTimeMillis();
            while (System.currentTimeMillis() - began < CLOCK_MILLIS) {
                Thread.onSpinWait();
            }
        }

        @Override
        public Optional<KeyModel.Answer> apply(Effect.Execute batch, Effect.Call call, ResultBudget.Meter room) {
            seq = batch.seq();
            timeMillis = batch.timeMillis();
            if (call.client() >= Administrators.FIRST_ID) {
                AdminOperation.Serve serve = (AdminOperation.Serve) AdminOperation.decode(call.operation());
                activate(serve.change().change(), call.client(), room);
                return Optional.empty();
            }
            Operation operation = new Operation(
                    unwrap(call.operation()),
                    call.client(),
                    batch.seq(),
                    batch.timeMillis(),
                    batch.seed(),
                    call.rights(),
                    room.available(call.client()));
            Outcome outcome;
            try {
                outcome = run(operation, one -> Outcome.ofApply(one, operation, state));
            } catch (Outcome.Halting e) {
                divergences.halts(e);
                return Optional.empty();
            }
            divergences.agree(call.operation(), operation, outcome, "the replay at the end");
            if (asked(call.operation()).isPresent()) {
                anySucceeded |= outcome.failure().isEmpty();
                firstFailed = firstFailed.or(() -> outcome.failure()
                        .map(why -> "all operations failed, " + Outcome.show(operation.payload()) + " of client "
                                + operation.client() + " first: " + why));
            }
            if (!room.take(call.client(), outcome.size())) {
                return Optional.empty();
            }
            outcome.writeTo(state);
            return Optional.of(answer(outcome));
        }

        private void activate(ServiceChange change, int client, ResultBudget.Meter room) {
            String service = change.service();
            Operation operation =
                    activation(service, change.from(), change.to()).withSeq(seq);
            try {
                int active = VersionedService.find(machine, service).activeVersion(state);
                Outcome outcome = run(
                        operation,
                        one -> Outcome.ofActivation(one, service, change.from(), change.to(), operation, state));
                // An administrator that lost a reply repeats its request, which then fails harmlessly.
                if (active == change.from()) {
                    outcome.failure().ifPresent(why -> divergences.notActivated(operation, why));
                }
                room.take(client, outcome.size());
                outcome.writeTo(state);
            } catch (Outcome.Halting e) {
                divergences.halts(e);
            }
        }

        private Outcome run(Operation operation, Function<StateMachine, Outcome> call) {
            Outcome outcome = call.apply(machine);
            divergences.compareCopies(operation, settings.reloadedMachines(), call);
            return outcome;
        }

        @Override
        public KeyModel.Answer query(int client, Call call) {
            Operation operation = Operation.of(unwrap(call.encode()))
                    .withClient(client)
                    .withSeq(seq)
                    .withTimeMillis(timeMillis);
            try {
                return answer(run(operation, one -> Outcome.ofQuery(one, operation, state)));
            } catch (Outcome.Halting e) {
                divergences.halts(e);
                return new KeyModel.Answer(true, String.valueOf(e.getMessage()));
            }
        }

        private KeyModel.Answer answer(Outcome outcome) {
            return new KeyModel.Answer(
                    outcome.failure().isPresent(),
                    outcome.failure().orElseGet(() -> outcome.result().toUtf8()));
        }

        @Override
        public Optional<String> allFailed() {
            return anySucceeded ? Optional.empty() : firstFailed;
        }

        @Override
        public List<String> findings() {
            return divergences.found();
        }
    }

    /** The empty state. */
    private static final class Nothing implements StateView {
        @Override
        public Optional<Bytes> get(Bytes key) {
            return Optional.empty();
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            return List.of();
        }
    }
}
