package io.pbft.client.admin.internal.review;

/**
 * A probable mistake, which stops a change unless the user accepts it. Some risks rest on the replicas' reports, which a faulty
 * replica can falsify, so the user must be able to accept every risk.
 *
 * @param text complete sentences that state the consequence and how to avoid it
 */
public record Risk(Kind kind, String text) {
    public enum Kind {
        /** The change can lose data, or make it unreadable. */
        DATA,
        /** The change can stall or slow down the cluster, or make operations fail. */
        AVAILABILITY,
        /** The change gives a party more access or power than was probably intended, or withdraws access permanently. */
        ACCESS
    }
}
