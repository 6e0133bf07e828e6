package io.pbft.crypto;

import java.util.Arrays;
import java.util.HexFormat;

/** An immutable 64-byte signature of any scheme. An instance has not necessarily been verified. */
public final class Signature {
    /** The size of a signature in bytes. */
    public static final int SIZE = 64;

    private final byte[] bytes;

    private Signature(byte[] bytes) {
        this.bytes = bytes;
    }

    /**
     * Copies a signature from an array.
     *
     * @throws IllegalArgumentException if {@code length} is not {@link #SIZE}
     */
    public static Signature copyOf(byte[] source, int offset, int length) {
        if (length != SIZE) {
            throw new IllegalArgumentException("a signature has " + SIZE + " bytes, not " + length);
        }
        return new Signature(Arrays.copyOfRange(source, offset, offset + length));
    }

    /** Copies a signature from {@code source} at {@code offset}. */
    public static Signature copyOf(Bytes source, int offset) {
        return new Signature(source.view(offset, offset + SIZE).toByteArray());
    }

    public void copyTo(byte[] target, int offset) {
        System.arraycopy(bytes, 0, target, offset, SIZE);
    }

    public byte[] toByteArray() {
        return bytes.clone();
    }

    /** Returns the backing array, which must not be modified. */
    byte[] unsafeArray() {
        return bytes;
    }

    public String toHex() {
        return HexFormat.of().formatHex(bytes);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Signature that && Arrays.equals(bytes, that.bytes);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes);
    }

    @Override
    public String toString() {
        return HexFormat.of().formatHex(bytes, 0, 4);
    }
}
