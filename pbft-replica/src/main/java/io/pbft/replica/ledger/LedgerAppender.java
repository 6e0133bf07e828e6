package io.pbft.replica.ledger;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.replica.core.Effect;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Writes the entries that a voter executes. They wait in memory until the next checkpoint, because a replica that
 * crashes before then executes them again. The thread that writes checkpoints then writes and syncs them first (rule:
 * ledger before checkpoint), so the core's thread does no I/O for the ledger.
 */
final class LedgerAppender {
    /** The approximate size of an index record, and of an outcome in a body. */
    private static final int RECORD_BYTES = 160;

    private static final int OUTCOME_BYTES = 85;

    private final LedgerDirectory directory;
    private final SupersededTails superseded;

    /** Used only on the driver's thread. The window bounds its size. */
    private List<Effect.AppendLedger> unwritten = new ArrayList<>();

    /** The frontier after the last written entry. Used only on the store's thread. */
    private @Nullable LedgerFrontier written;

    private final AtomicLong writtenBytes = new AtomicLong();

    LedgerAppender(LedgerDirectory directory, SupersededTails superseded) {
        this.directory = directory;
        this.superseded = superseded;
    }

    void append(Effect.AppendLedger entry) {
        if (!unwritten.isEmpty() && unwritten.get(unwritten.size() - 1).index() >= entry.index()) {
            // The state was rolled back before any checkpoint covered these entries.
            unwritten.clear();
        }
        unwritten.add(entry);
    }

    void flushBeforeNextCheckpoint(StateStore store) {
        if (!unwritten.isEmpty()) {
            List<Effect.AppendLedger> entries = unwritten;
            unwritten = new ArrayList<>();
            store.writeBeforeNextCheckpoint(() -> write(entries));
        }
    }

    private void write(List<Effect.AppendLedger> entries) {
        for (Effect.AppendLedger next : entries) {
            if (!next.before().equals(written)) {
                superseded.retain(directory.inventory());
                directory.resume(next.before());
            }
            directory.append(next.entry(), new LedgerBody(next.batch(), next.outcomes()));
            written = next.before().append(next.entry().leafHash());
            writtenBytes.addAndGet(RECORD_BYTES
                    + (long) OUTCOME_BYTES * next.outcomes().size()
                    + next.batch().requests().stream()
                            .mapToLong(Codec::encodedSize)
                            .sum());
        }
        directory.sync();
    }

    /** Returns the approximate number of bytes written so far. Thread-safe. */
    long writtenBytes() {
        return writtenBytes.get();
    }
}
