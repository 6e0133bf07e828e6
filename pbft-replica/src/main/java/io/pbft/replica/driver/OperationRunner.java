package io.pbft.replica.driver;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.OwnRights;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SettingsChange;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.ReadRequest.Certification;
import io.pbft.protocol.repair.KeptState;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.host.limits.HostContext;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.host.limits.WorkBudget;
import io.pbft.replica.host.timer.DueTimers;
import io.pbft.replica.host.timer.ScheduledTimer;
import io.pbft.replica.host.timer.StateWithTimers;
import io.pbft.replica.host.timer.TimerAdministration;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.limits.CallContext;
import io.pbft.replica.limits.CallWork;
import io.pbft.replica.limits.FailureText;
import io.pbft.replica.outcome.BatchOutcome;
import io.pbft.replica.outcome.OutcomeChecksum;
import io.pbft.replica.service.Permissions;
import io.pbft.replica.service.Services;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.ToIntBiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Runs operations on the state machine. A failed operation is rolled back and has the same result on every replica. An
 * {@link Error} is not caught: it halts the replica, because its effects are unknown.
 *
 * <p>Not thread-safe; used only on the driver's thread.
 */
final class OperationRunner {
    private static final Input.Result RESULTS_FULL = new Input.Result(Outcome.RESULTS_FULL, Bytes.EMPTY);
    private static final Bytes ELLIPSIS = Bytes.utf8("...");
    private static final int RESULT_BYTES_PER_STEP = 4;

    final OutcomeChecksum checksum = new OutcomeChecksum();
    final ServiceVersions versions;
    private final StateMachine stateMachine;
    private final StateStore store;
    private final ActiveSettings settings;
    private final Consumer<OperationFailure> onFailure;

    /** Receives each key that a batch is about to write. */
    Consumer<Bytes> beforeWrite = key -> {};

    /** The sequence number of the current batch or query. */
    private long seq;

    /** The position of the current call in its batch. */
    private int position;

    /** The clients that share quotas in the current batch. */
    private GrantedClients granted = GrantedClients.NONE;

    private @Nullable BiConsumer<Integer, List<StateWrite>> onWrites;

    private @Nullable List<BatchOutcome.CallWrites> outcomeWrites;
    private long timeMillis;
    private List<Input.TimerResult> firedTimers = List.of();

    private final List<Integer> deferredCalls = new ArrayList<>();

    /** The budget of the current batch, or null below its feature level. */
    private @Nullable WorkBudget workBudget;

    /**
     * The bytes that timers may still add to the current batch's outcome. They get half of the batch's limit, because
     * they run first and could otherwise cause every client's operation to be deferred (rule: outcome budget).
     */
    private long timerOutcomeBytes;

    /** Whether the current batch may have changed the next deadline. */
    private boolean timersChanged;

    OperationRunner(StateMachine stateMachine, StateStore store) {
        this(stateMachine, store, new ActiveSettings(store, Digest.ZERO), failure -> {});
    }

    OperationRunner(
            StateMachine stateMachine,
            StateStore store,
            ActiveSettings settings,
            Consumer<OperationFailure> onFailure) {
        this.settings = settings;
        this.onFailure = onFailure;
        this.stateMachine = stateMachine;
        this.store = store;
        this.versions = new ServiceVersions(stateMachine, settings);
    }

    /** Reports the writes of each successful call, with its position in the batch. The positions of timers count down from -1. */
    void trackWrites(BiConsumer<Integer, List<StateWrite>> listener) {
        onWrites = listener;
    }

    /** Applies the changes of a repair to the state of its base, and stores the result as a checkpoint. */
    void installKeptState(KeptState kept, Consumer<Input.StateInstalled> onDurable) {
        write(store.state(), kept.application());
        store.takeCheckpoint(
                kept.seq(),
                kept.system(),
                root -> onDurable.accept(new Input.StateInstalled(kept.seq(), root, store.systemEntries())));
    }

    static void write(State state, Map<Bytes, Optional<Bytes>> changes) {
        changes.forEach(
                (key, value) -> value.ifPresentOrElse(present -> state.put(key, present), () -> state.delete(key)));
    }

    /** Executes a batch whose outcome is recorded (see {@link BatchRunner}), and adds its writes to {@code writes}. */
    Input.Executed execute(Effect.Execute batch, List<BatchOutcome.CallWrites> writes) {
        outcomeWrites = writes;
        position = 0;
        try {
            return execute(batch);
        } finally {
            outcomeWrites = null;
        }
    }

    /** Fires the due timers of a batch, and runs its operations. */
    Input.Executed execute(Effect.Execute batch) {
        List<Input.Result> results = run(batch);
        return new Input.Executed(
                batch.seq(), results, settings.featureLevel(), firedTimers, nextTimerMillis(), deferredCalls);
    }

    /**
     * Returns the steps that this replica measured for each expensive client of the last batch, or empty if there was
     * none. The core uses them to slow those clients down.
     */
    Optional<Input.WorkMeasured> measuredWork() {
        return Optional.ofNullable(workBudget)
                .map(budget -> budget.localSteps(Input.WorkMeasured.STEPS_MIN))
                .filter(steps -> !steps.isEmpty())
                .map(Input.WorkMeasured::new);
    }

    /** Like {@link #execute(Effect.Execute)}, but returns only the results of the operations. */
    List<Input.Result> run(Effect.Execute batch) {
        ServiceCallTracker tracker = ServiceCallTracker.ofThisThread();
        try {
            return runCalls(batch, tracker);
        } catch (VirtualMachineError e) {
            tracker.onMachineError();
            throw e;
        } finally {
            tracker.end();
        }
    }

    private List<Input.Result> runCalls(Effect.Execute batch, ServiceCallTracker tracker) {
        seq = batch.seq();
        granted = batch.ownership().granted();
        settings.onBatchStarted();
        List<Input.Result> results = new ArrayList<>(batch.calls().size());
        ResultBudget.Meter budgetMeter = batch.budget().newMeter();
        OperationView.EventBudget events = new OperationView.EventBudget();
        timeMillis = batch.timeMillis();
        long outcomeBytes = outcomeWrites == null ? Long.MAX_VALUE : batch.outcomeBytes();
        WorkBudget work = settings.isActive(Feature.BATCH_BUDGET)
                ? new WorkBudget(() -> countClients(batch), outcomeBytes)
                : null;
        workBudget = work;
        timerOutcomeBytes = work == null ? Long.MAX_VALUE : outcomeBytes / 2;
        deferredCalls.clear();
        firedTimers = batch.isNull() ? List.of() : fireDueTimers(batch, tracker, events);
        for (Effect.OperationCall call : batch.calls()) {
            tracker.begin(ServiceCallTracker.Kind.OPERATION, call.client(), seq, call.operation());
            position = results.size();
            if (call.admin() != null) {
                results.add(runAdminOperation(call.admin(), call, batch, budgetMeter, events));
                // The operation may have raised the feature level, which can enable timers. It may also have retired a
                // service or activated a retired one, which pauses or resumes that service's timers. The next deadline
                // must therefore be computed again.
                activateTimers();
                timersChanged = true;
                continue;
            }
            versions.useActiveJars();
            if (work == null) {
                CallWork.ofThisThread().reset();
            } else if (!work.tryBegin(call.client())) {
                deferredCalls.add(position + deferredCalls.size());
                continue;
            }
            Operation operation = newOperation(batch, call, budgetMeter.availableBytes(call.client()));
            results.add(apply(operation.nested(position), budgetMeter, events));
            tracker.onResult(results.get(position).outcome());
            if (work != null) {
                work.end(call.operation().size());
            }
        }
        updateNextTimer();
        return results;
    }

    /**
     * Returns the number of shares into which the batch budget is divided: one for each client of the batch, and one
     * for all timers together, even if none is due.
     */
    private static long countClients(Effect.Execute batch) {
        return 1
                + batch.calls().stream()
                        .map(Effect.OperationCall::client)
                        .distinct()
                        .count();
    }

    private Operation newOperation(Effect.Execute batch, Effect.OperationCall call, int resultBytesMax) {
        return new Operation(
                call.operation(),
                call.client(),
                batch.seq(),
                batch.timeMillis(),
                batch.seed(),
                call.permissions(),
                resultBytesMax,
                batch.revokedClients(),
                settings.disabledBehindLayers(),
                batch.ownership());
    }

    private List<Input.TimerResult> fireDueTimers(
            Effect.Execute batch, ServiceCallTracker tracker, OperationView.EventBudget events) {
        activateTimers();
        if (nextTimerMillis() > timeMillis) {
            return List.of();
        }
        timersChanged = true;
        Operation context =
                newOperation(batch, new Effect.OperationCall(FiredTimer.CLIENT, Bytes.EMPTY), Limits.RESULT_BYTES_MAX);
        Supplier<Optional<ScheduledTimer>> next = () -> timerOutcomeBytes > 0 ? earliestTimer() : Optional.empty();
        boolean keepsPayloads = settings.isActive(Feature.JAR_LEVELS);
        DueTimers.Transactions transactions = (index, timer, work) -> {
            tracker.begin(
                    ServiceCallTracker.Kind.TIMER,
                    FiredTimer.CLIENT,
                    seq,
                    timer.route().concat(timer.content()));
            position = -1 - index;
            // A replica that has just started may have to load the jars here, while its peers loaded them long ago. If
            // that work counted against the batch budget, this replica could defer calls that its peers execute, and
            // its state would diverge.
            CallWork.ofThisThread().runUncounted(versions::useActiveJars);
            OperationView view = openView(timer.payer(), events);
            // The result budget limits the results that are cached for clients. A timer's result is not cached, so it
            // is not charged to that budget.
            return closeView(view, runCatching(OperationFailure.Kind.TIMER, FiredTimer.CLIENT, () -> work.apply(view)));
        };
        return DueTimers.fire(
                store.state(),
                context,
                workBudget,
                keepsPayloads,
                batch.calls().isEmpty(),
                next,
                this::applyTimer,
                transactions);
    }

    private Bytes applyTimer(Operation operation, State state) {
        requireAllowedWithoutServices();
        return stateMachine.apply(operation, state);
    }

    /** Checks a state machine that is one unnamed service. {@link Services} checks each of its services itself. */
    private void requireAllowedWithoutServices() {
        if (settings.refusesEmbedded() && Services.find(stateMachine).isEmpty()) {
            CallContext.current().requireAllowed(stateMachine);
        }
    }

    /**
     * Suspends a service for a repair, which also pauses its timers. The repair executes a null request next, and that
     * batch computes the next deadline without those timers.
     */
    void suspend(String service) {
        settings.suspend(service);
        timersChanged = true;
    }

    /**
     * Sets up the replica's own timer schedule, once, when the cluster reaches the feature level for it. Until then,
     * only a timer layer around a service keeps timers, and it fires them when an operation arrives. Each such layer
     * gets an alarm in the schedule, so that its timers also fire in an idle cluster.
     */
    private void activateTimers() {
        if (settings.nextTimerMillis().isEmpty() && settings.isActive(Feature.SERVICE_TIMERS)) {
            GrowthMeter meter = settings.newGrowthMeter(SizeLimit.NO_CLIENT, granted);
            OperationView view = new OperationView(store, true, new OperationView.EventBudget(), meter);
            recordOutcome(view);
            TimerAdministration.activate(view);
            view.end(true);
            if (meter != null) {
                settings.applyGrowth(meter);
            }
            settings.setNextTimerMillis(Input.Executed.NO_TIMER);
            timersChanged = true;
            updateNextTimer();
        }
    }

    private void updateNextTimer() {
        if (timersChanged && settings.nextTimerMillis().isPresent()) {
            settings.setNextTimerMillis(
                    earliestTimer().map(ScheduledTimer::timeMillis).orElse(Input.Executed.NO_TIMER));
        }
        timersChanged = false;
    }

    private long nextTimerMillis() {
        return settings.nextTimerMillis().orElse(Input.Executed.NO_TIMER);
    }

    private Optional<ScheduledTimer> earliestTimer() {
        return new TimerSchedule(store.state()).earliest(settings::isPaused);
    }

    /** Returns the view for the state machine, which includes access to the timers once they are activated. */
    private State withTimers(OperationView view, int client) {
        return settings.nextTimerMillis().isEmpty()
                ? view
                : new StateWithTimers(view, timeMillis, client, () -> timersChanged = true);
    }

    private Input.Result runAdminOperation(
            AdminOperation.ForApplication operation,
            Effect.OperationCall call,
            Effect.Execute batch,
            ResultBudget.Meter budgetMeter,
            OperationView.EventBudget events) {
        int client = call.client();
        long pageBytes =
                Math.min(AdminResult.RegistrationPage.BYTES_MAX, batch.budget().shareBytes() / 2);
        return switch (operation) {
            case ApprovedChange(ServiceChange change, var _) ->
                runActivation(client, budgetMeter, events, (state, view) -> versions.activate(change, state, view));
            case ApprovedChange(JarChange change, var _) -> {
                Operation context = newOperation(batch, call, Limits.RESULT_BYTES_MAX)
                        .withPayload(Bytes.EMPTY)
                        .nested(position);
                yield runActivation(client, budgetMeter, events, versions.jarActivation(context, change.action()));
            }
            case ApprovedChange(SettingsChange change, var _) -> shortResult(settings.applyChange(change));
            case ApprovedChange(QuotaChange change, var approvals) ->
                shortResult(settings.applyChange(change, approvals.isEmpty()));
            case ApprovedChange(TimerCancellation order, var _) -> {
                versions.useActiveJars();
                yield runInView(client, budgetMeter, events, view -> cancelTimers(order, view, client));
            }
            case AdminOperation.ReadSettings _ -> shortResult(new AdminResult.Settings(settings.get()));
            case AdminOperation.ListQuotas(int fromId) ->
                runInView(client, budgetMeter, events, _ -> settings.quotas().page(fromId, pageBytes));
            case AdminOperation.ListTimers(Bytes fromKey) -> {
                versions.useActiveJars();
                yield runInView(
                        client,
                        budgetMeter,
                        events,
                        view -> timers(view, client).list(fromKey, pageBytes));
            }
        };
    }

    /** Returns a result that is too short to count against the result budget. */
    private static Input.Result shortResult(AdminResult result) {
        return new Input.Result(Outcome.EXECUTED, result.encode());
    }

    private AdminResult cancelTimers(TimerCancellation order, OperationView view, int client) {
        TimerAdministration timers = timers(view, client);
        int cancelled = view.sizeLimit().chargeTo(order.client(), () -> timers.cancel(order));
        return new AdminResult.ChangeResult(AdminResult.Verdict.DONE, cancelled);
    }

    private TimerAdministration timers(OperationView view, int client) {
        return new TimerAdministration(stateMachine, withTimers(view, client));
    }

    /** Runs an administrative operation, and rolls it back if it fails or its result exceeds the result budget. */
    private Input.Result runInView(
            int client,
            ResultBudget.Meter budgetMeter,
            OperationView.EventBudget events,
            Function<OperationView, AdminResult> operation) {
        OperationView view = openView(client, events);
        Input.Result result = runCatching(
                OperationFailure.Kind.OPERATION,
                client,
                () -> operation.apply(view).encode());
        return closeView(view, budgetMeter.tryCharge(client, result.content().size()) ? result : RESULTS_FULL);
    }

    /** @param activation returns the version that is active afterwards */
    private Input.Result runActivation(
            int client,
            ResultBudget.Meter budgetMeter,
            OperationView.EventBudget events,
            ToIntBiFunction<State, OperationView> activation) {
        OperationView view = openView(client, events);
        State state = withTimers(view, client);
        Input.Result result = runCatching(
                OperationFailure.Kind.ACTIVATION,
                client,
                () -> new AdminResult.ChangeResult(AdminResult.Verdict.DONE, activation.applyAsInt(state, view))
                        .encode());
        if (!budgetMeter.tryCharge(client, result.content().size())) {
            // Only an error message can be this long. Its beginning is more useful than RESULTS_FULL.
            result = new Input.Result(result.outcome(), truncateMessage(result.content()));
        }
        return closeView(view, result);
    }

    /** Cuts a message at a character boundary, to a length that always fits into the result budget. */
    private static Bytes truncateMessage(Bytes message) {
        int end = ResultBudget.UNCOUNTED_BYTES_MAX - ELLIPSIS.size();
        while ((message.get(end) & 0xC0) == 0x80) {
            end--;
        }
        return message.slice(0, end).concat(ELLIPSIS);
    }

    private Input.Result apply(Operation operation, ResultBudget.Meter budgetMeter, OperationView.EventBudget events) {
        OperationView view = openView(operation.client(), events);
        Input.Result result = runCatching(OperationFailure.Kind.OPERATION, operation.client(), () -> {
            requireAvailable(operation);
            return view.sizeLimit()
                    .enforce(() -> Permissions.enforceOutermost(stateMachine, operation)
                            .apply(operation, withTimers(view, operation.client())));
        });
        CallWork.ofThisThread().addAgreed(result.content().size() / RESULT_BYTES_PER_STEP);
        if (!budgetMeter.tryCharge(operation.client(), result.content().size())) {
            result = RESULTS_FULL;
        }
        return closeView(view, result);
    }

    private void requireAvailable(Operation operation) {
        Bytes payload = operation.payloadView();
        settings.requireEnabled(payload);
        requireAllowedWithoutServices();
        // A grant can restrict a client to certain services. The class Services enforces that, but an application can
        // supply a state machine that does not use Services. Without this check, a restricted client could call such a
        // state machine.
        operation.ownership().granted().checkUnnamedService(operation.client(), payload);
    }

    private OperationView openView(int client, OperationView.EventBudget events) {
        OperationView view = new OperationView(store, true, events, settings.newGrowthMeter(client, granted));
        if (onWrites != null) {
            view.trackWrites();
        }
        recordOutcome(view);
        return view;
    }

    private void recordOutcome(OperationView view) {
        List<BatchOutcome.CallWrites> calls = outcomeWrites;
        view.notifyBeforeWrites(beforeWrite);
        view.reportKeptWrites(writes -> {
            if (calls == null) {
                checksum.addWrites(writes);
            } else {
                calls.add(new BatchOutcome.CallWrites(position, writes));
            }
        });
    }

    /** Ends the view. The writes and events of a failed operation are discarded. */
    private Input.Result closeView(OperationView view, Input.Result result) {
        boolean keep = result.outcome() == Outcome.EXECUTED;
        view.end(keep);
        if (outcomeWrites != null && workBudget != null) {
            long bytes = result.content().size() + (keep ? view.outcomeBytes() : 0);
            if (position < 0) {
                bytes = Math.min(bytes, timerOutcomeBytes);
                timerOutcomeBytes -= bytes;
            }
            workBudget.addOutcomeBytes(bytes);
        }
        if (keep && onWrites != null) {
            onWrites.accept(position, view.writes());
        }
        if (keep && view.sizeLimit() instanceof GrowthMeter meter) {
            settings.applyGrowth(meter);
        }
        return keep && !view.events().isEmpty()
                ? new Input.Result(result.outcome(), result.content(), view.events())
                : result;
    }

    /** Runs a query against the current state. */
    Input.Result query(Effect.RunQuery query) {
        return query(query, store.state());
    }

    Input.Result query(Effect.RunQuery query, StateView state) {
        ServiceCallTracker tracker = ServiceCallTracker.ofThisThread();
        tracker.begin(ServiceCallTracker.Kind.QUERY, query.client(), query.seq(), query.operation());
        try {
            Input.Result result = runQuery(query, state);
            tracker.onResult(result.outcome());
            return result;
        } catch (VirtualMachineError e) {
            tracker.onMachineError();
            throw e;
        } finally {
            tracker.end();
        }
    }

    private Input.Result runQuery(Effect.RunQuery query, StateView state) {
        seq = query.seq();
        versions.useActiveJars();
        CallWork.ofThisThread().reset();
        if (query.operation().equals(OwnRights.QUERY)) {
            return new Input.Result(Outcome.EXECUTED, OwnRights.encode(query.permissions()));
        }
        Operation operation = new Operation(
                query.operation(),
                query.client(),
                query.seq(),
                query.certification().map(Certification::timeMillis).orElse(query.timeMillis()),
                Digest.ZERO,
                query.permissions(),
                Limits.RESULT_BYTES_MAX,
                Set.of(),
                settings.disabledBehindLayers(),
                query.ownership());
        OperationView view = new OperationView(store, false, new OperationView.EventBudget());
        view.readFrom(state);
        // Gateways repeat this query below feature level 8 too, and its failure would fill the replica's log.
        Consumer<OperationFailure> listener = query.operation().equals(LogBinding.QUERY) ? _ -> {} : onFailure;
        Input.Result result = runCatching(OperationFailure.Kind.QUERY, query.client(), listener, () -> {
            requireAvailable(operation);
            return Permissions.enforceOutermost(stateMachine, operation)
                    .query(operation, withTimers(view, query.client()));
        });
        view.end(result.outcome() == Outcome.EXECUTED);
        return result;
    }

    private Input.Result runCatching(OperationFailure.Kind kind, int client, Supplier<Bytes> application) {
        return runCatching(kind, client, onFailure, application);
    }

    private Input.Result runCatching(
            OperationFailure.Kind kind, int client, Consumer<OperationFailure> listener, Supplier<Bytes> application) {
        CallWork.ofThisThread().setHasBudget(settings.isActive(Feature.BATCH_BUDGET));
        try {
            Bytes result = OperationView.requireResultWithinLimit(
                    HostContext.runWith(settings.clusterRules(seq), application));
            // Copy the result, because it is retained until the client acknowledges it and may outlive the batch.
            return new Input.Result(Outcome.EXECUTED, result.compact());
        } catch (Releases.MissingReleaseError e) {
            // Replicas that have the version produce a different result, so this replica must halt instead of replying.
            throw new ConfigException("this build", "", String.valueOf(e.getMessage()));
        } catch (Exception e) {
            String text = FailureText.describe(e);
            // A storage failure is not an application error. It halts the replica when the view ends.
            if (!(e instanceof StorageFailure)) {
                listener.accept(new OperationFailure(kind, seq, client, e));
            }
            return new Input.Result(Outcome.FAILED, Bytes.utf8(text));
        }
    }
}
