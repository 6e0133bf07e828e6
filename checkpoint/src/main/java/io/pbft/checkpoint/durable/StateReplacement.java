package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;

/**
 * Replaces the current state with the staged one, in transactions of bounded size.
 *
 * <pre>
 * compare   walk both trees to find the changed entries            nothing is written
 * entries   write them in key order ({@link SortedChanges})        the old tree is still intact
 * nodes     write them in path order while walking the new tree    the entries are complete
 * end       clear the staging area, discard earlier checkpoints and write the new checkpoint record
 * </pre>
 *
 * <p>All staged content is verified against the certified root again before the first write.
 *
 * <p><b>After a crash</b> between two transactions, {@link StateTables.Installing} identifies the current step, which
 * is repeated from its start. The steps are idempotent. The entry changes derive from the old tree, which is intact
 * until all entries are written. The nodes derive only from the staging area, which is retained until the end.
 *
 * <p>Not thread-safe.
 */
final class StateReplacement {
    /** Thrown if staged content was corrupted on disk after it arrived. */
    static final class StagedDamage extends RuntimeException {
        private static final long serialVersionUID = 1L;

        StagedDamage(String message) {
            super(message);
        }
    }

    /** The number of nodes deleted at a time. */
    private static final int DELETED_MAX = 256;

    private final StateTables tables;
    private final LmdbEnvironment.Parts parts;
    private final Txn<ByteBuffer> old;
    private final boolean again;
    private final Runnable pause;
    private final InstallProgress progress;

    /** The number of staged nodes, counted during the comparison. */
    private long nodes;

    /** Whether the old state is empty, so that all records can be appended. */
    private boolean fromNothing;

    /**
     * Creates the replacement.
     *
     * @param parts the write transactions
     * @param old a snapshot of the initial state
     * @param again whether this resumes an interrupted install, which may have written some records
     * @param pause called between small units of work
     * @param progress receives progress updates
     */
    StateReplacement(
            StateTables tables,
            LmdbEnvironment.Parts parts,
            Txn<ByteBuffer> old,
            boolean again,
            Runnable pause,
            InstallProgress progress) {
        this.tables = tables;
        this.parts = parts;
        this.old = old;
        this.again = again;
        this.pause = pause;
        this.progress = progress;
    }

    /**
     * Runs the remaining steps.
     *
     * @param begun the target and the step to start from
     * @param sortFile the temporary file for sorting entries
     * @throws StagedDamage if a staged node is missing or corrupt. Unless {@code again} is set, nothing was written
     */
    void run(StateTables.Installing begun, Path sortFile) {
        StateTables.Head before = tables.head(old).orElseThrow();
        StateTables.Head target = begun.target();
        if (!before.root().equals(target.root())) {
            long staged = tables.staged(old);
            nodes = staged;
            if (!begun.entriesDone()) {
                TreeNode mine = tables.root(old, before);
                fromNothing = mine.count() == 0 && !again;
                try (SortedChanges entries = new SortedChanges(sortFile)) {
                    progress.enter(0, staged);
                    nodes = 0;
                    new StateDifference(tables, old, entries, this::lookedAt, progress::piece)
                            .look(mine, target.root());
                    tables.putInstalling(parts.txn(), begun);
                    progress.enter(1, entries.count());
                    entries.forEach(this::write);
                }
            }
            tables.putInstalling(parts.txn(), new StateTables.Installing(target, true));
            progress.enter(2, nodes);
            putNodes(Bytes.EMPTY, target.root());
        }
        tables.clearStaging(parts.txn());
        tables.former().clear(parts.txn());
        tables.putHead(parts.txn(), target);
        tables.deleteInstalling(parts.txn());
    }

    private void lookedAt() {
        pause.run();
        nodes++;
    }

    private void write(Bytes place, @Nullable Bytes record) {
        pause.run();
        progress.piece();
        if (record == null) {
            tables.deleteEntryAt(parts.txn(), place);
        } else {
            tables.putEntryAt(parts.txn(), place, record, fromNothing);
        }
        parts.wrote(1, record == null ? 0 : record.size());
    }

    /** Writes the staged nodes of the new tree and deletes obsolete ones. Unstaged nodes are already in place. */
    private void putNodes(Bytes path, Digest wanted) {
        pause.run();
        Bytes content = tables.staged(old, path);
        if (content == null || !Digest.of(content).equals(wanted)) {
            return;
        }
        progress.piece();
        tables.putNode(parts.txn(), path, content, fromNothing && !path.isEmpty());
        parts.wrote(1, content.size());
        if (!(TreeInstall.decodeChecked(content) instanceof Inner inner)) {
            deleteNodes(StateTree.childPath(path, 0), path);
            return;
        }
        for (int i = 0; i < StateTree.FANOUT; i++) {
            Bytes below = StateTree.childPath(path, i);
            Child child = inner.child(i);
            if (child == null) {
                deleteNodes(below, below);
            } else {
                putNodes(below, child.digest());
            }
        }
    }

    private void deleteNodes(Bytes first, Bytes prefix) {
        int deleted = fromNothing ? 0 : DELETED_MAX;
        while (deleted == DELETED_MAX) {
            deleted = tables.deleteNodes(parts.txn(), first, prefix, DELETED_MAX);
            parts.wrote(deleted, 0);
        }
    }
}
