package io.pbft.guest.linux;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.SortedMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Encodes or decodes kernel state. A class lists its fields once, as in {@code size = coder.number(size)}, so that the two
 * directions cannot disagree. An encoder writes and returns each argument. A decoder ignores it and returns the stored value.
 */
final class StateCodec {
    private static final int PART_BYTES = 16 << 10;

    final boolean decoding;
    private final ByteBuffer buffer = ByteBuffer.allocate(PART_BYTES);
    /** Empties an encoder's buffer, or refills a decoder's. */
    private final Consumer<ByteBuffer> bufferHandler;

    private StateCodec(boolean decoding, Consumer<ByteBuffer> bufferHandler) {
        this.decoding = decoding;
        this.bufferHandler = bufferHandler;
        buffer.limit(decoding ? 0 : PART_BYTES);
    }

    /** Returns an encoder that emits parts of up to {@link #PART_BYTES}, so that it never holds the whole encoding. */
    static StateCodec encoder(Consumer<byte[]> parts) {
        return new StateCodec(false, buffer -> {
            byte[] part = new byte[buffer.position()];
            buffer.get(0, part).clear();
            parts.accept(part);
        });
    }

    /** Returns a decoder that requests an encoder's parts one at a time. */
    static StateCodec decoder(Supplier<byte[]> parts) {
        return new StateCodec(true, buffer -> buffer.clear().put(parts.get()).flip());
    }

    /** Emits the bytes that an encoder has buffered. */
    void flush() {
        bufferHandler.accept(buffer);
    }

    long int64(long value) {
        if (decoding) {
            return bufferWithRemaining(Long.BYTES).getLong();
        }
        bufferWithRemaining(Long.BYTES).putLong(value);
        return value;
    }

    int int32(int value) {
        if (decoding) {
            return bufferWithRemaining(Integer.BYTES).getInt();
        }
        bufferWithRemaining(Integer.BYTES).putInt(value);
        return value;
    }

    boolean bool(boolean value) {
        return int32(value ? 1 : 0) != 0;
    }

    <E extends Enum<E>> E enumValue(E value) {
        return Enum.valueOf(value.getDeclaringClass(), text(value.name()));
    }

    byte[] bytes(byte[] value) {
        int length = int32(value.length);
        byte[] bytes = decoding ? new byte[length] : value;
        for (int done = 0; done < length; ) {
            int count = Math.min(length - done, bufferWithRemaining(1).remaining());
            if (decoding) {
                buffer.get(bytes, done, count);
            } else {
                buffer.put(bytes, done, count);
            }
            done += count;
        }
        return bytes;
    }

    String text(String value) {
        return new String(bytes(value.getBytes(StandardCharsets.UTF_8)), StandardCharsets.UTF_8);
    }

    BitSet bits(BitSet value) {
        return BitSet.valueOf(bytes(value.toByteArray()));
    }

    /** Codes an array of a fixed length in place. */
    void int64Array(long[] values) {
        Arrays.setAll(values, i -> int64(values[i]));
    }

    /** Codes a collection in place. A decoder fills the empty collection, and passes {@code blank} to the function. */
    <T> void collection(Collection<T> values, T blank, UnaryOperator<T> element) {
        int count = int32(values.size());
        if (decoding) {
            for (int i = 0; i < count; i++) {
                values.add(element.apply(blank));
            }
        } else {
            for (T value : values) {
                T unused = element.apply(value);
            }
        }
    }

    /** Codes a map in place, like {@link #collection}. */
    <K, V> void map(SortedMap<K, V> map, K blankKey, UnaryOperator<K> key, V blankValue, UnaryOperator<V> value) {
        int count = int32(map.size());
        if (decoding) {
            for (int i = 0; i < count; i++) {
                map.put(key.apply(blankKey), value.apply(blankValue));
            }
        } else {
            map.replaceAll((k, v) -> {
                K unused = key.apply(k);
                return value.apply(v);
            });
        }
    }

    /** A number never spans two parts, so a decoder changes parts at the same places as the encoder did. */
    private ByteBuffer bufferWithRemaining(int length) {
        if (buffer.remaining() < length) {
            bufferHandler.accept(buffer);
        }
        return buffer;
    }
}
