package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * Several operations as one, of which all are executed or none: as bytes, for replicas whose state machine stands behind the
 * layer {@code Bundles}. Operations for services with different names may go together.
 *
 * <pre>
 *   0xFE, count, then for each operation its length and its bytes; results likewise, without the first byte
 * </pre>
 */
public final class Bundle {
    /** No text in UTF-8, no JSON and no message of Protocol Buffers begins with it. */
    private static final byte MARK = (byte) 0xFE;

    /** Operations in one. */
    public static final int OPERATIONS_MAX = 1_024;

    private Bundle() {}

    /** @throws IllegalArgumentException when there are none, or more than {@link #OPERATIONS_MAX} */
    public static Bytes of(List<Bytes> operations) {
        if (operations.isEmpty() || operations.size() > OPERATIONS_MAX) {
            throw new IllegalArgumentException(
                    "a bundle has 1 to " + OPERATIONS_MAX + " operations, not " + operations.size());
        }
        WireWriter out = new WireWriter();
        out.raw(MARK);
        put(operations, out);
        return out.toBytes();
    }

    public static boolean is(Bytes operation) {
        return !operation.isEmpty() && operation.get(0) == MARK;
    }

    /** @throws IllegalArgumentException when it is no bundle */
    public static List<Bytes> operations(Bytes bundle) {
        if (!is(bundle)) {
            throw new IllegalArgumentException("this is no bundle");
        }
        return read(bundle.slice(1, bundle.size()), Limits.OPERATION_BYTES_MAX);
    }

    /** What a bundle is answered with: the results in the order of the operations. */
    public static Bytes ofResults(List<Bytes> results) {
        WireWriter out = new WireWriter();
        put(results, out);
        return out.toBytes();
    }

    /** @throws IllegalArgumentException when it is no answer to a bundle */
    public static List<Bytes> results(Bytes answer) {
        return read(answer, Limits.RESULT_BYTES_MAX);
    }

    private static void put(List<Bytes> parts, WireWriter out) {
        out.u32(parts.size());
        parts.forEach(out::bytes);
    }

    private static List<Bytes> read(Bytes bytes, int partBytesMax) {
        try {
            WireReader in = new WireReader(bytes);
            int count = in.count("parts", OPERATIONS_MAX, Integer.BYTES);
            List<Bytes> parts = new ArrayList<>(count);
            for (int i = 0; i < count; i++) {
                parts.add(in.bytes("part", partBytesMax));
            }
            in.end();
            return parts;
        } catch (MalformedMessage e) {
            throw new IllegalArgumentException("this is no bundle: " + e.getMessage(), e);
        }
    }
}
