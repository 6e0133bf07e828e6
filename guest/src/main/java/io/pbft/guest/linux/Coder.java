package io.pbft.guest.linux;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.SortedMap;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * Encodes or decodes kernel state. A class lists its fields once, as in {@code size = coder.number(size)}, so that the two
 * directions cannot disagree. An encoder writes and returns each argument. A decoder ignores it and returns the stored value.
 */
final class Coder {
    static final int PART_BYTES = 16 << 10;

    final boolean decoding;
    private final ByteBuffer buffer;
    private final Consumer<byte[]> parts;

    private Coder(boolean decoding, ByteBuffer buffer, Consumer<byte[]> parts) {
        this.decoding = decoding;
        this.buffer = buffer;
        this.parts = parts;
    }

    /** Returns an encoder that emits parts of up to {@link #PART_BYTES}, so that it never holds the whole encoding. */
    static Coder encoder(Consumer<byte[]> parts) {
        return new Coder(false, ByteBuffer.allocate(PART_BYTES), parts);
    }

    static Coder decoder(byte[] encoded) {
        return new Coder(true, ByteBuffer.wrap(encoded), part -> {});
    }

    /** Emits the bytes that an encoder has buffered. */
    void flush() {
        byte[] part = new byte[buffer.position()];
        buffer.get(0, part).clear();
        parts.accept(part);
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
        for (int done = 0; done < length; ) {
            int count = Math.min(length - done, reserve(1).remaining());
            buffer.put(value, done, count);
            done += count;
        }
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
            flush();
        }
        return buffer;
    }
}
