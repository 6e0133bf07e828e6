package io.pbft.replica.driver;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.BoundedEncoding;
import io.pbft.replica.core.Input;
import io.pbft.replica.host.limits.WriteLimits;
import io.pbft.replica.limits.CallWork;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state as seen by a single operation. Enforces the size limits of keys and values, rolls back a failed operation,
 * and rejects any use after the operation has ended.
 *
 * <p>The view distinguishes two kinds of failure. An application error is a result that is identical on all replicas. A
 * store failure is local to this replica. The view records it, so that an application that catches all exceptions
 * cannot turn a disk failure into a result.
 *
 * <p>Not thread-safe. Not part of the API; it is public so that the testing module can enforce the same limits.
 */
public final class OperationView implements State {
    private static final int WRITE_STEPS = 500;

    private final CallWork work = CallWork.ofThisThread();
    private final StateStore store;
    private final State state;
    private final boolean writable;
    private final List<Input.Event> events = new ArrayList<>(1);
    private final EventBudget eventBudget;
    private final @Nullable GrowthMeter growthMeter;
    private @Nullable TreeMap<Bytes, StateWrite> writes;
    private final TreeMap<Bytes, Optional<Bytes>> finalValues = new TreeMap<>();
    private Consumer<SortedMap<Bytes, Optional<Bytes>>> onKept = values -> {};
    private Consumer<Bytes> beforeWrite = key -> {};
    private StateView source;
    private int emittedBytes;
    private @Nullable RuntimeException storeFailure;
    private @Nullable Error storeError;
    private boolean ended;

    /** The remaining event budget of a batch. It bounds the memory that events use, regardless of the application. */
    public static final class EventBudget {
        private int remainingBytes = Limits.EMITTED_BYTES_MAX;

        public EventBudget() {}
    }

    public OperationView(StateStore store, boolean writable, EventBudget eventBudget) {
        this(store, writable, eventBudget, null);
    }

    /** @param growthMeter records the writes; null if there is neither a size limit nor a quota */
    OperationView(StateStore store, boolean writable, EventBudget eventBudget, @Nullable GrowthMeter growthMeter) {
        this.growthMeter = growthMeter;
        this.store = store;
        this.state = store.state();
        this.source = state;
        this.writable = writable;
        this.eventBudget = eventBudget;
        if (writable) {
            store.setUndoMark();
        }
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        requireNotEnded();
        if (!WriteLimits.isValidKey(key)) {
            return Optional.empty();
        }
        Optional<Bytes> value = accessStore(() -> source.get(key));
        work.addAccess(value.isPresent() ? value.get().size() : 0);
        return value;
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        requireNotEnded();
        if (limit < 0) {
            throw new IllegalArgumentException("a scan has a limit of 0 or more, not " + limit);
        }
        if (limit == 0 || prefix.size() > Limits.KEY_BYTES_MAX) {
            return List.of();
        }
        if (from.size() <= Limits.KEY_BYTES_MAX) {
            return scanStore(prefix, from, limit);
        }
        // "from" is longer than any key, so scan from its longest valid prefix. Only that prefix can be an extra match.
        Bytes beginning = from.slice(0, Limits.KEY_BYTES_MAX);
        int limitPlusOne = limit == Integer.MAX_VALUE ? limit : limit + 1;
        return scanStore(prefix, beginning, limitPlusOne).stream()
                .filter(entry -> entry.key().compareTo(from) >= 0)
                .limit(limit)
                .toList();
    }

    private List<Entry> scanStore(Bytes prefix, Bytes from, int limit) {
        List<Entry> entries = accessStore(() -> source.scan(prefix, from, limit));
        work.addAccess(0);
        entries.forEach(entry -> work.addAccess(entry.value().size()));
        return entries;
    }

    @Override
    public void put(Bytes key, Bytes value) {
        requireWritable(key);
        WriteLimits.requireValue(value);
        trackWrite(key, Optional.of(value));
        if (growthMeter != null && growthMeter.recordsWrites()) {
            growthMeter.recordWrite(key, get(key), Optional.of(value));
        }
        accessStore(() -> {
            beforeWrite.accept(key);
            state.put(key, value);
            return true;
        });
    }

    @Override
    public boolean delete(Bytes key) {
        requireWritable(key);
        trackWrite(key, Optional.empty());
        if (growthMeter != null && growthMeter.recordsWrites()) {
            growthMeter.recordWrite(key, get(key), Optional.empty());
        }
        return accessStore(() -> {
            beforeWrite.accept(key);
            return state.delete(key);
        });
    }

    /** Starts to collect the {@link #writes}, which costs a lookup for each key. */
    void trackWrites() {
        writes = new TreeMap<>();
    }

    /** Reports the final value of each written key, if the operation writes any and is not rolled back. */
    void reportKeptWrites(Consumer<SortedMap<Bytes, Optional<Bytes>>> listener) {
        onKept = listener;
    }

    void notifyBeforeWrites(Consumer<Bytes> listener) {
        beforeWrite = listener;
    }

    /** Selects the state that a query reads. */
    void readFrom(StateView selected) {
        source = selected;
    }

    private void trackWrite(Bytes key, Optional<Bytes> value) {
        finalValues.put(key, value);
        work.addAccess(sizeOf(key, value));
        if (writes != null) {
            StateWrite earlier = writes.get(key);
            writes.put(key, new StateWrite(key, earlier == null ? get(key) : earlier.before(), value));
        }
    }

    /** Returns the tracked writes in key order, except for keys that are absent both before and after them. */
    List<StateWrite> writes() {
        return writes == null
                ? List.of()
                : writes.values().stream()
                        .filter(write ->
                                write.before().isPresent() || write.after().isPresent())
                        .toList();
    }

    @Override
    public SizeLimit sizeLimit() {
        return growthMeter == null ? SizeLimit.NONE : growthMeter;
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        requireNotEnded();
        if (!writable) {
            throw new IllegalStateException("a query emits nothing");
        }
        WriteLimits.requireEvent(key, body);
        int bytes = Limits.EMITTED_EVENT_BYTES + key.size() + body.size();
        if (bytes > eventBudget.remainingBytes) {
            throw new IllegalStateException(
                    "the operations of one batch emit at most " + Limits.EMITTED_BYTES_MAX + " bytes together");
        }
        eventBudget.remainingBytes -= bytes;
        emittedBytes += bytes;
        events.add(new Input.Event(key, body));
    }

    /** Adds a gap for a service. It bypasses the budget, so that the events of clients cannot fail an activation. */
    void addGap(Bytes service) {
        events.add(Input.Event.gap(service));
    }

    Set<Bytes> writtenKeys() {
        return finalValues.keySet();
    }

    /** Returns the emitted events in order. */
    public List<Input.Event> events() {
        return events;
    }

    /**
     * Ends the operation. Its writes are kept if {@code keep} is true, and rolled back otherwise.
     *
     * @throws RuntimeException if the store failed during the operation, even if the application caught the exception
     */
    public void end(boolean keep) {
        ended = true;
        if (storeFailure != null) {
            throw storeFailure;
        }
        if (storeError != null) {
            throw storeError;
        }
        if (keep) {
            if (!finalValues.isEmpty()) {
                onKept.accept(finalValues);
            }
            work.addAgreed(keptWriteSteps() + 2L * emittedBytes);
            return;
        }
        eventBudget.remainingBytes += emittedBytes;
        if (writable) {
            store.undoToMark();
        }
    }

    /**
     * Returns the steps that the writes cost in the batch budget, which must be equal on all replicas. Only the last
     * write of each key counts. A service may reach the same final values through different intermediate writes on
     * different replicas, and counting those could make the replicas defer different calls.
     */
    private long keptWriteSteps() {
        long steps = 0;
        for (Map.Entry<Bytes, Optional<Bytes>> write : finalValues.entrySet()) {
            steps += WRITE_STEPS + sizeOf(write.getKey(), write.getValue());
        }
        return steps;
    }

    /** Returns a lower bound on the encoded size of the final writes and the events. */
    long outcomeBytes() {
        long bytes = keptWriteSteps() - (long) (WRITE_STEPS - Integer.BYTES) * finalValues.size();
        return bytes + emittedBytes - (long) Limits.EMITTED_EVENT_BYTES * events.size();
    }

    private static long sizeOf(Bytes key, Optional<Bytes> value) {
        return (long) key.size() + value.orElse(Bytes.EMPTY).size();
    }

    /** Fails an operation or query whose result is too large. */
    public static Bytes requireResultWithinLimit(Bytes result) {
        if (result.size() > Limits.RESULT_BYTES_MAX) {
            throw new IllegalStateException("a result has at most " + Limits.RESULT_BYTES_MAX
                    + " bytes, this operation's has " + BoundedEncoding.sizeOf(result));
        }
        return result;
    }

    private <T> T accessStore(Supplier<T> store) {
        try {
            return store.get();
        } catch (RuntimeException e) {
            storeFailure = e;
            throw e;
        } catch (Error e) {
            // The application, or the code that runs a pinned jar, may catch this error and return a result. But the
            // error occurred only in this replica's store, so the peers would have a different result. Record it, so
            // that end() throws it again and the replica halts.
            storeError = e;
            throw e;
        }
    }

    private void requireNotEnded() {
        if (ended) {
            throw new IllegalStateException("the state is valid only during the call that it was handed to");
        }
    }

    private void requireWritable(Bytes key) {
        requireNotEnded();
        if (!writable) {
            throw new IllegalStateException("a query changes nothing");
        }
        WriteLimits.requireKey(key);
    }
}
