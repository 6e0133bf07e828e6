package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.StateRepair.Place;
import io.pbft.checkpoint.io.CheckedFile;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbPages;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.lmdbjava.Txn;

/**
 * Checks a state that is in use, a few pages at a time. Each step uses a new read transaction, so the scrub does not
 * prevent LMDB from reusing freed pages.
 *
 * <p>It reads like the startup check of {@link LmdbPages} and {@link StateCheck}, but bypasses the page cache. It
 * reports records that are corrupt, missing or inconsistent with the tree, and throws if the page structure is corrupt.
 *
 * <p>Not thread-safe.
 */
final class StateScrub {
    /** The leaf pages checked per step, along with their overflow values. This is 128 KiB, or about 10 ms. */
    static final int LEAVES_PER_STEP = 32;

    private static final List<String> TREES = List.of("meta", StateCheck.ENTRIES, StateCheck.NODES);

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final StateRepair repair;

    /** The index of the current tree. After the last tree, all pages are checked if necessary. */
    private int tree;

    private Bytes after = Bytes.EMPTY;
    private boolean atEnd;

    /** Whether a value was found that occupies more pages than it needs. */
    private boolean longer;

    StateScrub(LmdbEnvironment env, StateTables tables) {
        this.env = env;
        this.tables = tables;
        this.repair = new StateRepair(tables);
    }

    /** Returns whether the last step completed a pass. The next step then starts a new pass. */
    boolean isAtEnd() {
        return atEnd;
    }

    /**
     * Checks the next pages.
     *
     * @return the corrupt records
     * @throws StorageFailure if the page structure is corrupt
     */
    List<Place> step() {
        List<Place> damaged = new ArrayList<>();
        atEnd = false;
        try (Txn<ByteBuffer> txn = env.read();
                CheckedFile file = CheckedFile.uncached(env.data())) {
            if (tables.installing(txn).isPresent()) {
                // The tree is inconsistent until the install completes.
                return damaged;
            }
            StateTables.Head head = tables.head(txn).orElseThrow();
            if (!tables.hasNode(txn, Bytes.EMPTY)) {
                // No other record can be checked until the root is repaired.
                atEnd = true;
                damaged.add(new Place(false, Bytes.EMPTY));
                return damaged;
            }
            LmdbPages.Values values = new LmdbPages.Values() {
                @Override
                public void check(String name, ByteBuffer key, ByteBuffer value) {
                    damaged.addAll(checkRecord(txn, head, name, key, value));
                }

                @Override
                public void end() {
                    // Missing records are detected through the nodes that reference them.
                }
            };
            if (tree < TREES.size()) {
                LmdbPages.Seen seen =
                        LmdbPages.checkSome(file, txn.getId(), TREES.get(tree), after, LEAVES_PER_STEP, values);
                after = seen.next().orElse(Bytes.EMPTY);
                longer |= seen.longer();
                tree += seen.next().isEmpty() ? 1 : 0;
            }
            if (tree == TREES.size() && (!longer || LmdbPages.checkPages(file, txn.getId()))) {
                tree = 0;
                longer = false;
                atEnd = true;
            }
            return damaged;
        } catch (LmdbPages.Damage damage) {
            throw env.damaged(String.valueOf(damage.getMessage()), "found while it was in use");
        } catch (IOException e) {
            throw env.damaged("a page", "it cannot be read (" + StorageFailure.reason(e) + ")");
        }
    }

    private List<Place> checkRecord(
            Txn<ByteBuffer> txn, StateTables.Head head, String name, ByteBuffer key, ByteBuffer value) {
        Bytes place = LmdbEnvironment.copy(key);
        try {
            if (name.equals(StateCheck.ENTRIES)) {
                boolean right = StateCheck.isWholeEntry(key, value)
                        && repair.isInTree(txn, head, place, LmdbEnvironment.copy(value));
                return right ? List.of() : List.of(new Place(true, place));
            }
            if (name.equals(StateCheck.NODES)) {
                return checkNode(txn, head, place.slice(1, place.size()), LmdbEnvironment.copy(value));
            }
        } catch (StateRepair.Unreachable above) {
            // A corrupt ancestor was already reported. The next pass checks this record.
        }
        return List.of();
    }

    /** Checks that a node matches the tree and that its children exist, because the scan cannot visit missing ones. */
    private List<Place> checkNode(Txn<ByteBuffer> txn, StateTables.Head head, Bytes path, Bytes content) {
        if (!repair.expected(txn, head, path).equals(Optional.of(Digest.of(content)))) {
            return List.of(new Place(false, path));
        }
        List<Place> gone = new ArrayList<>();
        if (TreeInstall.decodeChecked(content) instanceof Inner inner) {
            for (int i = 0; i < StateTree.FANOUT; i++) {
                Bytes below = StateTree.childPath(path, i);
                if (inner.child(i) != null && !tables.hasNode(txn, below)) {
                    gone.add(new Place(false, below));
                }
            }
        } else if (TreeInstall.decodeChecked(content) instanceof Leaf leaf) {
            leaf.entries().forEach(entry -> {
                Bytes place = StateTables.place(entry.key());
                if (!tables.hasRecord(txn, place)) {
                    gone.add(new Place(true, place));
                }
            });
        }
        return gone;
    }
}
