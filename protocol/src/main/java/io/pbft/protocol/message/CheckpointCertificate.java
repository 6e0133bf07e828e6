package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import java.util.List;
import java.util.Optional;

/**
 * Proof of a checkpoint: a quorum of equal CHECKPOINTs of different replicas, in ascending order of their replica, makes it
 * stable (TOCS'02, section 2.3.4). The checkpoint where everyone begins has no proof and needs none: {@link #GENESIS}, or
 * {@link io.pbft.protocol.Era#base}.
 */
public record CheckpointCertificate(long seq, Digest state, List<Signed<Checkpoint>> proof) {
    public static final CheckpointCertificate GENESIS = new CheckpointCertificate(0, Digest.ZERO, List.of());

    public CheckpointCertificate {
        proof = List.copyOf(proof);
    }

    /** Where the era ends, if the state at this checkpoint says it. */
    public Optional<Checkpoint.Border> border() {
        return proof.isEmpty() ? Optional.empty() : proof.get(0).statement().border();
    }

    /** Whether it is the last of its era. */
    public boolean isBorder() {
        return border().filter(border -> border.seq() == seq).isPresent();
    }
}
