package io.pbft.replica.host.limits;

import io.pbft.replica.limits.CallContext;

/**
 * The cluster's rules for the code outside pinned jars. They are the same on all replicas at each call.
 *
 * @param guardsServices see {@link CallContext#guardsServices}
 * @param checksRanges see {@link CallContext#checksRanges}
 * @param deniesLimitedTimers see {@link CallContext#deniesLimitedTimers}
 * @param followsRestore see {@link CallContext#followsRestore}
 * @param refusesEmbedded whether the founders have excluded embedded and unpinned services, and the cluster does not
 *     confirm all outcomes yet
 */
public record ClusterRules(
        boolean guardsServices,
        boolean checksRanges,
        boolean deniesLimitedTimers,
        boolean followsRestore,
        boolean refusesEmbedded) {
    /** The rules of a new cluster, which also apply in a unit test. */
    public static final ClusterRules DEFAULT = new ClusterRules(true, true, true, false, false);
}
