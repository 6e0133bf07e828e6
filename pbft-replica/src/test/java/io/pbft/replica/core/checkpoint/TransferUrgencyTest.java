package io.pbft.replica.core.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class TransferUrgencyTest {
    private static final int TICK_MILLIS = 10;
    private static final int KEPT_MILLIS = 20_000;
    private static final int ALONE = TransferUrgency.PEERS_IDLE_MILLIS / TICK_MILLIS;
    private static final int SOON = TransferUrgency.FOLLOW_UP_MILLIS / TICK_MILLIS;
    private static final int KEPT = KEPT_MILLIS / TICK_MILLIS;

    private final TransferUrgency haste = new TransferUrgency(TICK_MILLIS, KEPT_MILLIS);

    private boolean hurriesWithMuch(long tick) {
        return haste.isUnthrottled(tick, TransferUrgency.UNTHROTTLED_BYTES);
    }

    @Test
    void largeTransferIsThrottledWhilePeersAdvance() {
        haste.onTargetAnnounced(0);
        haste.onTransferStarted(0);
        assertThat(haste.isUnthrottled(0, TransferUrgency.UNTHROTTLED_BYTES - 1))
                .isTrue();
        assertThat(hurriesWithMuch(ALONE - 1)).isFalse();
        assertThat(hurriesWithMuch(ALONE)).isTrue();
        haste.onTargetAnnounced(ALONE);
        assertThat(hurriesWithMuch(ALONE)).isFalse();
    }

    @Test
    void targetIsKeptForConfiguredTime() {
        haste.onTransferStarted(5);
        assertThat(haste.mayKeepTarget(5 + KEPT - 1, 0)).isTrue();
        assertThat(haste.mayKeepTarget(5 + KEPT, 0)).isFalse();
    }

    @Test
    void urgentTargetIsKeptForSeveralRoundTrips() {
        haste.onTransferFinished(0);
        haste.onTransferStarted(0);
        long roundTrip = 20;
        long until = TransferUrgency.TARGET_HOLD_ROUND_TRIPS * roundTrip;
        assertThat(haste.mayKeepTarget(until - 1, roundTrip)).isTrue();
        assertThat(haste.mayKeepTarget(until, roundTrip)).isFalse();
        assertThat(haste.mayKeepTarget(KEPT, KEPT)).isFalse();
    }

    @Test
    void transferSoonAfterPreviousOneIsUrgent() {
        haste.onTransferFinished(0);
        haste.onTargetAnnounced(SOON);
        haste.onTransferStarted(SOON - 1);
        assertThat(hurriesWithMuch(SOON)).isTrue();
        assertThat(haste.mayKeepTarget(SOON, 0)).isFalse();
        haste.onTransferStarted(SOON);
        assertThat(hurriesWithMuch(SOON)).isFalse();
    }

    @Test
    void transferThatDoesNotConvergeIsUrgent() {
        haste.onTransferStarted(0);
        haste.onRetarget(SOON, 1_600);
        haste.onRetarget(2 * SOON, 1_500);
        haste.onTargetAnnounced(2 * SOON);
        assertThat(hurriesWithMuch(2 * SOON)).as("progress of one sixteenth").isFalse();
        haste.onRetarget(3 * SOON, 1_450);
        haste.onTargetAnnounced(3 * SOON);
        assertThat(hurriesWithMuch(3 * SOON))
                .as("progress of less than one sixteenth")
                .isTrue();
        haste.onRetarget(4 * SOON, 10);
        haste.onTargetAnnounced(4 * SOON);
        assertThat(hurriesWithMuch(4 * SOON))
                .as("urgent until the transfer ends")
                .isTrue();
    }

    /** The peers create the next checkpoint before they have served any part of the current one. */
    @Test
    void shortLivedTargetDoesNotMakeTransferUrgent() {
        haste.onTransferStarted(0);
        haste.onRetarget(KEPT, 1_600);
        haste.onRetarget(KEPT + 1, 1_600);
        haste.onRetarget(KEPT + 2, -1);
        haste.onRetarget(2 * KEPT, 800);
        haste.onRetarget(2 * KEPT + 1, 800);
        haste.onTargetAnnounced(2 * KEPT + 1);
        assertThat(hurriesWithMuch(2 * KEPT + 1)).isFalse();
    }

    /** The newest target has not yet found most of the entries that are available locally. */
    @Test
    void convergenceUsesBestTargetOfPeriod() {
        haste.onTransferStarted(0);
        haste.onRetarget(KEPT, 1_600);
        haste.onRetarget(KEPT + SOON - 1, 800);
        haste.onRetarget(KEPT + SOON, 1_600);
        haste.onTargetAnnounced(KEPT + SOON);
        assertThat(hurriesWithMuch(KEPT + SOON)).isFalse();
    }

    /** Each target is superseded before its root arrives. */
    @Test
    void transferThatNeverReceivesRootIsUrgent() {
        haste.onTransferStarted(0);
        haste.onRetarget(KEPT, 1_600);
        for (long tick = KEPT; tick < KEPT + SOON; tick++) {
            haste.onTargetAnnounced(tick);
            haste.onRetarget(tick, -1);
            assertThat(hurriesWithMuch(tick)).isFalse();
        }
        haste.onRetarget(KEPT + SOON, -1);
        assertThat(hurriesWithMuch(KEPT + SOON)).isTrue();
    }

    @Test
    void continuouslyShortLivedTargetsMakeTransferUrgent() {
        haste.onTransferStarted(0);
        long tick = 0;
        while (!hurriesWithMuch(tick)) {
            assertThat(tick).isLessThan(3 * SOON);
            tick += 10;
            haste.onTargetAnnounced(tick);
            haste.onRetarget(tick, 1_600);
        }
        assertThat(tick).isGreaterThan(SOON);
    }
}
