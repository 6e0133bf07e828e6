package io.pbft.testing;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.core.Input;
import io.pbft.replica.driver.OperationView;
import io.pbft.replica.host.Activation;
import io.pbft.replica.host.JarMachine;
import io.pbft.replica.host.limits.WorkBudget;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.replica.host.timer.DueTimers;
import io.pbft.replica.host.timer.FailedTimers;
import io.pbft.replica.host.timer.ScheduledTimer;
import io.pbft.replica.host.timer.StateWithTimers;
import io.pbft.replica.host.timer.TimerHold;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.limits.FailureText;
import io.pbft.replica.service.Permissions;
import io.pbft.replica.service.TypedService;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;

/**
 * A {@link State} for unit tests of a state machine or a migration. It needs no cluster, and enforces the same limits as
 * a replica.
 *
 * <pre>{@code
 *   InMemoryState state = new InMemoryState();
 *   state.apply(bank, Operation.of(deposit));
 *   state.activate(bank, "bank", 2);
 *   assertEquals(expected, state.query(bank, Operation.of(balance)));
 * }</pre>
 *
 * <p>{@link #apply}, {@link #query} and {@link #activate} behave like a replica: if the state machine throws, its writes
 * and events are rolled back. The exception then reaches the test unchanged, unless it wraps a {@link
 * VirtualMachineError}, which would halt a replica. Not thread-safe.
 */
public final class InMemoryState implements State {
    /** An event that was emitted and not rolled back. */
    public record Event(Bytes key, Bytes body) {}

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final List<Event> events = new ArrayList<>();

    private final Set<String> organizations = new TreeSet<>();
    private final Map<Integer, String> owners = new TreeMap<>();
    private final Map<Integer, Rights> permissions = new TreeMap<>();
    private final Set<Integer> revoked = new TreeSet<>();
    private int appliedCount;
    private Optional<WorkLimits> limits = Optional.empty();

    private int timerBatchCount;

    /** The time of the last {@link #advanceTo}. */
    private long clockMillis;

    /** Creates an empty state. */
    public InMemoryState() {}

    /**
     * Limits the work of each operation, query and timer. Without this call, a {@link TypedService} has the default limits, and a
     * {@link StateMachine} has none, as on an embedded replica. Accesses to the state always count. Loops and calls count only if
     * the code comes from a {@link io.pbft.replica.service.PinnedJar#read jar} or from {@link
     * io.pbft.replica.service.PinnedJar#ofClass}.
     */
    public void setLimits(WorkLimits limits) {
        this.limits = Optional.of(limits);
    }

    private StateMachine limited(StateMachine machine) {
        return machine instanceof JarMachine
                ? machine
                : new JarMachine(machine, limits.isEmpty() ? null : rules(), null, null);
    }

    private StateMachine machineOf(TypedService service) {
        return new JarMachine(service.create(), rules(), service, null);
    }

    private JarRules rules() {
        return JarRules.newest(limits.orElse(WorkLimits.DEFAULT));
    }

    /** Adds organizations. From now on, this state supplies the organizations and the client's owner to each operation. */
    public void admit(String... names) {
        organizations.addAll(List.of(names));
    }

    /**
     * Registers a client under the next ID, starting at 0. Operations {@linkplain Operation#withClient with that ID} then
     * have this owner and these permissions.
     *
     * @throws IllegalArgumentException if the organization was not {@linkplain #admit admitted}
     */
    public int addClient(String organization, Rights rights) {
        if (!organizations.contains(organization)) {
            throw new IllegalArgumentException("There is no organization " + organization + ". Admit it first");
        }
        int id = permissions.size();
        owners.put(id, organization);
        permissions.put(id, rights);
        return id;
    }

    /** Revokes a client, so that its timers are discarded and its operations throw {@link IllegalStateException}. */
    public void revoke(int client) {
        owners.remove(client);
        revoked.add(client);
    }

    private Operation inContext(Operation operation) {
        if (revoked.contains(operation.client())) {
            throw new IllegalStateException("client " + operation.client() + " is revoked");
        }
        return new Operation(
                operation.payloadView(),
                operation.client(),
                operation.seq(),
                Math.max(clockMillis, operation.timeMillis()),
                operation.seed(),
                permissions.getOrDefault(operation.client(), operation.rights()),
                operation.resultBytesMax(),
                revoked.isEmpty() ? operation.revokedClients() : Collections.unmodifiableSet(new TreeSet<>(revoked)),
                operation.disabledServices(),
                organizations.isEmpty() ? operation.ownership() : new Ownership(List.copyOf(organizations), owners),
                operation.position());
    }

    /**
     * Advances the time as in an idle cluster, so that each timer up to {@code timeMillis} fires at its deadline. Later
     * operations have at least this time.
     *
     * @throws RuntimeException the exception of the first timer that failed, after all timers have fired
     */
    public void advanceTo(StateMachine machine, long timeMillis) {
        List<RuntimeException> failures = new ArrayList<>();
        for (var next = earliestTimer();
                next.isPresent() && next.get().timeMillis() <= timeMillis;
                next = earliestTimer()) {
            clockMillis = Math.max(clockMillis, next.get().timeMillis());
            fireDueTimers(machine, inContext(Operation.of(Bytes.EMPTY).withClient(FiredTimer.CLIENT)), failures);
        }
        clockMillis = Math.max(clockMillis, timeMillis);
        if (!failures.isEmpty()) {
            throw failures.get(0);
        }
    }

    /** Like {@link #advanceTo(StateMachine, long)}, for a typed service. The time starts at {@link Instant#EPOCH}. */
    public void advanceTo(TypedService service, Instant time) {
        advanceTo(machineOf(service), time.toEpochMilli());
    }

    private Optional<ScheduledTimer> earliestTimer() {
        return new TimerSchedule(store.state()).earliest(service -> false);
    }

    private void fireDueTimers(StateMachine machine, Operation next, List<RuntimeException> failures) {
        Operation context = next.withRights(Rights.ALL)
                .withResultBytesMax(Limits.RESULT_BYTES_MAX)
                .nested(-1 - ++timerBatchCount);
        WorkBudget budget = new WorkBudget(() -> 1, Long.MAX_VALUE);
        DueTimers.fire(
                store.state(), context, budget, this::earliestTimer, limited(machine)::apply, (index, timer, work) -> {
                    try {
                        return new Input.Result(Outcome.EXECUTED, runOnWholeState(true, work));
                    } catch (RuntimeException e) {
                        Bytes text = Bytes.utf8(FailureText.describe(e));
                        if (!TimerHold.excuses(store.state(), timer, text)) {
                            failures.add(e);
                        }
                        return new Input.Result(Outcome.FAILED, text);
                    }
                });
    }

    /**
     * Fires the timers that are due at the operation's time, executes the operation and returns its result. Each call has
     * different {@linkplain Operation#newRandom random values}.
     */
    public Bytes apply(StateMachine machine, Operation operation) {
        Operation ordered = inContext(operation).nested(appliedCount++);
        fireDueTimers(machine, ordered, new ArrayList<>());
        return runOnWholeState(true, state -> {
            State own = new StateWithTimers(state, ordered.timeMillis(), ordered.client(), () -> {});
            return OperationView.requireResultWithinLimit(limited(machine).apply(ordered, own));
        });
    }

    /** Executes a read-only query and returns its result. */
    public Bytes query(StateMachine machine, Operation operation) {
        return runAtomically(
                false,
                state -> OperationView.requireResultWithinLimit(limited(machine).query(inContext(operation), state)));
    }

    /** Executes a command or query of a typed service as client 0, and returns its result as a client would decode it. */
    public <R> R call(TypedService service, TypedOperation<R> operation) {
        return call(service, 0, operation);
    }

    /** Executes a command or query as the first client of an organization. It adds both if they do not exist. */
    public <R> R call(TypedService service, String organization, TypedOperation<R> operation) {
        admit(organization);
        int client = owners.keySet().stream()
                .filter(id -> organization.equals(owners.get(id)))
                .findFirst()
                .orElseGet(() -> addClient(organization, Rights.ALL));
        return call(service, client, operation);
    }

    private <R> R call(TypedService service, int client, TypedOperation<R> operation) {
        Operation call = Operation.of(TypedOperations.encode(operation)).withClient(client);
        Permissions.requireOperation(service.name(), inContext(call), operation.getClass());
        Bytes result = apply(machineOf(service), call);
        return TypedOperations.results(operation).decode(result);
    }

    /**
     * Activates a version of a service, and runs all migrations that lead to it.
     *
     * @param service the name that was passed to {@link io.pbft.replica.Releases#of}
     * @throws IllegalStateException if there is no such service, or this or a later version is already active
     * @throws IllegalArgumentException if the state machine does not contain the version
     */
    public void activate(StateMachine machine, String service, int version) {
        VersionedService found = VersionedService.find(machine, service);
        if (!found.versions().contains(version)) {
            throw new IllegalArgumentException("Cannot activate version " + version + " of \"" + service
                    + "\", because the state machine contains only versions " + found.versions());
        }
        runAtomically(true, state -> found.activation().activate(found.activeVersion(state), version, state));
    }

    /**
     * Replaces a typed service with its next version, as the activation of a pinned jar does. It runs the migration, and
     * compares the types of the rows and timers. If it throws, the state is unchanged. Advance the time to finish the
     * indexes of large tables.
     *
     * @param version the version of {@code next}
     */
    public void upgrade(TypedService active, TypedService next, int version) {
        Operation context = inContext(Operation.of(Bytes.EMPTY).withClient(Administrators.FIRST_ID))
                .nested(appliedCount++);
        Optional<ServiceSchema> before = Optional.of(Activation.schemaOf(active));
        runOnWholeState(true, state -> {
            State own = new StateWithTimers(state, clockMillis, SizeLimit.NO_CLIENT, () -> {});
            WorkMeter.runMigration(rules(), () -> Activation.run(next, version, before, context, own, () -> {}));
            FailedTimers.retry(state, service -> true);
            return true;
        });
    }

    /** Returns all events so far, oldest first. */
    public List<Event> events() {
        return List.copyOf(events);
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        return runAtomically(false, state -> state.get(key));
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        return runAtomically(false, state -> state.scan(prefix, from, limit));
    }

    @Override
    public void put(Bytes key, Bytes value) {
        runAtomically(true, state -> {
            state.put(key, value);
            return true;
        });
    }

    @Override
    public boolean delete(Bytes key) {
        return runAtomically(true, state -> state.delete(key));
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        runAtomically(true, state -> {
            state.emit(key, body);
            return true;
        });
    }

    /** Returns the timers of a state machine that is not wrapped in {@code Services}. */
    @Override
    public ServiceTimers timers() {
        return new TimerSchedule(store.state(), Bytes.EMPTY, clockMillis, SizeLimit.NO_CLIENT, () -> {}, false);
    }

    private <T> T runAtomically(boolean writable, Function<State, T> call) {
        return runOnWholeState(
                writable, state -> call.apply(new StateWithTimers(state, clockMillis, SizeLimit.NO_CLIENT, () -> {})));
    }

    private <T> T runOnWholeState(boolean writable, Function<State, T> call) {
        OperationView view = new OperationView(store, writable, new OperationView.EventBudget());
        boolean succeeded = false;
        try {
            T result = call.apply(view);
            succeeded = true;
            view.events().forEach(event -> events.add(new Event(event.key(), event.body())));
            return result;
        } catch (RuntimeException e) {
            MachineErrors.rethrow(e);
            throw e;
        } finally {
            view.end(succeeded);
        }
    }
}
