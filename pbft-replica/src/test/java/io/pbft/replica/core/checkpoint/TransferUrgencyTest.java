package io.pbft.replica.core.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class TransferUrgencyTest {
    private static final int TICK_MILLIS = 10;
    private static final int KEPT_MILLIS = 20_000;
    private static final int SOON = TransferUrgency.FOLLOW_UP_MILLIS / TICK_MILLIS;
    private static final int KEPT = KEPT_MILLIS / TICK_MILLIS;

    private final TransferUrgency urgency = new TransferUrgency(TICK_MILLIS, KEPT_MILLIS);

    /** Only an urgent transfer gives up a target that it has just adopted. */
    private boolean isUrgent(long tick) {
        return !urgency.mayKeepTarget(tick, 0);
    }

    @Test
    void targetIsKeptForConfiguredTime() {
        urgency.onTransferStarted(5);
        assertThat(urgency.mayKeepTarget(5 + KEPT - 1, 0)).isTrue();
        assertThat(urgency.mayKeepTarget(5 + KEPT, 0)).isFalse();
    }

    @Test
    void urgentTargetIsKeptForSeveralRoundTrips() {
        urgency.onTransferFinished(0);
        urgency.onTransferStarted(0);
        long roundTrip = 20;
        long until = TransferUrgency.TARGET_HOLD_ROUND_TRIPS * roundTrip;
        assertThat(urgency.mayKeepTarget(until - 1, roundTrip)).isTrue();
        assertThat(urgency.mayKeepTarget(until, roundTrip)).isFalse();
        assertThat(urgency.mayKeepTarget(KEPT, KEPT)).isFalse();
    }

    @Test
    void transferSoonAfterPreviousOneIsUrgent() {
        urgency.onTransferFinished(0);
        urgency.onTransferStarted(SOON - 1);
        assertThat(isUrgent(SOON)).isTrue();
        urgency.onTransferStarted(SOON);
        assertThat(isUrgent(SOON)).isFalse();
    }

    @Test
    void transferThatDoesNotConvergeIsUrgent() {
        urgency.onTransferStarted(0);
        urgency.onRetarget(SOON, 1_600);
        urgency.onRetarget(2 * SOON, 1_500);
        assertThat(isUrgent(2 * SOON)).as("progress of one sixteenth").isFalse();
        urgency.onRetarget(3 * SOON, 1_450);
        assertThat(isUrgent(3 * SOON)).as("progress of less than one sixteenth").isTrue();
        urgency.onRetarget(4 * SOON, 10);
        assertThat(isUrgent(4 * SOON)).as("urgent until the transfer ends").isTrue();
    }

    /** The peers create the next checkpoint before they have served any part of the current one. */
    @Test
    void shortLivedTargetDoesNotMakeTransferUrgent() {
        urgency.onTransferStarted(0);
        urgency.onRetarget(KEPT, 1_600);
        urgency.onRetarget(KEPT + 1, 1_600);
        urgency.onRetarget(KEPT + 2, -1);
        urgency.onRetarget(2 * KEPT, 800);
        urgency.onRetarget(2 * KEPT + 1, 800);
        assertThat(isUrgent(2 * KEPT + 1)).isFalse();
    }

    /** The newest target has not yet found most of the entries that are available locally. */
    @Test
    void convergenceUsesBestTargetOfPeriod() {
        urgency.onTransferStarted(0);
        urgency.onRetarget(KEPT, 1_600);
        urgency.onRetarget(KEPT + SOON - 1, 800);
        urgency.onRetarget(KEPT + SOON, 1_600);
        assertThat(isUrgent(KEPT + SOON)).isFalse();
    }

    /** Each target is superseded before its root arrives. */
    @Test
    void transferThatNeverReceivesRootIsUrgent() {
        urgency.onTransferStarted(0);
        urgency.onRetarget(KEPT, 1_600);
        for (long tick = KEPT; tick < KEPT + SOON; tick++) {
            urgency.onRetarget(tick, -1);
            assertThat(isUrgent(tick)).isFalse();
        }
        urgency.onRetarget(KEPT + SOON, -1);
        assertThat(isUrgent(KEPT + SOON)).isTrue();
    }

    @Test
    void continuouslyShortLivedTargetsMakeTransferUrgent() {
        urgency.onTransferStarted(0);
        long tick = 0;
        while (!isUrgent(tick)) {
            assertThat(tick).isLessThan(3 * SOON);
            tick += 10;
            urgency.onRetarget(tick, 1_600);
        }
        assertThat(tick).isGreaterThan(SOON);
    }
}
