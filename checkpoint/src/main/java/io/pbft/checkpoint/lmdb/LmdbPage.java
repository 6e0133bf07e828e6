package io.pbft.checkpoint.lmdb;

import io.pbft.checkpoint.lmdb.LmdbFileCheck.CorruptionException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * A validated branch or leaf page, whose nodes are inside the page, do not overlap and are in key order. {@link
 * LmdbFileCheck} documents the layout.
 */
public final class LmdbPage {
    static final int HEADER_BYTES = 16;

    static final int BRANCH_FLAG = 1;
    public static final int LEAF_FLAG = 2;
    public static final int OVERFLOW_FLAG = 4;
    static final int META_FLAG = 8;

    /** The flag of a node whose value is on overflow pages. */
    static final int NODE_OVERFLOW_FLAG = 1;

    /** The flag of a node whose value describes a tree. */
    static final int NODE_SUBTREE_FLAG = 2;

    private static final int NODE_HEADER_BYTES = 8;
    private static final int KEY_BYTES_MAX = 511;

    /** How a tree orders its keys. */
    enum KeyOrder {
        /** Unsigned byte order, used by tables. */
        BYTES,
        /** The order of 8-byte integers, used by the free list. */
        NUMBERS;

        int compare(ByteBuffer a, ByteBuffer b) {
            if (this == NUMBERS) {
                return Long.compareUnsigned(a.getLong(a.position()), b.getLong(b.position()));
            }
            int difference = a.mismatch(b);
            boolean differ = difference >= 0 && difference < Math.min(a.remaining(), b.remaining());
            return differ
                    ? Byte.compareUnsigned(a.get(a.position() + difference), b.get(b.position() + difference))
                    : Integer.compare(a.remaining(), b.remaining());
        }

        private boolean isValidKey(ByteBuffer key) {
            return this == BYTES || key.remaining() == Long.BYTES;
        }
    }

    private final ByteBuffer page;
    private final String location;
    private final boolean leaf;
    private final int nodeCount;

    /**
     * Validates a page.
     *
     * @param page the whole page, in native byte order
     * @throws CorruptionException if LMDB could not use the page safely
     */
    LmdbPage(ByteBuffer page, long number, boolean leaf, KeyOrder order) throws CorruptionException {
        this.page = page;
        this.location = "page " + number;
        this.leaf = leaf;
        require(page.getLong(0) == number, "its page number is wrong");
        require(page.getShort(10) == (leaf ? LEAF_FLAG : BRANCH_FLAG), "its page type is wrong");
        int lower = page.getShort(12) & 0xffff;
        int upper = page.getShort(14) & 0xffff;
        require(
                lower > HEADER_BYTES && lower % 2 == 0 && lower <= upper && upper <= page.capacity(),
                "its bounds are wrong");
        this.nodeCount = (lower - HEADER_BYTES) / 2;
        checkNodes(upper, order);
    }

    private void checkNodes(int upper, KeyOrder order) throws CorruptionException {
        int bytes = 0;
        @Nullable ByteBuffer before = null;
        for (int i = 0; i < nodeCount; i++) {
            int node = nodeOffset(i);
            require(
                    node >= upper && node % 2 == 0 && node + NODE_HEADER_BYTES <= page.capacity(),
                    "node " + i + " lies outside of it");
            int size = NODE_HEADER_BYTES + keyBytes(node) + (leaf ? inlineValueBytes(node) : 0);
            require(
                    keyBytes(node) <= KEY_BYTES_MAX && node + size <= page.capacity(),
                    "node " + i + " reaches beyond it");
            bytes += size + size % 2;
            if (leaf || i > 0) {
                ByteBuffer key = key(i);
                require(
                        order.isValidKey(key) && (before == null || order.compare(before, key) < 0),
                        "its keys are not in order");
                before = key;
            }
        }
        require(bytes == page.capacity() - upper, "its nodes overlap");
    }

    int nodeCount() {
        return nodeCount;
    }

    String location() {
        return location;
    }

    /** Returns the key of a node. The key of a branch's first node is meaningless. */
    ByteBuffer key(int i) {
        int node = nodeOffset(i);
        return page.slice(node + NODE_HEADER_BYTES, keyBytes(node)).order(ByteOrder.nativeOrder());
    }

    /** Returns the number of the child page that a branch node points to. */
    long childPageNumber(int i) {
        int node = nodeOffset(i);
        return (page.getInt(node) & 0xffff_ffffL) | ((page.getShort(node + 4) & 0xffffL) << 32);
    }

    int nodeFlags(int i) {
        return page.getShort(nodeOffset(i) + 4) & 0xffff;
    }

    /** Returns the size of a value, whether it is inline or on overflow pages. */
    int valueBytes(int i) {
        return page.getInt(nodeOffset(i));
    }

    /** Returns a value that is stored inline. */
    ByteBuffer value(int i) {
        return page.slice(valueOffset(i), valueBytes(i)).order(ByteOrder.nativeOrder());
    }

    /** Returns the first overflow page of a value that is not inline. */
    long overflowPage(int i) {
        return page.getLong(valueOffset(i));
    }

    private int valueOffset(int i) {
        int node = nodeOffset(i);
        return node + NODE_HEADER_BYTES + keyBytes(node);
    }

    private int nodeOffset(int i) {
        return page.getShort(HEADER_BYTES + 2 * i) & 0xffff;
    }

    private int keyBytes(int node) {
        return page.getShort(node + 6) & 0xffff;
    }

    private int inlineValueBytes(int node) {
        if ((page.getShort(node + 4) & NODE_OVERFLOW_FLAG) != 0) {
            return Long.BYTES;
        }
        int size = page.getInt(node);
        return size < 0 || size > page.capacity() ? page.capacity() : size;
    }

    private void require(boolean holds, String problem) throws CorruptionException {
        LmdbFileCheck.require(holds, location, problem);
    }
}
