package io.pbft.checkpoint.nodelog;

import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The difference between two bodies of a node. Writing one entry changes a small part of its leaf and of each ancestor,
 * so a patch is several times smaller than the node. A patch always refers to a complete record, the <em>base</em>, and
 * repeats the changes of earlier patches. A read therefore needs at most two records.
 *
 * <pre>
 * patch   address of the base (8) | edits, in ascending order of their offsets
 * edit    offset in the base (2) | resizes (1 bit) | size (15 bits) | if it resizes, the replaced size (2) | bytes
 * </pre>
 */
final class NodePatch {
    /** A patch may be a third of the size of its node. Beyond that, a new base writes fewer bytes in the long run. */
    private static final int MAX_SIZE_DIVISOR = 3;

    private static final int EDIT_HEADER_BYTES = 2 * Short.BYTES;
    private static final int RESIZE_FLAG = 0x8000;
    private static final int BODY_BYTES_MAX = 0xffff;

    private final byte[] baseBody;
    private final byte[] newBody;
    private final ByteBuffer out;

    private NodePatch(long baseAddress, byte[] baseBody, byte[] newBody) {
        this.baseBody = baseBody;
        this.newBody = newBody;
        this.out = ByteBuffer.allocate(newBody.length / MAX_SIZE_DIVISOR).putLong(baseAddress);
    }

    /** Returns the patch that turns {@code base} into {@code node}, or null if a complete record is better. */
    static byte @Nullable [] diff(StoredNode.BaseRecord base, StoredNode node) {
        int size = node.body().length;
        if (Math.max(size, base.body().length) > BODY_BYTES_MAX || size / MAX_SIZE_DIVISOR < Long.BYTES) {
            return null;
        }
        NodePatch patch = new NodePatch(base.address(), base.body(), node.body());
        boolean fits = base.body().length == size
                ? patch.addChangedRanges()
                : patch.addChangedParts(
                        new StoredNode(base.body(), base.linkCount(), null).partOffsets(), node.partOffsets());
        return fits ? Arrays.copyOf(patch.out.array(), patch.out.position()) : null;
    }

    /** Compares bodies of equal size byte by byte, and returns whether the differences fit. */
    private boolean addChangedRanges() {
        int size = newBody.length;
        ByteBuffer before = ByteBuffer.wrap(baseBody);
        ByteBuffer after = ByteBuffer.wrap(newBody);
        int end = 0;
        for (int equal; (equal = Arrays.mismatch(baseBody, end, size, newBody, end, size)) >= 0; ) {
            int start = end + equal;
            end = start;
            // A range ends before eight equal bytes, because a shorter gap saves less than a new edit costs.
            while (end + Long.BYTES <= size && before.getLong(end) != after.getLong(end)) {
                end += Long.BYTES;
            }
            end = end + Long.BYTES > size ? size : end;
            if (!addEdit(start, end, start, end)) {
                return false;
            }
        }
        return true;
    }

    /** Adds the {@linkplain StoredNode#partOffsets parts} that differ between the bodies, and returns whether they fit. */
    private boolean addChangedParts(int[] old, int[] now) {
        int nextOld = 0;
        int nextNew = 0;
        for (int part = 0; part + 1 < now.length; part++) {
            for (int match = nextOld; match + 1 < old.length; match++) {
                if (Arrays.equals(baseBody, old[match], old[match + 1], newBody, now[part], now[part + 1])) {
                    if (!addEdit(old[nextOld], old[match], now[nextNew], now[part])) {
                        return false;
                    }
                    nextOld = match + 1;
                    nextNew = part + 1;
                    break;
                }
            }
        }
        return addEdit(old[nextOld], baseBody.length, now[nextNew], newBody.length);
    }

    /** Replaces a range of the base with a range of the body, and returns whether the edit fits. */
    private boolean addEdit(int baseFrom, int baseTo, int from, int to) {
        int size = to - from;
        boolean resizes = baseTo - baseFrom != size;
        if (size == 0 && !resizes) {
            return true;
        }
        if (out.remaining() < EDIT_HEADER_BYTES + (resizes ? Short.BYTES : 0) + size) {
            return false;
        }
        out.putShort((short) baseFrom).putShort((short) (resizes ? size | RESIZE_FLAG : size));
        if (resizes) {
            out.putShort((short) (baseTo - baseFrom));
        }
        out.put(newBody, from, size);
        return true;
    }

    /** Returns the address of the base, or -1 if the patch is too short. */
    static long baseAddress(byte[] patch) {
        return patch.length < Long.BYTES ? -1 : ByteBuffer.wrap(patch).getLong();
    }

    /** Returns a patched copy of {@code base}. It stops at a malformed edit, which the record's checksum reveals. */
    static byte[] apply(byte[] base, byte[] patch) {
        byte[] body = new byte[apply(base, patch, null)];
        apply(base, patch, body);
        return body;
    }

    /** Returns the size of the patched body, and writes it to {@code body} if that is given. */
    private static int apply(byte[] base, byte[] patch, byte @Nullable [] body) {
        int read = 0;
        int written = 0;
        for (int at = Long.BYTES; at + EDIT_HEADER_BYTES <= patch.length; ) {
            int unchangedBytes = unsignedShort(patch, at) - read;
            int sizeField = unsignedShort(patch, at + Short.BYTES);
            int size = sizeField & ~RESIZE_FLAG;
            boolean resizes = size != sizeField;
            at += EDIT_HEADER_BYTES + (resizes ? Short.BYTES : 0);
            if (unchangedBytes < 0 || at + size > patch.length) {
                break;
            }
            int replaced = resizes ? unsignedShort(patch, at - Short.BYTES) : size;
            if (read + unchangedBytes + replaced > base.length) {
                break;
            }
            if (body != null) {
                System.arraycopy(base, read, body, written, unchangedBytes);
                System.arraycopy(patch, at, body, written + unchangedBytes, size);
            }
            read += unchangedBytes + replaced;
            written += unchangedBytes + size;
            at += size;
        }
        if (body != null) {
            System.arraycopy(base, read, body, written, base.length - read);
        }
        return written + base.length - read;
    }

    private static int unsignedShort(byte[] bytes, int at) {
        return (bytes[at] & 0xff) << Byte.SIZE | (bytes[at + 1] & 0xff);
    }
}
