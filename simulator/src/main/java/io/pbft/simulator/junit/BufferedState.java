package io.pbft.simulator.junit;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.host.limits.WriteLimits;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Buffers writes on top of a base state, which it never modifies. Not thread-safe. */
final class BufferedState implements State {
    private final StateView base;
    private final SortedMap<Bytes, Optional<Bytes>> changes = new TreeMap<>();
    private final List<Entry> events = new ArrayList<>();

    BufferedState(StateView base) {
        this.base = base;
    }

    /** Returns the current value of every changed key, or empty for a deleted key. */
    SortedMap<Bytes, Optional<Bytes>> changes() {
        return new TreeMap<>(changes);
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        Optional<Bytes> changed = changes.get(key);
        return changed == null ? base.get(key) : changed;
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        // Each change can hide at most one entry of the base state.
        int enough = (int) Math.min(Integer.MAX_VALUE, (long) limit + (limit == 0 ? 0 : changes.size()));
        TreeMap<Bytes, Bytes> found = new TreeMap<>();
        for (Entry entry : base.scan(prefix, from, enough)) {
            found.put(entry.key(), entry.value());
        }
        changes.forEach((key, value) -> {
            if (value.isEmpty()) {
                found.remove(key);
            } else if (key.startsWith(prefix) && key.compareTo(from) >= 0) {
                found.put(key, value.get());
            }
        });
        List<Entry> entries = new ArrayList<>();
        found.forEach((key, value) -> entries.add(new Entry(key, value)));
        return List.copyOf(entries.subList(0, Math.min(limit, entries.size())));
    }

    @Override
    public void put(Bytes key, Bytes value) {
        WriteLimits.requireKey(key);
        WriteLimits.requireValue(value);
        changes.put(key, Optional.of(value));
    }

    @Override
    public boolean delete(Bytes key) {
        WriteLimits.requireKey(key);
        boolean exists = get(key).isPresent();
        if (exists) {
            changes.put(key, Optional.empty());
        }
        return exists;
    }

    @Override
    public void emit(Bytes key, Bytes body) {
        WriteLimits.requireEvent(key, body);
        events.add(new Entry(key, body));
    }

    /** Returns the key and body of each emitted event, in order. */
    List<Entry> events() {
        return List.copyOf(events);
    }
}
