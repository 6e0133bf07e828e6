package io.pbft.replica.ledger;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.message.Batch;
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
    /** The approximate size of an index record. */
    private static final int RECORD_BYTES = 160;

    /** The leaves are already encoded, because the garbage collector would copy several objects for each of them. */
    private record Unwritten(LedgerFrontier before, LedgerEntry entry, Batch batch, Bytes leaves) {}

    private final LedgerDirectory directory;
    private final SupersededTails superseded;

    /** Used only on the driver's thread. The window bounds its size. */
    private List<Unwritten> unwritten = new ArrayList<>();

    /** The frontier after the last written entry. Used only on the store's thread. */
    private @Nullable LedgerFrontier written;

    private final AtomicLong writtenBytes = new AtomicLong();

    LedgerAppender(LedgerDirectory directory, SupersededTails superseded) {
        this.directory = directory;
        this.superseded = superseded;
    }

    void append(Effect.AppendLedger entry) {
        if (!unwritten.isEmpty() && unwritten.get(unwritten.size() - 1).before().size() >= entry.index()) {
            // The state was rolled back before any checkpoint covered these entries.
            unwritten.clear();
        }
        // The entry of a repair has no outcomes, so the repair takes their place.
        Bytes leaves = entry.repair().isEmpty() ? LedgerBody.encodeLeaves(entry.outcomes()) : entry.repair();
        unwritten.add(new Unwritten(entry.before(), entry.entry(), entry.batch(), leaves));
    }

    void flushBeforeNextCheckpoint(StateStore store) {
        if (!unwritten.isEmpty()) {
            List<Unwritten> entries = unwritten;
            unwritten = new ArrayList<>();
            store.writeBeforeNextCheckpoint(() -> write(entries));
        }
    }

    private void write(List<Unwritten> entries) {
        for (Unwritten next : entries) {
            if (!next.before().equals(written)) {
                superseded.retain(directory.inventory());
                directory.resume(next.before());
            }
            List<Bytes> body = LedgerBody.encode(next.batch(), next.leaves());
            int bodyBytes = directory.append(next.entry(), next.batch(), body);
            written = next.before().append(next.entry().leafHash());
            writtenBytes.addAndGet(RECORD_BYTES + bodyBytes);
        }
        directory.sync();
    }

    /** Returns the approximate number of bytes written so far. Thread-safe. */
    long writtenBytes() {
        return writtenBytes.get();
    }
}
