package io.pbft.checkpoint.journal;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Era;
import java.util.Comparator;

/**
 * A journal record. Its key is (kind, seq, view), and a later entry replaces an earlier one with the same key.
 *
 * @param seq the sequence number, or 0 if the kind has none
 * @param view the view, or 0 if the kind has none
 * @param content the encoded message or certificate
 */
public record JournalEntry(Kind kind, long seq, long view, Bytes content) {
    /** Orders entries by key, ignoring their content. */
    static final Comparator<JournalEntry> BY_KEY = Comparator.comparing(JournalEntry::kind)
            .thenComparingLong(JournalEntry::seq)
            .thenComparingLong(JournalEntry::view);

    /** Names the entry in a message about corruption. */
    public String describe() {
        boolean hasView = kind != Kind.OUTCOME && kind != Kind.CONFIRMED;
        return kind + " of sequence number " + seq + (hasView ? " in view " + Era.text(view) : "");
    }

    /** The kind of an entry, with its code on disk. */
    public enum Kind {
        /** A PRE-PREPARE with its batch, which this replica accepted or proposed in {@code view}. */
        PROPOSAL(1),
        /** A prepared certificate of {@code view}. */
        PREPARED(2),
        /** This replica's PREPARE. */
        PREPARE(3),
        /** This replica's COMMIT. */
        COMMIT(4),
        /** This replica's CHECKPOINT. */
        CHECKPOINT(5),
        /** The certificate of the last stable checkpoint. Only the latest entry is retained. */
        STABLE(6),
        /** This replica's last VIEW-CHANGE. Only the latest entry is retained. */
        VIEW_CHANGE(7),
        /** The NEW-VIEW of the current view. Only the latest entry is retained. */
        NEW_VIEW(8),
        /**
         * The bound up to which this replica may have sent votes before they were durable. Only the latest is retained.
         */
        RESERVED(9),
        /** An outcome that this replica computed. Its {@code view} is part of its digest, so it replaces no other outcome. */
        OUTCOME(10),
        /** The certificate with which this replica confirmed its outcomes up to {@code seq}. */
        CONFIRMED(11);

        private final byte code;

        Kind(int code) {
            this.code = (byte) code;
        }

        public byte code() {
            return code;
        }
    }
}
