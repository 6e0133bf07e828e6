package io.pbft.replica.ledger;

import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * An entry and the place of its body. The place differs between copies, because gaps are filled out of order.
 *
 * @param index the position of the entry in the ledger, starting at 0
 */
public record IndexRecord(long index, LedgerEntry entry, long offset, int length) {
    /** A limit that keeps arithmetic on untrusted offsets from overflowing. */
    private static final long OFFSET_MAX = 1L << 48;

    static IndexRecord read(long index, WireReader in) {
        LedgerEntry entry = LedgerEntry.read(in);
        long offset = in.i64("body offset");
        if (offset > OFFSET_MAX) {
            throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "body offset", "at most " + OFFSET_MAX, offset);
        }
        return new IndexRecord(index, entry, offset, in.u32("body length", LedgerBody.bytesMax(entry)));
    }

    void put(WireWriter out) {
        entry.put(out);
        out.i64(offset);
        out.u32(length);
    }

    public LedgerException invalidBody(String problem) {
        return new LedgerException(LedgerLayout.bodiesFile(index), offset, index, entry.seq(), problem);
    }
}
