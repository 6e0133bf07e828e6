package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.jute.JuteWriter;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Builds reply headers, watch events and connect responses. */
final class Replies {
    static final int PING_XID = -2;
    static final int AUTH_XID = -4;

    private static final int EVENT_XID = -1;
    private static final int STATE_SYNC_CONNECTED = 3;

    private Replies() {}

    /** Returns a reply without a body. */
    static ByteBuffer headerOnly(int xid, long zxid, int error) {
        return begin(xid, zxid, error).frame();
    }

    static JuteWriter begin(int xid, long zxid, int error) {
        return new JuteWriter().i32(xid).i64(zxid).i32(error);
    }

    /** @param type one of the event types in {@link WatchNotifier} */
    static ByteBuffer watchEvent(long zxid, int type, String path) {
        return begin(EVENT_XID, zxid, 0)
                .i32(type)
                .i32(STATE_SYNC_CONNECTED)
                .string(path)
                .frame();
    }

    /**
     * @param readOnly whether the request contained the read-only flag, in which case the response must contain it too
     */
    static ByteBuffer connectResponse(int timeoutMillis, long session, Bytes password, boolean readOnly) {
        JuteWriter out = new JuteWriter().i32(0).i32(timeoutMillis).i64(session).buffer(Optional.of(password));
        return (readOnly ? out.bool(false) : out).frame();
    }
}
