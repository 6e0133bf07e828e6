package io.pbft.replica.core;

import io.pbft.protocol.Era;
import java.util.Locale;

/**
 * A condition that costs the cluster a vote now or may do so later. It is reported to operators even though the service
 * keeps running.
 *
 * @param replica the affected replica
 * @param amount a value whose meaning depends on {@code kind}
 */
public record Concern(Kind kind, int replica, long amount) {
    public enum Kind {
        /**
         * The replica's clock differs from its peers' clocks by more than {@code clockSkewMillis}. The amount is the
         * offset in milliseconds, positive if the clock is ahead.
         */
        CLOCK,
        /**
         * The replica left its view, but its peers did not follow. Until they do, it executes their decisions and
         * cannot vote. The amount is the view that it is waiting for.
         */
        LEFT_ALONE,
        /**
         * The replica signed a different state than the reporting replica, and no state has a quorum. No checkpoint can
         * become stable, so the log fills up. The amount is the sequence number of the checkpoint or batch.
         */
        STATE_DIFFERS,
        /**
         * Administrators added the replica, and the cluster is waiting for it to report that it has copied the state.
         */
        AWAITED,
        /**
         * The replica proposed too slowly as primary, so the reporting replica left its view. The amount is that view.
         */
        SLOW,
        /**
         * The replica holds its replies because of a divergence. The amount is the first batch whose outcome has no
         * quorum, or 0 if CHECKPOINTs prove the divergence.
         */
        REPLIES_HELD,
        /** The reporting replica cannot finish its repair until this member has accepted it. */
        REPAIR_AWAITS,
        /** One write to the reporting replica's journal has not completed. The amount is its age in seconds. */
        DISK_STALLED
    }

    /** Returns a human-readable description. */
    public String text() {
        return switch (kind) {
            case CLOCK ->
                String.format(
                        Locale.ROOT,
                        "the clock of replica %d is %.1f s %s the others'",
                        replica,
                        Math.abs(amount) / 1_000.0,
                        amount > 0 ? "ahead of" : "behind");
            case LEFT_ALONE ->
                "replica " + replica + " left its view alone: it has no vote until the others reach view "
                        + Era.text(amount);
            case STATE_DIFFERS ->
                "replica " + replica + " has a different state at sequence number " + amount
                        + ", and no state has a quorum";
            case REPLIES_HELD -> "replica " + replica + " holds its replies because of a divergence";
            case REPAIR_AWAITS -> "the repair is waiting until replica " + replica + " accepts it";
            case DISK_STALLED ->
                "the disk of replica " + replica + " has not completed a journal write for " + amount + " s";
            case SLOW -> "replica " + replica + " was slow as the primary of view " + Era.text(amount);
            case AWAITED -> "replica " + replica + " is to join, and has not said that it has the state";
        };
    }
}
