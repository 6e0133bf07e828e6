package io.pbft.client;

import io.pbft.crypto.Bytes;
import java.util.Optional;

/**
 * The result of an operation or read, confirmed by at least f + 1 replicas or by a {@linkplain
 * ClientConfig#withTrustedReplica trusted replica}.
 *
 * @param seq the sequence number at which the operation was executed. The result of a {@link ReadMode#FAST} read is
 *     that of the state after this sequence number. The other unordered reads may reflect a later state
 * @param timeMillis the cluster's agreed time at that point, in milliseconds since the Unix epoch
 * @param receipt the proof of execution, or empty for an unordered read and for the reply of a trusted replica
 * @param certificate the proof of a {@link ReadMode#CERTIFIED} read, or empty for any other call
 */
public record Reply(
        Bytes result, long seq, long timeMillis, Optional<Receipt> receipt, Optional<Certificate> certificate) {
    /** Creates a reply without a certificate. */
    public Reply(Bytes result, long seq, long timeMillis, Optional<Receipt> receipt) {
        this(result, seq, timeMillis, receipt, Optional.empty());
    }

    /** Creates a reply with sequence number 1 and no receipt, for application tests that run without a cluster. */
    public static Reply of(Bytes result) {
        return new Reply(result, 1, 0, Optional.empty());
    }

    public Reply withSeq(long other) {
        return new Reply(result, other, timeMillis, receipt, certificate);
    }

    public Reply withTimeMillis(long other) {
        return new Reply(result, seq, other, receipt, certificate);
    }
}
