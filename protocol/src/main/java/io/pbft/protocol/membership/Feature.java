package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.protocol.legacy.LayerChecks;

/**
 * Declares every change to replicated results or state, with the release that introduced it. A cluster starts with the
 * features of the release that created it. A feature of a release after 0.5.0 otherwise becomes active when the cluster's
 * {@link FeatureLevel} reaches the generation of that release.
 *
 * <p>These are the rules of the cluster. The rules that a pinned jar keeps from its activation are in {@code JarBehavior}.
 *
 * <p>The earlier features each have their own activation, which must stay because ledgers record it. Do not copy them.
 */
public enum Feature {
    /** Administrators list and cancel timers. It is active from its first use. */
    TIMER_ADMINISTRATION(Release.V0_3),

    /** Recovery agents renew the replicas' keys. It is active from the first plan with an agent. */
    PROACTIVE_RECOVERY(Release.V0_3),

    /** The etcd and guest services exist. Version 2 of each service activates it. */
    ETCD_AND_GUESTS(Release.V0_3),

    /** Version 3 of the etcd and guest services, and version 2 of the ZooKeeper service. */
    REVISED_BUILT_IN_SERVICES(Release.V0_4),

    /** The size limit, quotas and disabled services. It is active from the first change of a setting. */
    SETTINGS(Release.V0_4),

    /** Replicas remove old renewals from the state. {@link ServiceChange#activatesPruning} or a charter activates it. */
    RENEWAL_PRUNING(Release.V0_4),

    /** Organizations govern the cluster. It is active from the plan that adopts a charter. */
    CHARTER(Release.V0_4),

    /** Grants, ledger budgets and ownerless auditors. It is active from the first proposal that uses one. */
    EXTENDED_CHARTER(Release.V0_5),

    /** Bundles and timers cannot reach a disabled service. {@link LayerChecks} describes its activation. */
    LAYER_CHECKS(Release.V0_5),

    /** A proposal can restore a member's earlier identity, and operators can list the identities and used keys. */
    MEMBER_IDENTITIES(Release.V0_6),

    /** A bundle reaches pinned jars without a layer around the services. Before, the unnamed service receives it. */
    JAR_BUNDLES(Release.V0_6),

    /** Services set their own timers, and all timers fire at the start of a batch, also in an idle cluster. */
    SERVICE_TIMERS(Release.V0_6),

    /** The error of a retired service also names a repair as a possible cause. */
    SUSPENSION_TEXT(Release.V0_6),

    /** Replicas answer a repeated probe without ordering it. A backup of an earlier release waits until it is ordered. */
    SETTLED_PROBES(Release.V0_6),

    /** The activation of a pinned jar records limits for its work. Only such a jar can use the API of release 0.6.0. */
    WORK_LIMITS(Release.V0_6),
    /** The clients and timers of a batch share a budget of work and written bytes. */
    BATCH_BUDGET(Release.V0_7),
    /** The activation of a pinned jar records the feature level, which selects the jar's costs, messages and API. */
    JAR_LEVELS(Release.V0_7),
    /** Replicas journal and compare the outcomes of batches before they reveal them, if a pinned jar requires that. */
    CONFIRMED_OUTCOMES(Release.V0_7),
    /** If no active jar confirms outcomes, a change of a jar waits for a checkpoint, which earlier releases would not sign. */
    JAR_CHANGE_CHECKPOINTS(Release.V0_8),
    /** The activation of a pinned jar can set a minimum price for its calls in the batch budget. */
    MINIMUM_PRICE(Release.V0_8),

    /** Replicas refuse an administrative change that did not run, and an outdated change of a jar forces no checkpoint. */
    EXACT_VERDICTS(Release.V0_10),

    /** A cluster can {@linkplain OutcomeConfirmation confirm every batch}, and a jar can no longer opt out of confirmation. */
    CONFIRMED_SERVICES(Release.V0_10),

    /** A successor moves ZooKeeper's zxid ahead, as a restore does. The successor's generation decides. */
    SUCCESSOR_ZXIDS(Release.V0_10),

    /** The revision and the zxid also jump if a backup never used their service. The cluster's generation decides. */
    FIRST_USE_AFTER_RESTORE(Release.V0_10),

    /**
     * The revision also jumps if the etcd service is embedded without a version. The new cluster's generation decides.
     */
    EMBEDDED_REVISIONS(Release.V0_10),

    /** An embedded or unpinned service that does not check permissions itself gets a guard, and a denial has its own code. */
    GUARDED_SERVICES(Release.V0_10),

    /** A client or a grant can be limited to named operations of typed services. */
    OPERATION_LIMITS(Release.V0_10),

    /** An embedded or unpinned service checks its index ranges and cursors like a pinned jar of this level. */
    CHECKED_RANGES(Release.V0_11),

    /** A migration or conversion leaves a gap in the event log, at which the watches of its service end. */
    MIGRATION_GAPS(Release.V0_11),

    /** A client is bound to one operation log, and replicas refuse the operations of its other logs. */
    LOG_BINDINGS(Release.V0_11),

    /** A limit to operations can name a record with characters outside ASCII, or with more than 128 characters. */
    UNICODE_OPERATIONS(Release.V0_11),

    /** Outside pinned jars, the timer layer stores no operation for a client that is limited to operations. */
    NO_TIMERS_FOR_LIMITED_CLIENTS(Release.V0_11);

    private final Release release;

    Feature(Release release) {
        this.release = release;
    }

    public Release release() {
        return release;
    }

    /** Returns the lowest feature level that has this feature. */
    public int level() {
        return release.generation();
    }

    /** Returns whether a cluster at this feature level has this feature, which must be of a release after 0.5.0. */
    public boolean isActiveAt(int featureLevel) {
        return featureLevel >= level();
    }

    /** Returns whether the release that created the cluster had this feature, so that it needs no activation. */
    public boolean isInitialIn(Digest clusterId) {
        return ClusterIds.generation(clusterId) >= release.generation();
    }
}
