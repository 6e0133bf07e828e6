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
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The application's keyspace as operations see it: in-memory writes layered over the durable state. Reads check memory
 * first, from the newest {@link WriteSet} to the oldest. A set stays in memory until its checkpoint is durable.
 *
 * <pre>
 * put -> [ checkpoint 20, in flight | checkpoint 30, in flight | later writes ] over the durable state at 10
 * </pre>
 *
 * <p>A deleted key stays in the durable index until its checkpoint is durable. A scan that passes a run of deleted keys
 * records it in {@link EmptyRanges}, and later scans skip it. The cost of passing a deleted key is therefore part of the
 * cost of deleting it, however many scans follow.
 *
 * <p>Not thread-safe.
 */
final class Overlay implements State {
    /** The last durable checkpoint. */
    interface Durable {
        Optional<Bytes> get(Bytes place);

        /**
         * Passes the entries with a prefix to the sink in key order, from {@code first} until it returns false. A value is
         * read only if the sink requests it during its call.
         */
        void scan(Bytes prefix, Bytes first, BiPredicate<Bytes, Supplier<Bytes>> sink);
    }

    /** A shorter run of deleted keys is cheaper to pass again than to record. */
    private static final int RUN_MIN = 4;

    /**
     * The record of one write.
     *
     * @param replaced the change that the write replaced in the open set, or null if the write added its key
     * @param deletion the write itself, if it was a deletion
     */
    private record Undo(
            int hash, @Nullable Change replaced, @Nullable Change deletion) {}

    private final Durable durable;
    private final KeyHash hashes = new KeyHash();
    private final EmptyRanges empty = new EmptyRanges();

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
            Change deletion = marked.get(i).deletion();
            if (deletion != null) {
                empty.exclude(deletion.bareKey());
            }
        }
        marked.clear();
        limitRanges();
    }

    /**
     * Discards the ranges once they outnumber the pending writes by two to one. Finding them again then costs less than the
     * writes that created them.
     */
    private void limitRanges() {
        if (empty.size()
                > 2L * sets.stream().mapToInt(set -> set.changes().size()).sum()) {
            empty.clear();
        }
    }

    int emptyRanges() {
        return empty.size();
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
        limitRanges();
    }

    /** Discards all pending changes because the underlying state was replaced. */
    void clear() {
        sets.clear();
        empty.clear();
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
        empty.exclude(key);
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
        Change change = new Change(StateTree.APPLICATION, key, value);
        marked.add(new Undo(hash, open.put(hash, key, change), value == null ? change : null));
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        Merge merge = new Merge(prefix, limit);
        Bytes next = from.compareTo(prefix) > 0 ? from : prefix;
        while (next != null && limit > 0) {
            next = merge.readFrom(next);
        }
        merge.endRun();
        return merge.found;
    }

    /** Merges pending and durable entries in key order. A pending entry overrides a durable one. */
    private final class Merge implements BiPredicate<Bytes, Supplier<Bytes>> {
        private final Bytes prefix;
        private final int limit;
        private final List<Entry> found = new ArrayList<>();

        /** The next key of each set, and its remaining keys. Each key is the next one of at most one set. */
        private final TreeMap<Bytes, Iterator<Bytes>> written = new TreeMap<>();

        /** The end of the empty range that the merge has reached, if any. */
        private @Nullable Bytes skipTo;

        // The deleted keys that the merge has visited since the last entry.
        private Bytes runFirst = Bytes.EMPTY;
        private Bytes runLast = Bytes.EMPTY;
        private int runLength;

        Merge(Bytes prefix, int limit) {
            this.prefix = prefix;
            this.limit = limit;
        }

        /** Reads up to the next empty range and returns its end, or returns null if the scan is complete. */
        @Nullable
        Bytes readFrom(Bytes first) {
            skipTo = null;
            written.clear();
            sets.forEach(set -> advance(set.keysFrom(first)));
            durable.scan(
                    StateTree.key(StateTree.APPLICATION, prefix), StateTree.key(StateTree.APPLICATION, first), this);
            writtenBefore(null);
            return skipTo;
        }

        private void advance(Iterator<Bytes> keys) {
            while (keys.hasNext()) {
                Bytes key = keys.next();
                if (!key.startsWith(prefix) || written.putIfAbsent(key, keys) == null) {
                    return;
                }
            }
        }

        private boolean continues() {
            return skipTo == null && found.size() < limit;
        }

        @Override
        public boolean test(Bytes place, Supplier<Bytes> value) {
            Bytes key = StateTree.bare(place);
            writtenBefore(key);
            if (continues() && !written.containsKey(key)) {
                add(key, value.get());
            }
            return continues();
        }

        /** Visits the pending changes before {@code end}, or all remaining ones if it is null. */
        private void writtenBefore(@Nullable Bytes end) {
            while (!written.isEmpty()
                    && continues()
                    && (end == null || written.firstKey().compareTo(end) < 0)) {
                Map.Entry<Bytes, Iterator<Bytes>> next = written.pollFirstEntry();
                Bytes key = next.getKey();
                Bytes value = Objects.requireNonNull(pending(key)).value();
                if (value != null) {
                    add(key, value);
                } else {
                    runFirst = runLength++ == 0 ? key : runFirst;
                    runLast = key;
                    skipTo = empty.end(key);
                }
                advance(next.getValue());
            }
        }

        private void add(Bytes key, Bytes value) {
            endRun();
            found.add(new Entry(key, value));
        }

        void endRun() {
            if (runLength >= RUN_MIN) {
                empty.add(runFirst, runLast);
            }
            runLength = 0;
        }
    }
}
