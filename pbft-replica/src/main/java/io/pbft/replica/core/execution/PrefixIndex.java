package io.pbft.replica.core.execution;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.replicated.EventLog;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Records which recent batches have events under each subscribed prefix. A new batch therefore concerns only the
 * subscribers of its keys, and a search skips all other batches. The index may name a batch without a match, but it never
 * omits one with a match. NOT thread-safe.
 *
 * <p>The prefixes form a radix tree, so the work for an event is linear in its key, however the prefixes overlap.
 *
 * @param <S> the type of a subscriber
 */
final class PrefixIndex<S extends Comparable<S>> {
    private static final int BATCHES_PER_PREFIX_MAX = 64;

    /** A subscribed prefix, or a fork at which subscribed prefixes diverge. */
    final class Entry {
        /** The subscribers that wait for the next event. */
        final Set<S> waiting = new TreeSet<>();

        /** The bytes that this prefix adds to its parent's. */
        private Bytes label = Bytes.EMPTY;

        /** The longer prefixes, by the first byte of their label. */
        private final TreeMap<Byte, Entry> children = new TreeMap<>();

        private @Nullable Entry parent;
        private int subscriberCount;

        /** The sequence numbers of all batches after {@link #completeAfterSeq} that have an event under the prefix. */
        private final ArrayDeque<Long> matchingSeqs = new ArrayDeque<>();

        private long completeAfterSeq;

        /** Returns the first sequence number from {@code seq} onward whose batch may have a matching event. */
        long firstCandidateFrom(long seq) {
            if (seq <= completeAfterSeq) {
                return seq;
            }
            for (long matching : matchingSeqs) {
                if (matching >= seq) {
                    return matching;
                }
            }
            return Math.max(seq, indexedUpToSeq + 1);
        }

        private void record(Long seq, Set<S> affected) {
            if (subscriberCount == 0 || seq.equals(matchingSeqs.peekLast())) {
                return;
            }
            if (matchingSeqs.size() == BATCHES_PER_PREFIX_MAX) {
                completeAfterSeq = matchingSeqs.remove();
            }
            matchingSeqs.add(seq);
            affected.addAll(waiting);
        }

        private void restart() {
            matchingSeqs.clear();
            completeAfterSeq = indexedUpToSeq;
        }

        private Entry adopt(Entry child, Bytes childLabel) {
            child.parent = this;
            child.label = childLabel.compact();
            children.put(childLabel.get(0), child);
            return child;
        }

        /** Undoes one call of {@link #acquire}, and removes the entries that are neither subscribed nor a fork. */
        void release() {
            subscriberCount--;
            Entry entry = this;
            while (entry.parent != null && entry.subscriberCount == 0 && entry.children.size() < 2) {
                Entry above = entry.parent;
                above.children.remove(entry.label.get(0));
                for (Entry child : entry.children.values()) {
                    above.adopt(child, entry.label.concat(child.label));
                }
                entry = above;
            }
        }
    }

    private final Entry root = new Entry();
    private long indexedUpToSeq;

    Entry acquire(Bytes prefix) {
        Entry entry = root;
        for (Bytes rest = prefix; !rest.isEmpty(); rest = rest.view(entry.label.size(), rest.size())) {
            Entry child = entry.children.get(rest.get(0));
            if (child == null) {
                entry = entry.adopt(new Entry(), rest);
            } else if (rest.startsWith(child.label)) {
                entry = child;
            } else {
                int common = rest.asReadOnlyBuffer().mismatch(child.label.asReadOnlyBuffer());
                entry = entry.adopt(new Entry(), rest.view(0, common));
                entry.adopt(child, child.label.view(common, child.label.size()));
            }
        }
        if (entry.subscriberCount++ == 0) {
            entry.restart();
        }
        return entry;
    }

    /** Discards all recorded batches, and returns all waiting subscribers. The index continues after {@code seq}. */
    Set<S> restartAfter(long seq) {
        Set<S> affected = new TreeSet<>();
        indexedUpToSeq = seq;
        for (ArrayDeque<Entry> open = new ArrayDeque<>(List.of(root)); !open.isEmpty(); ) {
            Entry entry = open.remove();
            entry.restart();
            affected.addAll(entry.waiting);
            open.addAll(entry.children.values());
        }
        return affected;
    }

    /** Records the new batches of a log that ends at {@code seq}, and returns the waiting subscribers that they concern. */
    Set<S> advanceTo(long seq, EventLog log) {
        Set<S> affected = new TreeSet<>();
        while (root.subscriberCount > 0 || !root.children.isEmpty()) {
            List<Emitted> batch = log.firstBatchFrom(indexedUpToSeq + 1);
            if (batch.isEmpty()) {
                break;
            }
            // All entries share this boxed value.
            Long batchSeq = batch.get(0).place().seq();
            batch.forEach(event -> recordKey(event.key(), batchSeq, affected));
            if (batch.stream().anyMatch(event -> Input.Event.isGap(event.client(), event.key()))) {
                // A gap concerns all prefixes of its service, and is too rare to be worth a search for them.
                affected.addAll(restartAfter(batchSeq));
            }
            indexedUpToSeq = batchSeq;
        }
        indexedUpToSeq = seq;
        return affected;
    }

    private void recordKey(Bytes key, Long seq, Set<S> affected) {
        Bytes rest = key;
        Entry entry = root;
        while (entry != null && rest.startsWith(entry.label)) {
            entry.record(seq, affected);
            rest = rest.view(entry.label.size(), rest.size());
            entry = rest.isEmpty() ? null : entry.children.get(rest.get(0));
        }
    }
}
