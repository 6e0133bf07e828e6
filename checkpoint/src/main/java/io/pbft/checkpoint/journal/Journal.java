package io.pbft.checkpoint.journal;

import java.util.List;
import java.util.function.Supplier;

/**
 * The write-ahead log, which persists a replica's votes so that it cannot contradict them after a restart. Entries
 * become durable in append order, and all waiting entries share one fsync.
 *
 * <p>Only one thread may call it. A write failure is permanent: the journal reports it to its owner, no later entry is
 * reported as durable, and the replica halts.
 */
public interface Journal extends AutoCloseable {
    /** Returns all durable entries in ascending (kind, seq, view) order. Call it once, before the first append. */
    List<JournalEntry> load();

    /**
     * Appends entries atomically.
     *
     * @param entries creates the entries. The journal calls each supplier once, in append order, possibly later and on
     *     its own thread, so that signing overlaps with the replica's other work
     * @param onDurable runs once these and all earlier entries are durable, in append order, on the thread that the
     *     journal's owner chose
     */
    void append(Supplier<List<JournalEntry>> entries, Runnable onDurable);

    /**
     * Appends entries that may be lost in a crash, such as votes that a reservation covers. They trigger no
     * write, and become durable no later than the entries of the next {@link #append}.
     */
    void appendWithoutSync(List<JournalEntry> entries);

    /**
     * Discards the entries that a stable checkpoint supersedes: the entries of batches and their outcomes up to
     * {@code seq}, and CHECKPOINT entries below it. The truncation becomes durable with a later append. Losing it in a
     * crash is harmless.
     */
    void truncate(long seq);

    @Override
    void close();
}
