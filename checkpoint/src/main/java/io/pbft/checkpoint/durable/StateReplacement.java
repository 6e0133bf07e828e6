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
 * Turns the state into the one whose missing nodes are staged, in transactions of bounded size.
 *
 * <pre>
 *   look      at both trees: which entries change                    nothing is written
 *   entries   in the order of their keys: {@link SortedChanges}      the tree is the old one still
 *   nodes     in the order of their paths, as the new tree is walked entries are not touched any more
 *   end       the staging area is emptied, the checkpoints before forgotten, and the new one's record written
 * </pre>
 *
 * <p>Everything staged is checked once more against the certified root before anything is written.
 *
 * <p><b>After a crash</b> between two transactions {@link StateTables.Installing} says how far it was, and the same is
 * done again from the beginning of that step. It gives the same then: entries follow from the old tree, which is whole
 * until all of them are there, and nodes from what is staged alone, which stays until the end.
 *
 * <p>NOT thread-safe.
 */
final class StateReplacement {
    /** Something staged is not what it was when it arrived: the disk has changed it. */
    static final class StagedDamage extends RuntimeException {
        private static final long serialVersionUID = 1L;

        StagedDamage(String message) {
            super(message);
        }
    }

    /** Nodes that are deleted at a time. */
    private static final int DELETED_MAX = 256;

    private final StateTables tables;
    private final LmdbEnvironment.Parts parts;
    private final Txn<ByteBuffer> old;
    private final boolean again;
    private final Runnable pause;
    private final InstallProgress progress;

    /** Nodes that were staged: counted as they are looked at. */
    private long nodes;

    /** Nothing was there before: everything is appended. */
    private boolean fromNothing;

    /**
     * @param parts takes what changes
     * @param old shows what it begins with, and stays so
     * @param again whether a crash may have left some of what is to be written
     * @param pause called between small pieces of work
     * @param progress told how far it is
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
     * @param begun how far it is
     * @param sortFile for entries while they are brought into order
     * @throws StagedDamage when a staged node is missing or damaged; if not {@code again}, nothing was written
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

    /**
     * Writes what is staged of the new tree, and deletes what has no place in it; what is not staged is there already.
     */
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
