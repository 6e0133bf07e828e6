package io.pbft.protocol;

import static io.pbft.protocol.membership.Registration.PREFIXES_MAX;
import static io.pbft.protocol.membership.Registration.PREFIX_BYTES_MAX;

import io.pbft.crypto.Bytes;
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

    /**
     * The rights of an observer, which may copy the ledger and thus read every operation of every client. Only exactly
     * this value grants that. Its prefix is reserved and is not valid UTF-8, so no other option can produce it.
     */
    public static final Rights OBSERVER =
            new Rights(true, List.of(Bytes.fromHex("fffe").concat(Bytes.utf8("pbft.observer"))));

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
        for (Bytes prefix : prefixes) {
            if (start.startsWith(prefix)) {
                return true;
            }
        }
        return prefixes.isEmpty();
    }
}
