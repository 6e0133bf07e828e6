package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A tree node in its stored form, which is read in place. The links are local to this replica and are not hashed.
 *
 * <pre>
 * body   the encoding of the {@link TreeNode} | one link for each child or large value, in order
 * link   address (8) | number of blocks from the oldest record of the subtree to that address (4)
 * </pre>
 */
final class StoredNode {
    static final int LINK_BYTES = Long.BYTES + Integer.BYTES;

    private static final byte INNER_TAG = 1;
    private static final int INNER_HEADER_BYTES = 3;
    private static final int LEAF_HEADER_BYTES = 2;
    private static final int CHILD_BYTES = Long.BYTES + Digest.SIZE;

    /** The complete record that a stored node was read from, or that its patch refers to. */
    @SuppressWarnings("ArrayRecordComponent") // Bases are never compared.
    record BaseRecord(long address, byte[] body, int linkCount) {}

    private final byte[] body;
    private final Bytes bodyView;
    private final int linkCount;
    private final @Nullable BaseRecord base;

    /** @param base null if the node is not stored yet */
    StoredNode(byte[] body, int linkCount, @Nullable BaseRecord base) {
        this.body = body;
        this.bodyView = Bytes.wrap(body);
        this.linkCount = linkCount;
        this.base = base;
    }

    static StoredNode leaf(List<EncodedLeafEntry> items) {
        int size = LEAF_HEADER_BYTES;
        int links = 0;
        for (EncodedLeafEntry item : items) {
            size += item.encoded().size();
            links += item.isLargeValue() ? 1 : 0;
        }
        StoredNode leaf = new StoredNode(new byte[size + links * LINK_BYTES], links, null);
        leaf.body[1] = (byte) items.size();
        int at = LEAF_HEADER_BYTES;
        int link = 0;
        for (EncodedLeafEntry item : items) {
            item.encoded().copyTo(leaf.body, at);
            at += item.encoded().size();
            if (link < links && item.isLargeValue()) {
                leaf.setLink(link++, item.valueAddress(), NodeLog.blockOf(item.valueAddress()));
            }
        }
        return leaf;
    }

    /** Returns an inner node with the given children, indexed by step. */
    static StoredNode inner(@Nullable NodeRef[] children) {
        StoredNode empty = new StoredNode(new byte[] {INNER_TAG, 0, 0}, 0, null);
        return empty.withChildren((1 << StateTree.FANOUT) - 1, children);
    }

    /** Returns a copy of this inner node that takes the steps in the bit set {@code replaced} from {@code children}. */
    StoredNode withChildren(int replaced, @Nullable NodeRef[] children) {
        int bitmap = childBitmap() & ~replaced;
        for (int step = 0; step < StateTree.FANOUT; step++) {
            bitmap |= children[step] == null ? 0 : 1 << step;
        }
        int count = Integer.bitCount(bitmap);
        StoredNode node = new StoredNode(new byte[childOffset(count) + count * LINK_BYTES], count, null);
        ByteBuffer out = ByteBuffer.wrap(node.body).put(INNER_TAG).putShort((short) bitmap);
        for (int i = 0; i < count; i++, bitmap &= bitmap - 1) {
            int step = Integer.numberOfTrailingZeros(bitmap);
            NodeRef child = children[step];
            if (child == null) {
                int old = linkIndexOfChild(step);
                System.arraycopy(body, childOffset(old), node.body, childOffset(i), CHILD_BYTES);
                System.arraycopy(body, linkOffset(old), node.body, node.linkOffset(i), LINK_BYTES);
            } else {
                out.putLong(childOffset(i), child.entryCount());
                child.digest().copyTo(node.body, childOffset(i) + Long.BYTES);
                node.setLink(i, child.address(), child.oldestBlock());
            }
        }
        return node;
    }

    StoredNode withLink(int link, long address, long oldestBlock) {
        StoredNode node = new StoredNode(body.clone(), linkCount, null);
        node.setLink(link, address, oldestBlock);
        return node;
    }

    private void setLink(int link, long address, long oldestBlock) {
        ByteBuffer.wrap(body, linkOffset(link), LINK_BYTES)
                .putLong(address)
                .putInt(Math.toIntExact(NodeLog.blockOf(address) - oldestBlock));
    }

    byte[] body() {
        return body;
    }

    int linkCount() {
        return linkCount;
    }

    @Nullable
    BaseRecord base() {
        return base;
    }

    /** Returns the encoding of the {@link TreeNode}. */
    Bytes contentWithoutLinks() {
        return bodyView.view(0, linkOffset(0));
    }

    boolean isLeaf() {
        return body[0] != INNER_TAG;
    }

    long entryCount() {
        if (isLeaf()) {
            return body[1];
        }
        long count = 0;
        for (int link = 0; link < linkCount; link++) {
            count += entryCount(link);
        }
        return count;
    }

    /** Returns the size of the complete records of this node and its large values. */
    long liveBytes() {
        long bytes = (long) LogRecord.HEADER_BYTES + body.length;
        if (isLeaf() && linkCount > 0) {
            for (EncodedLeafEntry item : items()) {
                bytes += item.isLargeValue() ? LogRecord.HEADER_BYTES + item.valueBytes() : 0;
            }
        }
        return bytes;
    }

    /** Returns the oldest block that this subtree needs, if the node's complete record is at {@code baseAddress}. */
    long oldestBlockGivenBase(long baseAddress) {
        long oldest = NodeLog.blockOf(baseAddress);
        for (int link = 0; link < linkCount; link++) {
            oldest = Math.min(oldest, oldestBlock(link));
        }
        return oldest;
    }

    private int linkOffset(int link) {
        return body.length - (linkCount - link) * LINK_BYTES;
    }

    long linkAddress(int link) {
        return bodyView.getLong(linkOffset(link));
    }

    long oldestBlock(int link) {
        return NodeLog.blockOf(linkAddress(link)) - bodyView.getInt(linkOffset(link) + Long.BYTES);
    }

    /**
     * Returns ascending offsets that divide the body into its header, entries or children, and links, from 0 to its
     * size. This works for any body, because no checksum covers the bytes of a base that its patch replaces.
     */
    int[] partOffsets() {
        int[] offsets = new int[2 * StateTree.FANOUT + 3];
        int count = 1;
        int contentEnd = Math.max(0, linkOffset(0));
        int at = isLeaf() ? LEAF_HEADER_BYTES : INNER_HEADER_BYTES;
        while (at + Integer.BYTES <= contentEnd && count <= StateTree.FANOUT) {
            offsets[count++] = at;
            at = isLeaf() ? uncheckedItemEnd(at) : at + CHILD_BYTES;
        }
        for (int link = contentEnd; link < body.length && count < offsets.length - 1; link += LINK_BYTES) {
            offsets[count++] = link;
        }
        offsets[count++] = body.length;
        return Arrays.copyOf(offsets, count);
    }

    private int uncheckedItemEnd(int at) {
        return keyEnd(at) + Integer.BYTES > body.length
                ? body.length
                : itemEnd(at, Math.max(0, bodyView.getInt(keyEnd(at))));
    }

    // Inner nodes.

    private static int childOffset(int link) {
        return INNER_HEADER_BYTES + link * CHILD_BYTES;
    }

    private int childBitmap() {
        return (body[1] & 0xff) << 8 | (body[2] & 0xff);
    }

    /** Returns the link to the child at {@code step}, or -1 if there is no such child. */
    int linkIndexOfChild(int step) {
        int bitmap = childBitmap();
        return (bitmap >> step & 1) == 0 ? -1 : Integer.bitCount(bitmap & ((1 << step) - 1));
    }

    long entryCount(int link) {
        return bodyView.getLong(childOffset(link));
    }

    @Nullable
    NodeRef child(int step) {
        int link = linkIndexOfChild(step);
        return link < 0
                ? null
                : new NodeRef(
                        linkAddress(link),
                        oldestBlock(link),
                        entryCount(link),
                        Digest.copyOf(body, childOffset(link) + Long.BYTES, Digest.SIZE));
    }

    // Leaves.

    List<EncodedLeafEntry> items() {
        List<EncodedLeafEntry> items = new ArrayList<>(body[1]);
        int link = 0;
        for (int at = LEAF_HEADER_BYTES, contentEnd = linkOffset(0); at < contentEnd; ) {
            int valueBytes = bodyView.getInt(keyEnd(at));
            int end = itemEnd(at, valueBytes);
            items.add(new EncodedLeafEntry(
                    bodyView.view(at, end), EncodedLeafEntry.isLargeValue(valueBytes) ? linkAddress(link++) : 0));
            at = end;
        }
        return items;
    }

    @Nullable
    EncodedLeafEntry find(byte[] key) {
        int link = 0;
        for (int at = LEAF_HEADER_BYTES, contentEnd = linkOffset(0); at < contentEnd; ) {
            int valueBytes = bodyView.getInt(keyEnd(at));
            int end = itemEnd(at, valueBytes);
            if (Arrays.equals(body, at + Short.BYTES, keyEnd(at), key, 0, key.length)) {
                return new EncodedLeafEntry(
                        bodyView.view(at, end), EncodedLeafEntry.isLargeValue(valueBytes) ? linkAddress(link) : 0);
            }
            link += EncodedLeafEntry.isLargeValue(valueBytes) ? 1 : 0;
            at = end;
        }
        return null;
    }

    /**
     * Applies changes to a leaf without large values, or returns null unless each change overwrites a value with one of
     * equal size. In that case no entry moves, so none is decoded. The changes must be in the order of the entries.
     */
    @Nullable
    StoredNode withValuesOfEqualSize(List<Change> changes) {
        byte[] changed = body;
        int at = LEAF_HEADER_BYTES;
        for (Change change : changes) {
            while (at < body.length && !change.hasKey(body, at + Short.BYTES, keyEnd(at))) {
                at = itemEnd(at, bodyView.getInt(keyEnd(at)));
            }
            Bytes value = change.value();
            if (at == body.length || value == null || value.size() != bodyView.getInt(keyEnd(at))) {
                return null;
            }
            changed = changed == body ? body.clone() : changed;
            value.copyTo(changed, keyEnd(at) + Integer.BYTES);
        }
        return new StoredNode(changed, 0, null);
    }

    private int keyEnd(int at) {
        return at + Short.BYTES + (bodyView.getInt(at) >>> Short.SIZE);
    }

    private int itemEnd(int at, int valueBytes) {
        return keyEnd(at) + Integer.BYTES + (EncodedLeafEntry.isLargeValue(valueBytes) ? Digest.SIZE : valueBytes);
    }
}
