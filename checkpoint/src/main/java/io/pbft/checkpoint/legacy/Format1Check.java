package io.pbft.checkpoint.legacy;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbFileCheck;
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
 * Verifies the records of a {@link Format1State} as {@link LmdbFileCheck} visits them. It checks each entry's checksum,
 * which covers the key, and each tree node's digest, starting from the checkpoint's root. It only needs memory for the nodes
 * along one path, because LMDB stores nodes in path order, with a parent before its children.
 *
 * <p>It does not check that an entry with a valid checksum matches the tree. The conversion uses the tree.
 *
 * <p>Single use and not thread-safe.
 */
public final class Format1Check implements LmdbFileCheck.RecordCheck {
    /** The expected digests of the nodes whose parents have been visited. */
    private final TreeMap<Bytes, Digest> expectedDigests = new TreeMap<>();

    private long seq = -1;
    private Digest root = Digest.ZERO;
    private long entryCount;
    private long entriesInTree;

    /** Whether an install was interrupted. The tree is then partly old, and the next start completes the install. */
    private boolean installInterrupted;

    /** Returns the sequence number of the current checkpoint, or -1 if it is not known yet. */
    public long seq() {
        return seq;
    }

    public Digest root() {
        return root;
    }

    public long entryCount() {
        return entryCount;
    }

    @Override
    public void check(String database, ByteBuffer place, ByteBuffer record) throws LmdbFileCheck.CorruptionException {
        switch (database) {
            case "meta" -> checkMeta(LmdbEnvironment.copyToBytes(place), record);
            case Format1State.ENTRIES_TABLE -> {
                entryCount++;
                checkEntry(place, record);
            }
            case Format1State.NODES_TABLE -> checkNode(LmdbEnvironment.copyToBytes(place), record);
            default -> {
                // Staged nodes are checked against their parents when they are used.
            }
        }
    }

    @Override
    public void end() throws LmdbFileCheck.CorruptionException {
        if (installInterrupted) {
            return;
        }
        if (!expectedDigests.isEmpty()) {
            throw new LmdbFileCheck.CorruptionException(
                    "node " + expectedDigests.firstKey() + " of the state tree: it is missing");
        }
        if (entryCount != entriesInTree) {
            throw new LmdbFileCheck.CorruptionException(
                    "its entries: there are " + entryCount + ", and the tree has " + entriesInTree);
        }
    }

    private void checkMeta(Bytes key, ByteBuffer record) throws LmdbFileCheck.CorruptionException {
        ByteBuffer content = record.duplicate();
        if (!isIntact(key.asReadOnlyBuffer(), content)) {
            throw new LmdbFileCheck.CorruptionException("its " + key.toUtf8() + ": its checksum is wrong");
        }
        content.position(Integer.BYTES);
        boolean isTarget = key.equals(Format1State.INSTALL_TARGET_KEY);
        installInterrupted |= isTarget;
        if ((key.equals(Format1State.CHECKPOINT_KEY) || isTarget) && content.remaining() >= CheckpointId.BYTES) {
            seq = content.getLong();
            root = Digest.copyOf(LmdbEnvironment.copyToBytes(content).toByteArray(), 0, Digest.SIZE);
            expectedDigests.put(Bytes.EMPTY, root);
        }
    }

    /** Returns whether an entry's checksum is valid. */
    private static boolean isEntryIntact(ByteBuffer place, ByteBuffer record) {
        if (place.remaining() > LongKeys.PREFIX_BYTES) {
            // A long key is stored between its length and the value. The checksum excludes the length.
            return record.remaining() >= Integer.BYTES + Short.BYTES && isLongKeyRecordIntact(record);
        }
        return isIntact(place, record);
    }

    private static void checkEntry(ByteBuffer place, ByteBuffer record) throws LmdbFileCheck.CorruptionException {
        if (!isEntryIntact(place, record)) {
            throw new LmdbFileCheck.CorruptionException(
                    "the entry of key " + LmdbEnvironment.copyToBytes(place) + ": its checksum is wrong");
        }
    }

    private static boolean isIntact(ByteBuffer key, ByteBuffer record) {
        if (record.remaining() < Integer.BYTES) {
            return false;
        }
        CRC32C crc = new CRC32C();
        crc.update(key.duplicate());
        crc.update(record.duplicate().position(Integer.BYTES));
        return record.duplicate().getInt(0) == (int) crc.getValue();
    }

    private static boolean isLongKeyRecordIntact(ByteBuffer record) {
        CRC32C crc = new CRC32C();
        crc.update(record.duplicate().position(Integer.BYTES + Short.BYTES));
        return record.duplicate().getInt(0) == (int) crc.getValue();
    }

    private void checkNode(Bytes key, ByteBuffer content) throws LmdbFileCheck.CorruptionException {
        if (installInterrupted) {
            return;
        }
        Bytes path = key.slice(1, key.size());
        Digest digest = expectedDigests.remove(path);
        if (digest == null) {
            throw new LmdbFileCheck.CorruptionException("node " + path + " of the state tree: no parent references it");
        }
        try {
            TreeNode node = TreeNode.decode(LmdbEnvironment.copyToBytes(content));
            if (!node.digest().equals(digest)) {
                throw new LmdbFileCheck.CorruptionException("node " + path + " of the state tree: its digest is wrong");
            }
            switch (node) {
                case Leaf leaf -> entriesInTree += leaf.entries().size();
                case Inner parent -> {
                    for (int i = 0; i < StateTree.FANOUT; i++) {
                        Child child = parent.child(i);
                        if (child != null) {
                            expectedDigests.put(StateTree.childPath(path, i), child.digest());
                        }
                    }
                }
            }
        } catch (MalformedNode e) {
            throw new LmdbFileCheck.CorruptionException("node " + path + " of the state tree: " + e.getMessage());
        }
    }
}
