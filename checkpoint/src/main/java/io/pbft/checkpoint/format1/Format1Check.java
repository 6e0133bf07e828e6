package io.pbft.checkpoint.format1;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbPages;
import io.pbft.checkpoint.lmdb.LongKeys;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.MalformedNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * Verifies the records of a {@link Format1State} as {@link LmdbPages} visits them. It checks each entry's checksum, which covers
 * the key, and each tree node's digest, starting from the checkpoint's root. It only needs memory for the nodes along
 * one path, because LMDB stores nodes in path order, with a parent before its children.
 *
 * <p>It does not check that an entry with a valid checksum matches the tree. The conversion uses the tree.
 *
 * <p>Single use and not thread-safe.
 */
public final class Format1Check implements LmdbPages.Values {
    /** The expected digests of the nodes whose parents have been visited. */
    private final TreeMap<Bytes, Digest> expected = new TreeMap<>();

    private long seq = -1;
    private Digest root = Digest.ZERO;
    private long entries;
    private long entriesInTree;

    /** Whether an install was interrupted. The tree is then partly old, and the next start completes the install. */
    private boolean installing;

    /** Returns the sequence number of the current checkpoint, or -1 if it is not known yet. */
    public long seq() {
        return seq;
    }

    public Digest root() {
        return root;
    }

    public long entries() {
        return entries;
    }

    @Override
    public void check(String database, ByteBuffer place, ByteBuffer record) throws LmdbPages.Damage {
        switch (database) {
            case "meta" -> checkMeta(LmdbEnvironment.copy(place), record);
            case Format1State.ENTRIES -> {
                entries++;
                checkEntry(place, record);
            }
            case Format1State.NODES -> checkNode(LmdbEnvironment.copy(place), record);
            default -> {
                // Staged nodes are checked against their parents when they are used.
            }
        }
    }

    @Override
    public void end() throws LmdbPages.Damage {
        if (installing) {
            return;
        }
        if (!expected.isEmpty()) {
            throw new LmdbPages.Damage("node " + expected.firstKey() + " of the state tree: it is missing");
        }
        if (entries != entriesInTree) {
            throw new LmdbPages.Damage("its entries: there are " + entries + ", and the tree has " + entriesInTree);
        }
    }

    private void checkMeta(Bytes key, ByteBuffer record) throws LmdbPages.Damage {
        ByteBuffer content = record.duplicate();
        if (!isWhole(key.asReadOnlyBuffer(), content)) {
            throw new LmdbPages.Damage("its " + key.toUtf8() + ": its checksum is wrong");
        }
        content.position(Integer.BYTES);
        boolean isTarget = key.equals(Format1State.INSTALLING);
        installing |= isTarget;
        if ((key.equals(Format1State.CHECKPOINT) || isTarget) && content.remaining() >= CheckpointId.BYTES) {
            seq = content.getLong();
            root = Digest.copyOf(LmdbEnvironment.copy(content).toByteArray(), 0, Digest.SIZE);
            expected.put(Bytes.EMPTY, root);
        }
    }

    /** Returns whether an entry's checksum is valid. */
    private static boolean isWholeEntry(ByteBuffer place, ByteBuffer record) {
        if (place.remaining() > LongKeys.PREFIX_BYTES) {
            // A long key is stored between its length and the value. The checksum excludes the length.
            return record.remaining() >= Integer.BYTES + Short.BYTES && isWholeBehindSize(record);
        }
        return isWhole(place, record);
    }

    private static void checkEntry(ByteBuffer place, ByteBuffer record) throws LmdbPages.Damage {
        if (!isWholeEntry(place, record)) {
            throw new LmdbPages.Damage("the entry of key " + LmdbEnvironment.copy(place) + ": its checksum is wrong");
        }
    }

    private static boolean isWhole(ByteBuffer key, ByteBuffer record) {
        if (record.remaining() < Integer.BYTES) {
            return false;
        }
        CRC32C crc = new CRC32C();
        crc.update(key.duplicate());
        crc.update(record.duplicate().position(Integer.BYTES));
        return record.duplicate().getInt(0) == (int) crc.getValue();
    }

    private static boolean isWholeBehindSize(ByteBuffer record) {
        CRC32C crc = new CRC32C();
        crc.update(record.duplicate().position(Integer.BYTES + Short.BYTES));
        return record.duplicate().getInt(0) == (int) crc.getValue();
    }

    private void checkNode(Bytes key, ByteBuffer content) throws LmdbPages.Damage {
        if (installing) {
            return;
        }
        Bytes path = key.slice(1, key.size());
        Digest digest = expected.remove(path);
        if (digest == null) {
            throw new LmdbPages.Damage("node " + path + " of the state tree: no parent references it");
        }
        try {
            TreeNode node = TreeNode.decode(LmdbEnvironment.copy(content));
            if (!node.digest().equals(digest)) {
                throw new LmdbPages.Damage("node " + path + " of the state tree: its digest is wrong");
            }
            if (node instanceof Leaf leaf) {
                entriesInTree += leaf.entries().size();
                return;
            }
            Inner parent = (Inner) node;
            for (int i = 0; i < StateTree.FANOUT; i++) {
                Child child = parent.child(i);
                if (child != null) {
                    expected.put(StateTree.childPath(path, i), child.digest());
                }
            }
        } catch (MalformedNode e) {
            throw new LmdbPages.Damage("node " + path + " of the state tree: " + e.getMessage());
        }
    }
}
