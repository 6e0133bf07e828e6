package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Optional;
import java.util.function.Function;

/**
 * Encodes the frames with which replicas and observers read a replica's ledger files. Like status requests, they share
 * the protocol's connections but never reach the core. Stateless and thread-safe.
 *
 * <pre>
 * read       68, ID i64, file name as bytes, offset i64, length u32
 * response   69, the read's ID i64, permitted bool, content as bytes
 * </pre>
 */
public final class LedgerFrames {
    private static final byte READ_CODE = 68;
    private static final byte RESPONSE_CODE = 69;
    private static final int NAME_BYTES_MAX = 128;

    record Read(long id, String file, long offset, int length) {
        Bytes encode() {
            WireWriter out = new WireWriter();
            out.raw(READ_CODE);
            out.i64(id);
            out.bytes(Bytes.utf8(file));
            out.i64(offset);
            out.u32(length);
            return out.toBytes();
        }
    }

    record Response(long id, boolean permitted, Bytes content) {
        Bytes encode() {
            WireWriter out = new WireWriter();
            out.raw(RESPONSE_CODE);
            out.i64(id);
            out.bool(permitted);
            out.bytes(content);
            return out.toBytes();
        }
    }

    private LedgerFrames() {}

    public static boolean isResponse(Bytes frame) {
        return !frame.isEmpty() && frame.get(0) == RESPONSE_CODE;
    }

    /** Decodes a read, or returns empty if {@code frame} is not a valid read of a ledger file. */
    static Optional<Read> decodeRead(Bytes frame) {
        return decode(
                        frame,
                        READ_CODE,
                        in -> new Read(
                                in.i64("id"),
                                in.bytes("file", NAME_BYTES_MAX).toUtf8(),
                                in.i64("offset"),
                                in.u32("length", LedgerSource.READ_BYTES_MAX)))
                .filter(read -> LedgerLayout.isFileName(read.file()));
    }

    static Optional<Response> decodeResponse(Bytes frame) {
        return decode(
                frame,
                RESPONSE_CODE,
                in -> new Response(
                        in.i64("id"), in.bool("permitted"), in.bytes("content", LedgerSource.READ_BYTES_MAX)));
    }

    private static <T> Optional<T> decode(Bytes frame, byte code, Function<WireReader, T> fields) {
        if (frame.isEmpty() || frame.get(0) != code) {
            return Optional.empty();
        }
        try {
            WireReader in = new WireReader(frame.view(1, frame.size()));
            T decoded = fields.apply(in);
            in.requireEnd();
            return Optional.of(decoded);
        } catch (MalformedMessage e) {
            return Optional.empty();
        }
    }
}
