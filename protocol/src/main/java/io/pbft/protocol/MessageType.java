package io.pbft.protocol;

import org.jetbrains.annotations.ApiStatus;

/**
 * The type of a message and the byte that identifies it on the wire and in signed payloads. Switch expressions over
 * this enum have no default branch, so a new type breaks the build until every handler covers it.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public enum MessageType {
    REQUEST(1),
    PRE_PREPARE(2),
    PREPARE(3),
    COMMIT(4),
    CHECKPOINT(5),
    VIEW_CHANGE(6),
    NEW_VIEW(7),
    REPLY_ROOT(8),

    PROPOSAL(20),
    REPLY(21),
    REPLY_FETCH(22),
    REFUSAL(23),
    READ_REQUEST(24),
    READ_REPLY(25),
    STATUS(26),
    DECISION(27),
    STABLE_PROOF(28),
    BATCH_FETCH(29),
    BATCH_BODY(30),
    STATE_FETCH(31),
    STATE_NODES(32),
    LINK(33),
    SPREAD(34),
    HELD(35),
    OUTLINE(36),
    NOTICE(37),

    FOLLOW(40),
    EVENTS(41),
    OUTCOME(9),
    READ_ROOT(10),
    CERTIFIED_REPLY(38);

    private final byte code;

    MessageType(int code) {
        this.code = (byte) code;
    }

    public byte code() {
        return code;
    }
}
