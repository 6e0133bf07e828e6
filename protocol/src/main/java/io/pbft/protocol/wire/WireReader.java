package io.pbft.protocol.wire;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import java.util.Objects;
import java.util.Optional;

/**
 * Reads what {@link WireWriter} wrote, from bytes that anybody may have made up. Every count and length is held
 * against its limit and against the bytes that are left before anything is allocated for it, so that what a frame
 * makes the reader allocate is a small multiple of the frame's size. Throws {@link MalformedMessage} and nothing
 * else. NOT thread-safe.
 */
public final class WireReader {
    /** What of the source's memory may be shared by what is read. */
    private enum Sharing {
        /** Somebody may write to it later. */
        NOTHING,
        /** Where that is most of it. */
        SLICES,
        /** Whatever is read does not outlive it. */
        VIEWS
    }

    private final Bytes source;

    private final Sharing sharing;

    private final int end;
    private int position;

    /** What is read shares the memory of {@code source} where it is most of it. */
    public WireReader(Bytes source) {
        this(source, Sharing.SLICES, 0, source.size());
    }

    /** What is read keeps all of {@code source} in memory, and is never copied: for what does not outlive it. */
    public static WireReader ofViews(Bytes source) {
        return new WireReader(source, Sharing.VIEWS, 0, source.size());
    }

    /** Reads {@code source}, to which nobody writes meanwhile; what is read is copied. */
    public WireReader(byte[] source) {
        this(source, 0, source.length);
    }

    /** Reads {@code source} from {@code from} to before {@code to}; nobody writes to it meanwhile. */
    public WireReader(byte[] source, int from, int to) {
        this(Bytes.wrap(source), Sharing.NOTHING, Objects.checkFromToIndex(from, to, source.length), to);
    }

    private WireReader(Bytes source, Sharing sharing, int from, int to) {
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

    /** Any byte. */
    public byte raw(String field) {
        need(1, field);
        return source.get(position++);
    }

    /** A byte from 0 to {@code max}. */
    public int u8(String field, int max) {
        int value = raw(field) & 0xff;
        if (value > max) {
            throw malformed(Reason.OUT_OF_RANGE, field, "0 to " + max, value);
        }
        return value;
    }

    /** 0 or 1. */
    public boolean bool(String field) {
        byte value = raw(field);
        if (value != 0 && value != 1) {
            throw malformed(Reason.UNKNOWN_CODE, field, "0 or 1", value);
        }
        return value == 1;
    }

    /** A u32 from 0 to {@code max}. */
    public int u32(String field, int max) {
        int value = int32(field);
        if (value < 0 || value > max) {
            throw malformed(Reason.OUT_OF_RANGE, field, "0 to " + max, Integer.toUnsignedLong(value));
        }
        return value;
    }

    /** An i64 that is not negative. */
    public long i64(String field) {
        long value = anyI64(field);
        if (value < 0) {
            throw malformed(Reason.OUT_OF_RANGE, field, "at least 0", value);
        }
        return value;
    }

    /** Any i64. */
    public long anyI64(String field) {
        need(Long.BYTES, field);
        long value = source.getLong(position);
        position += Long.BYTES;
        return value;
    }

    /**
     * How many elements follow: at most {@code max}, and no more than could fit in what is left.
     *
     * @param elementBytesMin the size of the smallest element
     */
    public int count(String field, int max, int elementBytesMin) {
        int value = int32(field);
        if (value < 0 || value > max) {
            throw malformed(Reason.TOO_MANY, field, "at most " + max, Integer.toUnsignedLong(value));
        }
        if ((long) value * elementBytesMin > remaining()) {
            throw malformed(Reason.TRUNCATED, field, "at most " + remaining() + " more bytes for these", value);
        }
        return value;
    }

    public Digest digest(String field) {
        need(Digest.SIZE, field);
        Digest digest = Digest.copyOf(source, position);
        position += Digest.SIZE;
        return digest;
    }

    /** The same; {@code likely} itself, and no copy, where that is what follows. */
    public Digest digest(String field, Digest likely) {
        need(Digest.SIZE, field);
        if (!likely.isAt(source, position)) {
            return digest(field);
        }
        position += Digest.SIZE;
        return likely;
    }

    public Signature signature(String field) {
        need(Signature.SIZE, field);
        Signature signature = Signature.copyOf(source, position);
        position += Signature.SIZE;
        return signature;
    }

    /** A u32 length of at most {@code max}, and as many bytes. */
    public Bytes bytes(String field, int max) {
        int length = skipBytes(field, max);
        Bytes found = since(position - length);
        return sharing == Sharing.SLICES ? found.compact() : found;
    }

    /** Passes over what {@link #bytes} would read, and says how many bytes there are. */
    public int skipBytes(String field, int max) {
        int length = int32(field);
        if (length < 0 || length > max) {
            throw malformed(Reason.TOO_LONG, field, "at most " + max, Integer.toUnsignedLong(length));
        }
        need(length, field);
        position += length;
        return length;
    }

    /**
     * What has been read since {@code from}, an earlier {@link #position}: a {@link Bytes#view} of the source, or a copy where
     * that may be written to later.
     */
    public Bytes since(int from) {
        Bytes read = source.view(from, position);
        return sharing == Sharing.NOTHING ? Bytes.wrap(read.toByteArray()) : read;
    }

    /** All of the source; empty where it may be written to later. */
    public Optional<Bytes> whole() {
        return sharing == Sharing.NOTHING ? Optional.empty() : Optional.of(source);
    }

    /** That everything has been read. */
    public void end() {
        if (position != end) {
            throw new MalformedMessage(
                    Reason.TRAILING_BYTES, (end - position) + " bytes after the end at byte " + position);
        }
    }

    /** The complaint about {@code field}, which has just been read. */
    public MalformedMessage malformed(Reason reason, String field, String expected, Object found) {
        return new MalformedMessage(
                reason, field + " before byte " + position + ": expected " + expected + ", found " + found);
    }

    private int int32(String field) {
        need(Integer.BYTES, field);
        int value = source.getInt(position);
        position += Integer.BYTES;
        return value;
    }

    private void need(int bytes, String field) {
        if (remaining() < bytes) {
            throw new MalformedMessage(
                    Reason.TRUNCATED,
                    field + " at byte " + position + ": expected " + bytes + " bytes, found " + remaining());
        }
    }
}
