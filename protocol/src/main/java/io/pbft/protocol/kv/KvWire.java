package io.pbft.protocol.kv;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Optional;
import java.util.function.Supplier;

/** Encoding helpers shared by operations and results. */
final class KvWire {
    private KvWire() {}

    static void putOptional(WireWriter out, Optional<Bytes> value) {
        out.bool(value.isPresent());
        value.ifPresent(out::bytes);
    }

    static Optional<Bytes> readOptional(WireReader in, String field, int max) {
        return in.bool(field + " present") ? Optional.of(in.bytes(field, max)) : Optional.empty();
    }

    /** Converts a constructor's validation error into a {@link MalformedMessage} with the same text. */
    static <T> T decodeOrMalformed(Supplier<T> decoding) {
        try {
            return decoding.get();
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
    }
}
