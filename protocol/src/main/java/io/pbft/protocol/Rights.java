package io.pbft.protocol;

import static io.pbft.protocol.membership.Registration.OPERATIONS_MAX;
import static io.pbft.protocol.membership.Registration.PREFIXES_MAX;
import static io.pbft.protocol.membership.Registration.PREFIX_BYTES_MAX;
import static io.pbft.protocol.membership.Registration.RECORD_BYTES_MAX;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.service.rules.FormatMeter;
import java.util.AbstractList;
import java.util.List;
import java.util.regex.Pattern;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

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

    /**
     * Accepts every Java identifier. It uses fixed ranges, because the Unicode tables differ between releases of Java. They omit
     * U+FFFD, which decoding substitutes for invalid bytes, so that a name has only one encoding.
     */
    private static final Pattern OPERATION =
            Pattern.compile("[a-z0-9-]{1,32}/[\\w$\\xa1-\\ud7ff\\ue000-\\ufffc\\x{10000}-\\x{10ffff}]{1,255}");

    public Rights {
        prefixes = prefixes instanceof WithOperations ? prefixes : List.copyOf(prefixes);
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

    /**
     * Returns a copy that permits only these operations of typed services. Such a client can use no other service, and receives
     * no events. Its other permissions still apply. A cluster accepts the limit from feature level 7 on.
     *
     * @param operations 1 to 64 names, each of a service and the record of an operation, for example {@code certs/Revoke}. A
     *     record's name has at most 255 bytes, and needs level 8 unless it consists of up to 128 ASCII characters
     */
    public Rights withOperations(List<String> operations) {
        // A pinned jar keeps the results of its level, so it accepts only the names of that level.
        FormatMeter.Call jar = FormatMeter.get();
        return withOperationsOfLevel(operations, jar == null ? Integer.MAX_VALUE : jar.level());
    }

    /** Internal. Like {@link #withOperations}, for names that a cluster may have accepted after the running jar. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Rights withStoredOperations(List<String> operations) {
        return withOperationsOfLevel(operations, Integer.MAX_VALUE);
    }

    private Rights withOperationsOfLevel(List<String> operations, int level) {
        if (operations.isEmpty() || operations.size() > OPERATIONS_MAX) {
            throw new IllegalArgumentException(operations.size() + " operations: expected 1 to " + OPERATIONS_MAX);
        }
        for (String name : operations) {
            if (!OPERATION.matcher(name).matches()
                    || Bytes.utf8(name).size() > name.indexOf('/') + 1 + RECORD_BYTES_MAX
                    || Registration.featureLevelOf(name) > level) {
                throw new IllegalArgumentException(
                        "expected an operation in the form SERVICE/RECORD, such as certs/Revoke," + " found \""
                                + name.replaceAll("[^ -~]", "?") + "\"");
            }
        }
        return new Rights(readOnly, new WithOperations(List.copyOf(prefixes), List.copyOf(operations)));
    }

    /** Returns the only operations that the client may call. An empty list allows all operations. */
    public List<String> operations() {
        return prefixes instanceof WithOperations limited ? limited.operations : List.of();
    }

    /** Internal. Returns whether these rights allow every operation that {@code other} allows. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public boolean coverOperationsOf(Rights other) {
        return operations().isEmpty()
                || (!other.operations().isEmpty() && operations().containsAll(other.operations()));
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Rights that
                && readOnly == that.readOnly
                && prefixes.equals(that.prefixes)
                && operations().equals(that.operations());
    }

    /** Keeps the value of release 0.9.0, because a service may derive a result from it. */
    @Override
    public int hashCode() {
        return 31 * Boolean.hashCode(readOnly) + prefixes.hashCode();
    }

    @Override
    public String toString() {
        return "Rights[readOnly=" + readOnly + ", prefixes=" + prefixes
                + (operations().isEmpty() ? "" : ", operations=" + operations()) + "]";
    }

    /**
     * The prefixes of a client that is limited to operations. A third component of the record would change the JSON of every
     * service that stores or returns rights. This way, {@code new Rights(true, old.prefixes())} also keeps the limit.
     */
    private static final class WithOperations extends AbstractList<Bytes> {
        private final List<Bytes> prefixes;
        private final List<String> operations;

        WithOperations(List<Bytes> prefixes, List<String> operations) {
            this.prefixes = prefixes;
            this.operations = operations;
        }

        @Override
        public Bytes get(int index) {
            return prefixes.get(index);
        }

        @Override
        public int size() {
            return prefixes.size();
        }
    }
}
