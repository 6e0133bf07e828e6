package io.pbft.replica.core.execution;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.replica.core.replicated.EventLog;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Records which recent batches have events under each subscribed prefix. A new batch therefore concerns only the
 * subscribers of its keys, and a search skips all other batches. The index may name a batch without a match, but it never
 * omits one with a match. NOT thread-safe.
 *
 * @param <S> the type of a subscriber
 */
final class PrefixIndex<S extends Comparable<S>> {
    /** Only this much of a prefix is indexed, which bounds the work per event however many prefixes are nested. */
    private static final int PREFIX_BYTES_MAX = 128;

    private static final int BATCHES_PER_PREFIX_MAX = 64;

    /** A subscribed prefix. */
    final class Entry {
        /** The subscribers that wait for the next event. */
        final Set<S> waiting = new TreeSet<>();

        private final Bytes prefix;
        private int subscriberCount;

        /** The sequence numbers of all batches after {@link #completeAfterSeq} that have an event under the prefix. */
        private final ArrayDeque<Long> matchingSeqs = new ArrayDeque<>();

        private long completeAfterSeq = indexedUpToSeq;

        private Entry(Bytes prefix) {
            this.prefix = prefix;
        }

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
            if (seq.equals(matchingSeqs.peekLast())) {
                return;
            }
            if (matchingSeqs.size() == BATCHES_PER_PREFIX_MAX) {
                completeAfterSeq = matchingSeqs.remove();
            }
            matchingSeqs.add(seq);
            affected.addAll(waiting);
        }

        /** Undoes one call of {@link #acquire}. */
        void release() {
            subscriberCount--;
            if (subscriberCount == 0) {
                entries.remove(prefix);
            }
        }
    }

    private final TreeMap<Bytes, Entry> entries = new TreeMap<>();
    private long indexedUpToSeq;

    Entry acquire(Bytes prefix) {
        Entry entry = entries.computeIfAbsent(truncate(prefix), Entry::new);
        entry.subscriberCount++;
        return entry;
    }

    private static Bytes truncate(Bytes key) {
        return key.size() > PREFIX_BYTES_MAX ? key.slice(0, PREFIX_BYTES_MAX) : key;
    }

    /** Discards all recorded batches, and returns all waiting subscribers. The index continues after {@code seq}. */
    Set<S> restartAfter(long seq) {
        Set<S> affected = new TreeSet<>();
        indexedUpToSeq = seq;
        for (Entry entry : entries.values()) {
            entry.matchingSeqs.clear();
            entry.completeAfterSeq = seq;
            affected.addAll(entry.waiting);
        }
        return affected;
    }

    /** Records the new batches of a log that ends at {@code seq}, and returns the waiting subscribers that they concern. */
    Set<S> advanceTo(long seq, EventLog log) {
        Set<S> affected = new TreeSet<>();
        while (!entries.isEmpty()) {
            List<Emitted> batch = log.firstBatchFrom(indexedUpToSeq + 1);
            if (batch.isEmpty()) {
                break;
            }
            // All entries share this boxed value.
            Long batchSeq = batch.get(0).place().seq();
            batch.forEach(event -> recordKey(truncate(event.key()), batchSeq, affected));
            indexedUpToSeq = batchSeq;
        }
        indexedUpToSeq = seq;
        return affected;
    }

    /** Visits the prefixes of the key, longest first. Any further one is also a prefix of the entry that was just found. */
    private void recordKey(Bytes key, Long seq, Set<S> affected) {
        int length = key.size();
        while (length >= 0) {
            Map.Entry<Bytes, Entry> floor = entries.floorEntry(key.view(0, length));
            if (floor == null) {
                return;
            }
            length = floor.getKey().asReadOnlyBuffer().mismatch(key.asReadOnlyBuffer());
            if (length < 0 || length == floor.getKey().size()) {
                floor.getValue().record(seq, affected);
                length = floor.getKey().size() - 1;
            }
        }
    }
}
