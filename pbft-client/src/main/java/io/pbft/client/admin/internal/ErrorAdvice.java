package io.pbft.client.admin.internal;

/**
 * The end of an error message, which tells the user what to do next. The texts here are for users of the library. The command
 * line overrides {@link AdminConnection#adviceText} to name its own commands and options.
 */
public enum ErrorAdvice {
    NO_REPLY(". Check whether the change was applied"),
    UPGRADE_UNFINISHED(". Stop all replicas, and run: pbft upgrade activate"),
    CONCURRENT_CHANGE(". Review the configuration and retry"),
    MISSING_SIGNATURES(". Connect with the key of each administrator who signs"),
    UNKNOWN_CLIENT(". Check the list of clients"),
    RETIRED_KEY(". Cancel it first"),
    ALREADY_REPLACED(". Start the new replica, or replace it"),
    ALREADY_COMMITTED(". Wait until it has taken effect, then undo it"),
    AMBIGUOUS_WITHDRAWAL(". Cancel the whole change, then repeat the parts that you want"),
    PENDING_DROPPED(". Add the joining replicas again"),
    STILL_PENDING(". Check that the new replicas are running"),
    ERA_DELAYED(". Check that a quorum of the new members is running"),
    INTERRUPTED(". Check whether the change took effect");

    private final String text;

    ErrorAdvice(String text) {
        this.text = text;
    }

    String text() {
        return text;
    }
}
