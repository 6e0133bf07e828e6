package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import org.jetbrains.annotations.ApiStatus;

/**
 * An operation with its distributed tracing headers. {@code pbft-micrometer} wraps operations on the client and
 * provides the layer that unwraps them on the replicas.
 *
 * <pre>
 * 0xF6, count, the name and value of each header, the operation
 * </pre>
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Traced(Map<String, String> headers, Bytes operation) {
    /** No UTF-8 text, JSON document or Protocol Buffers message starts with this byte. */
    private static final byte PREFIX_BYTE = (byte) 0xF6;

    private static final int HEADERS_MAX = 16;
    private static final int HEADER_BYTES_MAX = 1_024;

    public Traced {
        headers = Collections.unmodifiableMap(new TreeMap<>(headers));
    }

    public static boolean is(Bytes operation) {
        return !operation.isEmpty() && operation.get(0) == PREFIX_BYTE;
    }

    /** Encodes the traced operation. Returns the bare operation if the headers would exceed a limit. */
    public Bytes encode() {
        WireWriter out = new WireWriter();
        out.raw(PREFIX_BYTE);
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

    /**
     * Decodes a traced operation.
     *
     * @throws IllegalArgumentException if {@code bytes} is malformed
     */
    public static Traced decode(Bytes bytes) {
        try {
            WireReader in = new WireReader(bytes);
            in.rawByte("mark");
            Map<String, String> headers = new TreeMap<>();
            int count = in.elementCount("headers", HEADERS_MAX, 2 * Integer.BYTES);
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
