package io.pbft.guest.wire;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * The outcome of a step for one connection.
 *
 * @param acceptedBytes how much of the step's input the guest accepted; the forwarder sends the rest again
 * @param inputCapacity how much further input the guest can accept
 */
public record SocketOutput(int connection, int acceptedBytes, int inputCapacity, Bytes data, End end) {
    /** The encoded size of an output without data. */
    public static final int HEADER_BYTES = 17;

    /** The change of the connection after the data. */
    public enum End {
        NONE,
        /** The guest will send no more, but may still read. */
        SHUTDOWN,
        /** The guest has closed the connection, which is now released. */
        CLOSE,
        /** The guest did not accept the new connection. */
        REFUSED
    }

    void put(WireWriter out) {
        out.u32(connection);
        out.u32(acceptedBytes);
        out.u32(inputCapacity);
        out.bytes(data);
        out.u8(
                switch (end) {
                    case NONE -> 0;
                    case SHUTDOWN -> 1;
                    case CLOSE -> 2;
                    case REFUSED -> 3;
                });
    }

    static SocketOutput read(WireReader in) {
        return new SocketOutput(
                FieldCodec.readNonNegativeInt(in, "connection"),
                FieldCodec.readNonNegativeInt(in, "accepted"),
                FieldCodec.readNonNegativeInt(in, "capacity"),
                in.bytes("data", GuestLimits.STEP_BYTES_MAX),
                switch (in.u8("end", 3)) {
                    case 0 -> End.NONE;
                    case 1 -> End.SHUTDOWN;
                    case 2 -> End.CLOSE;
                    default -> End.REFUSED;
                });
    }
}
