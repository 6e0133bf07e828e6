package io.pbft.protocol;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * The permissions that administrators granted to a client. A custom service receives them with each operation. The
 * built-in key-value service enforces them itself.
 *
 * @param readOnly whether the client is limited to reads
 * @param prefixes the key prefixes that the client may access; an empty list allows all keys
 */
public record Rights(boolean readOnly, List<Bytes> prefixes) {
    /** Unrestricted access. */
    public static final Rights ALL = new Rights(false, List.of());

    static final int PREFIXES_MAX = 64;
    static final int PREFIX_BYTES_MAX = 256;

    public Rights {
        prefixes = List.copyOf(prefixes);
        if (prefixes.size() > PREFIXES_MAX) {
            throw new IllegalArgumentException(prefixes.size() + " prefixes: expected at most " + PREFIXES_MAX);
        }
        for (Bytes prefix : prefixes) {
            if (prefix.isEmpty() || prefix.size() > PREFIX_BYTES_MAX) {
                throw new IllegalArgumentException(
                        "prefix of " + prefix.size() + " bytes: expected 1 to " + PREFIX_BYTES_MAX);
            }
        }
    }

    /** Returns whether the client may access every key that starts with {@code start}. */
    public boolean cover(Bytes start) {
        return prefixes.isEmpty() || prefixes.stream().anyMatch(start::startsWith);
    }

    /** Internal: encodes these permissions in the wire format. */
    public void put(WireWriter out) {
        out.bool(readOnly);
        out.u32(prefixes.size());
        prefixes.forEach(out::bytes);
    }

    /**
     * Internal: decodes permissions from the wire format.
     *
     * @throws IllegalArgumentException if the decoded permissions are invalid
     */
    public static Rights read(WireReader in) {
        boolean readOnly = in.bool("readOnly");
        int count = in.count("prefixes", PREFIXES_MAX, Integer.BYTES + 1);
        List<Bytes> prefixes = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            prefixes.add(in.bytes("prefix", PREFIX_BYTES_MAX));
        }
        return new Rights(readOnly, prefixes);
    }
}
