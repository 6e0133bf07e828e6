package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.nodelog.Change;
import io.pbft.checkpoint.store.StateLimits;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The application's keyspace as operations see it: in-memory writes layered over the durable state. Reads check memory
 * first, from the newest {@link WriteSet} to the oldest. A set stays in memory until its checkpoint is durable.
 *
 * <pre>
 * put -> [ checkpoint 20, in flight | checkpoint 30, in flight | later writes ] over the durable state at 10
 * </pre>
 *
 * <p>Not thread-safe.
 */
final class Overlay implements State {
    /** The last durable checkpoint. */
    interface Durable {
        Optional<Bytes> get(Bytes place);

        /** Passes the entries with a prefix to the sink in key order, from {@code first} until it returns false. */
        void scan(Bytes prefix, Bytes first, BiPredicate<Bytes, Bytes> sink);
    }

    /** The change that a write replaced in the open set, or null if the write added its key. */
    private record Undo(int hash, @Nullable Change replaced) {}

    private final Durable durable;
    private final KeyHash hashes = new KeyHash();

    /** The writes since the last checkpoint. */
    private WriteSet open = new WriteSet();

    /** The sets that are not durable yet, oldest first. The last one is {@link #open}. */
    private final List<WriteSet> sets = new ArrayList<>(List.of(open));

    /** The undo records since the last mark. */
    private List<Undo> marked = new ArrayList<>();

    Overlay(Durable durable) {
        this.durable = durable;
    }

    /** See {@link io.pbft.checkpoint.store.StateStore#mark}. */
    void mark() {
        marked.clear();
    }

    /** See {@link io.pbft.checkpoint.store.StateStore#undo}. */
    void undo() {
        for (int i = marked.size() - 1; i >= 0; i--) {
            Change replaced = marked.get(i).replaced();
            if (replaced == null) {
                open.removeLast();
            } else {
                open.put(marked.get(i).hash(), replaced.bareKey(), replaced);
            }
        }
        marked.clear();
    }

    /** Ends the checkpoint interval and returns its writes, which no longer change. */
    WriteSet take() {
        WriteSet taken = open;
        beginNext();
        return taken;
    }

    private void beginNext() {
        open = new WriteSet();
        sets.add(open);
        marked = new ArrayList<>();
    }

    /** Drops the writes of a checkpoint that has become durable. */
    void settle(WriteSet taken) {
        sets.remove(taken);
    }

    /** Discards all pending changes because the underlying state was replaced. */
    void clear() {
        sets.clear();
        beginNext();
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        StateLimits.requireKey(key);
        Change change = pending(key);
        return change != null
                ? Optional.ofNullable(change.value())
                : durable.get(StateTree.key(StateTree.APPLICATION, key));
    }

    private @Nullable Change pending(Bytes key) {
        int hash = (int) hashes.of(key);
        Change change = null;
        for (int i = sets.size() - 1; i >= 0 && change == null; i--) {
            change = sets.get(i).get(hash, key);
        }
        return change;
    }

    @Override
    public void put(Bytes key, Bytes value) {
        StateLimits.requireKey(key);
        StateLimits.requireValue(value);
        change(key, value);
    }

    @Override
    public boolean delete(Bytes key) {
        boolean found = get(key).isPresent();
        if (found) {
            change(key, null);
        }
        return found;
    }

    private void change(Bytes key, @Nullable Bytes value) {
        int hash = (int) hashes.of(key);
        marked.add(new Undo(hash, open.put(hash, key, new Change(StateTree.APPLICATION, key, value))));
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        Bytes first = from.compareTo(prefix) > 0 ? from : prefix;
        Merge merge = new Merge(prefix, first, limit);
        if (limit > 0) {
            durable.scan(
                    StateTree.key(StateTree.APPLICATION, prefix), StateTree.key(StateTree.APPLICATION, first), merge);
            merge.writtenBefore(null);
        }
        return merge.found;
    }

    /** Merges pending and durable entries in key order. A pending entry overrides a durable one. */
    private final class Merge implements BiPredicate<Bytes, Bytes> {
        private final Bytes prefix;
        private final int limit;
        private final List<Entry> found = new ArrayList<>();

        /** The next key of each set, and its remaining keys. Each key is the next one of at most one set. */
        private final TreeMap<Bytes, Iterator<Bytes>> written = new TreeMap<>();

        Merge(Bytes prefix, Bytes first, int limit) {
            this.prefix = prefix;
            this.limit = limit;
            sets.forEach(set -> advance(set.keysFrom(first)));
        }

        private void advance(Iterator<Bytes> keys) {
            while (keys.hasNext()) {
                Bytes key = keys.next();
                if (!key.startsWith(prefix) || written.putIfAbsent(key, keys) == null) {
                    return;
                }
            }
        }

        @Override
        public boolean test(Bytes place, Bytes value) {
            Bytes key = StateTree.bare(place);
            writtenBefore(key);
            if (found.size() < limit && !written.containsKey(key)) {
                found.add(new Entry(key, value));
            }
            return found.size() < limit;
        }

        /** Adds the pending entries before {@code end}, or all remaining ones if it is null. */
        void writtenBefore(@Nullable Bytes end) {
            while (!written.isEmpty()
                    && found.size() < limit
                    && (end == null || written.firstKey().compareTo(end) < 0)) {
                Map.Entry<Bytes, Iterator<Bytes>> next = written.pollFirstEntry();
                Bytes value = Objects.requireNonNull(pending(next.getKey())).value();
                if (value != null) {
                    found.add(new Entry(next.getKey(), value));
                }
                advance(next.getValue());
            }
        }
    }
}
