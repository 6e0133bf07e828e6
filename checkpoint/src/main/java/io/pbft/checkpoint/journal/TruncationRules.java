package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.journal.JournalEntry.Kind;
import java.util.EnumMap;
import java.util.Map;

/** Defines which entries {@link Journal#truncate} deletes. */
final class TruncationRules {
    private TruncationRules() {}

    /** Returns the highest deleted sequence number for each kind that is subject to truncation. */
    static Map<Kind, Long> highestDeletedSeqByKind(long seq) {
        EnumMap<Kind, Long> limits = new EnumMap<>(Kind.class);
        for (Kind kind : Kind.values()) {
            switch (kind) {
                case PROPOSAL, PREPARED, PREPARE, COMMIT, OUTCOME, CONFIRMED -> limits.put(kind, seq);
                case CHECKPOINT -> limits.put(kind, seq - 1);
                case STABLE, VIEW_CHANGE, NEW_VIEW, RESERVED -> {
                    // Never truncated. The next entry of the same kind replaces the previous one.
                }
            }
        }
        return limits;
    }

    /** Returns the lowest sequence number whose truncation deletes {@code entry}, or 0 if it is never truncated. */
    static long supersededAtSeq(JournalEntry entry) {
        return switch (entry.kind()) {
            case PROPOSAL, PREPARED, PREPARE, COMMIT, OUTCOME, CONFIRMED -> entry.seq();
            case CHECKPOINT -> entry.seq() + 1;
            case STABLE, VIEW_CHANGE, NEW_VIEW, RESERVED -> 0;
        };
    }
}
