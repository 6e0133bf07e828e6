package io.pbft.etcd.store;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.frontend.SessionClock;

/** The store's global counters, which are stored in one state entry. Not thread-safe. */
final class Meta {
    /** Starts at 1 and increases once for each request that changes keys. */
    long revision = 1;

    /** The oldest revision that new requests may read. */
    long compacted = -1;

    /** The oldest revision whose history is still complete. It follows {@link #compacted}; see {@link Compactor}. */
    long floor;

    /** The next value of {@link #floor}, and the clock at which it takes effect. */
    long nextFloor;

    long nextFloorMillis;

    /** The position up to which the history below the floor has been removed. */
    long cleaned;

    /** The sequence number of the last heartbeat that was allowed to expire leases and remove history. */
    long cleanupSeq;

    /**
     * The clock before which no lease expires and no front end is evicted. Until then, heartbeats avoid scans, which
     * would make the store keep all recent writes sorted.
     */
    long expiryMillis;

    /** The bytes that count against the quota. */
    long bytes;

    /** The number of lease IDs that the store has generated. */
    long generatedIds;

    /** The bytes written recently beyond the size of their commands, as of a sequence number; see {@link Execution}. */
    long debt;

    long debtSeq;

    SessionClock.Counters clock = new SessionClock.Counters();

    static Meta read(StateView state) {
        return state.get(Keys.META).map(Meta::decode).orElseGet(Meta::new);
    }

    private static Meta decode(Bytes encoded) {
        WireReader in = new WireReader(encoded);
        Meta meta = new Meta();
        meta.revision = in.i64("revision");
        meta.compacted = in.anyI64("compacted");
        meta.floor = in.i64("floor");
        meta.nextFloor = in.i64("nextFloor");
        meta.nextFloorMillis = in.i64("nextFloorMillis");
        meta.cleaned = in.i64("cleaned");
        meta.cleanupSeq = in.i64("cleanupSeq");
        meta.expiryMillis = in.i64("expiryMillis");
        meta.bytes = in.i64("bytes");
        meta.generatedIds = in.i64("generatedIds");
        meta.debt = in.i64("debt");
        meta.debtSeq = in.i64("debtSeq");
        meta.clock = SessionClock.Counters.read(in);
        return meta;
    }

    Bytes encode() {
        WireWriter out = new WireWriter();
        out.i64(revision);
        out.i64(compacted);
        out.i64(floor);
        out.i64(nextFloor);
        out.i64(nextFloorMillis);
        out.i64(cleaned);
        out.i64(cleanupSeq);
        out.i64(expiryMillis);
        out.i64(bytes);
        out.i64(generatedIds);
        out.i64(debt);
        out.i64(debtSeq);
        clock.write(out);
        return out.toBytes();
    }
}
