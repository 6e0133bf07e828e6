package io.pbft.replica.core;

import io.pbft.protocol.MessageType;

/**
 * The reason why a valid message had no effect. The labels are released values of a metric and of {@code /status}, so
 * they must not change. The descriptions are for operators and may be reworded.
 */
public enum IgnoreReason {
    // Requests
    REQUEST_ALREADY_QUEUED("the request waits already", "Request is already queued"),
    REQUEST_QUEUE_FULL("request refused: OVERLOADED", "Request rejected because the replica is overloaded"),
    REQUEST_LEDGER_BUDGET_EXHAUSTED(
            "ledger budget exhausted", "Request deferred because its organization has used up its ledger budget"),
    REQUEST_SESSION_EXPIRED("request refused: SESSION_EXPIRED", "Request rejected because its session has expired"),
    REQUEST_KEY_NOT_CURRENT(
            "REQUEST under a key that its client does not have now",
            "Request is not signed with the client's current key"),
    REQUEST_ADMINISTRATORS_INACTIVE(
            "REQUEST of an administrator before there are any",
            "Administrator request arrived before administrators were activated"),
    REPAIR_PENDING("repair pending", "Client message arrived before a quorum certified the accepted repair"),
    REQUEST_CONFLICT(
            "REQUEST that contradicts another one of its client",
            "Request conflicts with a different request from the same client"),
    REQUEST_RETRANSMISSION_RATE_LIMITED(
            "a settled request is repeated too often", "Retransmission of a completed request exceeds the rate limit"),
    ORDERED_REQUEST_KEY_NOT_CURRENT(
            "ordered under a key that its client does not have now",
            "Ordered request skipped because its key is not the client's current key"),
    SPREAD_NOT_STORED("SPREAD that is not held", "Request that the client broadcast was not stored by this backup"),
    NOTICE_NOT_SERVED(
            "NOTICE that asks in vain",
            "NOTICE asks for a request that this replica cannot forward or already forwarded"),
    REPLY_FETCH_NOT_CACHED(
            "REPLY-FETCH for what is not remembered", "REPLY-FETCH asks for a result that is not cached"),
    REPLY_FETCH_RATE_LIMITED("REPLY-FETCH asks for too much", "REPLY-FETCH exceeds the client's quota"),

    // Normal case
    PRE_PREPARE_VIEW_NOT_ACTIVE(
            "PRE-PREPARE of another view", "PRE-PREPARE is for a view in which this replica is not active"),
    PRE_PREPARE_OUTSIDE_WINDOW("PRE-PREPARE outside of the window", "PRE-PREPARE is outside the log window"),
    PRE_PREPARE_DUPLICATE("PRE-PREPARE is known", "PRE-PREPARE was already accepted"),
    PRE_PREPARE_LOG_FULL(
            "PRE-PREPARE beyond what the log may hold", "PRE-PREPARE would exceed the size limit of the log"),
    PRE_PREPARE_DEFERRED(
            "PRE-PREPARE in the last interval of its primary's window",
            "PRE-PREPARE is deferred until a later checkpoint is stable"),
    PRE_PREPARE_CLOCK_SKEW(
            "PRE-PREPARE with a time too far from this clock",
            "PRE-PREPARE has a timestamp too far from the local clock"),
    PRE_PREPARE_WITHOUT_BATCH(
            "PRE-PREPARE without its batch", "PRE-PREPARE arrived without its batch and shows no equivocation"),
    PREPARE_OUTSIDE_WINDOW("PREPARE outside of the window", "PREPARE is outside the log window"),
    PREPARE_EARLIER_VIEW("PREPARE of an earlier view", "PREPARE is for an earlier view"),
    COMMIT_OUTSIDE_WINDOW("COMMIT outside of the window", "COMMIT is outside the log window"),
    EQUIVOCATION(
            "contradicts an earlier statement of its sender",
            "Message conflicts with an earlier message that the same replica signed"),

    // View changes
    VIEW_CHANGE_OUTDATED(
            "VIEW-CHANGE for a view that is past",
            "VIEW-CHANGE is for a view that this replica already entered or passed"),
    VIEW_CHANGE_DUPLICATE(
            "VIEW-CHANGE is known", "Sender's VIEW-CHANGE for this view or a later one was already received"),
    NEW_VIEW_OUTDATED(
            "NEW-VIEW for a view that is past", "NEW-VIEW is for a view that this replica already entered or passed"),
    NEW_VIEW_DUPLICATE("NEW-VIEW is known", "NEW-VIEW for this view or a later one was already received"),
    NEW_VIEW_INVALID(
            "NEW-VIEW that does not follow from its VIEW-CHANGEs", "NEW-VIEW does not match its VIEW-CHANGE messages"),

    // Checkpoints and catching up
    LOCAL_CHECKPOINT_OUTDATED(
            "checkpoint taken behind the stable one",
            "Local checkpoint was superseded by a stable checkpoint or a state transfer"),
    CHECKPOINT_OUTDATED("CHECKPOINT behind the stable one", "CHECKPOINT is at or below the stable checkpoint"),
    CHECKPOINT_INVALID_SEQUENCE_NUMBER(
            "CHECKPOINT at a number that has none",
            "CHECKPOINT is for a sequence number at which no checkpoint is taken"),
    CHECKPOINT_CERTIFICATE_OUTDATED(
            "stable checkpoint is known", "Checkpoint certificate is at or below the stable checkpoint"),
    INSTALLED_STATE_OUTDATED(
            "a state that is not wanted any more", "Installed state is no longer the target of a state transfer"),
    STATUS_RATE_LIMITED("STATUS asks too often", "STATUS exceeds the sender's rate limit"),
    STATUS_REPEATED("STATUS asks for the same again", "STATUS asks for decisions that were sent recently"),
    DECISION_NOT_NEEDED("DECISION outside of what is open", "DECISION is already executed or outside the log window"),
    BATCH_FETCH_RATE_LIMITED("BATCH-FETCH asks too often", "BATCH-FETCH exceeds the sender's rate limit"),
    BATCH_FETCH_REPEATED("BATCH-FETCH asks for the same again", "BATCH-FETCH asks for a batch that was sent recently"),
    BATCH_BODY_NOT_NEEDED(
            "BATCH-BODY that nobody waits for", "BATCH-BODY contains a batch that this replica does not need"),

    // Eras
    DIFFERENT_ERA("of another era", "Message belongs to a different era"),
    LINK_NOT_NEXT_ERA("LINK to another era than the next", "Era transition proof is not for the next era"),

    // Reads and subscriptions
    READ_WHILE_REJOINING("READ-REQUEST while rejoining", "Read arrived while this replica was rejoining"),
    READ_ACROSS_ERA_BOUNDARY(
            "READ-REQUEST across the border of an era", "Read arrived at an era boundary or is for a different era"),
    READ_QUEUE_FULL("READ-REQUEST while too many wait", "Read arrived while too many reads were waiting"),
    READ_FROM_ADMINISTRATOR(
            "READ-REQUEST of an administrator",
            "Administrator's read is not an era query, or its sender is not authorized"),
    READ_FROM_INACTIVE_CLIENT(
            "READ-REQUEST of a client that is not served", "Read is from a client that is revoked or not registered"),
    FOLLOW_FROM_ADMINISTRATOR(
            "FOLLOW of an administrator", "Subscription is from an administrator, who cannot subscribe to events"),
    FOLLOW_WHILE_REJOINING("FOLLOW while rejoining", "Subscription arrived while this replica was rejoining"),
    FOLLOW_ACROSS_ERA_BOUNDARY(
            "FOLLOW across the border of an era", "Subscription arrived at an era boundary or is for a different era"),
    FOLLOW_QUEUE_FULL("FOLLOW while too many wait", "Subscription arrived while too many subscriptions were waiting"),

    // Counted per message type. The label starts with a space and follows the name of the type.
    UNEXPECTED_TYPE(" is not for the core", "Message type is not handled by the replica's protocol core"),
    SENDER_NOT_MEMBER(" of no member", "Message is from a replica that is not a member of this era"),
    RECEIVER_IS_LEARNER(" to one that is to join", "Message is not needed while this replica is a learner");

    private final String label;
    private final String description;

    IgnoreReason(String label, String description) {
        this.label = label;
        this.description = description;
    }

    /** Returns the stable identifier under which the message is counted. */
    public String label() {
        return label;
    }

    /** Returns the stable identifier for a reason that is counted per message type. */
    public String label(MessageType type) {
        return type + label;
    }

    /** Returns the description of the reason with this label, or the label itself if it is unknown. */
    public static String describe(String label) {
        for (IgnoreReason reason : values()) {
            if (reason.label.equals(label)) {
                return reason.description;
            }
            if (reason.label.startsWith(" ") && label.endsWith(reason.label)) {
                String type = label.substring(0, label.length() - reason.label.length());
                return reason.description + " (" + type.replace('_', '-') + ")";
            }
        }
        return label;
    }
}
