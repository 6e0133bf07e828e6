package io.pbft.protocol;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. The part of a genesis that makes its cluster the <i>successor</i> of an earlier one. Era 0 of a successor
 * starts from a state that each founder derives from a backup, like a later era starts from its boundary.
 *
 * @param checkpoint the backup's certificate, with the old cluster's era, state root and ledger head
 * @param foundedMillis the time at which the genesis was built, from which sequence numbers and etcd's revision follow
 * @param initialRoot the root of the derived state
 * @param approvals the founders' signatures on the genesis, which its installation adds for auditors. They are the only
 *     field that the fingerprint omits
 * @param recovered the batches that the old journals held after the checkpoint
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Predecessor(
        Digest clusterId,
        CheckpointCertificate checkpoint,
        long foundedMillis,
        Digest initialRoot,
        List<Approval> approvals,
        RecoveredBatches recovered) {
    /** 2025-01-01T00:00:00Z. */
    private static final long SEQ_ORIGIN_MILLIS = 1_735_689_600_000L;

    /** Exceeds the average rate of any cluster, because every batch waits for signatures and an fsync. */
    private static final long BATCHES_PER_MILLI_MAX = 10;

    public Predecessor {
        approvals = List.copyOf(approvals);
        if (checkpoint.proof().isEmpty() || checkpoint.seq() < 1 || foundedMillis < 0) {
            throw new IllegalArgumentException("expected a signed checkpoint and a time after 1970");
        }
    }

    /** Returns the last sequence number of the old cluster whose effects the successor has. */
    public long lastSeq() {
        return recovered.lastSeq(checkpoint.seq());
    }

    /**
     * Returns a sequence number that no cluster can have reached at the given time. The original cluster may have run long
     * after a backup was taken. If its numbers were used again, a subscriber that resumes at one of them would silently
     * skip changes. The number depends on the time alone, so it also exceeds those of an earlier restore.
     */
    public static long firstUnusedSeq(long timeMillis) {
        return (timeMillis - SEQ_ORIGIN_MILLIS) * BATCHES_PER_MILLI_MAX;
    }

    /** Returns the checkpoint at which the successor starts. */
    public CheckpointCertificate base() {
        return new CheckpointCertificate(
                Math.max(lastSeq() + 1, firstUnusedSeq(foundedMillis)), initialRoot, List.of());
    }

    public Predecessor withApprovals(List<Approval> other) {
        return new Predecessor(clusterId, checkpoint, foundedMillis, initialRoot, other, recovered);
    }

    /** Appends the fields that the fingerprint covers. */
    public void put(WireWriter out) {
        out.digest(clusterId);
        out.bytes(Bytes.wrap(Codec.encode(checkpoint)));
        out.i64(foundedMillis);
        out.digest(initialRoot);
        // Otherwise the fingerprint is that of release 0.5.0.
        if (!recovered.equals(RecoveredBatches.NONE)) {
            recovered.put(out);
        }
    }

    /** Describes the point in the old cluster's history at which the successor continues. */
    public String describe() {
        return "cluster " + clusterId.toHex() + " at sequence number " + checkpoint.seq() + " in era "
                + checkpoint.proof().get(0).statement().era()
                + checkpoint
                        .ledger()
                        .map(head -> ", with the ledger size " + head.size() + " and root "
                                + head.root().toHex())
                        .orElse(", without a ledger")
                + (recovered.executed().isEmpty()
                        ? ""
                        : ", followed by " + RecoveredBatches.describe(recovered.executed()) + " from its journals")
                + (recovered.omitted().isEmpty()
                        ? ""
                        : ", leaving out " + RecoveredBatches.describe(recovered.omitted()));
    }
}
