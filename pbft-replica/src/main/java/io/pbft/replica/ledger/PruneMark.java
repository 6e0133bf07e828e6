package io.pbft.replica.ledger;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.util.Optional;

/**
 * The contents of the file {@code pruned}. Readers of other copies use only its first eight bytes, which are all that
 * release 0.4.0 wrote.
 *
 * @param entries the number of leading entries without bodies, which covers whole segments
 * @param byOperator the number of those that an operator pruned. The copy lacks the others because its sources do
 */
public record PruneMark(long entries, long byOperator) {
    private static final int BYTES = 2 * Long.BYTES + Digest.SIZE;

    /** Returns empty if the file is corrupt or unreadable. */
    public static Optional<PruneMark> read(LedgerFiles files) {
        try {
            Bytes file = files.read(LedgerLayout.PRUNED, 0, BYTES);
            long entries = file.size() < Long.BYTES ? 0 : file.getLong(0);
            if (entries < 0 || entries % LedgerLayout.SEGMENT_ENTRIES != 0) {
                return Optional.empty();
            }
            PruneMark mark = new PruneMark(entries, file.size() == BYTES ? file.getLong(Long.BYTES) : entries);
            boolean intact = file.size() == Long.BYTES
                    ? fitsSegments(files, entries)
                    : file.isEmpty() || file.equals(mark.encode());
            return intact ? Optional.of(mark) : Optional.empty();
        } catch (StorageFailure e) {
            return Optional.empty();
        }
    }

    /** Checks a mark without a checksum. In a copy with a head, the last pruned segment has an index but no bodies. */
    private static boolean fitsSegments(LedgerFiles files, long entries) {
        return entries == 0
                || files.size(LedgerLayout.HEAD) == 0
                || (files.size(LedgerLayout.indexFile(entries - 1)) > 0
                        && files.size(LedgerLayout.bodiesFile(entries - 1)) == 0);
    }

    /** Derives the mark from the segments if the file is corrupt, so that the pruned bodies are not fetched again. */
    public static PruneMark readOrDerive(LedgerFiles files) {
        return read(files).orElseGet(() -> {
            long entries = endOfIndexOnlySegments(files, 0);
            return new PruneMark(entries, entries);
        });
    }

    /** Skips the segments from an entry on that look pruned, because they have a last index record but no bodies. */
    static long endOfIndexOnlySegments(LedgerFiles files, long from) {
        long next = from;
        while (files.size(LedgerLayout.bodiesFile(next)) == 0
                && files.size(LedgerLayout.indexFile(next))
                        > LedgerLayout.recordOffset(LedgerLayout.segmentEnd(next) - 1)) {
            next = LedgerLayout.segmentEnd(next);
        }
        return next;
    }

    /**
     * Returns how far a mark may advance towards {@code to}. It must stop at the first segment with bodies, because
     * readers ignore the bodies below the mark, and other operators may have relied on them when they pruned.
     */
    public static long limit(LedgerFiles files, long from, long to) {
        long next = from;
        while (LedgerLayout.segmentEnd(next) <= to && files.size(LedgerLayout.bodiesFile(next)) == 0) {
            next = LedgerLayout.segmentEnd(next);
        }
        return next;
    }

    public Bytes encode() {
        WireWriter out = new WireWriter();
        out.i64(entries);
        out.i64(byOperator);
        out.digest(out.digest());
        return out.toBytes();
    }
}
