package io.pbft.replica.outcome;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Retains the values that unconfirmed batches have overwritten, so that stale reads can see the last confirmed state (rule:
 * stale reads of confirmed state). Not thread-safe.
 */
public final class ConfirmedState {
    private static final int ENTRY_OVERHEAD_BYTES = 128;

    /** The state after {@code seq}. It is valid until the next batch starts. */
    public record View(long seq, long timeMillis, StateView state) {}

    /** The agreed time and the values before a batch. */
    private record Undo(long timeMillis, Map<Bytes, Optional<Bytes>> values) {}

    private final StateStore store;

    /** The outcome budget does not bound the old values, because a short deletion can remove a large value. */
    private final long bytesMax;

    /** Consecutive batches up to the last one. */
    private final TreeMap<Long, Undo> batches = new TreeMap<>();

    private long bytes;
    private long timeMillis;

    /** The oldest value of each key in {@link #batches}. It is empty until a read needs it. */
    private final TreeMap<Bytes, Optional<Bytes>> merged = new TreeMap<>();

    public ConfirmedState(StateStore store, long bytesMax) {
        this.bytesMax = bytesMax;
        this.store = store;
        onStateLoaded();
    }

    public void onStateLoaded() {
        discardBefore(Long.MAX_VALUE);
        timeMillis = store.systemEntry(SystemEntry.AGREED_TIME.key())
                .map(value -> value.getLong(0))
                .orElse(0L);
    }

    public void onBatchStarted(long seq, long batchMillis, boolean needsConfirmation, long firstHeldSeq) {
        discardBefore(needsConfirmation ? firstHeldSeq : Long.MAX_VALUE);
        if (needsConfirmation) {
            batches.put(seq, new Undo(timeMillis, new HashMap<>()));
            merged.clear();
        }
        timeMillis = batchMillis;
    }

    public void beforeWrite(Bytes key) {
        if (!batches.isEmpty()) {
            batches.lastEntry().getValue().values().computeIfAbsent(key, first -> {
                Optional<Bytes> old = store.state().get(key);
                bytes += sizeOf(key, old);
                return old;
            });
            discardBefore(0);
        }
    }

    /** Also discards the oldest batches beyond the limit. */
    private void discardBefore(long seq) {
        while (!batches.isEmpty() && (batches.firstKey() < seq || bytes > bytesMax)) {
            batches.pollFirstEntry().getValue().values().forEach((key, old) -> bytes -= sizeOf(key, old));
            merged.clear();
        }
    }

    private static long sizeOf(Bytes key, Optional<Bytes> value) {
        return (long) ENTRY_OVERHEAD_BYTES
                + key.size()
                + value.orElse(Bytes.EMPTY).size();
    }

    /** Returns the state before the first held batch, unless there is no such batch or its old values were discarded. */
    public Optional<View> before(long firstHeldSeq) {
        Undo first = batches.get(firstHeldSeq);
        if (first == null) {
            return Optional.empty();
        }
        discardBefore(firstHeldSeq);
        if (merged.isEmpty()) {
            batches.descendingMap().values().forEach(batch -> merged.putAll(batch.values()));
        }
        return Optional.of(new View(firstHeldSeq - 1, first.timeMillis(), new Overlay(store.state(), merged)));
    }

    private record Overlay(StateView current, TreeMap<Bytes, Optional<Bytes>> old) implements StateView {
        @Override
        public Optional<Bytes> get(Bytes key) {
            Optional<Bytes> value = old.get(key);
            return value == null ? current.get(key) : value;
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            List<Entry> found = new ArrayList<>();
            Bytes start = from.compareTo(prefix) > 0 ? from : prefix;
            while (start != null && found.size() < limit) {
                // The additional entry starts the next page.
                int count = Math.min(limit - found.size(), Integer.MAX_VALUE - 1);
                List<Entry> page = current.scan(prefix, start, count + 1);
                Bytes end = page.size() > count ? page.get(count).key() : null;
                Stream<Entry> restored = (end == null ? old.tailMap(start) : old.subMap(start, end))
                        .entrySet().stream()
                                .takeWhile(entry -> entry.getKey().startsWith(prefix))
                                .filter(entry -> entry.getValue().isPresent())
                                .map(entry -> new Entry(
                                        entry.getKey(), entry.getValue().orElseThrow()))
                                .limit(count);
                Stream.concat(restored, page.stream().limit(count).filter(entry -> !old.containsKey(entry.key())))
                        .sorted(Comparator.comparing(Entry::key))
                        .limit(count)
                        .forEach(found::add);
                start = end;
            }
            return found;
        }
    }
}
