package io.pbft.etcd.store;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * One entry of the history.
 *
 * @param previousPosition the position of the key's previous change, or 0. A compaction may have removed that change
 */
record HistoryEntry(KeyChange item, long previousPosition) {
    static HistoryEntry decode(long position, Bytes encoded) {
        WireReader in = WireReader.ofViews(encoded);
        long previous = in.i64("previous");
        KeyChange item = readItem(in, in.bytes("key", EtcdLimits.KEY_BYTES_MAX), position);
        return new HistoryEntry(item, previous);
    }

    Bytes encode() {
        WireWriter out = WireWriter.scratch();
        out.i64(previousPosition);
        out.bytes(item.key());
        writeItem(out, item);
        out.raw(item.value());
        return out.toBytes();
    }

    /** Decodes the entry that points to a key's latest change. The returned item has no value. */
    static KeyChange decodeHead(Bytes key, Bytes encoded) {
        WireReader in = WireReader.ofViews(encoded);
        return readItem(in, key, in.i64("position"));
    }

    static KeyChange decodeHead(StateView.Entry entry) {
        return decodeHead(entry.key().view(Keys.HEADS.size(), entry.key().size()), entry.value());
    }

    static Bytes encodeHead(KeyChange item) {
        WireWriter out = WireWriter.scratch();
        out.i64(item.position());
        writeItem(out, item);
        return out.toBytes();
    }

    private static void writeItem(WireWriter out, KeyChange item) {
        out.i64(item.createRevision());
        out.i64(item.version());
        out.i64(item.lease());
        out.u32(item.valueSize());
    }

    /** Reads an item whose value is the rest of the input. */
    private static KeyChange readItem(WireReader in, Bytes key, long position) {
        long created = in.i64("created");
        long version = in.i64("version");
        long lease = in.signedI64("lease");
        int size = in.u32("size", Integer.MAX_VALUE);
        Bytes whole = in.immutableSource().orElseThrow();
        return new KeyChange(key, position, created, version, lease, size, whole.view(in.position(), whole.size()));
    }
}
