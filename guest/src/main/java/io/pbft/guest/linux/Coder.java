package io.pbft.guest.linux;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.SortedMap;
import java.util.function.UnaryOperator;

/**
 * Encodes or decodes kernel state. A class lists its fields once, as in {@code size = coder.number(size)}, so that the two
 * directions cannot disagree. An encoder writes and returns each argument. A decoder ignores it and returns the stored value.
 */
final class Coder {
    final boolean decoding;
    private ByteBuffer buffer;

    private Coder(boolean decoding, ByteBuffer buffer) {
        this.decoding = decoding;
        this.buffer = buffer;
    }

    static Coder encoder() {
        return new Coder(false, ByteBuffer.allocate(1 << 16));
    }

    static Coder decoder(byte[] encoded) {
        return new Coder(true, ByteBuffer.wrap(encoded));
    }

    byte[] encoded() {
        byte[] bytes = new byte[buffer.position()];
        buffer.get(0, bytes);
        return bytes;
    }

    long number(long value) {
        if (decoding) {
            return buffer.getLong();
        }
        reserve(Long.BYTES).putLong(value);
        return value;
    }

    int integer(int value) {
        if (decoding) {
            return buffer.getInt();
        }
        reserve(Integer.BYTES).putInt(value);
        return value;
    }

    boolean flag(boolean value) {
        return integer(value ? 1 : 0) != 0;
    }

    <E extends Enum<E>> E constant(E value) {
        return Enum.valueOf(value.getDeclaringClass(), text(value.name()));
    }

    byte[] bytes(byte[] value) {
        int length = integer(value.length);
        if (decoding) {
            byte[] stored = new byte[length];
            buffer.get(stored);
            return stored;
        }
        reserve(length).put(value);
        return value;
    }

    String text(String value) {
        return new String(bytes(value.getBytes(StandardCharsets.UTF_8)), StandardCharsets.UTF_8);
    }

    BitSet bits(BitSet value) {
        return BitSet.valueOf(bytes(value.toByteArray()));
    }

    /** Codes an array of a fixed length in place. */
    void numbers(long[] values) {
        Arrays.setAll(values, i -> number(values[i]));
    }

    /** Codes a collection in place. A decoder fills the empty collection, and passes {@code blank} to the function. */
    <T> void collection(Collection<T> values, T blank, UnaryOperator<T> element) {
        int count = integer(values.size());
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
        int count = integer(map.size());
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

    private ByteBuffer reserve(int length) {
        if (buffer.remaining() < length) {
            buffer = ByteBuffer.allocate(2 * (buffer.position() + length)).put(buffer.flip());
        }
        return buffer;
    }
}
