package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.CurrentVersion.Version;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.StateNodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads entries and tree nodes from the durable checkpoints of a {@link LmdbStateStore}, and reports the corrupt
 * records that it encounters. Confined to the thread of the store's owner.
 */
final class DurableStateReader implements Overlay.Durable {
    private static final Logger LOG = LoggerFactory.getLogger(LmdbStateStore.class);

    private final CurrentVersion current;
    private final StateTables tables;
    private final Consumer<StateRepair.Place> onDamage;

    /** @param onDamage schedules the repair of a corrupt record */
    DurableStateReader(CurrentVersion current, StateTables tables, Consumer<StateRepair.Place> onDamage) {
        this.current = current;
        this.tables = tables;
        this.onDamage = onDamage;
    }

    @Override
    public Optional<Bytes> get(Bytes place) {
        return current.read(version -> {
            try {
                return Optional.ofNullable(tables.entry(version.txn(), place));
            } catch (StorageFailure damage) {
                return Optional.of(
                        spare(version).of(StateTables.place(place), damage).valueAtHand());
            }
        });
    }

    @Override
    public void scan(Bytes first, StateTables.EntrySink sink) {
        current.read(version -> {
            tables.scan(version.txn(), first, spare(version), sink);
            return version;
        });
    }

    List<StateView.Entry> systemEntries() {
        return current.read(version -> {
            List<StateView.Entry> entries = new ArrayList<>();
            tables.scan(version.txn(), Bytes.wrap(new byte[] {StateTree.SYSTEM}), spare(version), (key, value) -> {
                boolean mine = key.get(0) == StateTree.SYSTEM;
                if (mine) {
                    entries.add(new StateView.Entry(StateTree.bare(key), value));
                }
                return mine;
            });
            return entries;
        });
    }

    /** Serves a corrupt small value from its copy in the tree leaf, so that reads do not wait for the repair. */
    private StateTables.Spare spare(Version version) {
        return (place, damage) -> {
            LeafEntry entry = new StateRepair(tables)
                    .smallInTree(version.txn(), version.head(), place)
                    .orElseThrow(() -> damage);
            onDamage.accept(new StateRepair.Place(true, place));
            return entry;
        };
    }

    /** Reads a node of {@code checkpoint}, which must be retained in {@code last}. */
    Optional<StateNodes.Node> node(Version last, UndoLog.Version checkpoint, Bytes path) {
        return checkpoint.step() == last.step() ? currentNode(last, path) : formerNode(last, checkpoint, path);
    }

    /** Reads a node. A corrupt node is scheduled for repair and is not served until then. */
    private Optional<StateNodes.Node> currentNode(Version version, Bytes path) {
        try {
            return Optional.ofNullable(tables.content(version.txn(), version.head(), path))
                    .map(content -> new StateNodes.Node(path, content));
        } catch (StorageFailure damage) {
            StateRepair.Place place = new StateRepair(tables)
                    .placeAt(version.txn(), version.head(), path)
                    .orElseThrow(() -> damage);
            onDamage.accept(place);
            return Optional.empty();
        }
    }

    /** Reads a node of an earlier checkpoint. Corrupt nodes are not repaired, because the checkpoint will expire. */
    private Optional<StateNodes.Node> formerNode(Version last, UndoLog.Version version, Bytes path) {
        try {
            return Optional.ofNullable(tables.at(version, last.step()).content(last.txn(), version.head(), path))
                    .map(content -> new StateNodes.Node(path, content));
        } catch (StorageFailure damage) {
            LOG.warn(
                    "Cannot serve part of checkpoint {} to peers: {}",
                    version.head().seq(),
                    damage.getMessage());
            return Optional.empty();
        }
    }
}
