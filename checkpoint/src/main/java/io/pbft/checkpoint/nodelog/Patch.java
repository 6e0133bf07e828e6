package io.pbft.checkpoint.nodelog;

import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The difference between two node bodies of equal size. Overwriting one entry changes a small part of its leaf and of
 * each ancestor, so a patch is several times smaller than the node. A patch always refers to a complete record, the
 * <em>base</em>, and repeats the changes of earlier patches. A read therefore needs at most two records.
 *
 * <pre>
 * patch   address of the base (8) | for each changed range: offset (2) | size (2) | bytes
 * </pre>
 */
final class Patch {
    /** A patch may be a third of the size of its node. Beyond that, a new base writes fewer bytes in the long run. */
    private static final int SIZE_DIVISOR = 3;

    private static final int RANGE_HEADER_BYTES = 2 * Short.BYTES;
    private static final int BODY_BYTES_MAX = 0xffff;

    private Patch() {}

    /** Returns the patch that turns {@code base} into {@code body}, or null if a complete record is better. */
    static byte @Nullable [] between(long baseAddress, byte[] base, byte[] body) {
        int size = body.length;
        if (base.length != size || size > BODY_BYTES_MAX || size / SIZE_DIVISOR < Long.BYTES) {
            return null;
        }
        ByteBuffer out = ByteBuffer.allocate(size / SIZE_DIVISOR).putLong(baseAddress);
        ByteBuffer before = ByteBuffer.wrap(base);
        ByteBuffer after = ByteBuffer.wrap(body);
        int end = 0;
        for (int equal; (equal = Arrays.mismatch(base, end, size, body, end, size)) >= 0; ) {
            int start = end + equal;
            end = start;
            // A range ends before eight equal bytes, because a shorter gap saves less than a new range costs.
            while (end + Long.BYTES <= size && before.getLong(end) != after.getLong(end)) {
                end += Long.BYTES;
            }
            end = end + Long.BYTES > size ? size : end;
            if (out.remaining() < RANGE_HEADER_BYTES + end - start) {
                return null;
            }
            out.putShort((short) start).putShort((short) (end - start)).put(body, start, end - start);
        }
        return Arrays.copyOf(out.array(), out.position());
    }

    /** Returns the address of the base, or -1 if the patch is too short. */
    static long baseAddress(byte[] patch) {
        return patch.length < Long.BYTES ? -1 : ByteBuffer.wrap(patch).getLong();
    }

    /** Returns a patched copy of {@code base}. It stops at a malformed range, which the record's checksum reveals. */
    static byte[] apply(byte[] base, byte[] patch) {
        byte[] body = base.clone();
        ByteBuffer in = ByteBuffer.wrap(patch).position(Long.BYTES);
        while (in.remaining() >= RANGE_HEADER_BYTES) {
            int start = in.getChar();
            int size = in.getChar();
            if (size > in.remaining() || start + size > body.length) {
                break;
            }
            in.get(body, start, size);
        }
        return body;
    }
}
