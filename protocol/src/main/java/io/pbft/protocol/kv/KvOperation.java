package io.pbft.protocol.kv;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Optional;

/**
 * An operation of the key-value service. A key is 1 to {@link Limits#KEY_BYTES_MAX} arbitrary bytes, and a value is 0
 * to {@link #VALUE_BYTES_MAX}. For other sizes, the constructors throw an {@link IllegalArgumentException} that names
 * the field.
 *
 * <p>The encoding is canonical: a code byte followed by the fields in order. Keys and values have a u32 length prefix,
 * numbers are big-endian i64 or u32, and optional fields follow a flag of 0 or 1.
 */
public sealed interface KvOperation {
    /** The maximum value size, chosen so that a value and the longest key fit in one operation or scan result. */
    int VALUE_BYTES_MAX = 248 << 10;

    /** The maximum number of entries that one scan returns. */
    int SCAN_ENTRIES_MAX = 1_000;

    /** Sets {@code key} to {@code value} and returns {@link KvResult.Done}. */
    record Put(Bytes key, Bytes value) implements KvOperation {
        public Put {
            checkKey(key);
            checkValue("value", value);
        }
    }

    /** Reads {@code key} and returns {@link KvResult.Value}. It is read-only and may be sent as a read. */
    record Get(Bytes key) implements KvOperation {
        public Get {
            checkKey(key);
        }
    }

    /** Deletes {@code key} and returns {@link KvResult.Deleted}. */
    record Delete(Bytes key) implements KvOperation {
        public Delete {
            checkKey(key);
        }
    }

    /**
     * Sets {@code key} to {@code value} if its current value is {@code expected}, and returns {@link KvResult.Swapped}.
     *
     * @param expected the expected value, or empty to require that the key is absent. The key and both values must fit
     *     in one operation
     */
    record CompareAndSet(Bytes key, Optional<Bytes> expected, Bytes value) implements KvOperation {
        public CompareAndSet {
            checkKey(key);
            expected.ifPresent(e -> checkValue("expected value", e));
            checkValue("value", value);
            int size = 1
                    + 3 * Integer.BYTES
                    + 1
                    + key.size()
                    + expected.map(Bytes::size).orElse(0)
                    + value.size();
            if (size > Limits.OPERATION_BYTES_MAX) {
                throw new IllegalArgumentException("compare-and-set of " + size
                        + " bytes: key and values together take at most " + Limits.OPERATION_BYTES_MAX);
            }
        }
    }

    /**
     * Adds {@code by} to the number at {@code key} and returns {@link KvResult.Incremented}. A missing key counts as 0.
     * The number is stored as ASCII decimal digits, so get and put can also access it. The operation fails if the value
     * is not such a number or the sum overflows an i64.
     */
    record Increment(Bytes key, long by) implements KvOperation {
        public Increment {
            checkKey(key);
        }
    }

    /**
     * Lists the entries whose keys start with {@code prefix} in ascending order, and returns {@link KvResult.Entries}.
     * It is read-only and may be sent as a read.
     *
     * @param after the exclusive lower bound, usually the last key of the previous page; empty for the first page
     * @param limit 1 to {@link #SCAN_ENTRIES_MAX}
     */
    record Scan(Bytes prefix, Optional<Bytes> after, int limit) implements KvOperation {
        public Scan {
            if (prefix.size() > Limits.KEY_BYTES_MAX) {
                throw new IllegalArgumentException(
                        "prefix of " + prefix.size() + " bytes: expected at most " + Limits.KEY_BYTES_MAX);
            }
            after.ifPresent(KvOperation::checkKey);
            if (limit < 1 || limit > SCAN_ENTRIES_MAX) {
                throw new IllegalArgumentException("limit: expected 1 to " + SCAN_ENTRIES_MAX + ", found " + limit);
            }
        }
    }

    /** Returns whether the operation is read-only and may be sent as a read. */
    default boolean isRead() {
        return this instanceof Get || this instanceof Scan;
    }

    /** Returns a prefix of all keys that the operation reads or writes. */
    default Bytes covers() {
        return switch (this) {
            case Put put -> put.key();
            case Get get -> get.key();
            case Delete delete -> delete.key();
            case CompareAndSet cas -> cas.key();
            case Increment increment -> increment.key();
            case Scan scan -> scan.prefix();
        };
    }

    default Bytes encode() {
        WireWriter out = new WireWriter();
        switch (this) {
            case Put put -> {
                out.u8(1);
                out.bytes(put.key());
                out.bytes(put.value());
            }
            case Get get -> {
                out.u8(2);
                out.bytes(get.key());
            }
            case Delete delete -> {
                out.u8(3);
                out.bytes(delete.key());
            }
            case CompareAndSet cas -> {
                out.u8(4);
                out.bytes(cas.key());
                KvWire.putOptional(out, cas.expected());
                out.bytes(cas.value());
            }
            case Increment increment -> {
                out.u8(5);
                out.bytes(increment.key());
                out.i64(increment.by());
            }
            case Scan scan -> {
                out.u8(6);
                out.bytes(scan.prefix());
                KvWire.putOptional(out, scan.after());
                out.u32(scan.limit());
            }
        }
        return out.toBytes();
    }

    /**
     * Decodes an operation.
     *
     * @throws MalformedMessage if {@code encoding} is invalid
     */
    static KvOperation decode(Bytes encoding) {
        return decodeFully(new WireReader(encoding));
    }

    /**
     * Decodes an operation without copying. Its keys and values are each a {@link Bytes#view} of {@code encoding}.
     *
     * @throws MalformedMessage if {@code encoding} is invalid
     */
    static KvOperation view(Bytes encoding) {
        return decodeFully(WireReader.ofViews(encoding));
    }

    private static KvOperation decodeFully(WireReader in) {
        KvOperation operation = KvWire.decodeOrMalformed(() -> decode(in));
        in.requireEnd();
        return operation;
    }

    private static KvOperation decode(WireReader in) {
        int code = in.u8("code", 255);
        return switch (code) {
            case 1 -> new Put(key(in), value(in));
            case 2 -> new Get(key(in));
            case 3 -> new Delete(key(in));
            case 4 -> new CompareAndSet(key(in), KvWire.readOptional(in, "expected", VALUE_BYTES_MAX), value(in));
            case 5 -> new Increment(key(in), in.signedI64("by"));
            case 6 ->
                new Scan(
                        in.bytes("prefix", Limits.KEY_BYTES_MAX),
                        KvWire.readOptional(in, "after", Limits.KEY_BYTES_MAX),
                        in.u32("limit", SCAN_ENTRIES_MAX));
            default -> throw in.malformed(Reason.UNKNOWN_CODE, "code", "the code of a key-value operation", code);
        };
    }

    private static Bytes key(WireReader in) {
        return in.bytes("key", Limits.KEY_BYTES_MAX);
    }

    private static Bytes value(WireReader in) {
        return in.bytes("value", VALUE_BYTES_MAX);
    }

    private static void checkKey(Bytes key) {
        if (key.isEmpty() || key.size() > Limits.KEY_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "key of " + key.size() + " bytes: expected 1 to " + Limits.KEY_BYTES_MAX);
        }
    }

    private static void checkValue(String field, Bytes value) {
        if (value.size() > VALUE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    field + " of " + value.size() + " bytes: expected at most " + VALUE_BYTES_MAX);
        }
    }
}
