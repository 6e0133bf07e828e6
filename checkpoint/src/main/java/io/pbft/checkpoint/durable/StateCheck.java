package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.format1.Format1Check;
import io.pbft.checkpoint.lmdb.CheckedRecords;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbFileCheck;
import io.pbft.checkpoint.nodelog.TreeScan;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;

/**
 * Verifies a state file in two stages. {@link LmdbFileCheck} first passes it all records, before LMDB opens the file.
 * {@link #verifyTree} then checks every node and value of the current checkpoint against its root, and that the key
 * index has exactly the keys of the tree. The two sets of keys are compared by a sum of randomly seeded hashes, which
 * needs neither memory nor random reads.
 *
 * <p>Single use and not thread-safe.
 */
public final class StateCheck implements LmdbFileCheck.RecordCheck {
    private final Format1Check format1 = new Format1Check();
    private final KeyHash keyHash = new KeyHash();
    private @Nullable StoredCheckpoint current;
    private boolean isSwitching;

    /** The hashes of the keys in the index, minus those of the keys in the tree. */
    private long keyBalance;

    /** The hashes of the index's nested groups, minus those of the groups that its links lead to. */
    private long groupBalance;

    private Bytes lastGroup = IndexKeys.ROOT_GROUP;
    private boolean hashedKeys;

    /** Returns the sequence number of the current checkpoint, or -1 if it is not known yet. */
    long seq() {
        return current == null ? format1.seq() : current.seq();
    }

    Digest root() {
        return current == null ? format1.root() : current.root().digest();
    }

    long entries() {
        return current == null ? format1.entries() : current.root().count();
    }

    /** Returns whether the file has a tree for {@link #verifyTree}. The first stage covers all of format 1. */
    boolean hasTree() {
        return current != null;
    }

    @Override
    public void check(String table, ByteBuffer key, ByteBuffer record) throws LmdbFileCheck.CorruptionException {
        format1.check(table, key, record);
        if (table.equals(StateTables.KEYS)) {
            Bytes indexed = KeyIndex.keyOf(key, record);
            if (indexed == null) {
                throw new LmdbFileCheck.CorruptionException(
                        "key " + LmdbEnvironment.copy(key) + " of the key index: its checksum is wrong");
            }
            countKey(LmdbEnvironment.copy(key), indexed);
        } else if (table.equals(StateTables.META)) {
            Bytes name = LmdbEnvironment.copy(key);
            Bytes content = CheckedRecords.decode(name, LmdbEnvironment.copy(record));
            if (content == null) {
                throw new LmdbFileCheck.CorruptionException("its " + name.toUtf8() + ": its checksum is wrong");
            }
            // The target of an interrupted switch sorts first, and becomes current at the next start.
            if (!isSwitching && (name.equals(StateTables.SWITCHING) || name.equals(StateTables.VERSIONS))) {
                isSwitching = name.equals(StateTables.SWITCHING);
                current = StoredCheckpoints.decode(content).current();
            }
        }
    }

    private void countKey(Bytes lmdbKey, Bytes key) {
        Bytes group = IndexKeys.group(lmdbKey);
        if (!group.equals(lastGroup)) {
            lastGroup = group;
            groupBalance += keyHash.of(group);
        }
        if (IndexKeys.isLink(lmdbKey)) {
            groupBalance -= keyHash.of(IndexKeys.linkTarget(lmdbKey));
        } else {
            keyBalance += keyHash.of(key);
            hashedKeys |= IndexKeys.isHashed(lmdbKey);
        }
    }

    /** Returns whether the index needs {@link KeyIndex#convertHashedKeys}. */
    boolean hasHashedKeys() {
        return hashedKeys;
    }

    @Override
    public void end() throws LmdbFileCheck.CorruptionException {
        format1.end();
    }

    /** Runs the second stage, and throws a {@link io.pbft.checkpoint.StorageFailure} if the state is corrupt. */
    void verifyTree(StateTables.Databases databases) {
        LmdbEnvironment env = databases.env();
        StateTables tables = new StateTables(databases);
        try (Txn<ByteBuffer> txn = env.read()) {
            StoredCheckpoint version = current == null ? tables.versions(txn).current() : current;
            new TreeScan(tables.tree(txn), key -> keyBalance -= keyHash.of(key), corrupt -> {
                        throw env.corruption(corrupt.getMessage());
                    })
                    .run(version.root(), Bytes.EMPTY, Long.MAX_VALUE);
        }
        if (groupBalance != 0 || (keyBalance != 0 && !isSwitching)) {
            throw env.corruption("its key index", "it does not match the state tree");
        }
    }
}
