package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.StateLimits;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The application's keyspace as operations see it: in-memory writes layered over the durable state. Reads check memory
 * first. A change stays in memory until its checkpoint is durable or it is overwritten.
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

    /** A value that is not durable yet, and the checkpoint that will persist it. Empty means deleted. */
    private record Pending(Optional<Bytes> value, long checkpoint) {}

    /** The new value of a key, or empty for a deletion. */
    record Change(Bytes place, Optional<Bytes> value) {}

    /** The changes since the previous checkpoint, in no particular order. */
    record Taken(long checkpoint, List<Change> changes) {}

    /** The pending value of a key before a write, or null if it had none. */
    private record Before(Bytes place, @Nullable Pending pending) {}

    private final Durable durable;

    /** Unordered, because every operation does lookups and few operations scan. */
    private final HashMap<Bytes, Pending> pending = new HashMap<>();

    /** The pending keys in sorted order, maintained only while scans occur; see {@link #order}. */
    private @Nullable TreeSet<Bytes> ordered;

    /** Whether there was a scan since the last checkpoint. */
    private boolean scanned;

    /** The keys written since the last checkpoint, without duplicates. */
    private List<Bytes> changed = new ArrayList<>();

    /** The undo records since the last mark. */
    private List<Before> marked = new ArrayList<>();

    /** The number of changed keys at the last mark. */
    private int changedBefore;

    /** The number of checkpoints taken. */
    private long checkpoint;

    Overlay(Durable durable) {
        this.durable = durable;
    }

    /** See {@link io.pbft.checkpoint.store.StateStore#mark}. */
    void mark() {
        marked.clear();
        changedBefore = changed.size();
    }

    /** See {@link io.pbft.checkpoint.store.StateStore#undo}. */
    void undo() {
        for (int i = marked.size() - 1; i >= 0; i--) {
            Before before = marked.get(i);
            if (before.pending() == null) {
                forget(before.place());
            } else {
                pending.put(before.place(), before.pending());
            }
        }
        marked.clear();
        changed.subList(changedBefore, changed.size()).clear();
    }

    private void forget(Bytes place) {
        pending.remove(place);
        if (ordered != null) {
            ordered.remove(place);
        }
    }

    Taken take() {
        List<Change> changes = new ArrayList<>(changed.size());
        for (Bytes place : changed) {
            changes.add(
                    new Change(place, Objects.requireNonNull(pending.get(place)).value()));
        }
        Taken taken = new Taken(checkpoint, changes);
        beginNext();
        if (!scanned) {
            ordered = null;
        }
        scanned = false;
        return taken;
    }

    private void beginNext() {
        checkpoint++;
        changed = new ArrayList<>();
        marked = new ArrayList<>();
        changedBefore = 0;
    }

    /** Drops the changes of a checkpoint that has become durable, except for keys that were overwritten since. */
    void settle(Taken taken) {
        for (Change change : taken.changes()) {
            Pending written = pending.get(change.place());
            if (written != null && written.checkpoint() == taken.checkpoint()) {
                forget(change.place());
            }
        }
    }

    /** Discards all pending changes because the underlying state was replaced. */
    void clear() {
        pending.clear();
        ordered = null;
        beginNext();
    }

    @Override
    public Optional<Bytes> get(Bytes key) {
        StateLimits.requireKey(key);
        Bytes place = StateTree.key(StateTree.APPLICATION, key);
        Pending written = pending.get(place);
        return written != null ? written.value() : durable.get(place);
    }

    @Override
    public void put(Bytes key, Bytes value) {
        StateLimits.requireKey(key);
        StateLimits.requireValue(value);
        // Compact the value, so that it does not keep its batch in memory until the checkpoint is durable.
        change(StateTree.key(StateTree.APPLICATION, key), Optional.of(value.compact()));
    }

    @Override
    public boolean delete(Bytes key) {
        boolean found = get(key).isPresent();
        if (found) {
            change(StateTree.key(StateTree.APPLICATION, key), Optional.empty());
        }
        return found;
    }

    private void change(Bytes place, Optional<Bytes> value) {
        Pending before = pending.put(place, new Pending(value, checkpoint));
        marked.add(new Before(place, before));
        if (before == null || before.checkpoint() != checkpoint) {
            changed.add(place);
        }
        if (before == null && ordered != null) {
            ordered.add(place);
        }
    }

    /** Returns the sorted pending keys. The index is dropped after a checkpoint interval without scans. */
    private TreeSet<Bytes> order() {
        scanned = true;
        TreeSet<Bytes> places = ordered;
        if (places == null) {
            places = new TreeSet<>(pending.keySet());
            ordered = places;
        }
        return places;
    }

    @Override
    public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
        Bytes first = StateTree.key(StateTree.APPLICATION, from.compareTo(prefix) > 0 ? from : prefix);
        Merge merge = new Merge(StateTree.key(StateTree.APPLICATION, prefix), first, limit);
        if (limit > 0) {
            durable.scan(merge.prefix, first, merge);
            merge.writtenBefore(null);
        }
        return merge.found;
    }

    /** Merges pending and durable entries in key order. A pending entry overrides a durable one. */
    private final class Merge implements BiPredicate<Bytes, Bytes> {
        private final Bytes prefix;
        private final int limit;
        private final List<Entry> found = new ArrayList<>();
        private final Iterator<Bytes> written;
        private @Nullable Bytes next;

        Merge(Bytes prefix, Bytes first, int limit) {
            this.prefix = prefix;
            this.limit = limit;
            this.written = order().tailSet(first, true).iterator();
            this.next = written.hasNext() ? written.next() : null;
        }

        @Override
        public boolean test(Bytes key, Bytes value) {
            writtenBefore(key);
            if (next != null && next.equals(key)) {
                return found.size() < limit;
            }
            add(key, value);
            return found.size() < limit;
        }

        /** Adds the pending entries before {@code end}, or all remaining ones with the prefix if it is null. */
        void writtenBefore(@Nullable Bytes end) {
            while (next != null
                    && found.size() < limit
                    && next.startsWith(prefix)
                    && (end == null || next.compareTo(end) < 0)) {
                Bytes key = next;
                Objects.requireNonNull(pending.get(key)).value().ifPresent(value -> add(key, value));
                next = written.hasNext() ? written.next() : null;
            }
        }

        private void add(Bytes key, Bytes value) {
            if (found.size() < limit) {
                found.add(new Entry(StateTree.bare(key), value));
            }
        }
    }
}
