package io.pbft.protocol.service;

import static io.pbft.protocol.service.NestedTypes.simpleName;

import com.fasterxml.jackson.databind.JavaType;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The JSON dialect of {@link Format#exactJson}. Thread-safe, and as unchangeable as {@link JsonFormat}.
 *
 * <p>The codec checks and converts each node of the {@link JsonTree} in one visit,
 * so the position of a {@code "type"} field costs nothing.
 */
record ExactJsonFormat<T>(String name, ExactCodecs.Codec codec, boolean tolerant) implements Format<T> {
    private static final String SYNTAX = JsonTree.SYNTAX + " It must not have an unpaired surrogate.";

    static <T> ExactJsonFormat<T> of(Class<T> type, boolean tolerant) {
        return of(RecordAccess.newTypeFactory().constructType(type), tolerant);
    }

    static <T> ExactJsonFormat<T> of(JavaType type, boolean tolerant) {
        String name = simpleName(type.getRawClass());
        return new ExactJsonFormat<>(name, new ExactCodecs(tolerant).codec(type, name), tolerant);
    }

    @Override
    public Bytes encode(@Nullable T value) {
        return encode(value, new BoundedEncoding(BoundedEncoding.RETAINED_MAX, false));
    }

    Bytes encode(@Nullable T value, BoundedEncoding out) {
        try {
            codec.writer().write(value, out, 0);
        } catch (ExactCodecs.Mismatch e) {
            throw new IllegalArgumentException("Cannot encode " + name + ". " + e.getMessage(), e);
        }
        return out.toBytes();
    }

    @Override
    @SuppressWarnings({"unchecked", "NullAway"}) // The codec was built for T, and returns null only for Void.
    public T decode(Bytes bytes) {
        try {
            return (T) codec.reader().read(JsonTree.parse(bytes, true));
        } catch (IOException e) {
            throw new IllegalArgumentException("Cannot decode " + name + ". The input must be " + SYNTAX, e);
        } catch (ExactCodecs.Mismatch e) {
            throw new IllegalArgumentException("Cannot decode " + name + ". " + e.getMessage(), e);
        }
    }
}
