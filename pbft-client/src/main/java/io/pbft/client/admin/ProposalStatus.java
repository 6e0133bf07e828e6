package io.pbft.client.admin;

import org.jetbrains.annotations.ApiStatus;

/** The state of a proposal, as far as the cluster's present state reveals it. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public enum ProposalStatus {
    /** It has not been accepted, and can still be submitted. */
    OPEN,
    /** It was accepted, and waits for new replicas or for the start of its era. */
    WAITING,
    /** It has taken effect. */
    EXECUTED,
    /** It was accepted, but its change to a service or setting failed. */
    FAILED,
    /** It was accepted, but the present services and settings do not reveal whether its change succeeded. */
    ACCEPTED,
    /** It has not taken effect, and a different change has cancelled or invalidated it. */
    STALE,
    /** It expired without taking effect. */
    EXPIRED,
    /** It has expired, and may have taken effect before that. Replicas discard the records of expired proposals. */
    EXPIRED_OR_EXECUTED
}
