package io.pbft.replica.ledger;

import io.pbft.crypto.Digest;
import io.pbft.protocol.ledger.LedgerEntry;
import java.util.regex.Pattern;

/**
 * The names of a ledger's files, and the positions in its index. Entries are grouped into segments, and each segment
 * has one index file, one file of bodies and one file of heads.
 */
public final class LedgerLayout {
    public static final int SEGMENT_ENTRIES = 4_096;

    public static final String HEAD = "head";
    public static final String GENESIS = "genesis.json";
    public static final String PRUNED = "pruned";

    /** The configuration up to which the copier has verified and stored the transition proofs. */
    public static final String NEWEST_ERA = "newest-era.json";

    static final String RANGES = "ranges";

    /** The size of an index record without its hashes: the entry, and the offset and length of its body. */
    static final int RECORD_BYTES = LedgerEntry.BYTES + Long.BYTES + Integer.BYTES;

    private static final int FILES_PER_DIRECTORY = 1_000;

    private static final Pattern FILE_NAME =
            Pattern.compile("head|ranges|pruned|genesis\\.json|(index|bodies|heads|eras)/[0-9]{1,16}/[0-9]{1,19}");

    private LedgerLayout() {}

    /** Returns whether readers may request this name. A server must check it before it opens the file. */
    public static boolean isFileName(String name) {
        return FILE_NAME.matcher(name).matches();
    }

    public static long segmentOf(long entry) {
        return entry / SEGMENT_ENTRIES;
    }

    /** Returns the first entry of the segment that follows the one of {@code entry}. */
    public static long segmentEnd(long entry) {
        return (segmentOf(entry) + 1) * SEGMENT_ENTRIES;
    }

    static String indexFile(long entry) {
        return numbered("index", segmentOf(entry));
    }

    public static String bodiesFile(long entry) {
        return numbered("bodies", segmentOf(entry));
    }

    public static String headsFile(long entry) {
        return numbered("heads", segmentOf(entry));
    }

    public static String eraFile(long era) {
        return numbered("eras", era);
    }

    private static String numbered(String kind, long number) {
        return kind + "/" + number / FILES_PER_DIRECTORY + "/" + number;
    }

    /** Returns the offset of an entry's record in its index file. A tree of n leaves has 2n - bitCount(n) hashes. */
    public static long recordOffset(long entry) {
        long before = entry % SEGMENT_ENTRIES;
        return before * RECORD_BYTES + (2 * before - Long.bitCount(before)) * Digest.SIZE;
    }

    /** Returns the offset of a subtree's hash in the index file of the subtree's last entry. */
    static long hashOffset(Subtree subtree) {
        return recordOffset(subtree.end() - 1) + RECORD_BYTES + (long) subtree.level() * Digest.SIZE;
    }

    /** Returns the size of an entry's record, including the hashes of the subtrees that the entry completes. */
    static int recordBytes(long entry) {
        return RECORD_BYTES + (1 + Long.numberOfTrailingZeros(entry + 1)) * Digest.SIZE;
    }
}
