package io.pbft.guest.linux;

import java.util.Arrays;

/** A FIFO queue of bytes. Operations take amortized linear time, and a large queue wastes at most a fifth of its array. */
final class ByteQueue {
    private static final int RETAINED_CAPACITY = 1024;

    private byte[] data = new byte[0];
    private int start;
    private int end;

    int size() {
        return end - start;
    }

    void add(byte[] bytes, int length) {
        if (length > data.length - end) {
            resize(size() + size() / 8 + length);
        }
        System.arraycopy(bytes, 0, data, end, length);
        end += length;
    }

    byte[] peek(int max) {
        return Arrays.copyOfRange(data, start, start + Math.min(max, size()));
    }

    void remove(int count) {
        start += count;
        if (data.length > RETAINED_CAPACITY && data.length > size() + size() / 4) {
            resize(size() + size() / 8);
        } else if (start == end) {
            start = 0;
            end = 0;
        }
    }

    private void resize(int capacity) {
        data = Arrays.copyOfRange(data, start, start + capacity);
        end -= start;
        start = 0;
    }

    void encodeOrDecode(StateCodec coder) {
        byte[] bytes = coder.bytes(peek(size()));
        if (coder.decoding) {
            add(bytes, bytes.length);
        }
    }
}
