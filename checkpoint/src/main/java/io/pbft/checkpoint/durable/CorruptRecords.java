package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.PartSize;
import io.pbft.checkpoint.nodelog.CorruptRecord;
import io.pbft.checkpoint.nodelog.LogWriter;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.StoredTree;
import io.pbft.checkpoint.nodelog.TreeRepair;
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
 * Tracks and repairs corrupt state records. The key index is repaired from the tree, and a block from the page cache.
 * A node or large value is fetched from peers. The tree contains its digest, so the sender need not be trusted.
 *
 * <p>Confined to the writer thread, except for {@link #lostNodes} and {@link #repairs}.
 */
final class CorruptRecords {
    private static final Logger LOG = LoggerFactory.getLogger(CorruptRecords.class);

    /** Beyond this number of corrupt records, a state transfer is faster than repairing each. */
    private static final int CORRUPT_MAX = 4096;

    private static final PartSize ONE_TRANSACTION = new PartSize(Long.MAX_VALUE, () -> {});

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final Consumer<Runnable> growMap;
    private final Runnable onRepaired;

    /** The records that are not repaired yet. */
    private final TreeSet<RecordLocation> unrepaired = new TreeSet<>();

    private volatile StateStore.LostNodes lostNodes = StateStore.LostNodes.NONE;
    private volatile LmdbStateStore.RepairCounts repairs = new LmdbStateStore.RepairCounts(0, 0);

    /**
     * Creates the tracker.
     *
     * @param growMap enlarges the map while no read transaction is open
     * @param onRepaired called after a repair, so that readers can switch to a new transaction
     */
    CorruptRecords(LmdbEnvironment env, StateTables tables, Consumer<Runnable> growMap, Runnable onRepaired) {
        this.env = env;
        this.tables = tables;
        this.growMap = growMap;
        this.onRepaired = onRepaired;
    }

    /** Returns the records that must be fetched from peers. */
    StateStore.LostNodes lostNodes() {
        return lostNodes;
    }

    LmdbStateStore.RepairCounts repairs() {
        return repairs;
    }

    void reportCorrupt(Collection<RecordLocation> places) {
        if (add(places)) {
            repairLocally();
        }
    }

    private boolean add(Collection<RecordLocation> places) {
        boolean more = false;
        for (RecordLocation place : places) {
            if (unrepaired.add(place)) {
                LOG.warn(
                        "{} is damaged at {}. Repairing it. Check the disk's health", env.dataFile(), place.describe());
                repairs = new LmdbStateStore.RepairCounts(repairs.found() + 1, repairs.repaired());
                more = true;
            }
        }
        if (unrepaired.size() > CORRUPT_MAX) {
            throw env.corruption(unrepaired.size() + " records", "that is too many to repair one by one");
        }
        return more;
    }

    /** Locates the corrupt records again after a change of the state, which may also have found more. */
    void afterChange(Collection<RecordLocation> more) {
        add(more);
        if (!unrepaired.isEmpty()) {
            repairLocally();
        }
    }

    /** Repairs a record in all retained checkpoints with a node from a peer. Ignores a node that is not needed. */
    void repairFromPeer(StateNodes.Node node) {
        Digest digest = StateStore.digest(node);
        if (!Objects.equals(digest, lostNodes.nodes().get(node.path()))) {
            return;
        }
        List<RecordLocation> below = new ArrayList<>();
        env.writeInParts(
                ONE_TRANSACTION,
                parts -> {
                    try (Txn<ByteBuffer> old = env.read()) {
                        StoredTree tree = tables.tree(old);
                        LogWriter log = new LogWriter(tables.log(), parts);
                        StoredCheckpoints repaired = tables.versions(old)
                                .withRoots(root -> new TreeRepair(
                                                tree, log, root, child -> below.add(RecordLocation.of(child)))
                                        .put(node.path(), node.content(), digest));
                        log.flush();
                        tables.putVersions(parts.txn(), repaired);
                    } catch (CorruptRecord corrupt) {
                        throw env.corruption(corrupt.getMessage());
                    }
                },
                growMap);
        onRepaired.run();
        afterChange(below);
    }

    private void repairLocally() {
        TreeMap<Bytes, Digest> missing = new TreeMap<>();
        List<RecordLocation> whole = new ArrayList<>();
        long[] seq = new long[1];
        env.write(
                txn -> {
                    missing.clear();
                    whole.clear();
                    try (Txn<ByteBuffer> old = env.read()) {
                        StoredCheckpoint current = tables.versions(old).current();
                        StoredTree tree = tables.tree(old);
                        seq[0] = current.seq();
                        for (RecordLocation place : unrepaired) {
                            try {
                                repair(txn, tree, current.root(), place);
                                whole.add(place);
                            } catch (CorruptRecord first) {
                                missing.put(first.path(), first.digest());
                            }
                        }
                    }
                },
                growMap);
        if (!whole.isEmpty()) {
            onRepaired.run();
        }
        whole.forEach(unrepaired::remove);
        lostNodes = new StateStore.LostNodes(seq[0], missing);
        repairs = new LmdbStateStore.RepairCounts(repairs.found(), repairs.repaired() + whole.size());
    }

    /** Repairs a record or finds it intact. Throws for the first record on its path that only peers can provide. */
    private void repair(Txn<ByteBuffer> txn, StoredTree tree, NodeRef root, RecordLocation place) {
        switch (place.kind()) {
            case BLOCK -> tables.log().rewrite(txn, place.id().getLong(0));
            case NODE -> tree.content(root, place.id());
            case ENTRY -> {
                Bytes path = tree.pathOf(root, place.id());
                if (path != null) {
                    tree.content(root, path);
                    tables.keys().add(txn, place.id());
                }
            }
        }
    }
}
