package io.pbft.checkpoint.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.StateNodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests that every {@link StateStore} retains the required checkpoints across restarts and can roll back to them. */
public abstract class RetainedCheckpointsContract {
    /** Opens the store under test. Each call uses the same disk. */
    public abstract StateStore open();

    /** Waits for the store's background work and runs its callbacks. */
    public abstract void settle();

    Digest checkpoint(StateStore store, long seq, Map<Bytes, Optional<Bytes>> system) {
        Digest[] root = new Digest[1];
        store.takeCheckpoint(seq, system, digest -> root[0] = digest);
        settle();
        assertThat(root[0]).as("checkpoint %d is durable", seq).isNotNull();
        return root[0];
    }

    void rollBack(StateStore store, long seq, Digest root) {
        StateInstall install = store.install(seq, root);
        assertThat(install.missingPaths(Set.of(), 9)).isEmpty();
        assertThat(install.isComplete()).isTrue();
        List<Boolean> ends = new ArrayList<>();
        install.commit(ends::add);
        settle();
        assertThat(ends).containsExactly(true);
    }

    private static Bytes key(int i) {
        return Bytes.utf8("k" + i);
    }

    /** Covers repeated restarts while a peer fetches the last stable checkpoint. */
    @Test
    void theLastStableCheckpointIsHeldUntilTheNextOneIsStable() {
        TreeMap<Long, Digest> roots = new TreeMap<>();
        StateStore store = open();
        for (long seq = 10; seq <= 60; seq += 10) {
            for (int i = 0; i < 300; i++) {
                store.state().put(key((int) (seq * 7 + i) % 500), Bytes.utf8("of " + seq));
            }
            roots.put(seq, checkpoint(store, seq, Map.of()));
            if (seq == 30) {
                store.markStable(20, Set.of());
            }
            if (seq >= 40) {
                store.close();
                store = open();
            }
            if (seq >= 20) {
                assertThat(wholeTree(store, 20)).as("at %d", seq).isEqualTo(roots.get(20L));
            }
        }
        assertThat(store.hasCheckpoint(10)).isFalse();
        for (long seq = 20; seq <= 60; seq += 10) {
            assertThat(wholeTree(store, seq)).isEqualTo(roots.get(seq));
        }
        store.markStable(50, Set.of());
        assertThat(store.hasCheckpoint(40)).isFalse();
        assertThat(store.node(40, Bytes.EMPTY)).isEmpty();
        assertThat(wholeTree(store, 50)).isEqualTo(roots.get(50L));
        checkpoint(store, 70, Map.of());
        store.close();
        store = open();
        assertThat(store.hasCheckpoint(40)).isFalse();
        assertThat(store.hasCheckpoint(50)).isTrue();
        store.close();
    }

    /** Checks that every node and value is served and matches its parent, and returns the root. */
    public static Digest wholeTree(StateStore store, long seq) {
        assertThat(store.hasCheckpoint(seq)).isTrue();
        return digestOf(store, seq, Bytes.EMPTY);
    }

    private static Digest digestOf(StateStore store, long seq, Bytes path) {
        StateNodes.Node node = store.node(seq, path).orElseThrow(() -> new AssertionError(seq + " lacks " + path));
        TreeNode content = TreeInstall.decodeValidated(node.content());
        if (content instanceof Inner inner) {
            for (int i = 0; i < StateTree.FANOUT; i++) {
                TreeNode.Child child = inner.child(i);
                if (child != null) {
                    assertThat(digestOf(store, seq, StateTree.childPath(path, i)))
                            .isEqualTo(child.digest());
                }
            }
        } else if (content instanceof Leaf leaf) {
            for (int i = 0; i < leaf.entries().size(); i++) {
                if (leaf.entries().get(i).isLarge()) {
                    StateNodes.Node value =
                            store.node(seq, StateTree.valuePath(path, i)).orElseThrow();
                    assertThat(StateStore.digest(value))
                            .isEqualTo(leaf.entries().get(i).valueDigest());
                }
            }
        }
        return Digest.of(node.content());
    }

    /** The expected contents of the store after a rollback to a checkpoint. */
    private record Snapshot(Digest root, List<StateView.Entry> entries, List<StateView.Entry> system) {
        static Snapshot of(StateStore store) {
            return new Snapshot(
                    store.durableRoot(),
                    store.state().scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE),
                    store.systemEntries());
        }
    }

    @Test
    void storeRollsBackToRetainedCheckpoints() {
        Random random = new Random(7);
        TreeMap<Long, Snapshot> past = new TreeMap<>();
        StateStore store = open();
        past.put(0L, Snapshot.of(store));
        assertThat(store.durableRoot()).isEqualTo(StateStore.INITIAL_ROOT);
        int wentBack = 0;
        int again = 0;
        for (int round = 0; round < 120; round++) {
            for (int i = random.nextInt(60); i > 0; i--) {
                change(store.state(), random);
            }
            long seq = store.durableSeq() + 1 + random.nextInt(3);
            again += past.containsKey(seq) ? 1 : 0;
            checkpoint(store, seq, Map.of(Bytes.utf8("t"), Optional.of(Bytes.utf8("at " + round))));
            // Sequence numbers repeat after a rollback. The store serves the first version, which it announced to
            // peers.
            past.putIfAbsent(seq, Snapshot.of(store));
            if (random.nextInt(3) == 0) {
                store.markStable(seq - random.nextInt(6), Set.of());
            }
            if (random.nextInt(4) == 0) {
                store.close();
                store = open();
            }
            past.keySet().retainAll(held(store, past.keySet()));
            for (Map.Entry<Long, Snapshot> then : past.entrySet()) {
                assertThat(wholeTree(store, then.getKey()))
                        .isEqualTo(then.getValue().root());
            }
            if (random.nextInt(5) == 0) {
                List<Long> held = List.copyOf(past.keySet());
                long target = held.get(random.nextInt(held.size()));
                change(store.state(), random);
                rollBack(store, target, past.get(target).root());
                assertThat(store.durableSeq()).isEqualTo(target);
                assertThat(Snapshot.of(store)).isEqualTo(past.get(target));
                wentBack++;
            }
        }
        assertThat(wentBack).isGreaterThan(9);
        assertThat(again).isGreaterThan(9);
        store.close();
    }

    private static List<Long> held(StateStore store, Set<Long> taken) {
        return taken.stream().filter(store::hasCheckpoint).toList();
    }

    /** Makes a random change. Some keys exceed LMDB's key size, and some values are too large for a leaf. */
    private static void change(State state, Random random) {
        int number = random.nextInt(120);
        byte[] key = new byte[number % 5 == 0 ? 490 + number : 4];
        key[key.length - 1] = (byte) number;
        if (random.nextInt(3) == 0) {
            state.delete(Bytes.wrap(key));
        } else {
            state.put(Bytes.wrap(key), StateStoreContract.large(random.nextInt(), random.nextInt(400)));
        }
    }
}
