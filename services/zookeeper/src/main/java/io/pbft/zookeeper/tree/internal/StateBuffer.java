package io.pbft.zookeeper.tree.internal;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.limits.CallWork;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Buffers the state changes of one operation, so that an entry that many writes change is stored only once.
 *
 * <p>The changes of the current write are held separately until {@link #commit} or {@link #rollback} is called, which makes
 * each write atomic. Not thread-safe.
 */
final class StateBuffer implements State {
    private static final int SCAN_ENTRIES = 64;

    private final StateView state;
    private final TreeMap<Bytes, Optional<Bytes>> committedChanges = new TreeMap<>();
    private final TreeMap<Bytes, Optional<Bytes>> pendingChanges = new TreeMap<>();

    private final boolean tracksGrowth;
    private long committedGrowth;
    private long pendingGrowth;

    StateBuffer(StateView state) {
        this(state, false);
    }

    /** @param tracksGrowth whether to track the {@link #growthBytes}, which costs a lookup for each change */
    StateBuffer(StateView state, boolean tracksGrowth) {
        this.state = state;
        this.tracksGrowth = tracksGrowth;
    }

    /** Returns the bytes by which all changes so far grow the state, or 0 if this draft does not measure them. */
    long growthBytes() {
        return committedGrowth + pendingGrowth;
    }

    private void change(Bytes key, Optional<Bytes> value) {
        if (tracksGrowth) {
            pendingGrowth += SizeLimit.growth(key, get(key), value);
        }
        pendingChanges.put(key, value);
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        Optional<Bytes> drafted = pendingChanges.get(key);
        if (drafted == null) {
            drafted = committedChanges.get(key);
        }
        return drafted == null ? state.get(key) : drafted;
    }

    @Override
    public void put(Bytes key, Bytes value) {
        change(key, Optional.of(value));
    }

    @Override
    public boolean delete(Bytes key) {
        boolean existed = get(key).isPresent();
        change(key, Optional.empty());
        return existed;
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        return keys(prefix, from, limit).stream()
                .map(key -> new Entry(key, get(key).orElseThrow()))
                .toList();
    }

    /** Discards the changes of the current write. */
    void rollback() {
        pendingGrowth = 0;
        pendingChanges.clear();
    }

    /** Commits the current write to the buffer and returns its changes. */
    List<TreeEvent.Change> commit() {
        List<TreeEvent.Change> changes = new ArrayList<>(pendingChanges.size());
        pendingChanges.forEach((key, value) -> changes.add(new TreeEvent.Change(key, value)));
        committedChanges.putAll(pendingChanges);
        committedGrowth += pendingGrowth;
        pendingGrowth = 0;
        pendingChanges.clear();
        return changes;
    }

    /** Returns the first {@code limit} keys that start with {@code prefix} and are not less than {@code from}. */
    List<Bytes> keys(Bytes prefix, Bytes from, int limit) {
        TreeMap<Bytes, Optional<Bytes>> drafted = new TreeMap<>();
        for (TreeMap<Bytes, Optional<Bytes>> layer : List.of(committedChanges, pendingChanges)) {
            for (Map.Entry<Bytes, Optional<Bytes>> entry :
                    layer.tailMap(from, true).entrySet()) {
                if (!entry.getKey().startsWith(prefix)) {
                    break;
                }
                drafted.put(entry.getKey(), entry.getValue());
            }
        }
        TreeSet<Bytes> found = new TreeSet<>();
        drafted.forEach((key, value) -> value.ifPresent(present -> found.add(key)));
        Bytes next = from;
        int untouched = 0;
        while (untouched < limit) {
            int wanted = Math.min(SCAN_ENTRIES, limit - untouched);
            List<StateView.Entry> chunk = state.scan(prefix, next, wanted);
            CallWork.ofThisThread().addScanned(chunk.size());
            for (StateView.Entry entry : chunk) {
                if (!drafted.containsKey(entry.key())) {
                    found.add(entry.key());
                    untouched++;
                }
            }
            if (chunk.size() < wanted) {
                break;
            }
            next = keyPlusZeroByte(chunk.get(chunk.size() - 1).key());
        }
        return found.stream().limit(limit).toList();
    }

    /** Returns the smallest key that is greater than {@code key}. */
    static Bytes keyPlusZeroByte(Bytes key) {
        return key.concat(Bytes.wrap(new byte[1]));
    }

    void writeTo(State target) {
        committedChanges.forEach(
                (key, value) -> value.ifPresentOrElse(present -> target.put(key, present), () -> target.delete(key)));
    }
}
