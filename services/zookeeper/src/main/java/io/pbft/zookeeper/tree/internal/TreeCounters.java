package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.frontend.SessionClock;

/** The tree's global counters, which are stored in one state entry. Not thread-safe. */
final class TreeCounters {
    /** The first write gets the same zxid as in the first epoch of a ZooKeeper ensemble. */
    private static final long INITIAL_ZXID = 1L << 32;

    /** The zxid of the last write. */
    long lastZxid = INITIAL_ZXID;

    SessionClock.Counters clock = new SessionClock.Counters();

    /** The key at which the next scan for expired container and TTL nodes starts. */
    Bytes expiryScanKey = Bytes.EMPTY;

    /** The zxid of the oldest event in the log. */
    long oldestZxid = INITIAL_ZXID + 1;

    long logBytes;

    /** The size of the log's newest block. */
    long newestBlockBytes;

    static TreeCounters decode(Bytes encoded) {
        WireReader in = new WireReader(encoded);
        TreeCounters counters = new TreeCounters();
        counters.lastZxid = in.i64("zxid");
        counters.clock = SessionClock.Counters.read(in);
        counters.expiryScanKey = in.bytes("fading", TreeCodec.KEY_BYTES_MAX);
        counters.oldestZxid = in.i64("oldest");
        counters.logBytes = in.i64("log");
        counters.newestBlockBytes = in.i64("block");
        return counters;
    }

    Bytes encode() {
        WireWriter out = new WireWriter();
        out.i64(lastZxid);
        clock.write(out);
        out.bytes(expiryScanKey);
        out.i64(oldestZxid);
        out.i64(logBytes);
        out.i64(newestBlockBytes);
        return out.toBytes();
    }
}
