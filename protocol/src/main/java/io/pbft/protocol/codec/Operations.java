package io.pbft.protocol.codec;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.List;
import java.util.RandomAccess;

/**
 * The operations of one request in one piece, as they stand in its encoding. A log holds hundreds of thousands of operations
 * for a second or two: as objects of their own they were most of what a collector had to look at. Immutable and thread-safe.
 */
public final class Operations extends AbstractList<Bytes> implements RandomAccess {
    /** For each operation a u32 length and its bytes. */
    private final Bytes encoding;

    /** Where each operation ends in there. */
    private final int[] ends;

    /** Takes {@code ends} over: the caller never writes to it again. */
    Operations(Bytes encoding, int[] ends) {
        this.encoding = encoding;
        this.ends = ends;
    }

    public static Operations copyOf(List<Bytes> operations) {
        if (operations instanceof Operations same) {
            return same;
        }
        int[] ends = new int[operations.size()];
        int size = 0;
        for (int i = 0; i < ends.length; i++) {
            size = Math.addExact(size, Integer.BYTES + operations.get(i).size());
            ends[i] = size;
        }
        byte[] encoding = new byte[size];
        ByteBuffer out = ByteBuffer.wrap(encoding);
        for (int i = 0; i < ends.length; i++) {
            Bytes operation = operations.get(i);
            out.putInt(operation.size());
            operation.copyTo(encoding, out.position());
            out.position(ends[i]);
        }
        return new Operations(Bytes.wrap(encoding), ends);
    }

    /** The same, in memory of their own unless they are most of what they are a part of. */
    public Operations compact() {
        return new Operations(encoding.compact(), ends);
    }

    /** Operation {@code index}, which keeps no others in memory. */
    @Override
    public Bytes get(int index) {
        return view(index).compact();
    }

    /** The same, which keeps all of the request in memory. */
    public Bytes view(int index) {
        return encoding.view(start(index), ends[index]);
    }

    @Override
    public int size() {
        return ends.length;
    }

    /** The bytes of operation {@code index}, its length left out. */
    public int bytes(int index) {
        return ends[index] - start(index);
    }

    /** The bytes of all operations, their lengths left out. */
    public int bytes() {
        return encoding.size() - ends.length * Integer.BYTES;
    }

    /** All as they stand in a request's encoding, after their count. */
    Bytes encoding() {
        return encoding;
    }

    private int start(int index) {
        return (index == 0 ? 0 : ends[index - 1]) + Integer.BYTES;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Operations that ? encoding.equals(that.encoding) : super.equals(other);
    }

    @Override
    public int hashCode() {
        return super.hashCode();
    }
}
