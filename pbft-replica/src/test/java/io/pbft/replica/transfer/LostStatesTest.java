package io.pbft.replica.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.CoreEvent;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** All replicas have lost parts of their states. */
class LostStatesTest extends StateSyncFixture {
    /** Returns a store for replica {@code id} that has salvaged everything except the subtrees in {@code lost}. */
    private MemoryStateStore loseState(int id, Set<Integer> lost) {
        MemoryStateStore before = stores.get(id == 3 ? 0 : id);
        MemoryStateStore after = new MemoryStateStore(new MemoryStateStore.Disk());
        StateInstall saved = after.install(SEQ, root);
        Set<Bytes> left = new TreeSet<>();
        List<Bytes> missing = saved.missingPaths(left, 100);
        while (!missing.isEmpty()) {
            for (Bytes path : missing) {
                if (!path.isEmpty() && lost.contains((int) path.get(0))) {
                    left.add(path);
                } else {
                    saved.offerNode(before.node(SEQ, path).orElseThrow());
                }
            }
            missing = saved.missingPaths(left, 100);
        }
        return after;
    }

    private void allLoseTheirStates(List<Set<Integer>> lost) {
        List<MemoryStateStore> after = new ArrayList<>();
        for (int id = 0; id < REPLICAS; id++) {
            after.add(loseState(id, lost.get(id)));
        }
        for (int id = 0; id < REPLICAS; id++) {
            start(id, after.get(id));
            syncs.get(id).startOrRetarget(new CheckpointCertificate(SEQ, root, List.of()));
        }
    }

    /** Each replica lacks a different quarter of the tree. */
    @Test
    void replicasWithDisjointLossesSupplyEachOther() {
        allLoseTheirStates(
                List.of(Set.of(0, 4, 8, 12), Set.of(1, 5, 9, 13), Set.of(2, 6, 10, 14), Set.of(3, 7, 11, 15)));
        for (int i = 0; i < 100 && installed.size() < REPLICAS; i++) {
            tick();
        }
        assertThat(installed).hasSize(REPLICAS);
        assertThat(stores).allMatch(store -> store.durableRoot().equals(root));
        assertThat(notes).isEmpty();
    }

    /** Subtree 3 is lost everywhere. Each replica reports it once, with the entry count, and fetches the rest. */
    @Test
    void subtreeLostOnAllReplicasIsReported() {
        long below = stores.get(0)
                .node(SEQ, Bytes.EMPTY)
                .orElseThrow()
                .content()
                .asReadOnlyBuffer()
                .getLong(3 + 3 * 40);
        allLoseTheirStates(List.of(Set.of(0, 3), Set.of(1, 3), Set.of(2, 3), Set.of(3, 4)));
        for (int i = 0; i < 2 * StateSync.STALL_MILLIS / TICK_MILLIS; i++) {
            tick();
        }
        assertThat(installed).isEmpty();
        assertThat(notes)
                .hasSize(REPLICAS)
                .allMatch(note -> note.startsWith(CoreEvent.STATE_PARTS_LOST + " no replica has " + below + " of the "
                        + (ENTRIES + 1) + " entries"))
                .allMatch(note -> note.contains(": " + below + " whose places in the tree begin with 3."));
        assertThat(syncs).allMatch(sync -> sync.report().orElseThrow().entriesMissing() == below);

        StateSync first = syncs.get(0);
        assertThat(first.report().orElseThrow().sources()).extracting("state").containsOnly("LACKS_IT");
        first.stop();
        first.startOrRetarget(new CheckpointCertificate(SEQ, root, List.of()));
        assertThat(first.report().orElseThrow().sources()).extracting("state").containsOnly("ASKED");
    }
}
