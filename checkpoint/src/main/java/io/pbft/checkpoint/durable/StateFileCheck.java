package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.legacy.Format1Check;
import io.pbft.checkpoint.lmdb.ChecksummedRecords;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbFileCheck;
import io.pbft.checkpoint.nodelog.TreeVerifier;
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
public final class StateFileCheck implements LmdbFileCheck.RecordCheck {
    private final Format1Check format1Check = new Format1Check();
    private final KeyHash keyHash = new KeyHash();
    private @Nullable StoredCheckpoint currentCheckpoint;
    private boolean hasInterruptedSwitch;

    /** The hashes of the keys in the index, minus those of the keys in the tree. */
    private long keyHashDifference;

    /** The hashes of the index's nested groups, minus those of the groups that its links lead to. */
    private long groupHashDifference;

    private Bytes lastGroup = IndexKeys.ROOT_GROUP;
    private boolean hasLegacyHashedKeys;

    /** Returns the sequence number of the current checkpoint, or -1 if it is not known yet. */
    long seq() {
        return currentCheckpoint == null ? format1Check.seq() : currentCheckpoint.seq();
    }

    Digest root() {
        return currentCheckpoint == null
                ? format1Check.root()
                : currentCheckpoint.root().digest();
    }

    long entryCount() {
        return currentCheckpoint == null
                ? format1Check.entryCount()
                : currentCheckpoint.root().entryCount();
    }

    /** Returns whether the file has a tree for {@link #verifyTree}. The first stage covers all of format 1. */
    boolean hasTree() {
        return currentCheckpoint != null;
    }

    @Override
    public void check(String table, ByteBuffer key, ByteBuffer record) throws LmdbFileCheck.CorruptionException {
        format1Check.check(table, key, record);
        if (table.equals(StateTables.KEYS_TABLE)) {
            Bytes indexed = KeyIndex.keyOf(key, record);
            if (indexed == null) {
                throw new LmdbFileCheck.CorruptionException(
                        "key " + LmdbEnvironment.copyToBytes(key) + " of the key index: its checksum is wrong");
            }
            addToHashSums(LmdbEnvironment.copyToBytes(key), indexed);
        } else if (table.equals(StateTables.META_TABLE)) {
            Bytes name = LmdbEnvironment.copyToBytes(key);
            Bytes content = ChecksummedRecords.decode(name, LmdbEnvironment.copyToBytes(record));
            if (content == null) {
                throw new LmdbFileCheck.CorruptionException("its " + name.toUtf8() + ": its checksum is wrong");
            }
            // The target of an interrupted switch sorts first, and becomes current at the next start.
            if (!hasInterruptedSwitch
                    && (name.equals(StateTables.SWITCH_TARGET_KEY) || name.equals(StateTables.CHECKPOINTS_KEY))) {
                hasInterruptedSwitch = name.equals(StateTables.SWITCH_TARGET_KEY);
                currentCheckpoint = StoredCheckpoints.decode(content).current();
            }
        }
    }

    private void addToHashSums(Bytes lmdbKey, Bytes key) {
        Bytes group = IndexKeys.groupOf(lmdbKey);
        if (!group.equals(lastGroup)) {
            lastGroup = group;
            groupHashDifference += keyHash.of(group);
        }
        if (IndexKeys.isLink(lmdbKey)) {
            groupHashDifference -= keyHash.of(IndexKeys.linkedGroup(lmdbKey));
        } else {
            keyHashDifference += keyHash.of(key);
            hasLegacyHashedKeys |= IndexKeys.isLegacyHashedKey(lmdbKey);
        }
    }

    /** Returns whether the index needs {@link KeyIndex#convertLegacyHashedKeys}. */
    boolean hasLegacyHashedKeys() {
        return hasLegacyHashedKeys;
    }

    @Override
    public void end() throws LmdbFileCheck.CorruptionException {
        format1Check.end();
    }

    /** Runs the second stage, and throws a {@link io.pbft.checkpoint.StorageFailure} if the state is corrupt. */
    void verifyTree(StateTables.Databases databases) {
        LmdbEnvironment env = databases.env();
        StateTables tables = new StateTables(databases);
        try (Txn<ByteBuffer> txn = env.read()) {
            StoredCheckpoint version =
                    currentCheckpoint == null ? tables.checkpoints(txn).current() : currentCheckpoint;
            new TreeVerifier(tables.tree(txn), key -> keyHashDifference -= keyHash.of(key), corrupt -> {
                        throw env.corruptionFailure(corrupt.getMessage());
                    })
                    .run(version.root(), Bytes.EMPTY, Long.MAX_VALUE);
        }
        if (groupHashDifference != 0 || (keyHashDifference != 0 && !hasInterruptedSwitch)) {
            throw env.corruptionFailure("its key index", "it does not match the state tree");
        }
    }
}
