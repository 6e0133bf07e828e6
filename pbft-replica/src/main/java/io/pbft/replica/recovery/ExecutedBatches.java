package io.pbft.replica.recovery;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.host.limits.ServiceCallTracker;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.BiPredicate;
import java.util.stream.LongStream;

/**
 * Records the running call of each recent batch and, unless the journal has the batch's outcome, the checksum of its first
 * execution. Not thread-safe.
 *
 * @param seqBeforeUpgrade the last executed batch that release 0.6.0 recorded, or 0
 */
public record ExecutedBatches(ByteBuffer slots, long seqBeforeUpgrade) {
    // Each sequence number of the window has a slot with these offsets.
    private static final int SEQ = 0;
    private static final int BATCH = 8;
    private static final int CHECKSUM = 16;
    private static final int RECOMPUTED_FROM = 24;
    private static final int CALL_SEQ = 32;
    private static final int CALL_TARGET = 40;
    private static final int TARGET_BYTES = 34;
    private static final int SLOT_BYTES = 80;
    public static final int BYTES = Limits.WINDOW_MAX * SLOT_BYTES;

    /** A call that has not returned. The service is empty for the unnamed service and for a migration. */
    public record UnfinishedCall(long seq, String service) {}

    public static ExecutedBatches inMemory() {
        return new ExecutedBatches(ByteBuffer.allocate(BYTES), 0);
    }

    private static int slot(long seq) {
        return Math.floorMod(seq, Limits.WINDOW_MAX) * SLOT_BYTES;
    }

    public void recordCall(ServiceCallTracker.Call call) {
        int slot = slot(call.seq());
        Bytes target = call.target();
        // Only the prefix of a named service starts with the byte 0xff, which the length of the name follows.
        int length = target.size() > 2 && target.get(0) == -1 ? Math.min(2 + target.get(1), target.size()) : 0;
        slots.putLong(slot + CALL_SEQ, call.seq()).put(slot + CALL_TARGET, (byte) 0);
        for (int i = 0; i < Math.min(length, TARGET_BYTES); i++) {
            slots.put(slot + CALL_TARGET + i, target.get(i));
        }
    }

    /** Returns the implementation of {@code DriverListener.onBatchExecuted} for a process that starts from {@code recovered}. */
    public BiPredicate<Effect.Execute, OptionalLong> recorder(Recovered recovered) {
        long signedSeq = recovered.checkpoints().stream()
                .mapToLong(vote -> vote.statement().seq())
                .max()
                .orElse(0);
        long repairEndSeq =
                recovered.repair().map(file -> file.repair().resumeSeq()).orElse(0L);
        return (batch, checksum) -> {
            slots.putLong(slot(batch.seq()) + CALL_SEQ, 0);
            // No client sees an outcome that a pending repair computes for the first time.
            return checksum.isEmpty()
                    || (batch.seq() < repairEndSeq && !contains(batch.seq(), batch.orderedDigest()))
                    || recordOutcome(batch.seq(), batch.orderedDigest(), checksum.getAsLong(), signedSeq);
        };
    }

    public Optional<UnfinishedCall> unfinishedCall(long seq) {
        byte[] target = new byte[TARGET_BYTES];
        slots.get(slot(seq) + CALL_TARGET, target);
        return slots.getLong(slot(seq) + CALL_SEQ) == seq
                ? Optional.of(new UnfinishedCall(seq, ServiceCallTracker.serviceOf(Bytes.wrap(target))))
                : Optional.empty();
    }

    boolean contains(long seq, Digest batch) {
        return slots.getLong(slot(seq) + SEQ) == seq && slots.getLong(slot(seq) + BATCH) == batch.prefix();
    }

    /**
     * Records an execution, and returns false if the first execution of the batch had a different outcome.
     *
     * @param signedSeq the last checkpoint that an earlier process has signed
     */
    private boolean recordOutcome(long seq, Digest batch, long checksum, long signedSeq) {
        int slot = slot(seq);
        if (!contains(seq, batch)) {
            slots.putLong(slot + CHECKSUM, checksum).putLong(slot + RECOMPUTED_FROM, Long.MAX_VALUE);
            slots.putLong(slot + BATCH, batch.prefix()).putLong(slot + SEQ, seq);
        } else if (slots.getLong(slot + CHECKSUM) != checksum) {
            slots.putLong(slot + RECOMPUTED_FROM, Math.min(slots.getLong(slot + RECOMPUTED_FROM), signedSeq + 1));
            return false;
        }
        return true;
    }

    /** Returns the first checkpoint that may contain a changed outcome of the batches in a range, or {@link Long#MAX_VALUE}. */
    long firstRecomputedCheckpoint(long afterSeq, long lastSeq) {
        return LongStream.rangeClosed(afterSeq + 1, lastSeq)
                .filter(seq -> slots.getLong(slot(seq) + SEQ) == seq)
                .map(seq -> slots.getLong(slot(seq) + RECOMPUTED_FROM))
                .min()
                .orElse(Long.MAX_VALUE);
    }
}
