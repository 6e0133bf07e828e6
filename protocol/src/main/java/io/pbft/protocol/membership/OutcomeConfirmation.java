package io.pbft.protocol.membership;

import io.pbft.protocol.governance.Action;
import java.util.List;

/**
 * Describes the replicated setting with which replicas confirm the outcome of every batch. Embedded and unpinned services need
 * it, because the replicated state does not name their code. A new cluster has it unless its {@link InitialServices} exclude
 * such services. An existing cluster turns it on, permanently, by activating a version of {@link #SERVICE}.
 */
public final class OutcomeConfirmation {
    /** The name to activate. An application's versioned service of this name takes precedence. */
    public static final String SERVICE = "pbft-outcomes";

    /** Replicas confirm outcomes only while a pinned jar requires that. */
    public static final int JARS_ONLY = 1;

    public static final int ALL_BATCHES = 2;

    public static final List<Integer> VERSIONS = List.of(JARS_ONLY, ALL_BATCHES);

    public static final Action.ActivateService ACTIVATION = new Action.ActivateService(SERVICE, JARS_ONLY, ALL_BATCHES);

    private OutcomeConfirmation() {}

    public static boolean isActivation(ServiceChange change) {
        return change.service().equals(SERVICE)
                && change.fromVersion() == JARS_ONLY
                && change.toVersion() == ALL_BATCHES;
    }
}
