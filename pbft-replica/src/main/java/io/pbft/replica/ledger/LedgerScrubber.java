package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.LedgerHead;
import java.util.List;
import java.util.function.Consumer;

/**
 * Verifies the confirmed entries of the local copy again, and turns corrupt ones into gaps, which {@link LedgerCopier}
 * then fills. It reads on the calling thread, and must not run during a step of the copier. Not thread-safe.
 */
public final class LedgerScrubber {
    private final LedgerDirectory directory;
    private final LedgerReader reader;
    private final Consumer<LedgerException> onCorruption;
    private long next;

    public LedgerScrubber(LedgerDirectory directory, Consumer<LedgerException> onCorruption) {
        this.directory = directory;
        this.reader = new LedgerReader(directory.source());
        this.onCorruption = onCorruption;
    }

    void skipTo(long entry) {
        next = entry;
    }

    /** Verifies the next 8 MiB or so. Returns false at the end of a pass, and starts the next pass with the next call. */
    public boolean step() {
        Inventory known = directory.inventory();
        long start = Math.max(next, directory.pruned());
        for (EntryRanges.Range range : known.confirmed().ranges()) {
            if (start < range.to()) {
                verify(Math.max(start, range.from()), directory.trustedTree(known, range.to()));
                return true;
            }
        }
        next = 0;
        return false;
    }

    private void verify(long from, LedgerHead rangeEnd) {
        next = Math.min(rangeEnd.size(), LedgerLayout.segmentEnd(from));
        List<IndexRecord> group;
        try {
            group = LedgerReader.firstGroup(LedgerReader.await(reader.verifiedRecords(from, next, rangeEnd)));
        } catch (LedgerException e) {
            // Any hash may be the corrupt one, so the gap must end at a root that does not depend on them.
            next = HeadFrames.tree(directory.inventory().newestHead()).size();
            directory.discard(from, next);
            onCorruption.accept(e);
            return;
        }
        next = from + group.size();
        List<Bytes> bodies = LedgerReader.await(reader.storedBodies(group));
        for (int i = 0; i < group.size(); i++) {
            try {
                LedgerBody.decode(group.get(i), bodies.get(i));
            } catch (LedgerException e) {
                if (from + i >= directory.pruned()) {
                    directory.discard(from + i, next);
                    onCorruption.accept(e);
                }
                return;
            }
        }
    }
}
