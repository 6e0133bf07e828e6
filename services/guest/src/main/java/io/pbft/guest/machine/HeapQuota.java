package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.protocol.wire.WireReader;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Shares the heap that changes occupy between all guests: dirty pages until a snapshot, and snapshots until their
 * checkpoint is on disk.
 *
 * <p>A snapshot is paid for with the batches that follow it. No guest may write the next one earlier, so the replicas are
 * never more than one snapshot ahead of {@link SnapshotPolicy#bytesPerBatch}, and a batch contains at most one.
 */
final class HeapQuota {
    /** A guest may always have one part in this many of the dirty pages, even if idle guests hold the rest. */
    private static final int GUARANTEED_DIVISOR = 4;

    /** Dirty pages are recorded in units of one part in this many, so that few steps change the record. */
    private static final int RECORDING_DIVISOR = 16;

    private final State state;
    private final long seq;
    private final SnapshotPolicy policy;
    private final Map<String, Long> dirtyBytes = new TreeMap<>();
    private long snapshotSeq;
    private long snapshotBatches;
    private long launchSeq;
    private long launchBatches;

    HeapQuota(State state, long seq, SnapshotPolicy policy) {
        this.state = state;
        this.seq = seq;
        this.policy = policy;
        state.get(Keys.QUOTA).ifPresent(value -> read(WireReader.ofViews(value)));
    }

    /** Returns whether the last snapshot has been paid for. */
    boolean allowsSnapshot() {
        return haveBatchesElapsed(snapshotSeq, snapshotBatches);
    }

    /** Returns whether a client may start or restart a guest, which writes a snapshot. */
    boolean allowsLaunch() {
        return allowsSnapshot() && haveBatchesElapsed(launchSeq, launchBatches);
    }

    /** A restored backup may restart the count of batches. */
    private boolean haveBatchesElapsed(long since, long batches) {
        return seq < since || seq - since >= batches;
    }

    void recordSnapshot(long bytes) {
        snapshotSeq = seq;
        snapshotBatches = Math.max(1, policy.batchesAfter(bytes, 1));
        save();
    }

    /** Delays the next launch for twice as long as the next snapshot, so that launches cannot starve running guests. */
    void recordLaunch() {
        launchSeq = seq;
        launchBatches = 2 * snapshotBatches;
        save();
    }

    /** Returns the size of a guest's dirty pages at which its snapshot is due. */
    long dirtyLimit(String name) {
        long others = 0;
        for (Map.Entry<String, Long> guest : dirtyBytes.entrySet()) {
            others += guest.getKey().equals(name) ? 0 : guest.getValue();
        }
        return Math.max(policy.dirtyBytes() - others, policy.dirtyBytes() / GUARANTEED_DIVISOR);
    }

    void recordDirty(String name, long bytes) {
        long rounded = bytes - bytes % (policy.dirtyBytes() / RECORDING_DIVISOR);
        if (rounded != dirtyBytes.getOrDefault(name, 0L)) {
            dirtyBytes.compute(name, (guest, old) -> rounded == 0 ? null : rounded);
            save();
        }
    }

    private void save() {
        state.put(Keys.QUOTA, FieldCodec.encode(out -> {
            out.i64(snapshotSeq);
            out.i64(snapshotBatches);
            out.i64(launchSeq);
            out.i64(launchBatches);
            FieldCodec.putList(out, List.copyOf(dirtyBytes.entrySet()), guest -> {
                FieldCodec.putText(out, guest.getKey());
                out.i64(guest.getValue());
            });
        }));
    }

    private void read(WireReader in) {
        snapshotSeq = in.i64("seq");
        snapshotBatches = in.i64("batches");
        launchSeq = in.i64("seq");
        launchBatches = in.i64("batches");
        for (int left = FieldCodec.number(in, "guests"); left > 0; left--) {
            dirtyBytes.put(FieldCodec.text(in, "guest"), in.i64("dirty"));
        }
    }
}
