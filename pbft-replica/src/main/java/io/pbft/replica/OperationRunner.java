package io.pbft.replica;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.timer.TimerAdministration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Runs operations on the state machine. A failed operation is rolled back and has the same result on every replica. An
 * {@link Error} is not caught: it halts the replica, because its effects are unknown.
 *
 * <p>Not thread-safe; used only on the driver's thread.
 */
final class OperationRunner {
    private static final Input.Result NO_ROOM = new Input.Result(Outcome.RESULTS_FULL, Bytes.EMPTY);
    private static final Bytes ELLIPSIS = Bytes.utf8("...");

    private final StateMachine stateMachine;
    private final StateStore store;
    private final ActiveSettings settings;
    private final Consumer<OperationFailure> failures;

    /** The sequence number of the current batch or query. */
    private long seq;

    OperationRunner(StateMachine stateMachine, StateStore store) {
        this(stateMachine, store, failure -> {});
    }

    OperationRunner(StateMachine stateMachine, StateStore store, Consumer<OperationFailure> failures) {
        this(stateMachine, store, new ActiveSettings(store, Digest.ZERO), failures);
    }

    OperationRunner(
            StateMachine stateMachine, StateStore store, ActiveSettings settings, Consumer<OperationFailure> failures) {
        this.settings = settings;
        this.failures = failures;
        this.stateMachine = stateMachine;
        this.store = store;
    }

    /** Runs the operations of a batch in order. */
    List<Input.Result> run(Effect.Execute batch) {
        seq = batch.seq();
        settings.measure();
        List<Input.Result> results = new ArrayList<>(batch.calls().size());
        ResultBudget.Meter room = batch.room().meter();
        OperationView.EventRoom events = new OperationView.EventRoom();
        for (Effect.Call call : batch.calls()) {
            if (call.client() >= Administrators.FIRST_ID) {
                results.add(administer(call, batch.room(), room, events));
                continue;
            }
            Operation operation = new Operation(
                    call.operation(),
                    call.client(),
                    batch.seq(),
                    batch.timeMillis(),
                    batch.seed(),
                    call.rights(),
                    room.available(call.client()));
            results.add(apply(operation, room, events));
        }
        return results;
    }

    private Input.Result administer(
            Effect.Call call, ResultBudget limits, ResultBudget.Meter room, OperationView.EventRoom events) {
        AdminOperation asked = AdminOperation.decode(call.operation());
        if (asked instanceof AdminOperation.Serve) {
            return activate(call, room, events);
        }
        // The results of these two operations are too short to count against the result budget.
        if (asked instanceof AdminOperation.ReadSettings) {
            return new Input.Result(Outcome.EXECUTED, new AdminResult.Settings(settings.get()).encode());
        }
        if (asked instanceof AdminOperation.ChangeSettings change) {
            return new Input.Result(
                    Outcome.EXECUTED, settings.change(change.change().change()).encode());
        }
        OperationView view = begin(events);
        TimerAdministration timers = new TimerAdministration(stateMachine, view);
        Input.Result result = outcome(OperationFailure.Kind.OPERATION, call.client(), () -> {
            if (asked instanceof AdminOperation.CancelTimers cancel) {
                int cancelled = timers.cancel(cancel.cancellation().cancellation());
                return new AdminResult.Made(AdminResult.Verdict.DONE, cancelled).encode();
            }
            long pageBytes = Math.min(AdminResult.Page.BYTES, limits.share() / 2);
            return timers.list(((AdminOperation.ListTimers) asked).from(), pageBytes)
                    .encode();
        });
        return ended(view, room.take(call.client(), result.content().size()) ? result : NO_ROOM);
    }

    /** Activates a version of a service for an administrator, or reads the active version. */
    private Input.Result activate(Effect.Call call, ResultBudget.Meter room, OperationView.EventRoom events) {
        OperationView view = begin(events);
        Input.Result result = outcome(OperationFailure.Kind.ACTIVATION, call.client(), () -> {
            AdminOperation.Serve asked = (AdminOperation.Serve) AdminOperation.decode(call.operation());
            ServiceChange change = asked.change().change();
            if (change.from() == 0 && !(stateMachine instanceof Releases)) {
                // Clients of 0.2.0 may send this during a rolling upgrade; see ServiceChange.query.
                throw VersionedService.unversioned();
            }
            int inForce = VersionedService.find(stateMachine, change.service())
                    .activation()
                    .activate(change.from(), change.to(), view);
            return new AdminResult.Made(AdminResult.Verdict.DONE, inForce).encode();
        });
        if (!room.take(call.client(), result.content().size())) {
            // Only an error message can be this long. Its beginning is more useful than RESULTS_FULL.
            result = new Input.Result(result.outcome(), shortened(result.content()));
        }
        return ended(view, result);
    }

    /** Cuts a message at a character boundary, to a length that always fits into the result budget. */
    private static Bytes shortened(Bytes message) {
        int end = ResultBudget.FREE_BYTES - ELLIPSIS.size();
        while ((message.get(end) & 0xC0) == 0x80) {
            end--;
        }
        return message.slice(0, end).concat(ELLIPSIS);
    }

    private Input.Result apply(Operation operation, ResultBudget.Meter room, OperationView.EventRoom events) {
        OperationView view = begin(events);
        Input.Result result = outcome(OperationFailure.Kind.OPERATION, operation.client(), () -> {
            settings.requireEnabled(operation.payloadView());
            return view.sizeLimit().enforce(() -> stateMachine.apply(operation, view));
        });
        if (!room.take(operation.client(), result.content().size())) {
            result = NO_ROOM;
        }
        return ended(view, result);
    }

    private OperationView begin(OperationView.EventRoom events) {
        return new OperationView(store, true, events, settings.meter());
    }

    /** Ends the view. The writes and events of a failed operation are discarded. */
    private Input.Result ended(OperationView view, Input.Result result) {
        boolean keep = result.outcome() == Outcome.EXECUTED;
        view.end(keep);
        if (keep && view.sizeLimit() instanceof GrowthMeter meter) {
            settings.keep(meter);
        }
        return keep && !view.events().isEmpty()
                ? new Input.Result(result.outcome(), result.content(), view.events())
                : result;
    }

    /** Runs a query against the current state. */
    Input.Result query(Effect.Query query) {
        seq = query.seq();
        Operation operation = new Operation(
                query.operation(), query.client(), query.seq(), query.timeMillis(), Digest.ZERO, query.rights());
        OperationView view = new OperationView(store, false, new OperationView.EventRoom());
        Input.Result result = outcome(OperationFailure.Kind.QUERY, query.client(), () -> {
            settings.requireEnabled(operation.payloadView());
            return stateMachine.query(operation, view);
        });
        view.end(result.outcome() == Outcome.EXECUTED);
        return result;
    }

    private Input.Result outcome(OperationFailure.Kind kind, int client, Supplier<Bytes> application) {
        try {
            Bytes result = OperationView.requireResultWithinLimit(application.get());
            // Copy the result, because it is retained until the client acknowledges it and may outlive the batch.
            return new Input.Result(Outcome.EXECUTED, result.compact());
        } catch (Releases.MissingReleaseError e) {
            // Replicas that have the version produce a different result, so this replica must halt instead of replying.
            throw new ConfigException("this build", "", String.valueOf(e.getMessage()));
        } catch (Exception e) {
            // A storage failure is not an application error. It halts the replica when the view ends.
            if (!(e instanceof StorageFailure)) {
                failures.accept(new OperationFailure(kind, seq, client, e));
            }
            return new Input.Result(Outcome.FAILED, Bytes.utf8(FailureText.describe(e)));
        }
    }
}
