package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;

/**
 * An entry in the encoding of a {@link TreeNode.Leaf}. It is a view, so most entries of a changed leaf are copied once
 * and are never decoded or hashed.
 *
 * @param encoded key size (2), key, value size (4), and the value or its digest
 * @param valueAddress the address of a large value
 */
record EncodedLeafEntry(Bytes encoded, long valueAddress) {
    /** Encodes an entry. A large value has no address yet. */
    static EncodedLeafEntry of(Bytes key, Bytes value) {
        Bytes inline =
                isLargeValue(value.size()) ? TreeNode.digestOfValue(value).toBytes() : value;
        int valueAt = Short.BYTES + key.size() + Integer.BYTES;
        byte[] encoded = new byte[valueAt + inline.size()];
        ByteBuffer.wrap(encoded).putShort((short) key.size()).putInt(valueAt - Integer.BYTES, value.size());
        key.copyTo(encoded, Short.BYTES);
        inline.copyTo(encoded, valueAt);
        return new EncodedLeafEntry(Bytes.wrap(encoded), 0);
    }

    static boolean isLargeValue(int valueBytes) {
        return valueBytes > StateTree.INLINE_VALUE_BYTES_MAX;
    }

    boolean isLargeValue() {
        return isLargeValue(valueBytes());
    }

    EncodedLeafEntry withValueAddress(long address) {
        return new EncodedLeafEntry(encoded, address);
    }

    private int keyEnd() {
        return Short.BYTES + (encoded.getInt(0) >>> Short.SIZE);
    }

    Bytes key() {
        return encoded.view(Short.BYTES, keyEnd());
    }

    int valueBytes() {
        return encoded.getInt(keyEnd());
    }

    /** Returns a copy of a small value, which does not keep the leaf in memory. */
    Bytes smallValue() {
        return encoded.slice(keyEnd() + Integer.BYTES, encoded.size());
    }

    Digest valueDigest() {
        return Digest.copyOf(encoded, keyEnd() + Integer.BYTES);
    }
}
