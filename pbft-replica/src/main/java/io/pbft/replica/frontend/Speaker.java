package io.pbft.replica.frontend;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * The stored form of one run of a front end.
 *
 * @param client its client ID in the cluster
 * @param atMillis the session clock at its last heartbeat
 * @param ownMillis the front end's own clock at that heartbeat
 */
record Speaker(int client, long atMillis, long ownMillis) {
    Bytes encode() {
        WireWriter out = new WireWriter();
        out.u32(client);
        out.i64(atMillis);
        out.i64(ownMillis);
        return out.toBytes();
    }

    static Speaker decode(Bytes encoded) {
        WireReader in = new WireReader(encoded);
        return new Speaker(in.u32("client", Integer.MAX_VALUE), in.i64("at"), in.anyI64("own"));
    }
}
