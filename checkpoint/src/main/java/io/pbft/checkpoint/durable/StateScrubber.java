package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.IntegrityCheckReader;
import io.pbft.checkpoint.io.IoErrors;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbFileCheck;
import io.pbft.checkpoint.nodelog.CorruptRecord;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.StoredTree;
import io.pbft.checkpoint.nodelog.TreeVerifier;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.lmdbjava.Txn;

/**
 * Checks a state that is in use, a few pages at a time. Each step uses a new read transaction, so the scrub does not
 * prevent LMDB from reusing freed pages.
 *
 * <p>A pass first reads the tables from the disk, bypassing the page cache. It checks their page structure, that each
 * block equals its cached copy, and that the tree contains each indexed key. It then verifies the current tree by its
 * digests, and that the index contains each of its keys.
 *
 * <p>Not thread-safe.
 */
final class StateScrubber {
    /** The pages checked per step. This is 128 KiB, or about 10 ms. */
    static final int PAGES_PER_STEP = 32;

    static final long STEP_BYTES = PAGES_PER_STEP * 4096L;

    private static final List<String> TABLES =
            List.of(StateTables.META_TABLE, StateTables.BLOCKS_TABLE, StateTables.KEYS_TABLE);

    private final LmdbEnvironment env;
    private final StateTables tables;

    /** The index of the current table. The stage after the last table checks the tree. */
    private int stageIndex;

    /** The position within the stage. */
    private Bytes resumeKey = Bytes.EMPTY;

    /** The end of the log when the pass began. A busy log grows faster than the scrub reads it. */
    private long passEndBlock;

    private boolean passComplete;

    /** Whether a value was found that occupies more pages than it needs, so that all pages must be checked. */
    private boolean hasOversizedValue;

    StateScrubber(LmdbEnvironment env, StateTables tables) {
        this.env = env;
        this.tables = tables;
    }

    /** Returns whether the last step completed a pass. The next step then starts a new pass. */
    boolean isPassComplete() {
        return passComplete;
    }

    /**
     * Checks the next pages.
     *
     * @return the corrupt records
     * @throws StorageFailure if the corruption cannot be refetched record by record
     */
    List<CorruptRecordId> checkNextPages() {
        List<CorruptRecordId> damaged = new ArrayList<>();
        passComplete = false;
        try (Txn<ByteBuffer> txn = env.read();
                IntegrityCheckReader file = IntegrityCheckReader.openUncached(env.dataFile())) {
            if (tables.switchTarget(txn).isPresent()) {
                // The key index matches neither tree until the install completes.
                return damaged;
            }
            if (stageIndex == 0) {
                passEndBlock = tables.nodeLog().nextBlock(txn);
            }
            if (stageIndex <= TABLES.size()) {
                RecordChecker records = new RecordChecker(txn, damaged::add);
                Optional<Bytes> next =
                        stageIndex < TABLES.size() ? checkTable(txn, file, records) : records.checkTree();
                resumeKey = next.orElse(Bytes.EMPTY);
                stageIndex += next.isEmpty() ? 1 : 0;
            }
            if (stageIndex > TABLES.size() && (!hasOversizedValue || LmdbFileCheck.checkPages(file, txn.id()))) {
                stageIndex = 0;
                hasOversizedValue = false;
                passComplete = true;
            }
            return damaged;
        } catch (LmdbFileCheck.CorruptionException damage) {
            throw env.corruptionFailure(String.valueOf(damage.getMessage()), "found while it was in use");
        } catch (IOException e) {
            throw env.corruptionFailure("a page", "it cannot be read (" + IoErrors.reason(e) + ")");
        }
    }

    private Optional<Bytes> checkTable(Txn<ByteBuffer> txn, IntegrityCheckReader file, RecordChecker records)
            throws IOException, LmdbFileCheck.CorruptionException {
        String table = TABLES.get(stageIndex);
        LmdbFileCheck.PartialResult seen =
                LmdbFileCheck.checkPartially(file, txn.id(), table, resumeKey, PAGES_PER_STEP, records);
        hasOversizedValue |= seen.hasOversizedValue();
        return seen.resumeKey()
                .filter(key ->
                        !table.equals(StateTables.BLOCKS_TABLE) || key.isEmpty() || key.getLong(0) < passEndBlock);
    }

    /** Checks records against the current checkpoint of one transaction. */
    private final class RecordChecker implements LmdbFileCheck.RecordCheck {
        private final Txn<ByteBuffer> txn;
        private final StoredTree tree;
        private final NodeRef root;
        private final Consumer<CorruptRecordId> onCorrupt;

        RecordChecker(Txn<ByteBuffer> txn, Consumer<CorruptRecordId> onCorrupt) {
            this.txn = txn;
            this.tree = tables.tree(txn);
            this.root = tables.checkpoints(txn).current().root();
            this.onCorrupt = onCorrupt;
        }

        @Override
        public void check(String table, ByteBuffer key, ByteBuffer record) throws LmdbFileCheck.CorruptionException {
            if (table.equals(StateTables.BLOCKS_TABLE)) {
                Bytes number = LmdbEnvironment.copyToBytes(key);
                ByteBuffer cached =
                        number.size() == Long.BYTES ? tables.nodeLog().readBlock(txn, number.getLong(0)) : null;
                if (cached == null) {
                    throw new LmdbFileCheck.CorruptionException("block " + number + ": its number is wrong");
                }
                if (!record.equals(cached)) {
                    onCorrupt.accept(new CorruptRecordId(CorruptRecordId.Kind.BLOCK, number));
                }
            } else if (table.equals(StateTables.KEYS_TABLE)) {
                checkKey(key, record);
            }
        }

        private void checkKey(ByteBuffer lmdbKey, ByteBuffer record) throws LmdbFileCheck.CorruptionException {
            Bytes key = KeyIndex.keyOf(lmdbKey, record);
            try {
                if (key == null || (!key.isEmpty() && tree.pathOf(root, key) == null)) {
                    throw new LmdbFileCheck.CorruptionException("key " + LmdbEnvironment.copyToBytes(lmdbKey)
                            + " of the key index: it is corrupt or not in the state tree");
                }
            } catch (CorruptRecord corrupt) {
                onCorrupt.accept(CorruptRecordId.of(corrupt));
            }
        }

        Optional<Bytes> checkTree() {
            return new TreeVerifier(
                            tree, this::reportIfNotIndexed, corrupt -> onCorrupt.accept(CorruptRecordId.of(corrupt)))
                    .run(root, resumeKey, STEP_BYTES);
        }

        private void reportIfNotIndexed(Bytes key) {
            if (!tables.keyIndex().contains(txn, key)) {
                onCorrupt.accept(new CorruptRecordId(CorruptRecordId.Kind.ENTRY, key.compact()));
            }
        }

        @Override
        public void end() {
            // A partial check has no end.
        }
    }
}
