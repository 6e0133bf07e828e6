package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.format1.Format1Check;
import io.pbft.checkpoint.lmdb.CheckedRecords;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbPages;
import io.pbft.checkpoint.nodelog.TreeScan;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;

/**
 * Verifies a state file in two stages. {@link LmdbPages} first passes it all records, before LMDB opens the file.
 * {@link #verifyTree} then checks every node and value of the current checkpoint against its root, and that the key
 * index has exactly the keys of the tree. The two sets of keys are compared by a sum of randomly seeded hashes, which
 * needs neither memory nor random reads.
 *
 * <p>Single use and not thread-safe.
 */
public final class StateCheck implements LmdbPages.Values {
    private final Format1Check format1 = new Format1Check();
    private final KeyHash hashes = new KeyHash();
    private @Nullable Version current;
    private boolean switching;

    /** The hashes of the keys in the index, minus those of the keys in the tree. */
    private long keyBalance;

    /** The hashes of the index's nested groups, minus those of the groups that its links lead to. */
    private long groupBalance;

    private Bytes lastGroup = IndexKeys.TOP;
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
    public void check(String table, ByteBuffer key, ByteBuffer record) throws LmdbPages.Damage {
        format1.check(table, key, record);
        if (table.equals(StateTables.KEYS)) {
            Bytes indexed = KeyIndex.keyOf(key, record);
            if (indexed == null) {
                throw new LmdbPages.Damage(
                        "key " + LmdbEnvironment.copy(key) + " of the key index: its checksum is wrong");
            }
            count(LmdbEnvironment.copy(key), indexed);
        } else if (table.equals(StateTables.META)) {
            Bytes name = LmdbEnvironment.copy(key);
            Bytes content = CheckedRecords.decode(name, LmdbEnvironment.copy(record));
            if (content == null) {
                throw new LmdbPages.Damage("its " + name.toUtf8() + ": its checksum is wrong");
            }
            // The target of an interrupted switch sorts first, and becomes current at the next start.
            if (!switching && (name.equals(StateTables.SWITCHING) || name.equals(StateTables.VERSIONS))) {
                switching = name.equals(StateTables.SWITCHING);
                current = Versions.decode(content).current();
            }
        }
    }

    private void count(Bytes lmdbKey, Bytes key) {
        Bytes group = IndexKeys.group(lmdbKey);
        if (!group.equals(lastGroup)) {
            lastGroup = group;
            groupBalance += hashes.of(group);
        }
        if (IndexKeys.isLink(lmdbKey)) {
            groupBalance -= hashes.of(IndexKeys.target(lmdbKey));
        } else {
            keyBalance += hashes.of(key);
            hashedKeys |= IndexKeys.isHashed(lmdbKey);
        }
    }

    /** Returns whether the index needs {@link KeyIndex#convertHashedKeys}. */
    boolean hasHashedKeys() {
        return hashedKeys;
    }

    @Override
    public void end() throws LmdbPages.Damage {
        format1.end();
    }

    /** Runs the second stage, and throws a {@link io.pbft.checkpoint.StorageFailure} if the state is corrupt. */
    void verifyTree(StateTables.Databases databases) {
        LmdbEnvironment env = databases.env();
        StateTables tables = new StateTables(databases);
        try (Txn<ByteBuffer> txn = env.read()) {
            Version version = current == null ? tables.versions(txn).current() : current;
            new TreeScan(tables.tree(txn), key -> keyBalance -= hashes.of(key), corrupt -> {
                        throw env.damaged(corrupt.getMessage());
                    })
                    .run(version.root(), Bytes.EMPTY, Long.MAX_VALUE);
        }
        if (groupBalance != 0 || (keyBalance != 0 && !switching)) {
            throw env.damaged("its key index", "it does not match the state tree");
        }
    }
}
