package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.StateNodes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.lmdbjava.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks and repairs corrupt state records. A record is rewritten immediately if it can be recovered locally, and is
 * otherwise fetched from peers. The tree contains its digest, so the sender need not be trusted.
 *
 * <p>Confined to the writer thread, except for {@link #lost} and {@link #repairs}.
 */
final class DamagedRecords {
    private static final Logger LOG = LoggerFactory.getLogger(DamagedRecords.class);

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final StateRepair repair;
    private final Consumer<Runnable> grow;
    private final Runnable written;

    /** The records that are not repaired yet. */
    private final TreeSet<StateRepair.Place> damaged = new TreeSet<>();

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
        this.repair = new StateRepair(tables);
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

    void found(Collection<StateRepair.Place> places) {
        boolean more = false;
        for (StateRepair.Place place : places) {
            if (damaged.add(place)) {
                LOG.warn("{} is damaged at {}. Repairing it. Check the disk's health", env.data(), place.name());
                repairs = new LmdbStateStore.Repairs(repairs.found() + 1, repairs.repaired());
                more = true;
            }
        }
        if (more) {
            rewrite();
        }
    }

    /** Locates the corrupt records again, because a state change may have moved or deleted them. */
    void placeAnew() {
        if (!damaged.isEmpty()) {
            rewrite();
        }
    }

    /** Repairs a record with a node from a peer. Ignores a node that does not match the tree. */
    void putBack(StateNodes.Node node) {
        boolean[] put = new boolean[1];
        env.write(txn -> put[0] = put(txn, node), grow);
        if (put[0]) {
            rewrite();
        }
    }

    private boolean put(Txn<ByteBuffer> txn, StateNodes.Node node) {
        try {
            return repair.put(txn, node);
        } catch (StateRepair.Unreachable above) {
            return false;
        }
    }

    private void rewrite() {
        TreeMap<Bytes, Digest> missing = new TreeMap<>();
        List<StateRepair.Place> whole = new ArrayList<>();
        long[] seq = new long[1];
        env.write(
                txn -> {
                    missing.clear();
                    whole.clear();
                    seq[0] = tables.head(txn).orElseThrow().seq();
                    for (StateRepair.Place place : damaged) {
                        rewrite(txn, place)
                                .ifPresentOrElse(
                                        wanted -> missing.put(wanted.path(), wanted.digest()), () -> whole.add(place));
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

    /** Rewrites a record. If an ancestor is also corrupt, returns that node, which must be repaired first. */
    private Optional<StateRepair.Wanted> rewrite(Txn<ByteBuffer> txn, StateRepair.Place place) {
        try {
            return repair.rewrite(txn, place);
        } catch (StateRepair.Unreachable above) {
            return Optional.of(above.wanted());
        }
    }
}
