package io.pbft.replica.server.runtime;

import io.pbft.protocol.Era;
import io.pbft.protocol.membership.Members;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.server.admin.RecentEvents;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** Logs the core's events at levels suitable for operators. Stateless and thread-safe. */
final class CoreEventLog {
    private static final Logger LOG = LoggerFactory.getLogger("io.pbft.replica.core");

    private CoreEventLog() {}

    static void log(int replica, Members members, Effect.ReportEvent note, RecentEvents recent) {
        Level level = level(note);
        boolean notable = level.toInt() >= Level.INFO.toInt();
        if (!notable && !LOG.isEnabledForLevel(level)) {
            return;
        }
        String text = note.event() + " view=" + Era.text(note.view()) + " seq=" + note.seq() + " " + note.detail()
                + (note.event() == CoreEvent.STATUS_CHANGED
                        ? "; primary: replica " + members.primary(note.view())
                        : "");
        LOG.atLevel(level).log("replica {}: {}", replica, text);
        if (notable) {
            recent.add(level == Level.WARN, text, EventSentences.of(note, members) + ".");
        }
    }

    private static Level level(Effect.ReportEvent note) {
        return switch (note.event()) {
            case NULL_REQUEST_PROPOSED, BATCH_FETCHED, DECISION_LEARNED -> Level.TRACE;
            // The subsequent status change logs the reason, and WatchLog reports clock problems.
            case CHECKPOINT_STABLE, REQUEST_TIMED_OUT, JOINED_VIEW_CHANGE, VIEW_ENTERED, CLOCK_WRONG -> Level.DEBUG;
            case STATUS_CHANGED,
                    VIEW_CHANGE_TIMED_OUT,
                    STATE_TRANSFER_STARTED,
                    STATE_TRANSFER_FINISHED,
                    STATE_REPLAY,
                    WENT_BACK,
                    ERA_ENDED,
                    ADMINISTRATORS_BEGAN,
                    STATE_SOURCE_SLOW -> Level.INFO;
            case STATE_SOURCE_BANNED,
                    PRIMARY_SUSPECTED,
                    CHECKPOINT_DIVERGED,
                    STATES_DIFFER,
                    STATE_PARTS_LOST,
                    REPAIR,
                    LEFT_ALONE,
                    REMOVED,
                    EQUIVOCATION -> Level.WARN;
        };
    }
}
