package io.pbft.protocol.wire;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Reads the output of {@link WireWriter} from untrusted bytes. Every count and length is checked against its limit and
 * the remaining input before any allocation, so a frame causes allocations of only a small multiple of its size.
 * Invalid input causes only {@link MalformedMessage}. Not thread-safe.
 */
public final class WireReader {
    /** How decoded values may share memory with the source. */
    private enum BufferSharing {
        /** Always copy, because the source may be modified later. */
        NOTHING,
        /** Share if the value occupies most of the source. */
        SLICES,
        /** Always share, because the values do not outlive the source. */
        VIEWS
    }

    /** Limits the memory that a false count reserves before the first element turns out to be invalid. */
    private static final int PREALLOCATED_ELEMENTS_MAX = 1024;

    private final Bytes source;

    private final BufferSharing sharing;

    private final int end;
    private int position;

    /** Creates a reader whose values share memory with {@code source} if they occupy most of it. */
    public WireReader(Bytes source) {
        this(source, BufferSharing.SLICES, 0, source.size());
    }

    /**
     * Creates a reader that never copies. Its values keep all of {@code source} in memory and should not outlive it.
     */
    public static WireReader ofViews(Bytes source) {
        return new WireReader(source, BufferSharing.VIEWS, 0, source.size());
    }

    /** Creates a reader that copies its values. The array must not change while it is being read. */
    public WireReader(byte[] source) {
        this(source, 0, source.length);
    }

    /** Creates a copying reader for a range of an array, which must not change while it is being read. */
    public WireReader(byte[] source, int from, int to) {
        this(Bytes.wrap(source), BufferSharing.NOTHING, Objects.checkFromToIndex(from, to, source.length), to);
    }

    private WireReader(Bytes source, BufferSharing sharing, int from, int to) {
        this.source = source;
        this.sharing = sharing;
        this.position = from;
        this.end = to;
    }

    public int position() {
        return position;
    }

    public int remaining() {
        return end - position;
    }

    /** Reads any byte. */
    public byte rawByte(String field) {
        requireRemaining(1, field);
        return source.get(position++);
    }

    /** Reads an unsigned byte of at most {@code max}. */
    public int u8(String field, int max) {
        int value = rawByte(field) & 0xff;
        if (value > max) {
            throw malformed(Reason.OUT_OF_RANGE, field, "0 to " + max, value);
        }
        return value;
    }

    /** Reads a flag, which must be 0 or 1. */
    public boolean bool(String field) {
        byte value = rawByte(field);
        if (value != 0 && value != 1) {
            throw malformed(Reason.UNKNOWN_CODE, field, "0 or 1", value);
        }
        return value == 1;
    }

    /** Reads a u32 of at most {@code max}. */
    public int u32(String field, int max) {
        int value = int32(field);
        if (value < 0 || value > max) {
            throw malformed(Reason.OUT_OF_RANGE, field, "0 to " + max, Integer.toUnsignedLong(value));
        }
        return value;
    }

    /** Reads a non-negative i64. */
    public long i64(String field) {
        long value = signedI64(field);
        if (value < 0) {
            throw malformed(Reason.OUT_OF_RANGE, field, "at least 0", value);
        }
        return value;
    }

    /** Reads any i64. */
    public long signedI64(String field) {
        requireRemaining(Long.BYTES, field);
        long value = source.getLong(position);
        position += Long.BYTES;
        return value;
    }

    /**
     * Reads an element count of at most {@code max}, and checks that the elements can fit in the remaining input.
     *
     * @param elementBytesMin the minimum size of an element
     */
    public int elementCount(String field, int max, int elementBytesMin) {
        int value = int32(field);
        if (value < 0 || value > max) {
            throw malformed(Reason.TOO_MANY, field, "at most " + max, Integer.toUnsignedLong(value));
        }
        if ((long) value * elementBytesMin > remaining()) {
            throw malformed(Reason.TRUNCATED, field, "at most " + remaining() + " more bytes for these", value);
        }
        return value;
    }

    /**
     * Reads an {@link #elementCount} and that many elements.
     *
     * <p>Release 0.8.0 lacks this method and {@link WireWriter#list}. The built-in services therefore use neither, because a
     * pinned jar may bundle their classes and must compute the same results on that release.
     */
    public <T> List<T> list(String field, int max, int elementBytesMin, Supplier<T> element) {
        int count = elementCount(field, max, elementBytesMin);
        List<T> elements = new ArrayList<>(Math.min(count, PREALLOCATED_ELEMENTS_MAX));
        for (int i = 0; i < count; i++) {
            elements.add(element.get());
        }
        return elements;
    }

    public Digest digest(String field) {
        requireRemaining(Digest.SIZE, field);
        Digest digest = Digest.copyOf(source, position);
        position += Digest.SIZE;
        return digest;
    }

    /** Reads a digest. Returns {@code likely} instead of a copy if the two are equal. */
    public Digest digest(String field, Digest likely) {
        requireRemaining(Digest.SIZE, field);
        if (!likely.isAt(source, position)) {
            return digest(field);
        }
        position += Digest.SIZE;
        return likely;
    }

    public Signature signature(String field) {
        requireRemaining(Signature.SIZE, field);
        Signature signature = Signature.copyOf(source, position);
        position += Signature.SIZE;
        return signature;
    }

    /** Reads a u32 length of at most {@code max}, followed by that many bytes. */
    public Bytes bytes(String field, int max) {
        int length = skipBytes(field, max);
        Bytes found = bytesSince(position - length);
        return sharing == BufferSharing.SLICES ? found.compact() : found;
    }

    /** Skips the field that {@link #bytes} would read, and returns its length. */
    public int skipBytes(String field, int max) {
        int length = int32(field);
        if (length < 0 || length > max) {
            throw malformed(Reason.TOO_LONG, field, "at most " + max, Integer.toUnsignedLong(length));
        }
        requireRemaining(length, field);
        position += length;
        return length;
    }

    /**
     * Returns the bytes read since {@code from}, an earlier {@link #position}. The result is a {@link Bytes#view} of
     * the source, or a copy if the source is mutable.
     */
    public Bytes bytesSince(int from) {
        Bytes read = source.view(from, position);
        return sharing == BufferSharing.NOTHING ? Bytes.wrap(read.toByteArray()) : read;
    }

    /** Returns the whole source, or empty if it is mutable. */
    public Optional<Bytes> immutableSource() {
        return sharing == BufferSharing.NOTHING ? Optional.empty() : Optional.of(source);
    }

    /** Checks that all input has been read. */
    public void requireEnd() {
        if (position != end) {
            throw new MalformedMessage(
                    Reason.TRAILING_BYTES, (end - position) + " bytes after the end at byte " + position);
        }
    }

    /** Creates the exception for an invalid {@code field} that has just been read. */
    public MalformedMessage malformed(Reason reason, String field, String expected, Object found) {
        return new MalformedMessage(
                reason, field + " before byte " + position + ": expected " + expected + ", found " + found);
    }

    private int int32(String field) {
        requireRemaining(Integer.BYTES, field);
        int value = source.getInt(position);
        position += Integer.BYTES;
        return value;
    }

    private void requireRemaining(int bytes, String field) {
        if (remaining() < bytes) {
            throw new MalformedMessage(
                    Reason.TRUNCATED,
                    field + " at byte " + position + ": expected " + bytes + " bytes, found " + remaining());
        }
    }
}
