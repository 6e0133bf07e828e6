package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * Notifies subscribed front ends that the tree has changed. Replicas emit one notice per operation, regardless of its
 * number of writes. The changes themselves are in the {@link TreeLog}.
 *
 * @param frontEndId the front end that submitted the operation, which gets the events with its result
 * @param zxid the zxid of the operation's last write
 */
public record ChangeNotice(long frontEndId, long zxid) {
    /** The key under which notices are emitted. */
    public static final Bytes KEY = Bytes.utf8("changed");

    Bytes encode() {
        WireWriter out = new WireWriter();
        out.i64(frontEndId);
        out.i64(zxid);
        return out.toBytes();
    }

    public static ChangeNotice decode(Bytes body) {
        WireReader in = new WireReader(body);
        ChangeNotice notice = new ChangeNotice(in.i64("speaker"), in.i64("zxid"));
        in.requireEnd();
        return notice;
    }
}
