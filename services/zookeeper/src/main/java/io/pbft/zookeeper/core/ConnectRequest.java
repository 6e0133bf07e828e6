package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.tree.internal.Sessions;
import java.util.Optional;

/**
 * The first frame of a connection.
 *
 * @param lastZxidSeen the newest zxid that the client has received
 * @param timeoutMillis the requested session timeout, clamped to the permitted range
 * @param session the session to resume, or 0 to create a session
 * @param hasReadOnlyFlag whether the request contained the read-only flag, which old clients omit
 */
record ConnectRequest(long lastZxidSeen, int timeoutMillis, long session, Bytes password, boolean hasReadOnlyFlag) {
    static final int TIMEOUT_MILLIS_MIN = 4_000;
    static final int TIMEOUT_MILLIS_MAX = 40_000;

    /** @throws JuteReader.Malformed if the frame is not a connect request */
    static ConnectRequest read(byte[] frame) {
        JuteReader in = new JuteReader(frame);
        in.i32();
        long lastZxidSeen = in.i64();
        int timeout = Math.max(TIMEOUT_MILLIS_MIN, Math.min(TIMEOUT_MILLIS_MAX, in.i32()));
        long session = in.i64();
        Optional<Bytes> password = in.buffer();
        return new ConnectRequest(lastZxidSeen, timeout, session, password.orElse(Bytes.EMPTY), in.remaining() > 0);
    }

    ConnectRequest withPassword(Bytes other) {
        return new ConnectRequest(lastZxidSeen, timeoutMillis, session, other, hasReadOnlyFlag);
    }

    static Bytes zeroPassword() {
        return Bytes.wrap(new byte[Sessions.PASSWORD_BYTES]);
    }
}
