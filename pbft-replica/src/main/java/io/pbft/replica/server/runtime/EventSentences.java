package io.pbft.replica.server.runtime;

import io.pbft.protocol.Era;
import io.pbft.protocol.membership.Members;
import io.pbft.replica.core.Effect;

/** Describes the core's events for the status page. Stateless and thread-safe. */
final class EventSentences {
    private EventSentences() {}

    /** Returns a sentence without its final period. */
    static String of(Effect.ReportEvent note, Members members) {
        String view = "view " + Era.text(note.view());
        String checkpoint = "checkpoint " + note.seq();
        String detail = note.detail();
        return switch (note.event()) {
            case STATUS_CHANGED -> status(detail, view + ", whose primary is replica " + members.primary(note.view()));
            case VIEW_CHANGE_TIMED_OUT -> "The change to " + view + " did not finish in time";
            case STATE_TRANSFER_STARTED -> "This replica started to fetch the state of " + checkpoint;
            case STATE_TRANSFER_FINISHED -> "This replica installed the state of " + checkpoint;
            case WENT_BACK -> "This replica rolled back to " + checkpoint + ", because " + detail;
            case CHECKPOINT_DIVERGED -> "This replica's state differs from the certified state of " + checkpoint;
            case STATES_DIFFER -> "The replicas disagree at sequence number " + note.seq() + ": " + detail;
            case ERA_ENDED -> "The era ended at sequence number " + note.seq() + ", and " + detail;
            case PRIMARY_SUSPECTED -> "This replica suspects a primary: " + detail;
            case REPAIR -> "This replica reports on its repair: " + detail;
            case EQUIVOCATION ->
                detail.replaceFirst("^replica-(\\d+): (.*)", "Replica $1 signed two conflicting $2 messages")
                        .replace('_', '-');
            // The details of the other notable events are complete clauses.
            default ->
                detail.isEmpty() ? note.event().name() : Character.toUpperCase(detail.charAt(0)) + detail.substring(1);
        };
    }

    /** @param detail the new status and its reason, separated by a colon */
    private static String status(String detail, String view) {
        String[] parts = detail.split(": ", 2);
        String reason = parts.length < 2 || parts[1].equals("NEW-VIEW") ? "" : " (" + parts[1] + ")";
        return switch (parts[0]) {
            case "NORMAL" -> "This replica is voting in " + view + reason;
            case "VIEW_CHANGE" -> "This replica is waiting for " + view + reason;
            default -> "This replica cannot vote yet in " + view + reason;
        };
    }
}
