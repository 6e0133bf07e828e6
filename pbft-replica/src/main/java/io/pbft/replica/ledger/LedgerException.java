package io.pbft.replica.ledger;

/** Reports that a copy of the ledger is incomplete or differs from the certified history. */
public final class LedgerException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** The place and the description of a fault. A number is -1 if it is unknown or does not apply. */
    public record Problem(String file, long offset, long entry, long seq, String description) {
        /** Returns this problem as one that also affects the entries up to {@code last}. */
        Problem repeatedUntil(long last) {
            return last == entry
                    ? this
                    : new Problem(
                            file,
                            offset,
                            entry,
                            seq,
                            description + "; the bodies up to entry " + last + " are invalid too");
        }

        @Override
        public String toString() {
            return (entry < 0 ? "" : "entry " + entry + ", ") + (seq < 0 ? "" : "sequence number " + seq + ", ")
                    + "file " + file + ", offset " + offset + ": " + description;
        }
    }

    private final transient Problem problem;

    LedgerException(String file, long offset, long entry, long seq, String description) {
        this(new Problem(file, offset, entry, seq, description));
    }

    LedgerException(String file, String description) {
        this(file, 0, -1, -1, description);
    }

    private LedgerException(Problem problem) {
        super(problem.toString());
        this.problem = problem;
    }

    static LedgerException inIndex(long entry, long seq, String description) {
        return new LedgerException(
                LedgerLayout.indexFile(entry), LedgerLayout.recordOffset(entry), entry, seq, description);
    }

    static LedgerException pruned(long from, long to) {
        return new LedgerException(
                LedgerLayout.bodiesFile(from),
                0,
                from,
                -1,
                "this copy has pruned the operations of " + new EntryRanges.Range(from, to));
    }

    public Problem problem() {
        return problem;
    }
}
