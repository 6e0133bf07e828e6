package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.nodelog.CorruptRecord;
import io.pbft.checkpoint.nodelog.LogWriter;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.RecordReplacement;
import io.pbft.checkpoint.nodelog.StoredTree;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.StateNodes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.lmdbjava.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks and refetches corrupt state records. The key index is rebuilt from the tree, and a block from the page cache.
 * A node or large value is fetched from peers. The tree contains its digest, so the sender need not be trusted.
 *
 * <p>Confined to the writer thread, except for {@link #lostNodes} and {@link #refetchCounts}.
 */
final class CorruptRecordRefetcher {
    private static final Logger LOG = LoggerFactory.getLogger(CorruptRecordRefetcher.class);

    /** Beyond this number of corrupt records, a state transfer is faster than refetching each. */
    private static final int PENDING_MAX = 4096;

    private static final TransactionLimit ONE_TRANSACTION = new TransactionLimit(Long.MAX_VALUE, () -> {});

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final Consumer<Runnable> growMap;
    private final Runnable onRefetched;

    /** The records that are not refetched yet. */
    private final TreeSet<CorruptRecordId> pending = new TreeSet<>();

    private volatile StateStore.LostNodes lostNodes = StateStore.LostNodes.NONE;
    private volatile LmdbStateStore.RefetchCounts refetchCounts = new LmdbStateStore.RefetchCounts(0, 0);

    /**
     * Creates the tracker.
     *
     * @param growMap enlarges the map while no read transaction is open
     * @param onRefetched called after a refetch, so that readers can switch to a new transaction
     */
    CorruptRecordRefetcher(LmdbEnvironment env, StateTables tables, Consumer<Runnable> growMap, Runnable onRefetched) {
        this.env = env;
        this.tables = tables;
        this.growMap = growMap;
        this.onRefetched = onRefetched;
    }

    /** Returns the records that must be fetched from peers. */
    StateStore.LostNodes lostNodes() {
        return lostNodes;
    }

    LmdbStateStore.RefetchCounts refetchCounts() {
        return refetchCounts;
    }

    void reportCorrupt(Collection<CorruptRecordId> records) {
        if (addPending(records)) {
            rebuildLocally();
        }
    }

    private boolean addPending(Collection<CorruptRecordId> records) {
        boolean more = false;
        for (CorruptRecordId record : records) {
            if (pending.add(record)) {
                LOG.warn(
                        "{} is damaged at {}. Refetching it. Check the disk's health",
                        env.dataFile(),
                        record.describe());
                refetchCounts = new LmdbStateStore.RefetchCounts(refetchCounts.found() + 1, refetchCounts.refetched());
                more = true;
            }
        }
        if (pending.size() > PENDING_MAX) {
            throw env.corruptionFailure(pending.size() + " records", "that is too many to refetch one by one");
        }
        return more;
    }

    /** Locates the corrupt records again after a change of the state, which may also have found more. */
    void recheckAfterStateChange(Collection<CorruptRecordId> more) {
        addPending(more);
        if (!pending.isEmpty()) {
            rebuildLocally();
        }
    }

    /** Replaces a record in all retained checkpoints with a node from a peer. Ignores a node that is not needed. */
    void replaceFromPeer(StateNodes.Node node) {
        Digest digest = StateStore.digest(node);
        if (!Objects.equals(digest, lostNodes.nodes().get(node.path()))) {
            return;
        }
        List<CorruptRecordId> below = new ArrayList<>();
        env.writeInTransactions(
                ONE_TRANSACTION,
                parts -> {
                    try (Txn<ByteBuffer> old = env.read()) {
                        StoredTree tree = tables.tree(old);
                        LogWriter log = new LogWriter(tables.nodeLog(), parts);
                        StoredCheckpoints replaced = tables.checkpoints(old)
                                .withMovedRoots(root -> new RecordReplacement(
                                                tree, log, root, child -> below.add(CorruptRecordId.of(child)))
                                        .replaceRecord(node.path(), node.content(), digest));
                        log.flush();
                        tables.putCheckpoints(parts.txn(), replaced);
                    } catch (CorruptRecord corrupt) {
                        throw env.corruptionFailure(corrupt.getMessage());
                    }
                },
                growMap);
        onRefetched.run();
        recheckAfterStateChange(below);
    }

    private void rebuildLocally() {
        TreeMap<Bytes, Digest> missing = new TreeMap<>();
        List<CorruptRecordId> whole = new ArrayList<>();
        long[] seq = new long[1];
        env.write(
                txn -> {
                    missing.clear();
                    whole.clear();
                    try (Txn<ByteBuffer> old = env.read()) {
                        StoredCheckpoint current = tables.checkpoints(old).current();
                        StoredTree tree = tables.tree(old);
                        seq[0] = current.seq();
                        for (CorruptRecordId record : pending) {
                            try {
                                rebuild(txn, tree, current.root(), record);
                                whole.add(record);
                            } catch (CorruptRecord first) {
                                missing.put(first.path(), first.digest());
                            }
                        }
                    }
                },
                growMap);
        if (!whole.isEmpty()) {
            onRefetched.run();
        }
        whole.forEach(pending::remove);
        lostNodes = new StateStore.LostNodes(seq[0], missing);
        refetchCounts =
                new LmdbStateStore.RefetchCounts(refetchCounts.found(), refetchCounts.refetched() + whole.size());
    }

    /** Rebuilds a record or finds it intact. Throws for the first record on its path that only peers can provide. */
    private void rebuild(Txn<ByteBuffer> txn, StoredTree tree, NodeRef root, CorruptRecordId record) {
        switch (record.kind()) {
            case BLOCK -> tables.nodeLog().rewriteBlock(txn, record.id().getLong(0));
            case NODE -> tree.verifiedContent(root, record.id());
            case ENTRY -> {
                Bytes path = tree.pathOf(root, record.id());
                if (path != null) {
                    tree.verifiedContent(root, path);
                    tables.keyIndex().add(txn, record.id());
                }
            }
        }
    }
}
