package io.pbft.crypto;

import java.security.MessageDigest;
import java.util.Arrays;
import java.util.HexFormat;

/** An immutable, thread-safe SHA-256 digest (FIPS 180-4). Digests are ordered by unsigned byte. */
public final class Digest implements Comparable<Digest> {
    /** The size of a digest in bytes. */
    public static final int SIZE = 32;

    public static final Digest ZERO = new Digest(new byte[SIZE]);

    private final byte[] bytes;

    private Digest(byte[] bytes) {
        this.bytes = bytes;
    }

    /** Hashes {@code content}. */
    public static Digest of(byte[] content) {
        return new Digest(Sha256.engineFor(content.length).digest(content));
    }

    /** Hashes {@code length} bytes of {@code content}, starting at {@code offset}. */
    public static Digest of(byte[] content, int offset, int length) {
        MessageDigest sha = Sha256.engineFor(length);
        sha.update(content, offset, length);
        return new Digest(sha.digest());
    }

    public static Digest of(Bytes content) {
        MessageDigest sha = Sha256.engineFor(content.size());
        content.addTo(sha);
        return new Digest(sha.digest());
    }

    /** Hashes the concatenation of {@code head} and {@code tail} without copying them. */
    public static Digest ofBoth(Bytes head, Bytes tail) {
        MessageDigest sha = Sha256.engineFor((long) head.size() + tail.size());
        head.addTo(sha);
        tail.addTo(sha);
        return new Digest(sha.digest());
    }

    /** Hashes a tag byte followed by {@code content}. The tag distinguishes leaves from inner nodes. */
    public static Digest ofTagged(byte tag, byte[] content) {
        MessageDigest sha = Sha256.engineFor(content.length);
        sha.update(tag);
        sha.update(content);
        return new Digest(sha.digest());
    }

    public static Digest ofTagged(byte tag, Bytes content) {
        MessageDigest sha = Sha256.engineFor(content.size());
        sha.update(tag);
        content.addTo(sha);
        return new Digest(sha.digest());
    }

    /** Hashes an inner tree node as a tag byte followed by {@code left} and {@code right}. */
    public static Digest ofNode(byte tag, Digest left, Digest right) {
        MessageDigest sha = Sha256.engineFor(2 * SIZE);
        sha.update(tag);
        sha.update(left.bytes);
        sha.update(right.bytes);
        return new Digest(sha.digest());
    }

    /**
     * Copies an existing digest from an array.
     *
     * @throws IllegalArgumentException if {@code length} is not 32
     */
    public static Digest copyOf(byte[] source, int offset, int length) {
        if (length != SIZE) {
            throw new IllegalArgumentException("a digest has " + SIZE + " bytes, not " + length);
        }
        return new Digest(Arrays.copyOfRange(source, offset, offset + length));
    }

    /** Copies an existing digest from {@code source} at {@code offset}. */
    public static Digest copyOf(Bytes source, int offset) {
        return new Digest(source.view(offset, offset + SIZE).toByteArray());
    }

    public static Digest fromHex(String hex) {
        byte[] bytes = HexFormat.of().parseHex(hex);
        return copyOf(bytes, 0, bytes.length);
    }

    /** Returns whether {@code source} contains this digest at {@code offset}. The range must be within bounds. */
    public boolean isAt(Bytes source, int offset) {
        return source.regionMatches(offset, bytes);
    }

    public Bytes toBytes() {
        return Bytes.wrap(bytes);
    }

    public void copyTo(byte[] target, int offset) {
        System.arraycopy(bytes, 0, target, offset, SIZE);
    }

    /** Returns the first eight bytes as a cheap, uniformly distributed value for hash tables and seeds. */
    public long prefix() {
        long value = 0;
        for (int i = 0; i < Long.BYTES; i++) {
            value = value << 8 | (bytes[i] & 0xff);
        }
        return value;
    }

    public String toHex() {
        return HexFormat.of().formatHex(bytes);
    }

    @Override
    public int compareTo(Digest other) {
        return Arrays.compareUnsigned(bytes, other.bytes);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Digest that && Arrays.equals(bytes, that.bytes);
    }

    @Override
    public int hashCode() {
        return (int) prefix();
    }

    /** Returns the first eight hexadecimal digits, for logging. */
    @Override
    public String toString() {
        return HexFormat.of().formatHex(bytes, 0, 4);
    }
}
