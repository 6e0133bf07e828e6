package io.pbft.simulator;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.repair.KeptState;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.recovery.ReplicaHistory;
import io.pbft.simulator.node.ReplicaNode;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Reads the durable checkpoints and the ledger of a simulated replica. */
record SimStateReader(ReplicaNode node) implements ReplicaHistory.StateReader {
    Optional<Set<StateEntry>> entries(long seq, Digest root) {
        if (seq == 0) {
            return Optional.of(Set.of());
        }
        StateStore store = node.openDurableState();
        return store.node(seq, Bytes.EMPTY)
                .filter(top -> Digest.of(top.content()).equals(root))
                .map(top -> entries(store, seq, Bytes.EMPTY).collect(Collectors.toCollection(LinkedHashSet::new)));
    }

    private static Stream<StateEntry> entries(StateStore store, long seq, Bytes path) {
        return switch (TreeInstall.decodeValidated(
                store.node(seq, path).orElseThrow().content())) {
            case TreeNode.Inner inner ->
                IntStream.range(0, StateTree.FANOUT)
                        .filter(i -> inner.child(i) != null)
                        .boxed()
                        .flatMap(i -> entries(store, seq, StateTree.childPath(path, i)));
            case TreeNode.Leaf node -> {
                List<TreeNode.LeafEntry> leaf = node.entries();
                yield IntStream.range(0, leaf.size())
                        .mapToObj(i -> StateEntry.of(
                                leaf.get(i).key(),
                                leaf.get(i).isLarge()
                                        ? store.node(seq, StateTree.valuePath(path, i))
                                                .orElseThrow()
                                                .content()
                                        : leaf.get(i).requireValue()));
            }
        };
    }

    @Override
    public Optional<Bytes> systemEntry(CheckpointCertificate checkpoint, Bytes key) {
        return entries(checkpoint.seq(), checkpoint.state()).stream()
                .flatMap(Set::stream)
                .filter(entry -> entry.system() && entry.key().equals(key))
                .map(StateEntry::value)
                .findFirst();
    }

    @Override
    public LedgerFiles ledger() {
        return node.ledger().currentFiles();
    }

    @Override
    public Optional<KeptState> changes(Checkpoint vote, CheckpointCertificate base) {
        return entries(base.seq(), base.state())
                .flatMap(before -> entries(vote.seq(), vote.state()).map(after -> difference(vote, before, after)));
    }

    private static KeptState difference(Checkpoint vote, Set<StateEntry> before, Set<StateEntry> after) {
        Map<Bytes, Optional<Bytes>> system = new TreeMap<>();
        Map<Bytes, Optional<Bytes>> application = new TreeMap<>();
        before.stream()
                .filter(entry -> !after.contains(entry))
                .forEach(entry -> (entry.system() ? system : application).put(entry.key(), Optional.empty()));
        after.stream()
                .filter(entry -> !before.contains(entry))
                .forEach(entry -> (entry.system() ? system : application).put(entry.key(), Optional.of(entry.value())));
        return new KeptState(vote.seq(), vote.state(), system, application);
    }
}
