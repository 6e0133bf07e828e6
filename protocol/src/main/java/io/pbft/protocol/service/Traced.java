package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * An operation with the trace that it belongs to, for replicas that take part in it: {@code pbft-micrometer} wraps operations,
 * and has the layer that unwraps them.
 *
 * <pre>
 *   0xF6, count, then for each header of the trace its name and value; the operation
 * </pre>
 */
public record Traced(Map<String, String> headers, Bytes operation) {
    /** No text in UTF-8, no JSON and no message of Protocol Buffers begins with it. */
    private static final byte MARK = (byte) 0xF6;

    private static final int HEADERS_MAX = 16;
    private static final int HEADER_BYTES_MAX = 1_024;

    public Traced {
        headers = Collections.unmodifiableMap(new TreeMap<>(headers));
    }

    public static boolean is(Bytes operation) {
        return !operation.isEmpty() && operation.get(0) == MARK;
    }

    /** As it is sent; the operation alone where the two are too long together. */
    public Bytes encode() {
        WireWriter out = new WireWriter();
        out.raw(MARK);
        out.u32(headers.size());
        headers.forEach((name, value) -> {
            out.bytes(Bytes.utf8(name));
            out.bytes(Bytes.utf8(value));
        });
        out.raw(operation);
        boolean fits = headers.size() <= HEADERS_MAX
                && headers.values().stream().allMatch(value -> Bytes.utf8(value).size() <= HEADER_BYTES_MAX)
                && out.size() <= Limits.OPERATION_BYTES_MAX;
        return fits ? out.toBytes() : operation;
    }

    /** @throws IllegalArgumentException when it is none */
    public static Traced decode(Bytes bytes) {
        try {
            WireReader in = new WireReader(bytes);
            in.raw("mark");
            Map<String, String> headers = new TreeMap<>();
            int count = in.count("headers", HEADERS_MAX, 2 * Integer.BYTES);
            for (int i = 0; i < count; i++) {
                String name = in.bytes("name", HEADER_BYTES_MAX).toUtf8();
                headers.put(name, in.bytes("value", HEADER_BYTES_MAX).toUtf8());
            }
            return new Traced(headers, bytes.slice(in.position(), bytes.size()));
        } catch (MalformedMessage e) {
            throw new IllegalArgumentException("this is no traced operation: " + e.getMessage(), e);
        }
    }
}
