package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.tree.Sessions;
import java.util.Optional;

/**
 * What a program says first.
 *
 * @param seen the last zxid that it knows of
 * @param session the one that it had; 0: it wants a new one
 * @param readOnly whether it knows of read-only mode
 */
record ConnectRequest(long seen, int timeoutMillis, long session, Bytes password, boolean readOnly) {
    static final int TIMEOUT_MILLIS_MIN = 4_000;
    static final int TIMEOUT_MILLIS_MAX = 40_000;

    /** @throws JuteReader.Malformed when it is none */
    static ConnectRequest read(byte[] frame) {
        JuteReader in = new JuteReader(frame);
        in.i32();
        long seen = in.i64();
        int timeout = Math.max(TIMEOUT_MILLIS_MIN, Math.min(TIMEOUT_MILLIS_MAX, in.i32()));
        long session = in.i64();
        Optional<Bytes> password = in.buffer();
        return new ConnectRequest(seen, timeout, session, password.orElse(Bytes.EMPTY), in.remaining() > 0);
    }

    ConnectRequest withPassword(Bytes other) {
        return new ConnectRequest(seen, timeoutMillis, session, other, readOnly);
    }

    static Bytes noPassword() {
        return Bytes.wrap(new byte[Sessions.PASSWORD_BYTES]);
    }
}
