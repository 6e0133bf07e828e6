package io.pbft.client.admin;

import org.jspecify.annotations.Nullable;

/** Reports that an administrative request failed. {@link #reason()} tells whether the cluster may have changed. */
public final class AdminException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** Why a request failed. Only {@link #OUTCOME_UNKNOWN} and {@link #INCOMPLETE} can follow a change to the cluster. */
    public enum Reason {
        /** The request is invalid for this cluster, for example because it names a client that does not exist. */
        INVALID_REQUEST,
        /** Fewer administrators signed than the cluster requires. */
        NOT_ENOUGH_SIGNATURES,
        /** The key already belongs to a client, an administrator or a replica. */
        KEY_IN_USE,
        /** Another change interfered. Check the cluster's configuration and retry. */
        CONFLICT,
        /** A pending membership change has to be cancelled first. */
        PENDING_CHANGE,
        /** The change would stall the cluster, because replicas are unavailable or lack a service version. */
        UNSAFE,
        /** The replicas rejected the request for another reason, for example because a migration failed. */
        REJECTED,
        /** Only a part of the change took effect. The message names the part to repeat. */
        INCOMPLETE,
        /** The request timed out or was interrupted. The change may have taken effect, or may still do so. */
        OUTCOME_UNKNOWN,
        /** The proposal or one of its approvals belongs to a different cluster, proposal or party. */
        FOREIGN_APPROVAL,
        /** An organization's approval was given twice. */
        DUPLICATE_APPROVAL,
        /** The proposal was accepted before. */
        ALREADY_EXECUTED,
        /** The proposal has expired. */
        EXPIRED,
        /** The charter, or a client or setting that the proposal replaces, has changed since it was proposed. */
        STALE,
        /** The cluster has a charter, so the change needs an approved proposal. */
        PROPOSAL_REQUIRED,
        /** The change could lose data. Remove the cause, or repeat the call on {@link AdminClient#acceptingRisks}. */
        RISK_NOT_ACCEPTED
    }

    private final Reason reason;

    public AdminException(Reason reason, String message) {
        this(reason, message, null);
    }

    public AdminException(Reason reason, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
