package io.pbft.replica.core;

import io.pbft.crypto.Digest;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/**
 * The initial PRE-PREPAREs of a new view (OSDI'99, section 4.4). The plan depends only on a quorum of verified
 * VIEW-CHANGEs, so every replica computes the same plan.
 *
 * <p>min-s is the highest stable checkpoint that any of the VIEW-CHANGEs proves, and max-s is the highest sequence
 * number in any prepared certificate. Each sequence number in between gets the digest from its certificate with the
 * highest view, or the null request if it has no certificate. A committed batch was prepared by a quorum, so at least
 * one of the VIEW-CHANGEs contains its certificate, and no certificate from a higher view can contradict it.
 *
 * @param stableCheckpoint the checkpoint at min-s
 * @param digests the proposed digests; element i belongs to sequence number min-s + 1 + i
 */
public record NewViewPlan(CheckpointCertificate stableCheckpoint, List<Digest> digests) {
    /** The digest of the null request. */
    public static final Digest NULL_DIGEST = Codec.digest(Batch.NULL);

    public NewViewPlan {
        digests = List.copyOf(digests);
    }

    public static NewViewPlan of(List<Signed<ViewChange>> viewChanges, Digest nullDigest) {
        CheckpointCertificate stable = CheckpointCertificate.GENESIS;
        for (Signed<ViewChange> viewChange : viewChanges) {
            CheckpointCertificate proven = viewChange.statement().stable();
            if (proven.seq() > stable.seq()) {
                stable = proven;
            }
        }
        TreeMap<Long, PreparedCertificate> highest = new TreeMap<>();
        for (Signed<ViewChange> viewChange : viewChanges) {
            for (PreparedCertificate certificate : viewChange.statement().prepared()) {
                if (certificate.seq() > stable.seq()) {
                    highest.merge(certificate.seq(), certificate, NewViewPlan::withHigherView);
                }
            }
        }
        List<Digest> digests = new ArrayList<>();
        if (!highest.isEmpty()) {
            for (long seq = stable.seq() + 1; seq <= highest.lastKey(); seq++) {
                PreparedCertificate certificate = highest.get(seq);
                digests.add(certificate == null ? nullDigest : certificate.digest());
            }
        }
        return new NewViewPlan(stable, digests);
    }

    private static PreparedCertificate withHigherView(PreparedCertificate first, PreparedCertificate other) {
        return other.view() > first.view() ? other : first;
    }

    /** Returns min-s. */
    public long minSeq() {
        return stableCheckpoint.seq();
    }

    /** Returns max-s, which equals min-s if nothing is re-proposed. */
    public long maxSeq() {
        return stableCheckpoint.seq() + digests.size();
    }

    /** Returns the digest that the new view proposes for {@code seq}, which must be in (min-s, max-s]. */
    public Digest digest(long seq) {
        return digests.get((int) (seq - stableCheckpoint.seq() - 1));
    }
}
