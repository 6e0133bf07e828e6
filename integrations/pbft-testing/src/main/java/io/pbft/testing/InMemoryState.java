package io.pbft.testing;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.OperationView;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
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
 * and events are rolled back. The exception then reaches the test unchanged. Not thread-safe.
 */
public final class InMemoryState implements State {
    /** An event that was emitted and not rolled back. */
    public record Event(Bytes key, Bytes body) {}

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final List<Event> events = new ArrayList<>();

    /** Creates an empty state. */
    public InMemoryState() {}

    /** Executes an operation and returns its result. */
    public Bytes apply(StateMachine machine, Operation operation) {
        return runAtomically(true, state -> OperationView.requireResultWithinLimit(machine.apply(operation, state)));
    }

    /** Executes a read-only query and returns its result. */
    public Bytes query(StateMachine machine, Operation operation) {
        return runAtomically(false, state -> OperationView.requireResultWithinLimit(machine.query(operation, state)));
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

    private <T> T runAtomically(boolean writable, Function<State, T> call) {
        OperationView view = new OperationView(store, writable, new OperationView.EventBudget());
        boolean succeeded = false;
        try {
            T result = call.apply(view);
            succeeded = true;
            view.events().forEach(event -> events.add(new Event(event.key(), event.body())));
            return result;
        } finally {
            view.end(succeeded);
        }
    }
}
