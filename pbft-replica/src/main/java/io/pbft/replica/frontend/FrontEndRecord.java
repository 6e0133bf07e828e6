package io.pbft.replica.frontend;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * The stored form of one run of a front end.
 *
 * @param client its client ID in the cluster
 * @param sessionClockMillis the session clock at its last heartbeat
 * @param localMillis the front end's own clock at that heartbeat
 */
record FrontEndRecord(int client, long sessionClockMillis, long localMillis) {
    Bytes encode() {
        WireWriter out = new WireWriter();
        out.u32(client);
        out.i64(sessionClockMillis);
        out.i64(localMillis);
        return out.toBytes();
    }

    static FrontEndRecord decode(Bytes encoded) {
        WireReader in = new WireReader(encoded);
        return new FrontEndRecord(in.u32("client", Integer.MAX_VALUE), in.i64("at"), in.signedI64("own"));
    }
}
