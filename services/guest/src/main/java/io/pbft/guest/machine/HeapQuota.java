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
    private final Map<String, Long> dirtyBytesByGuest = new TreeMap<>();
    private long lastSnapshotSeq;
    private long snapshotCooldownBatches;
    private long lastLaunchSeq;
    private long launchCooldownBatches;

    HeapQuota(State state, long seq, SnapshotPolicy policy) {
        this.state = state;
        this.seq = seq;
        this.policy = policy;
        state.get(Keys.HEAP_QUOTA).ifPresent(value -> read(WireReader.ofViews(value)));
    }

    /** Returns whether the last snapshot has been paid for. */
    boolean allowsSnapshot() {
        return haveBatchesElapsed(lastSnapshotSeq, snapshotCooldownBatches);
    }

    /** Returns whether a client may start or restart a guest, which writes a snapshot. */
    boolean allowsLaunch() {
        return allowsSnapshot() && haveBatchesElapsed(lastLaunchSeq, launchCooldownBatches);
    }

    /** A restored backup may restart the count of batches. */
    private boolean haveBatchesElapsed(long since, long batches) {
        return seq < since || seq - since >= batches;
    }

    void recordSnapshot(long bytes) {
        lastSnapshotSeq = seq;
        snapshotCooldownBatches = Math.max(1, policy.cooldownBatches(bytes, 1));
        save();
    }

    /** Delays the next launch for twice as long as the next snapshot, so that launches cannot starve running guests. */
    void recordLaunch() {
        lastLaunchSeq = seq;
        launchCooldownBatches = 2 * snapshotCooldownBatches;
        save();
    }

    /** Returns the size of a guest's dirty pages at which its snapshot is due. */
    long dirtyLimit(String name) {
        long others = 0;
        for (Map.Entry<String, Long> guest : dirtyBytesByGuest.entrySet()) {
            others += guest.getKey().equals(name) ? 0 : guest.getValue();
        }
        return Math.max(policy.dirtyBytesMax() - others, policy.dirtyBytesMax() / GUARANTEED_DIVISOR);
    }

    void recordDirty(String name, long bytes) {
        long rounded = bytes - bytes % (policy.dirtyBytesMax() / RECORDING_DIVISOR);
        if (rounded != dirtyBytesByGuest.getOrDefault(name, 0L)) {
            dirtyBytesByGuest.compute(name, (guest, old) -> rounded == 0 ? null : rounded);
            save();
        }
    }

    private void save() {
        state.put(Keys.HEAP_QUOTA, FieldCodec.encode(out -> {
            out.i64(lastSnapshotSeq);
            out.i64(snapshotCooldownBatches);
            out.i64(lastLaunchSeq);
            out.i64(launchCooldownBatches);
            FieldCodec.putList(out, List.copyOf(dirtyBytesByGuest.entrySet()), guest -> {
                FieldCodec.putText(out, guest.getKey());
                out.i64(guest.getValue());
            });
        }));
    }

    private void read(WireReader in) {
        lastSnapshotSeq = in.i64("seq");
        snapshotCooldownBatches = in.i64("batches");
        lastLaunchSeq = in.i64("seq");
        launchCooldownBatches = in.i64("batches");
        for (int left = FieldCodec.readNonNegativeInt(in, "guests"); left > 0; left--) {
            dirtyBytesByGuest.put(FieldCodec.readText(in, "guest"), in.i64("dirty"));
        }
    }
}
