package io.pbft.protocol;

/** The reason why a {@link Verifier} rejected a message. Each rejection has exactly one, so they can be counted. */
public enum Rejection {
    /** The sender is not in the configuration, or its kind of node may not send this message. */
    WRONG_SENDER,
    /** The signer of a statement, or the key that signed a forwarded request, is not in the configuration. */
    UNKNOWN_SIGNER,
    /** A signature is not valid for this signer, statement and cluster. */
    BAD_SIGNATURE,
    /** A PRE-PREPARE or NEW-VIEW does not come from the primary of its view. */
    NOT_BY_PRIMARY,
    /** A PREPARE comes from the primary, whose PRE-PREPARE already counts as its vote. */
    PREPARE_BY_PRIMARY,
    /** The view is invalid for this statement. */
    BAD_VIEW,
    /** The sequence number is invalid for this statement. */
    BAD_SEQ,
    /** A certificate does not have exactly the required number of votes. */
    WRONG_COUNT,
    /** The votes of a certificate, or the entries of a VIEW-CHANGE or NEW-VIEW, are not strictly ascending. */
    NOT_ASCENDING,
    /** A vote does not match the certificate that contains it. */
    VOTE_MISMATCH,
    /** The checkpoint at 0 is not {@link io.pbft.protocol.message.CheckpointCertificate#GENESIS}. */
    BAD_GENESIS,
    /** The fields of a request are inconsistent or out of range. */
    BAD_REQUEST,
    /** The time or the size of a batch is out of range. */
    BAD_BATCH,
    /** A batch contains the same request twice. */
    DUPLICATE_REQUEST,
    /** A batch or a result does not match its digest. */
    DIGEST_MISMATCH,
    /** The Merkle path of a reply does not lead to the signed root. */
    BAD_PATH,
    /** A reply is addressed to a different client. */
    WRONG_CLIENT,
    /** A field of an unsigned message is out of range. */
    BAD_FIELD,
    /** The message belongs to a different era. This is normal, because nodes change eras at different times. */
    OTHER_ERA
}
