package io.pbft.replica.ledger;

import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * An entry and the place of its body. The place differs between copies, because gaps are filled out of order.
 *
 * @param index the position of the entry in the ledger, starting at 0
 * @param length the stored size of the body
 * @param referencedBlocks 0 for a plain body. For a {@link CompactBody}, it bounds the memory that a reader needs
 */
public record IndexRecord(long index, LedgerEntry entry, long offset, int length, int referencedBlocks) {
    static final int BLOCK_BYTES = 32 << 10;

    /** The blocks are stored above these bits, so earlier releases report a compact body as missing and not as forged. */
    private static final int OFFSET_BITS = 40;

    /** A limit that keeps arithmetic on untrusted offsets from overflowing. */
    private static final long OFFSET_MAX = 1L << 48;

    static IndexRecord read(long index, WireReader in) {
        LedgerEntry entry = LedgerEntry.read(in);
        long offset = in.i64("body offset");
        if (offset > OFFSET_MAX) {
            throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "body offset", "at most " + OFFSET_MAX, offset);
        }
        int length = in.u32("body length", LedgerBody.bytesMax(entry));
        return new IndexRecord(index, entry, offset % (1L << OFFSET_BITS), length, (int) (offset >> OFFSET_BITS));
    }

    boolean isCompact() {
        return referencedBlocks > 0;
    }

    int expandedBytesMax() {
        return length + referencedBlocks * BLOCK_BYTES;
    }

    void put(WireWriter out) {
        entry.put(out);
        out.i64(((long) referencedBlocks << OFFSET_BITS) + offset);
        out.u32(length);
    }

    public LedgerException invalidBody(String problem) {
        return new LedgerException(LedgerLayout.bodiesFile(index), offset, index, entry.seq(), problem);
    }
}
