package io.pbft.replica.driver;

import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.JournalEntry;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Supplier;

/** A journal whose writes complete only when the test syncs it. */
public final class FakeJournal implements Journal {
    private static final Comparator<JournalEntry> PLACE = Comparator.comparing(JournalEntry::kind)
            .thenComparingLong(JournalEntry::seq)
            .thenComparingLong(JournalEntry::view);

    final TreeMap<JournalEntry, JournalEntry> durable = new TreeMap<>(PLACE);
    final List<Long> truncations = new ArrayList<>();
    private final Deque<Append> waiting = new ArrayDeque<>();

    private record Append(Supplier<List<JournalEntry>> entries, Runnable onDurable) {}

    @Override
    public List<JournalEntry> load() {
        return List.copyOf(durable.values());
    }

    @Override
    public void append(Supplier<List<JournalEntry>> entries, Runnable onDurable) {
        waiting.add(new Append(entries, onDurable));
    }

    @Override
    public void appendWithoutSync(List<JournalEntry> entries) {
        waiting.add(new Append(() -> entries, () -> {}));
    }

    public int waiting() {
        return waiting.size();
    }

    /** Completes all pending writes, including those that their callbacks add. */
    void sync() {
        while (!waiting.isEmpty()) {
            syncOne();
        }
    }

    void syncOne() {
        Append append = waiting.remove();
        put(append.entries().get());
        append.onDurable().run();
    }

    void put(List<JournalEntry> entries) {
        entries.forEach(entry -> {
            durable.remove(entry);
            durable.put(entry, entry);
        });
    }

    @Override
    public void truncate(long seq) {
        truncations.add(seq);
    }

    @Override
    public void close() {}
}
