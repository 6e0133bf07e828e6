package io.pbft.etcd.store;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.frontend.SessionClock;
import org.jspecify.annotations.Nullable;

/** The store's global counters, which are stored in one state entry. Not thread-safe. */
final class StoreMetadata {
    /** Starts at 1 and increases once for each request that changes keys. */
    long revision = 1;

    /** The oldest revision that new requests may read. */
    long compactRevision = -1;

    /** The oldest revision whose history is still complete. It follows {@link #compactRevision}; see {@link Compactor}. */
    long historyFloor;

    /** The next value of {@link #historyFloor}, and the clock at which it takes effect. */
    long nextHistoryFloor;

    long nextFloorMillis;

    /** The position up to which the history below the floor has been removed. */
    long cleanupPosition;

    /** The sequence number of the last heartbeat that was allowed to expire leases and remove history. */
    long cleanupSeq;

    /**
     * The clock before which no lease expires and no front end is evicted. Until then, heartbeats avoid scans, which
     * would make the store keep all recent writes sorted.
     */
    long nextExpiryMillis;

    /** The bytes that count against the quota. */
    long usedBytes;

    /** The number of lease IDs that the store has generated. */
    long generatedLeaseIdCount;

    /** The bytes written recently beyond the size of their commands, as of a sequence number; see {@link CommandExecution}. */
    long writeDebtBytes;

    long writeDebtSeq;

    SessionClock.Counters clock = new SessionClock.Counters();

    /** Whether the store has a {@link KeyCountIndex}, which is the case from version 3. The following fields need it. */
    final boolean hasIndex;

    /** The first key that the index does not cover yet, or null if it covers all keys. */
    @Nullable
    Bytes firstUnindexedKey;

    long lastIndexNode;

    final LargeDelete largeDelete = new LargeDelete();

    private StoreMetadata(boolean hasIndex) {
        this.hasIndex = hasIndex;
    }

    static StoreMetadata read(StateView state, boolean hasIndex) {
        return state.get(Keys.META)
                .map(stored -> decode(stored, hasIndex))
                .orElseGet(() -> new StoreMetadata(hasIndex));
    }

    static StoreMetadata decode(Bytes encoded, boolean hasIndex) {
        WireReader in = new WireReader(encoded);
        StoreMetadata meta = new StoreMetadata(hasIndex);
        meta.revision = in.i64("revision");
        meta.compactRevision = in.signedI64("compacted");
        meta.historyFloor = in.i64("floor");
        meta.nextHistoryFloor = in.i64("nextFloor");
        meta.nextFloorMillis = in.i64("nextFloorMillis");
        meta.cleanupPosition = in.i64("cleaned");
        meta.cleanupSeq = in.i64("cleanupSeq");
        meta.nextExpiryMillis = in.i64("expiryMillis");
        meta.usedBytes = in.i64("bytes");
        meta.generatedLeaseIdCount = in.i64("generatedIds");
        meta.writeDebtBytes = in.i64("debt");
        meta.writeDebtSeq = in.i64("debtSeq");
        meta.clock = SessionClock.Counters.read(in);
        if (in.remaining() == 0) {
            // Version 2 wrote this entry.
            meta.firstUnindexedKey = Bytes.EMPTY;
        } else {
            meta.firstUnindexedKey = in.bool("building") ? in.bytes("unindexed", KeyRange.BOUND_BYTES_MAX) : null;
            meta.lastIndexNode = in.i64("lastIndexNode");
            meta.largeDelete.read(in);
        }
        return meta;
    }

    Bytes encode() {
        WireWriter out = new WireWriter();
        out.i64(revision);
        out.i64(compactRevision);
        out.i64(historyFloor);
        out.i64(nextHistoryFloor);
        out.i64(nextFloorMillis);
        out.i64(cleanupPosition);
        out.i64(cleanupSeq);
        out.i64(nextExpiryMillis);
        out.i64(usedBytes);
        out.i64(generatedLeaseIdCount);
        out.i64(writeDebtBytes);
        out.i64(writeDebtSeq);
        clock.write(out);
        if (hasIndex) {
            out.bool(firstUnindexedKey != null);
            if (firstUnindexedKey != null) {
                out.bytes(firstUnindexedKey);
            }
            out.i64(lastIndexNode);
            largeDelete.write(out);
        }
        return out.toBytes();
    }
}
