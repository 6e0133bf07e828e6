package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.CheckedFile;
import io.pbft.checkpoint.io.IoErrors;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbPages;
import io.pbft.checkpoint.nodelog.CorruptRecord;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.StoredTree;
import io.pbft.checkpoint.nodelog.TreeScan;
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
final class StateScrub {
    /** The pages checked per step. This is 128 KiB, or about 10 ms. */
    static final int PAGES_PER_STEP = 32;

    static final long STEP_BYTES = PAGES_PER_STEP * 4096L;

    private static final List<String> TABLES = List.of(StateTables.META, StateTables.BLOCKS, StateTables.KEYS);

    private final LmdbEnvironment env;
    private final StateTables tables;

    /** The index of the current table. The stage after the last table checks the tree. */
    private int stage;

    /** The position within the stage. */
    private Bytes position = Bytes.EMPTY;

    /** The end of the log when the pass began. A busy log grows faster than the scrub reads it. */
    private long blockEnd;

    private boolean atEnd;

    /** Whether a value was found that occupies more pages than it needs, so that all pages must be checked. */
    private boolean longer;

    StateScrub(LmdbEnvironment env, StateTables tables) {
        this.env = env;
        this.tables = tables;
    }

    /** Returns whether the last step completed a pass. The next step then starts a new pass. */
    boolean isAtEnd() {
        return atEnd;
    }

    /**
     * Checks the next pages.
     *
     * @return the corrupt records
     * @throws StorageFailure if the corruption cannot be repaired record by record
     */
    List<Place> step() {
        List<Place> damaged = new ArrayList<>();
        atEnd = false;
        try (Txn<ByteBuffer> txn = env.read();
                CheckedFile file = CheckedFile.uncached(env.data())) {
            if (tables.switching(txn).isPresent()) {
                // The key index matches neither tree until the install completes.
                return damaged;
            }
            if (stage == 0) {
                blockEnd = tables.log().nextBlock(txn);
            }
            if (stage <= TABLES.size()) {
                Records records = new Records(txn, damaged::add);
                Optional<Bytes> next = stage < TABLES.size() ? checkTable(txn, file, records) : records.checkTree();
                position = next.orElse(Bytes.EMPTY);
                stage += next.isEmpty() ? 1 : 0;
            }
            if (stage > TABLES.size() && (!longer || LmdbPages.checkPages(file, txn.getId()))) {
                stage = 0;
                longer = false;
                atEnd = true;
            }
            return damaged;
        } catch (LmdbPages.Damage damage) {
            throw env.damaged(String.valueOf(damage.getMessage()), "found while it was in use");
        } catch (IOException e) {
            throw env.damaged("a page", "it cannot be read (" + IoErrors.reason(e) + ")");
        }
    }

    private Optional<Bytes> checkTable(Txn<ByteBuffer> txn, CheckedFile file, Records records)
            throws IOException, LmdbPages.Damage {
        String table = TABLES.get(stage);
        LmdbPages.Seen seen = LmdbPages.checkSome(file, txn.getId(), table, position, PAGES_PER_STEP, records);
        longer |= seen.longer();
        return seen.next()
                .filter(key -> !table.equals(StateTables.BLOCKS) || key.isEmpty() || key.getLong(0) < blockEnd);
    }

    /** Checks records against the current checkpoint of one transaction. */
    private final class Records implements LmdbPages.Values {
        private final Txn<ByteBuffer> txn;
        private final StoredTree tree;
        private final NodeRef root;
        private final Consumer<Place> onDamage;

        Records(Txn<ByteBuffer> txn, Consumer<Place> onDamage) {
            this.txn = txn;
            this.tree = tables.tree(txn);
            this.root = tables.versions(txn).current().root();
            this.onDamage = onDamage;
        }

        @Override
        public void check(String table, ByteBuffer key, ByteBuffer record) throws LmdbPages.Damage {
            if (table.equals(StateTables.BLOCKS)) {
                Bytes number = LmdbEnvironment.copy(key);
                ByteBuffer cached = number.size() == Long.BYTES ? tables.log().get(txn, number.getLong(0)) : null;
                if (cached == null) {
                    throw new LmdbPages.Damage("block " + number + ": its number is wrong");
                }
                if (!record.equals(cached)) {
                    onDamage.accept(new Place(Place.Kind.BLOCK, number));
                }
            } else if (table.equals(StateTables.KEYS)) {
                checkKey(key, record);
            }
        }

        private void checkKey(ByteBuffer lmdbKey, ByteBuffer record) throws LmdbPages.Damage {
            Bytes key = KeyIndex.keyOf(lmdbKey, record);
            try {
                if (key == null || (!key.isEmpty() && tree.pathOf(root, key) == null)) {
                    throw new LmdbPages.Damage("key " + LmdbEnvironment.copy(lmdbKey)
                            + " of the key index: it is corrupt or not in the state tree");
                }
            } catch (CorruptRecord corrupt) {
                onDamage.accept(Place.of(corrupt));
            }
        }

        Optional<Bytes> checkTree() {
            return new TreeScan(tree, this::requireIndexed, corrupt -> onDamage.accept(Place.of(corrupt)))
                    .run(root, position, STEP_BYTES);
        }

        private void requireIndexed(Bytes key) {
            if (!tables.keys().contains(txn, key)) {
                onDamage.accept(new Place(Place.Kind.ENTRY, key.compact()));
            }
        }

        @Override
        public void end() {
            // A partial check has no end.
        }
    }
}
