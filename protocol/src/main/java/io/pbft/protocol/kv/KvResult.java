package io.pbft.protocol.kv;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.Optional;

/**
 * The result of a successful {@link KvOperation}. A failed operation returns an error text instead. The encoding is
 * canonical: a code byte followed by the fields.
 */
public sealed interface KvResult {
    /** The result of a put. */
    record Done() implements KvResult {}

    /** The result of a get. The value is empty if the key is absent. */
    record Value(Optional<Bytes> value) implements KvResult {}

    /** The result of a delete, which reports whether the key existed. */
    record Deleted(boolean existed) implements KvResult {}

    /** The result of a compare-and-set, which reports whether the value matched and was replaced. */
    record Swapped(boolean done) implements KvResult {}

    /** The value after an increment. */
    record Incremented(long value) implements KvResult {}

    /**
     * The result of a scan, in ascending key order.
     *
     * @param more whether entries remain because the scan reached its limit or the maximum result size
     */
    record Entries(List<Entry> entries, boolean more) implements KvResult {
        /** The encoded size without the entries. */
        public static final int HEADER_BYTES = 1 + 1 + Integer.BYTES;

        public Entries {
            entries = List.copyOf(entries);
        }
    }

    /** A key and its value. */
    record Entry(Bytes key, Bytes value) {
        /** Returns the encoded size of this entry, which counts towards {@link Limits#RESULT_BYTES_MAX}. */
        public int encodedBytes() {
            return 2 * Integer.BYTES + key.size() + value.size();
        }
    }

    default Bytes encode() {
        WireWriter out = new WireWriter();
        switch (this) {
            case Done _ -> out.u8(1);
            case Value(Optional<Bytes> value) -> {
                out.u8(2);
                KvWire.putOptional(out, value);
            }
            case Deleted(boolean existed) -> {
                out.u8(3);
                out.bool(existed);
            }
            case Swapped(boolean done) -> {
                out.u8(4);
                out.bool(done);
            }
            case Incremented(long value) -> {
                out.u8(5);
                out.i64(value);
            }
            case Entries(List<Entry> entries, boolean more) -> {
                out.u8(6);
                out.bool(more);
                out.list(entries, entry -> {
                    out.bytes(entry.key());
                    out.bytes(entry.value());
                });
            }
        }
        return out.toBytes();
    }

    /**
     * Decodes a result.
     *
     * @throws MalformedMessage if {@code encoding} is invalid
     */
    static KvResult decode(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        KvResult result = decode(in);
        in.requireEnd();
        return result;
    }

    private static KvResult decode(WireReader in) {
        int code = in.u8("code", 255);
        return switch (code) {
            case 1 -> new Done();
            case 2 -> new Value(KvWire.readOptional(in, "value", KvOperation.VALUE_BYTES_MAX));
            case 3 -> new Deleted(in.bool("existed"));
            case 4 -> new Swapped(in.bool("done"));
            case 5 -> new Incremented(in.signedI64("value"));
            case 6 -> readEntries(in);
            default -> throw in.malformed(Reason.UNKNOWN_CODE, "code", "the code of a key-value result", code);
        };
    }

    private static Entries readEntries(WireReader in) {
        boolean more = in.bool("more");
        List<Entry> entries = in.list(
                "entries",
                KvOperation.SCAN_ENTRIES_MAX,
                2 * Integer.BYTES,
                () -> new Entry(in.bytes("key", Limits.KEY_BYTES_MAX), in.bytes("value", KvOperation.VALUE_BYTES_MAX)));
        return new Entries(entries, more);
    }
}
