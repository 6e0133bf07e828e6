package io.pbft.replica.core.viewchange;

import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Times the wait for a NEW-VIEW (OSDI'99, section 4.5.2). The timer starts when a quorum is known to have requested the
 * view. The timeout doubles with each failed view, up to the configured limit. Across distant sites, it also covers the
 * transit of the NEW-VIEW. Not thread-safe.
 */
final class NewViewTimer {
    private static final long STOPPED = -1;

    private final ReplicaState state;

    /** When a quorum for the requested view was first known. */
    private long startTick = STOPPED;

    NewViewTimer(ReplicaState state) {
        this.state = state;
    }

    void start() {
        startTick = state.currentTick();
    }

    void stop() {
        startTick = STOPPED;
    }

    boolean isRunning() {
        return startTick != STOPPED;
    }

    private long timeoutTicks() {
        return state.progress.backoffTimeoutTicks(state.parameters.viewChangeTimeoutMillis())
                + state.connections.transitTicks();
    }

    /** Returns the reason to abandon the requested view, or null to keep waiting. */
    @Nullable
    String expiryReason() {
        if (!isRunning()) {
            return null;
        }
        long waitedTicks = state.currentTick() - startTick;
        boolean silent = waitedTicks >= timeoutTicks();
        boolean gone = state.primary() != state.self
                && state.connections.isClosedPastTimeout(state.primary())
                && waitedTicks >= state.toTicks(state.parameters.disconnectedTimeoutMillis());
        if (gone) {
            return "the next primary is disconnected";
        }
        return silent ? "no NEW-VIEW arrived in time" : null;
    }

    /** Returns the timer for monitoring, or empty if it is stopped. */
    Optional<ReplicaReport.Timer> timerReport() {
        return isRunning()
                ? Optional.of(new ReplicaReport.Timer(ReplicaReport.TimerKind.NEW_VIEW, startTick, timeoutTicks()))
                : Optional.empty();
    }
}
