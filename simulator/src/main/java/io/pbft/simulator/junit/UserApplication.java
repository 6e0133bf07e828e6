package io.pbft.simulator.junit;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.host.timer.DueTimers;
import io.pbft.replica.host.timer.FailedTimers;
import io.pbft.replica.host.timer.ScheduledTimer;
import io.pbft.replica.host.timer.StateWithTimers;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.outcome.ValueText;
import io.pbft.replica.service.Layer;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.world.KeyedRandom;
import io.pbft.simulator.world.RandomDecisionKind;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Adapts a user's state machine to the simulator. Operations are wrapped in uniquely numbered {@link Call}s so that the
 * checkers can distinguish them. The state machine receives the user's original payload, or the raw bytes that a
 * Byzantine client sent. Not thread-safe.
 */
final class UserApplication implements Application {
    /** The state machine and the operations that the user has configured. */
    interface Settings {
        /** Creates a state machine. */
        StateMachine newMachine();

        /** Returns copies of the state machine, each from its own class loader. */
        List<StateMachine> reloadedMachines();

        /** Returns the pinned jars that replace the two methods above, if there are any. */
        Optional<JarSeries> jars();

        /** Returns the name of the service whose versions are activated. */
        String serviceName();

        /** Returns whether trial executions use a different locale and time zone. */
        boolean variesLocale();

        /** Returns whether a random number between 0 and 1 selects a read. */
        boolean isRead(double unit);

        Bytes operation(boolean read, long number, RandomGenerator random);
    }

    /** The final replay waits this long, so that a state machine that reads the clock produces different results. */
    private static final long REPLAY_DELAY_MILLIS = 2;

    private final Settings settings;
    private final KeyedRandom keyedRandom;
    private final Optional<JarRollout> rollout;
    private final DivergenceDetector divergences = new DivergenceDetector();

    /**
     * A query of each client at each sequence number, from which the replay takes the client's permissions and owner. A
     * separate checker verifies those.
     */
    private final Map<Integer, TreeMap<Long, Operation>> queriesByClient = new TreeMap<>();

    UserApplication(Settings settings, KeyedRandom keyedRandom) {
        this.settings = settings;
        this.keyedRandom = keyedRandom;
        this.rollout = settings.jars().map(JarRollout::new);
    }

    @Override
    public List<JarVersion> jars() {
        return rollout.map(JarRollout::versions).orElse(List.of());
    }

    @Override
    public void installJars(String node) {
        rollout.ifPresent(jars -> jars.install(node));
    }

    /** Creates an instance for comparisons. The version matters only if the service has pinned jars. */
    private StateMachine newInstance(int version) {
        return settings.jars()
                .map(jars -> jars.referenceMachine(jars.providers(version).get(0)))
                .orElseGet(settings::newMachine);
    }

    @Override
    public StateMachine newMachine(String node, boolean correct) {
        return new DeterminismCheckingMachine(node, correct);
    }

    @Override
    public Call generateCall(long number) {
        boolean read = settings.isRead(keyedRandom.randomFraction(RandomDecisionKind.WORKLOAD, number, 2));
        SplittableRandom random = new SplittableRandom(keyedRandom.randomBits(RandomDecisionKind.WORKLOAD, number, 7));
        Bytes payload = settings.operation(read, number, random);
        return new Call(number, read ? "get" : "run", "-", payload.toHex(), "");
    }

    @Override
    public boolean isFastRead(long number) {
        return true;
    }

    @Override
    public Optional<Specification> specification() {
        return Optional.of(new AgreedLogReplay());
    }

    @Override
    public String versionedService() {
        return settings.serviceName();
    }

    /** Describes an activation as an operation, for messages. */
    private static Operation activationOperation(String service, int from, int to) {
        return Operation.of(Bytes.utf8("activate " + service + " " + from + " to " + to))
                .withClient(Administrators.FIRST_ID);
    }

    private static Bytes unwrap(Bytes wrapped) {
        return userPayload(wrapped).orElse(wrapped);
    }

    /** Returns the user's payload, or empty for other bytes from a Byzantine client. */
    private static Optional<Bytes> userPayload(Bytes wrapped) {
        return Call.decode(wrapped)
                .filter(call -> call.key().equals("-") && call.firstArgument().matches("([0-9a-f]{2})*"))
                .map(call -> Bytes.fromHex(call.firstArgument()));
    }

    /** Returns whether a correct client submitted the operation as a read. */
    private static boolean isRead(Bytes wrapped) {
        return Call.decode(wrapped)
                .filter(call -> call.isRead() && call.number() >= 0)
                .isPresent();
    }

    private static Operation unwrap(Operation o) {
        return o.withPayload(unwrap(o.payload()));
    }

    private Outcome inUnusualLocale(Supplier<Outcome> run) {
        return settings.variesLocale() ? UnusualLocale.run(run) : run.get();
    }

    /**
     * The state machine of one replica. It executes every operation twice on the same state: on a new instance with a
     * different locale and time zone, and on the replica's own instance.
     */
    private final class DeterminismCheckingMachine implements Layer {
        private final String replicaName;
        private final boolean correct;
        private final StateMachine machine;

        DeterminismCheckingMachine(String replicaName, boolean correct) {
            this.replicaName = replicaName;
            this.correct = correct;
            this.machine = rollout.map(jars -> jars.newMachine(replicaName)).orElseGet(settings::newMachine);
        }

        @Override
        public boolean checksPermissions() {
            return true;
        }

        @Override
        public StateMachine inner() {
            return machine;
        }

        private int versionThatRan(Operation operation, Optional<Bytes> position) {
            return rollout.map(jars -> jars.recordVersionThatRan(replicaName, correct, operation.seq(), position))
                    .orElse(0);
        }

        @Override
        public Bytes apply(Operation wrapped, State state) {
            Operation operation = unwrap(wrapped);
            rollout.ifPresent(JarRollout::beginCall);
            Outcome outcome = Outcome.ofApply(machine, operation, state);
            int version =
                    versionThatRan(operation, Optional.of(DivergenceDetector.position(wrapped.payload(), operation)));
            Outcome trial = inUnusualLocale(() -> Outcome.ofApply(newInstance(version), operation, state));
            divergences.compare(operation, outcome, replicaName, trial, "a new instance elsewhere");
            if (correct) {
                divergences.compareWithFirstOutcome(wrapped.payload(), operation, outcome, replicaName);
            }
            reportIfOverLimit(wrapped, operation, outcome);
            outcome.applyWritesTo(state);
            return outcome.resultOrThrow();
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
            Operation operation = activationOperation(service, from, to);
            Outcome trial = inUnusualLocale(
                    () -> Outcome.ofActivation(settings.newMachine(), service, from, to, operation, state));
            Outcome outcome = Outcome.ofActivation(machine, service, from, to, operation, state);
            divergences.compare(operation, outcome, replicaName, trial, "a new instance elsewhere");
            outcome.applyWritesTo(state);
            return Integer.parseInt(outcome.resultOrThrow().toUtf8());
        }

        @Override
        public Bytes query(Operation wrapped, StateView state) {
            Operation operation = unwrap(wrapped);
            queriesByClient
                    .computeIfAbsent(operation.client(), client -> new TreeMap<>())
                    .put(operation.seq(), operation);
            rollout.ifPresent(JarRollout::beginCall);
            Outcome outcome = Outcome.ofQuery(machine, operation, state);
            int version = versionThatRan(operation, Optional.empty());
            Outcome trial = inUnusualLocale(() -> Outcome.ofQuery(newInstance(version), operation, state));
            divergences.compare(operation, outcome, replicaName, trial, "a new instance elsewhere");
            reportIfOverLimit(wrapped, operation, outcome);
            if (correct && outcome.failure().isEmpty() && isRead(wrapped.payload())) {
                divergences.reportRejectedRead(
                        operation, Outcome.ofApply(newInstance(version), operation, new BufferedState(state)));
            }
            return outcome.resultOrThrow();
        }

        private void reportIfOverLimit(Operation wrapped, Operation operation, Outcome outcome) {
            if (outcome.exceedsLimit() && userPayload(wrapped.payload()).isPresent()) {
                divergences.reportExceededLimit(operation, outcome);
            }
        }
    }

    /** Replays the agreed log at the end of the run. */
    private final class AgreedLogReplay implements Specification {
        private final BufferedState wholeState = new BufferedState(new EmptyState());
        private State state = new StateWithTimers(new TimerSchedule(wholeState));
        private StateMachine machine;
        private List<StateMachine> copies;
        private long seq;
        private int position;
        private long timeMillis;
        private boolean anySucceeded;
        private Optional<String> firstFailure = Optional.empty();

        AgreedLogReplay() {
            machine = newInstance(agreedVersion());
            copies = reloadedCopies();
            long began = System.currentTimeMillis();
            while (System.currentTimeMillis() - began < REPLAY_DELAY_MILLIS) {
                Thread.onSpinWait();
            }
        }

        private int agreedVersion() {
            return rollout.map(JarRollout::agreedVersion).orElse(0);
        }

        private List<StateMachine> reloadedCopies() {
            return settings.jars()
                    .map(jars -> jars.providers(agreedVersion()).stream()
                            .skip(1)
                            .map(jars::referenceMachine)
                            .toList())
                    .orElseGet(settings::reloadedMachines);
        }

        @Override
        public void startBatch(Effect.Execute batch, int timerCount) {
            if (batch.isNull()) {
                return;
            }
            position = -1;
            seq = batch.seq();
            timeMillis = batch.timeMillis();
            Operation context = newOperation(
                    batch, new Effect.OperationCall(FiredTimer.CLIENT, Bytes.EMPTY), Limits.RESULT_BYTES_MAX);
            TimerSchedule schedule = new TimerSchedule(wholeState);
            AtomicInteger left = new AtomicInteger(timerCount);
            Supplier<Optional<ScheduledTimer>> next =
                    () -> schedule.earliest(service -> false).filter(timer -> left.getAndDecrement() > 0);
            try {
                DueTimers.fire(
                        wholeState,
                        context,
                        null,
                        true,
                        batch.calls().isEmpty(),
                        next,
                        this::fire,
                        (index, timer, work) -> {
                            Outcome outcome = Outcome.of(context, wholeState, work);
                            outcome.applyWritesTo(wholeState);
                            return outcome.failure()
                                    .map(text -> new Input.Result(io.pbft.protocol.Outcome.FAILED, Bytes.utf8(text)))
                                    .orElse(new Input.Result(io.pbft.protocol.Outcome.EXECUTED, outcome.result()));
                        });
            } catch (Outcome.Halting e) {
                divergences.reportHalt(e);
            }
        }

        private Bytes fire(Operation timer, State own) {
            rollout.ifPresent(jars -> jars.onReplayedOperation(DivergenceDetector.position(timer.payload(), timer)));
            Outcome outcome = runAndCompareCopies(timer, instance -> Outcome.ofApply(instance, timer, own));
            divergences.compareWithFirstOutcome(timer.payload(), timer, outcome, "the replay at the end");
            outcome.applyWritesTo(own);
            return outcome.resultOrThrow();
        }

        private Operation newOperation(Effect.Execute batch, Effect.OperationCall call, int resultBytesMax) {
            return new Operation(
                    unwrap(call.operation()),
                    call.client(),
                    batch.seq(),
                    batch.timeMillis(),
                    batch.seed(),
                    call.permissions(),
                    resultBytesMax,
                    batch.revokedClients(),
                    Set.of(),
                    batch.ownership());
        }

        @Override
        public Optional<KeyModel.Response> apply(
                Effect.Execute batch, Effect.OperationCall call, ResultBudget.Meter meter) {
            position++;
            state = new StateWithTimers(wholeState, timeMillis, call.client(), () -> {});
            if (call.admin() != null) {
                if (call.admin() instanceof ApprovedChange(JarChange jar, var _)) {
                    activate(
                            jar.action().next(),
                            newOperation(batch, call, Limits.RESULT_BYTES_MAX).nested(position));
                } else if (call.admin() instanceof ApprovedChange(ServiceChange change, var _)) {
                    activate(change, call.client(), meter);
                } else {
                    // A simulated administrator sends no other operation to the application than a quota.
                    throw new IllegalArgumentException(
                            "--set-quota needs its built-in workload. Omit it to simulate your own service");
                }
                return Optional.empty();
            }
            Operation operation = newOperation(batch, call, meter.availableBytes(call.client()))
                    .nested(position);
            rollout.ifPresent(
                    jars -> jars.onReplayedOperation(DivergenceDetector.position(call.operation(), operation)));
            Outcome outcome;
            try {
                outcome = runAndCompareCopies(operation, instance -> Outcome.ofApply(instance, operation, state));
            } catch (Outcome.Halting e) {
                divergences.reportHalt(e);
                return Optional.empty();
            }
            divergences.compareWithFirstOutcome(call.operation(), operation, outcome, "the replay at the end");
            if (userPayload(call.operation()).isPresent()) {
                anySucceeded |= outcome.failure().isEmpty();
                firstFailure = firstFailure.or(() -> outcome.failure()
                        .map(failure -> "all operations failed, " + ValueText.of(operation.payload()) + " of client "
                                + operation.client() + " first: " + failure));
            }
            if (!meter.tryCharge(call.client(), outcome.replyBytes())) {
                return Optional.empty();
            }
            outcome.applyWritesTo(state);
            return Optional.of(toResponse(outcome));
        }

        private void activate(JarVersion next, Operation context) {
            // An administrator that lost a reply repeats its request, which then fails harmlessly.
            if (next.version() != agreedVersion() + 1) {
                return;
            }
            Operation operation = activationOperation(next.service(), agreedVersion(), next.version())
                    .withSeq(seq);
            JarSeries jars = settings.jars().orElseThrow();
            List<ServiceProvider> providers = jars.providers(next.version());
            Function<ServiceProvider, Outcome> migrate = provider ->
                    Outcome.of(operation, state, overlay -> jars.migrate(provider, next.version(), context, overlay));
            try {
                Outcome outcome = migrate.apply(providers.get(0));
                Outcome trial = inUnusualLocale(() -> migrate.apply(providers.get(0)));
                divergences.compare(operation, outcome, "the replay at the end", trial, "a new instance elsewhere");
                divergences.compareReloadedCopies(operation, providers.subList(1, providers.size()), migrate);
                outcome.failure().ifPresent(failure -> divergences.reportFailedActivation(operation, failure));
                if (outcome.failure().isEmpty()) {
                    outcome.applyWritesTo(state);
                    FailedTimers.retry(wholeState, name -> jars.rules().has(Feature.JAR_LEVELS));
                    rollout.orElseThrow().onReplayedActivation(seq);
                    machine = newInstance(agreedVersion());
                    copies = reloadedCopies();
                }
            } catch (Outcome.Halting e) {
                divergences.reportHalt(e);
            }
        }

        private void activate(ServiceChange change, int client, ResultBudget.Meter meter) {
            String service = change.service();
            Operation operation = activationOperation(service, change.fromVersion(), change.toVersion())
                    .withSeq(seq);
            try {
                int active = VersionedService.find(machine, service).activeVersion(state);
                Outcome outcome = runAndCompareCopies(
                        operation,
                        instance -> Outcome.ofActivation(
                                instance, service, change.fromVersion(), change.toVersion(), operation, state));
                // An administrator that lost a reply repeats its request, which then fails harmlessly.
                if (active == change.fromVersion()) {
                    outcome.failure().ifPresent(failure -> divergences.reportFailedActivation(operation, failure));
                }
                meter.tryCharge(client, outcome.replyBytes());
                outcome.applyWritesTo(state);
                FailedTimers.retry(wholeState, name -> outcome.failure().isEmpty() && !change.isVersionQuery());
            } catch (Outcome.Halting e) {
                divergences.reportHalt(e);
            }
        }

        private Outcome runAndCompareCopies(Operation operation, Function<StateMachine, Outcome> call) {
            Outcome outcome = call.apply(machine);
            divergences.compareReloadedCopies(operation, copies, call);
            return outcome;
        }

        @Override
        public KeyModel.Response query(int client, Call call) {
            return query(client, call, seq);
        }

        @Override
        public KeyModel.Response query(int client, Call call, long afterSeq) {
            Map.Entry<Long, Operation> real =
                    queriesByClient.getOrDefault(client, new TreeMap<>()).floorEntry(afterSeq);
            Operation operation = (real == null ? Operation.of(Bytes.EMPTY) : real.getValue())
                    .withPayload(unwrap(call.encode()))
                    .withClient(client)
                    .withSeq(seq)
                    .withTimeMillis(timeMillis);
            try {
                return toResponse(
                        runAndCompareCopies(operation, instance -> Outcome.ofQuery(instance, operation, state)));
            } catch (Outcome.Halting e) {
                divergences.reportHalt(e);
                return new KeyModel.Response(true, String.valueOf(e.getMessage()));
            }
        }

        private KeyModel.Response toResponse(Outcome outcome) {
            return new KeyModel.Response(
                    outcome.failure().isPresent(),
                    outcome.failure().orElseGet(() -> outcome.result().toUtf8()));
        }

        @Override
        public Optional<String> describeIfAllFailed() {
            return anySucceeded ? Optional.empty() : firstFailure;
        }

        @Override
        public List<String> findings() {
            return Stream.concat(
                            rollout.flatMap(JarRollout::findWrongVersion).stream(), divergences.findings().stream())
                    .toList();
        }
    }

    /** The empty state. */
    private static final class EmptyState implements StateView {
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
