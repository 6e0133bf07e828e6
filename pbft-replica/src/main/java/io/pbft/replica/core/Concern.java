package io.pbft.replica.core;

import io.pbft.protocol.Era;
import java.util.Locale;

/**
 * Something that costs the cluster a vote, or will cost one: operators are told of it although the service goes on.
 *
 * @param replica whom it is about
 * @param amount by how much, in the unit of {@code kind}
 */
public record Concern(Kind kind, int replica, long amount) {
    public enum Kind {
        /**
         * Its clock is further from the others' than {@code clockSkewMillis}: by {@code amount} milliseconds, ahead if
         * positive.
         */
        CLOCK,
        /**
         * It has left its view and the others have not: until they do it executes what they decide, and has no vote. The amount
         * is the view that it waits for.
         */
        LEFT_ALONE,
        /**
         * It has vouched for another state than the replica that says so, at the checkpoint {@code amount}, and there is no
         * quorum for any: no checkpoint becomes stable, and the log fills up.
         */
        STATE_DIFFERS,
        /** Administrators have added it, and the others wait until it says that it has the state. */
        AWAITED,
        /** As the primary of view {@code amount} it was slow to propose, and the replica that says so left that view. */
        SLOW
    }

    /** For a person to read. */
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
                "replica " + replica + " has another state at checkpoint " + amount + ", and no quorum has one";
            case SLOW -> "replica " + replica + " was slow as the primary of view " + Era.text(amount);
            case AWAITED -> "replica " + replica + " is to join, and has not said that it has the state";
        };
    }
}
