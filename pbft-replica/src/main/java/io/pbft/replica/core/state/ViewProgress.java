package io.pbft.replica.core.state;

/**
 * Tracks whether execution makes progress in the current view, and doubles the timeouts after each view that made none
 * (OSDI'99, section 4.5.2). Not thread-safe.
 */
public final class ViewProgress {
    private final ReplicaState state;
    private long lastProgressTick;

    /** Whether execution made progress in this view. A view that ends without progress has failed. */
    private boolean progressed = true;

    /** The number of consecutive failed views. */
    private int failedViews;

    ViewProgress(ReplicaState state) {
        this.state = state;
    }

    /** Returns the tick of the last progress in execution or the last view change. The request timer starts there. */
    public long lastProgressTick() {
        return lastProgressTick;
    }

    /** Records that a batch did useful work. It counts for the view only if the replica votes in that view. */
    public void recordProgress() {
        restartRequestTimer();
        if (state.isNormal()) {
            markViewSuccessful();
        }
    }

    /** Resets the timeouts, and keeps the end of this view from doubling them. */
    public void markViewSuccessful() {
        progressed = true;
        failedViews = 0;
    }

    void restartRequestTimer() {
        lastProgressTick = state.currentTick();
    }

    void onViewChanged() {
        failedViews = progressed ? 0 : failedViews + 1;
        progressed = false;
    }

    /** Converts {@code millis} to ticks and doubles it for each consecutive failed view, up to the configured limit. */
    public long backoffTimeoutTicks(int millis) {
        long ticks = state.toTicks(millis);
        long doubled = ticks << Math.min(failedViews, 20);
        return Math.min(doubled, Math.max(ticks, state.toTicks(state.parameters.viewChangeTimeoutMaxMillis())));
    }
}
