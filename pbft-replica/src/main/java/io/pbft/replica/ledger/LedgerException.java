package io.pbft.replica.ledger;

/** Reports that a copy of the ledger is incomplete or differs from the certified history. */
public final class LedgerException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** The kind of a problem. Only {@link #ALTERED} is evidence against a copy, but each kind makes an audit fail. */
    public enum Cause {
        /** Data contradicts a signature or a certified hash, so it is forged or corrupt. */
        ALTERED,
        MISSING,
        PRUNED,
        /** The copy ends before a head that the auditor has. */
        OUTDATED,
        WRONG_GENESIS,
        /** The auditor's own head has no valid signatures in the copy's chain of eras. */
        WRONG_HEAD,
        UNREACHABLE
    }

    /** The place and the description of a fault. A number is -1 if it is unknown or does not apply. */
    public record Problem(Cause cause, String file, long offset, long entry, long seq, String description) {
        /** Returns this problem as one that also affects the entries up to {@code last}. */
        public Problem repeatedUntil(long last) {
            return last == entry
                    ? this
                    : new Problem(
                            cause,
                            file,
                            offset,
                            entry,
                            seq,
                            description + "; the bodies up to entry " + last + " are affected too");
        }

        @Override
        public String toString() {
            return file.isEmpty()
                    ? description
                    : (entry < 0 ? "" : "entry " + entry + ", ") + (seq < 0 ? "" : "sequence number " + seq + ", ")
                            + "file " + file + ", offset " + offset + ": " + description;
        }
    }

    private final transient Problem problem;

    public LedgerException(String file, long offset, long entry, long seq, String description) {
        this(new Problem(Cause.ALTERED, file, offset, entry, seq, description));
    }

    public LedgerException(String file, String description) {
        this(file, 0, -1, -1, description);
    }

    private LedgerException(Problem problem) {
        super(problem.toString());
        this.problem = problem;
    }

    public static LedgerException inIndex(long entry, long seq, String description) {
        return new LedgerException(
                LedgerLayout.indexFile(entry), LedgerLayout.recordOffset(entry), entry, seq, description);
    }

    public static LedgerException pruned(long from, long to) {
        return new LedgerException(
                        LedgerLayout.bodiesFile(from),
                        0,
                        from,
                        -1,
                        "this copy has pruned the operations of " + new EntryRanges.Range(from, to))
                .because(Cause.PRUNED);
    }

    static LedgerException missingRecord(long entry) {
        return inIndex(entry, -1, "the record is missing or truncated").because(Cause.MISSING);
    }

    public LedgerException because(Cause cause) {
        return because(cause, "");
    }

    /** Returns this problem with a different cause, and with a further sentence unless that is empty. */
    public LedgerException because(Cause cause, String sentence) {
        String description = problem.description + (sentence.isEmpty() ? "" : ". " + sentence);
        return new LedgerException(
                new Problem(cause, problem.file, problem.offset, problem.entry, problem.seq, description));
    }

    public Problem problem() {
        return problem;
    }
}
