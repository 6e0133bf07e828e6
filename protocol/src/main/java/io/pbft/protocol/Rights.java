package io.pbft.protocol;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * What a client may ask for, as administrators granted it. A service that is built with this library is told them with each
 * operation; the key-value service keeps to them itself.
 *
 * @param readOnly whether it may change nothing
 * @param prefixes it may use keys that begin with one of these; none: all keys
 */
public record Rights(boolean readOnly, List<Bytes> prefixes) {
    /** Everything. */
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

    /** Whether all keys that begin with {@code start} are among those that it may use. */
    public boolean cover(Bytes start) {
        return prefixes.isEmpty() || prefixes.stream().anyMatch(start::startsWith);
    }

    public void put(WireWriter out) {
        out.bool(readOnly);
        out.u32(prefixes.size());
        prefixes.forEach(out::bytes);
    }

    /** @throws IllegalArgumentException when they are none */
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
