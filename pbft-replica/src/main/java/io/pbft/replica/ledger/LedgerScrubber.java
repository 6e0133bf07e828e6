package io.pbft.replica.ledger;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.LedgerHead;
import java.util.List;
import java.util.function.Consumer;

/**
 * Verifies the local copy again, and turns corrupt or unreadable entries into gaps, which {@link LedgerCopier} then
 * fills. It reads on the calling thread, and must not run during a step of the copier. Not thread-safe.
 */
public final class LedgerScrubber {
    private final LedgerDirectory directory;
    private final LedgerReader reader;
    private final CertificateScrubber certificates;
    private final Consumer<RuntimeException> onCorruption;
    private long next;
    private boolean entriesChecked;
    private boolean certificatesChecked;

    public LedgerScrubber(LedgerDirectory directory, LedgerCopier copier, Consumer<RuntimeException> onCorruption) {
        this.directory = directory;
        this.reader = new LedgerReader(directory.source());
        this.certificates = new CertificateScrubber(directory, copier, onCorruption);
        this.onCorruption = onCorruption;
    }

    void skipTo(long entry) {
        next = entry;
        certificates.skipTo(entry);
    }

    /** Verifies the next 8 MiB or so, and a few signatures. Returns false once everything has been verified. */
    public boolean step() {
        if (directory.correctPruneMark()) {
            onCorruption.accept(new LedgerException(LedgerLayout.PRUNED, "the number of pruned entries is corrupt"));
        }
        entriesChecked |= !verifyNextEntries();
        certificatesChecked |= !certificates.step();
        return !entriesChecked || !certificatesChecked;
    }

    private boolean verifyNextEntries() {
        Inventory known = directory.inventory();
        for (EntryRanges.Range range : known.confirmed().ranges()) {
            if (next < range.to()) {
                verify(Math.max(next, range.from()), directory.trustedTree(known, range.to()));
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
        } catch (LedgerException | StorageFailure e) {
            // Any hash may be the corrupt one, so the gap must end at a root that does not depend on them.
            next = HeadFrames.tree(directory.inventory().newestHead()).size();
            directory.discard(from, next);
            onCorruption.accept(e);
            return;
        }
        if (from < directory.pruned()) {
            return;
        }
        next = from + group.size();
        int intact = 0;
        try {
            for (Bytes body : LedgerReader.await(reader.storedBodies(group))) {
                LedgerBody.decode(group.get(intact), body);
                intact++;
            }
        } catch (LedgerException | StorageFailure e) {
            if (from + intact >= directory.pruned()) {
                directory.discard(from + intact, next);
                onCorruption.accept(e);
            }
        }
    }
}
