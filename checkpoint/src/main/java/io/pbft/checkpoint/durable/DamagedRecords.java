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
 * <p>Confined to the writer thread, except for {@link #lost} and {@link #repairs}.
 */
final class DamagedRecords {
    private static final Logger LOG = LoggerFactory.getLogger(DamagedRecords.class);

    /** Beyond this number of corrupt records, a state transfer is faster than repairing each. */
    private static final int DAMAGED_MAX = 4096;

    private static final PartSize ONE_TRANSACTION = new PartSize(Long.MAX_VALUE, () -> {});

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final Consumer<Runnable> grow;
    private final Runnable written;

    /** The records that are not repaired yet. */
    private final TreeSet<Place> damaged = new TreeSet<>();

    private volatile StateStore.Lost lost = StateStore.Lost.NOTHING;
    private volatile LmdbStateStore.Repairs repairs = new LmdbStateStore.Repairs(0, 0);

    /**
     * Creates the tracker.
     *
     * @param grow enlarges the map while no read transaction is open
     * @param written called after a repair, so that readers can switch to a new transaction
     */
    DamagedRecords(LmdbEnvironment env, StateTables tables, Consumer<Runnable> grow, Runnable written) {
        this.env = env;
        this.tables = tables;
        this.grow = grow;
        this.written = written;
    }

    /** Returns the records that must be fetched from peers. */
    StateStore.Lost lost() {
        return lost;
    }

    LmdbStateStore.Repairs repairs() {
        return repairs;
    }

    void found(Collection<Place> places) {
        if (add(places)) {
            repairLocally();
        }
    }

    private boolean add(Collection<Place> places) {
        boolean more = false;
        for (Place place : places) {
            if (damaged.add(place)) {
                LOG.warn("{} is damaged at {}. Repairing it. Check the disk's health", env.data(), place.name());
                repairs = new LmdbStateStore.Repairs(repairs.found() + 1, repairs.repaired());
                more = true;
            }
        }
        if (damaged.size() > DAMAGED_MAX) {
            throw env.damaged(damaged.size() + " records", "that is too many to repair one by one");
        }
        return more;
    }

    /** Locates the corrupt records again after a change of the state, which may also have found more. */
    void afterChange(Collection<Place> more) {
        add(more);
        if (!damaged.isEmpty()) {
            repairLocally();
        }
    }

    /** Repairs a record in all retained checkpoints with a node from a peer. Ignores a node that is not needed. */
    void putBack(StateNodes.Node node) {
        Digest digest = StateStore.digest(node);
        if (!Objects.equals(digest, lost.nodes().get(node.path()))) {
            return;
        }
        List<Place> below = new ArrayList<>();
        env.writeInParts(
                ONE_TRANSACTION,
                parts -> {
                    try (Txn<ByteBuffer> old = env.read()) {
                        StoredTree tree = tables.tree(old);
                        LogWriter log = new LogWriter(tables.log(), parts);
                        Versions repaired = tables.versions(old)
                                .withRoots(root -> new TreeRepair(tree, log, root, child -> below.add(Place.of(child)))
                                        .put(node.path(), node.content(), digest));
                        log.flush();
                        tables.putVersions(parts.txn(), repaired);
                    } catch (CorruptRecord corrupt) {
                        throw env.damaged(corrupt.getMessage());
                    }
                },
                grow);
        written.run();
        afterChange(below);
    }

    private void repairLocally() {
        TreeMap<Bytes, Digest> missing = new TreeMap<>();
        List<Place> whole = new ArrayList<>();
        long[] seq = new long[1];
        env.write(
                txn -> {
                    missing.clear();
                    whole.clear();
                    try (Txn<ByteBuffer> old = env.read()) {
                        Version current = tables.versions(old).current();
                        StoredTree tree = tables.tree(old);
                        seq[0] = current.seq();
                        for (Place place : damaged) {
                            try {
                                repair(txn, tree, current.root(), place);
                                whole.add(place);
                            } catch (CorruptRecord first) {
                                missing.put(first.path(), first.digest());
                            }
                        }
                    }
                },
                grow);
        if (!whole.isEmpty()) {
            written.run();
        }
        whole.forEach(damaged::remove);
        lost = new StateStore.Lost(seq[0], missing);
        repairs = new LmdbStateStore.Repairs(repairs.found(), repairs.repaired() + whole.size());
    }

    /** Repairs a record or finds it intact. Throws for the first record on its path that only peers can provide. */
    private void repair(Txn<ByteBuffer> txn, StoredTree tree, NodeRef root, Place place) {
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
