package io.pbft.replica;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.replica.core.Input;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state as one operation sees it, one at a time. It enforces the limits of keys and values, sees to it that a failing
 * operation leaves nothing behind, and cannot be used once the operation has ended.
 *
 * <p>It also tells two kinds of failure apart. What the application does wrong is an answer, equal on all replicas. What the
 * store itself throws is this replica's own trouble: it is remembered here, so that an application that catches everything
 * cannot turn a broken disk into a result.
 *
 * <p>NOT thread-safe. Not part of the API; it is public so that the testing module can enforce the same limits.
 */
public final class OperationView implements State {
    private final StateStore store;
    private final State state;
    private final boolean writable;
    private final List<Input.Event> events = new ArrayList<>(1);
    private final EventRoom room;
    private int emittedBytes;
    private @Nullable RuntimeException storeFailure;
    private boolean ended;

    /** What the operations of a batch may still emit: replicas hold it in memory, whatever an application makes of a request. */
    public static final class EventRoom {
        private int left = Limits.EMITTED_BYTES_MAX;

        public EventRoom() {}
    }

    public OperationView(StateStore store, boolean writable, EventRoom room) {
        this.store = store;
        this.state = store.state();
        this.writable = writable;
        this.room = room;
        if (writable) {
            store.mark();
        }
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        requireAlive();
        if (!possible(key)) {
            return Optional.empty();
        }
        return ask(() -> state.get(key));
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        requireAlive();
        if (limit < 0) {
            throw new IllegalArgumentException("a scan has a limit of 0 or more, not " + limit);
        }
        if (limit == 0 || prefix.size() > Limits.KEY_BYTES_MAX) {
            return List.of();
        }
        if (from.size() <= Limits.KEY_BYTES_MAX) {
            return ask(() -> state.scan(prefix, from, limit));
        }
        // No key is as long as "from", so that its beginning is the only key that the store may find too much.
        Bytes beginning = from.slice(0, Limits.KEY_BYTES_MAX);
        int oneMore = limit == Integer.MAX_VALUE ? limit : limit + 1;
        return ask(() -> state.scan(prefix, beginning, oneMore)).stream()
                .filter(entry -> entry.key().compareTo(from) >= 0)
                .limit(limit)
                .toList();
    }

    @Override
    public void put(Bytes key, Bytes value) {
        requireWritable(key);
        if (value.size() > Limits.VALUE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "a value has at most " + Limits.VALUE_BYTES_MAX + " bytes, this one has " + value.size());
        }
        ask(() -> {
            state.put(key, value);
            return true;
        });
    }

    @Override
    public boolean delete(Bytes key) {
        requireWritable(key);
        return ask(() -> state.delete(key));
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        requireAlive();
        if (!writable) {
            throw new IllegalStateException("a query emits nothing");
        }
        if (key.size() > Limits.KEY_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "an event's key has at most " + Limits.KEY_BYTES_MAX + " bytes, this one has " + key.size());
        }
        if (body.size() > Limits.VALUE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "an event has at most " + Limits.VALUE_BYTES_MAX + " bytes, this one has " + body.size());
        }
        int bytes = Limits.EMITTED_EVENT_BYTES + key.size() + body.size();
        if (bytes > room.left) {
            throw new IllegalStateException(
                    "the operations of one batch emit at most " + Limits.EMITTED_BYTES_MAX + " bytes together");
        }
        room.left -= bytes;
        emittedBytes += bytes;
        events.add(new Input.Event(key, body));
    }

    /** What was emitted, in order. */
    public List<Input.Event> events() {
        return events;
    }

    /**
     * The operation is over. With {@code keep} its writes stay, otherwise they are taken back.
     *
     * @throws RuntimeException what the store threw during the operation, whatever became of it since
     */
    public void end(boolean keep) {
        ended = true;
        if (storeFailure != null) {
            throw storeFailure;
        }
        if (keep) {
            return;
        }
        room.left += emittedBytes;
        if (writable) {
            store.undo();
        }
    }

    /** Fails an operation or query whose result is too large. */
    public static Bytes requireResultWithinLimit(Bytes result) {
        if (result.size() > Limits.RESULT_BYTES_MAX) {
            throw new IllegalStateException("a result has at most " + Limits.RESULT_BYTES_MAX
                    + " bytes, this operation's has " + result.size());
        }
        return result;
    }

    private <T> T ask(Supplier<T> store) {
        try {
            return store.get();
        } catch (RuntimeException e) {
            storeFailure = e;
            throw e;
        }
    }

    private void requireAlive() {
        if (ended) {
            throw new IllegalStateException("the state is valid only during the call that it was handed to");
        }
    }

    private void requireWritable(Bytes key) {
        requireAlive();
        if (!writable) {
            throw new IllegalStateException("a query changes nothing");
        }
        if (!possible(key)) {
            throw new IllegalArgumentException(
                    "a key has 1 to " + Limits.KEY_BYTES_MAX + " bytes, this one has " + key.size());
        }
    }

    private static boolean possible(Bytes key) {
        return !key.isEmpty() && key.size() <= Limits.KEY_BYTES_MAX;
    }
}
