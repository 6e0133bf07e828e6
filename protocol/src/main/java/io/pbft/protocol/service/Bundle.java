package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;

/**
 * Encodes several operations as one atomic operation. A bundle may combine operations for different named
 * services. Either they all have pinned jars and the cluster has feature level 4, or the replicas' state machine must be
 * wrapped in the {@code Bundles} layer.
 *
 * <pre>
 * operations   0xFE, count, then the length and bytes of each operation
 * results      the same without the first byte
 * </pre>
 */
public final class Bundle {
    /** No UTF-8 text, JSON document or Protocol Buffers message starts with this byte. */
    private static final byte PREFIX_BYTE = (byte) 0xFE;

    /** The maximum number of operations in a bundle. */
    public static final int OPERATIONS_MAX = 1_024;

    private Bundle() {}

    /**
     * Encodes a bundle.
     *
     * @throws IllegalArgumentException if there are no operations or more than {@link #OPERATIONS_MAX}
     */
    public static Bytes of(List<Bytes> operations) {
        if (operations.isEmpty() || operations.size() > OPERATIONS_MAX) {
            throw new IllegalArgumentException(
                    "a bundle has 1 to " + OPERATIONS_MAX + " operations, not " + operations.size());
        }
        WireWriter out = new WireWriter();
        out.raw(PREFIX_BYTE);
        put(operations, out);
        return out.toBytes();
    }

    public static boolean is(Bytes operation) {
        return !operation.isEmpty() && operation.get(0) == PREFIX_BYTE;
    }

    /**
     * Decodes the operations of a bundle.
     *
     * @throws IllegalArgumentException if {@code bundle} is malformed
     */
    public static List<Bytes> operations(Bytes bundle) {
        if (!is(bundle)) {
            throw new IllegalArgumentException("this is no bundle");
        }
        return read(bundle.slice(1, bundle.size()), Limits.OPERATION_BYTES_MAX);
    }

    /** Encodes the results of a bundle, in the order of its operations. */
    public static Bytes ofResults(List<Bytes> results) {
        WireWriter out = new WireWriter();
        put(results, out);
        return out.toBytes();
    }

    /**
     * Decodes the results of a bundle.
     *
     * @throws IllegalArgumentException if {@code response} is malformed
     */
    public static List<Bytes> results(Bytes response) {
        return read(response, Limits.RESULT_BYTES_MAX);
    }

    private static void put(List<Bytes> parts, WireWriter out) {
        out.list(parts, out::bytes);
    }

    private static List<Bytes> read(Bytes bytes, int partBytesMax) {
        try {
            WireReader in = new WireReader(bytes);
            List<Bytes> parts = in.list("parts", OPERATIONS_MAX, Integer.BYTES, () -> in.bytes("part", partBytesMax));
            in.requireEnd();
            return parts;
        } catch (MalformedMessage e) {
            throw new IllegalArgumentException("this is no bundle: " + e.getMessage(), e);
        }
    }
}
