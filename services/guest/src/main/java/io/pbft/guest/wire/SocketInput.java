package io.pbft.guest.wire;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * The input of one connection in a step. The guest's kernel opens the connection, appends the data and then ends it.
 *
 * @param connection the forwarder's number for the connection
 * @param port the guest's port to connect to, or 0 if the connection is already open
 */
public record SocketInput(int connection, int port, Bytes data, End end) {
    /** The change of the connection after the data. */
    public enum End {
        NONE,
        /** The client will send no more. This takes effect only if the guest accepts all of the data. */
        SHUTDOWN,
        /** The client is gone, and the connection is released. */
        CLOSE
    }

    public void put(WireWriter out) {
        out.u32(connection);
        out.u32(port);
        out.bytes(data);
        out.u8(
                switch (end) {
                    case NONE -> 0;
                    case SHUTDOWN -> 1;
                    case CLOSE -> 2;
                });
    }

    public static SocketInput read(WireReader in) {
        return new SocketInput(
                FieldCodec.readNonNegativeInt(in, "connection"),
                in.u32("port", 0xFFFF),
                in.bytes("data", GuestLimits.STEP_BYTES_MAX),
                switch (in.u8("end", 2)) {
                    case 0 -> End.NONE;
                    case 1 -> End.SHUTDOWN;
                    default -> End.CLOSE;
                });
    }
}
