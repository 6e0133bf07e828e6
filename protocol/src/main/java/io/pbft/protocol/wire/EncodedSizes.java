package io.pbft.protocol.wire;

import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Quorum;

/** The encoded sizes of statements and certificates, in bytes. The comment on a constant lists the fields it counts. */
public final class EncodedSizes {
    /** view, seq, digest, replica. */
    static final int VOTE_BYTES = Long.BYTES + Long.BYTES + Digest.SIZE + 1;

    public static final int SIGNED_VOTE_BYTES = VOTE_BYTES + Signature.SIZE;

    /** seq, state, replica, signature. */
    public static final int SIGNED_CHECKPOINT_BYTES = Long.BYTES + Digest.SIZE + 1 + Signature.SIZE;

    /** A certificate without PREPAREs. */
    public static final int PREPARED_CERTIFICATE_BYTES_MIN = SIGNED_VOTE_BYTES + Integer.BYTES;

    /** seq, state, count. */
    static final int CHECKPOINT_CERTIFICATE_BYTES_MIN = Long.BYTES + Digest.SIZE + Integer.BYTES;

    /** client, epoch, lowest, first, replier, count. */
    static final int REQUEST_BYTES_MIN = Integer.BYTES + 3 * Long.BYTES + 1 + Integer.BYTES;

    public static final int SIGNED_REQUEST_BYTES_MIN = REQUEST_BYTES_MIN + Signature.SIZE;

    /** view, certificate, count, replica, signature. */
    public static final int SIGNED_VIEW_CHANGE_BYTES_MIN =
            Long.BYTES + CHECKPOINT_CERTIFICATE_BYTES_MIN + Integer.BYTES + 1 + Signature.SIZE;

    private EncodedSizes() {}

    /** Returns the maximum size of a NEW-VIEW for this cluster and window, including type byte and signature. */
    public static long newViewBytesMax(Quorum quorum, int window) {
        long prepared = PREPARED_CERTIFICATE_BYTES_MIN + (long) quorum.prepares() * SIGNED_VOTE_BYTES;
        long viewChange =
                SIGNED_VIEW_CHANGE_BYTES_MIN + (long) quorum.quorum() * SIGNED_CHECKPOINT_BYTES + window * prepared;
        return 1
                + Long.BYTES
                + Integer.BYTES
                + quorum.quorum() * viewChange
                + Integer.BYTES
                + (long) window * SIGNED_VOTE_BYTES
                + 1
                + Signature.SIZE;
    }
}
