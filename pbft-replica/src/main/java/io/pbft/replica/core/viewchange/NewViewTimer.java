package io.pbft.replica.core.viewchange;

import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The wait for a NEW-VIEW (OSDI'99, section 4.5.2). It is timed from the moment at which a quorum is known to want the view,
 * and doubles with each failed view, up to the configured limit. NOT thread-safe.
 */
final class NewViewTimer {
    private static final long STOPPED = -1;

    private final ReplicaState state;

    /** When a quorum for the wanted view was first known. */
    private long sinceTick = STOPPED;

    NewViewTimer(ReplicaState state) {
        this.state = state;
    }

    void start() {
        sinceTick = state.tick;
    }

    void stop() {
        sinceTick = STOPPED;
    }

    boolean isRunning() {
        return sinceTick != STOPPED;
    }

    private long patienceTicks() {
        return state.patienceTicks(state.parameters.viewChangeTimeoutMillis());
    }

    /** Why the view that is waited for is given up, or null: it is not. */
    @Nullable
    String expired() {
        if (!isRunning()) {
            return null;
        }
        long waitedTicks = state.tick - sinceTick;
        boolean silent = waitedTicks >= patienceTicks();
        boolean gone = state.primary() != state.self
                && state.longDisconnected(state.primary())
                && waitedTicks >= state.ticks(state.parameters.disconnectedTimeoutMillis());
        if (gone) {
            return "the next primary is disconnected";
        }
        return silent ? "no NEW-VIEW" : null;
    }

    /** For observers: empty while it does not run. */
    Optional<ReplicaReport.Timer> timer() {
        return isRunning()
                ? Optional.of(new ReplicaReport.Timer(ReplicaReport.Awaited.NEW_VIEW, sinceTick, patienceTicks()))
                : Optional.empty();
    }
}
