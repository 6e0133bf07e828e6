package io.pbft.checkpoint.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.StateNodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests the behavior that every {@link StateStore} must have. */
public abstract class StateStoreContract extends RetainedCheckpointsContract {
    /** Opens a second, empty store. */
    public abstract StateStore openOther();

    @Override
    public void settle() {}

    /** Waits for the store's background work without running its callbacks. */
    public void awaitDiskWrites() {}

    public static Bytes utf8(String text) {
        return Bytes.utf8(text);
    }

    public static Bytes large(int seed, int size) {
        byte[] bytes = new byte[size];
        new Random(seed).nextBytes(bytes);
        return Bytes.wrap(bytes);
    }

    static String scan(StateView view, String prefix, String from, int limit) {
        StringBuilder text = new StringBuilder();
        for (StateView.Entry entry : view.scan(utf8(prefix), utf8(from), limit)) {
            text.append(entry.key().toUtf8())
                    .append('=')
                    .append(entry.value().toUtf8())
                    .append(' ');
        }
        return text.toString().strip();
    }

    @Test
    void aFreshStoreIsEmptyAtZero() {
        try (StateStore store = open()) {
            assertThat(store.durableSeq()).isZero();
            assertThat(store.durableRoot()).isEqualTo(TreeNode.Leaf.EMPTY.digest());
            assertThat(store.systemEntries()).isEmpty();
            assertThat(store.state().get(utf8("a"))).isEmpty();
            assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 10)).isEmpty();
            assertThat(store.state().delete(utf8("a"))).isFalse();
            assertThat(store.hasCheckpoint(0)).isTrue();
        }
    }

    @Test
    void aChangeIsSeenByTheNextRead() {
        try (StateStore store = open()) {
            State state = store.state();
            state.put(utf8("b"), utf8("1"));
            state.put(utf8("a"), utf8("2"));
            checkpoint(store, 10, Map.of());
            state.put(utf8("b"), utf8("3"));
            state.put(utf8("c"), Bytes.EMPTY);
            assertThat(state.delete(utf8("a"))).isTrue();
            assertThat(state.delete(utf8("a"))).isFalse();
            state.put(utf8("ab"), utf8("4"));
            assertThat(state.get(utf8("b"))).contains(utf8("3"));
            assertThat(state.get(utf8("c"))).contains(Bytes.EMPTY);
            assertThat(state.get(utf8("a"))).isEmpty();
            assertThat(scan(state, "", "", 10)).isEqualTo("ab=4 b=3 c=");
            assertThat(scan(state, "", "b", 1)).isEqualTo("b=3");
            assertThat(scan(state, "a", "", 10)).isEqualTo("ab=4");
            assertThat(scan(state, "", "", 0)).isEmpty();
            checkpoint(store, 20, Map.of());
            assertThat(scan(state, "", "", 10)).isEqualTo("ab=4 b=3 c=");
        }
    }

    @Test
    void readsAndScansAgreeWithAModelAcrossCheckpointsAndRestarts() {
        Random random = new Random(42);
        TreeMap<Bytes, Bytes> model = new TreeMap<>();
        TreeMap<Bytes, Bytes> durable = new TreeMap<>();
        StateStore store = open();
        for (int round = 1; round <= 30; round++) {
            for (int i = 0; i < 10; i++) {
                TreeMap<Bytes, Bytes> before = new TreeMap<>(model);
                store.setUndoMark();
                write(store, model, random);
                if (random.nextInt(3) == 0) {
                    store.undoToMark();
                    model.clear();
                    model.putAll(before);
                }
            }
            if (random.nextInt(3) > 0) {
                compare(store, model, random);
            }
            if (random.nextInt(4) > 0) {
                checkpoint(store, round * 10L, Map.of());
                durable.clear();
                durable.putAll(model);
                compare(store, model, random);
            }
            if (random.nextInt(4) == 0) {
                store.close();
                store = open();
                model.clear();
                model.putAll(durable);
                compare(store, model, random);
            }
        }
        store.close();
    }

    private static void write(StateStore store, TreeMap<Bytes, Bytes> model, Random random) {
        for (int i = 0; i < 4; i++) {
            Bytes key = someKey(random);
            if (random.nextInt(3) == 0) {
                assertThat(store.state().delete(key)).isEqualTo(model.remove(key) != null);
            } else {
                Bytes value = large(random.nextInt(), random.nextInt(random.nextInt(10) == 0 ? 2000 : 30));
                store.state().put(key, value);
                model.put(key, value);
            }
        }
    }

    /** Returns a short key, or a long key that shares a long prefix with other keys. */
    private static Bytes someKey(Random random) {
        int number = random.nextInt(60);
        if (number % 3 > 0) {
            return utf8("key" + number);
        }
        byte[] bytes = new byte[470 + random.nextInt(20)];
        bytes[bytes.length - 1] = (byte) number;
        return Bytes.wrap(bytes);
    }

    private static void compare(StateStore store, TreeMap<Bytes, Bytes> model, Random random) {
        List<StateView.Entry> all = model.entrySet().stream()
                .map(entry -> new StateView.Entry(entry.getKey(), entry.getValue()))
                .toList();
        assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE))
                .isEqualTo(all);
        for (int i = 0; i < 10; i++) {
            Bytes key = someKey(random);
            assertThat(store.state().get(key)).isEqualTo(Optional.ofNullable(model.get(key)));
            int limit = random.nextInt(20);
            assertThat(store.state().scan(Bytes.EMPTY, key, limit))
                    .isEqualTo(all.stream()
                            .filter(entry -> entry.key().compareTo(key) >= 0)
                            .limit(limit)
                            .toList());
        }
    }

    @Test
    void undoneWritesLeaveNoTrace() {
        try (StateStore one = open();
                StateStore other = openOther()) {
            for (StateStore store : List.of(one, other)) {
                store.state().put(utf8("a"), utf8("1"));
                store.state().put(utf8("b"), utf8("2"));
                checkpoint(store, 10, Map.of());
                store.state().put(utf8("b"), utf8("3"));
            }
            one.setUndoMark();
            one.state().put(utf8("a"), utf8("4"));
            one.state().put(utf8("a"), utf8("5"));
            one.state().delete(utf8("b"));
            one.state().put(utf8("c"), utf8("6"));
            assertThat(scan(one.state(), "", "", 10)).isEqualTo("a=5 c=6");
            one.undoToMark();
            assertThat(scan(one.state(), "", "", 10)).isEqualTo("a=1 b=3");
            assertThat(checkpoint(one, 20, Map.of())).isEqualTo(checkpoint(other, 20, Map.of()));
            assertThat(scan(one.state(), "", "", 10)).isEqualTo("a=1 b=3");
        }
    }

    @Test
    void rootIsIndependentOfWriteHistory() {
        try (StateStore one = open();
                StateStore other = openOther()) {
            for (int i = 0; i < 100; i++) {
                one.state().put(utf8("k" + i), utf8("v" + i));
                other.state().put(utf8("k" + (99 - i)), utf8("other"));
            }
            checkpoint(other, 5, Map.of(utf8("t"), Optional.of(utf8("x")), utf8("u"), Optional.of(utf8("y"))));
            for (int i = 0; i < 100; i++) {
                other.state().put(utf8("k" + i), utf8("v" + i));
                other.state().put(utf8("gone" + i), utf8("v" + i));
                other.state().delete(utf8("gone" + i));
            }
            Digest first = checkpoint(one, 10, Map.of(utf8("t"), Optional.of(utf8("1"))));
            Digest second =
                    checkpoint(other, 10, Map.of(utf8("t"), Optional.of(utf8("1")), utf8("u"), Optional.empty()));
            assertThat(second).isEqualTo(first);
            assertThat(one.durableRoot()).isEqualTo(first);
        }
    }

    @Test
    void systemEntriesAreDurableAndSeparateFromApplicationKeys() {
        try (StateStore store = open()) {
            store.state().put(utf8("t"), utf8("application"));
            checkpoint(store, 10, Map.of(utf8("t"), Optional.of(utf8("1")), utf8("s"), Optional.of(utf8("2"))));
            checkpoint(store, 20, Map.of(utf8("s"), Optional.empty()));
            assertThat(store.state().get(utf8("t"))).contains(utf8("application"));
            assertThat(store.systemEntries()).containsExactly(new StateView.Entry(utf8("t"), utf8("1")));
        }
        try (StateStore store = open()) {
            assertThat(store.durableSeq()).isEqualTo(20);
            assertThat(store.systemEntries()).containsExactly(new StateView.Entry(utf8("t"), utf8("1")));
            assertThat(scan(store.state(), "", "", 10)).isEqualTo("t=application");
        }
    }

    @Test
    void keysAndValuesHaveLimits() {
        try (StateStore store = open()) {
            State state = store.state();
            Bytes longest = large(1, Limits.KEY_BYTES_MAX);
            Bytes largest = large(2, Limits.VALUE_BYTES_MAX);
            state.put(longest, largest);
            checkpoint(store, 10, Map.of());
            assertThat(state.get(longest)).contains(largest);
            assertThatThrownBy(() -> state.put(Bytes.EMPTY, Bytes.EMPTY)).isInstanceOf(IllegalArgumentException.class);
            assertThatThrownBy(() -> state.put(longest.concat(utf8("x")), Bytes.EMPTY))
                    .isInstanceOf(IllegalArgumentException.class);
            assertThatThrownBy(() -> state.put(utf8("k"), largest.concat(utf8("x"))))
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void atLeastTheLastTwoCheckpointsCanBeServed() {
        try (StateStore store = open()) {
            store.state().put(utf8("k"), utf8("1"));
            Digest first = checkpoint(store, 10, Map.of());
            store.state().put(utf8("k"), utf8("2"));
            Digest second = checkpoint(store, 20, Map.of());
            store.markStable(20, Set.of());
            assertThat(rootOf(store, 10)).contains(first);
            assertThat(rootOf(store, 20)).contains(second);
            store.state().put(utf8("k"), utf8("3"));
            checkpoint(store, 30, Map.of());
            store.markStable(30, Set.of());
            assertThat(store.hasCheckpoint(10)).isFalse();
            assertThat(store.node(10, Bytes.EMPTY)).isEmpty();
            assertThat(rootOf(store, 20)).contains(second);
            assertThat(store.node(30, Bytes.fromHex("05"))).isEmpty();
            assertThat(store.node(30, Bytes.fromHex("ff"))).isEmpty();
            assertThat(store.node(30, Bytes.fromHex("1000"))).isEmpty();
        }
    }

    private static Optional<Digest> rootOf(StateStore store, long seq) {
        return store.node(seq, Bytes.EMPTY).map(node -> Digest.of(node.content()));
    }

    /** Transfers a checkpoint from {@code source} to {@code target}, and returns the number of bytes received. */
    public long transfer(StateStore source, StateStore target, long seq, Digest root) {
        StateInstall install = target.install(seq, root);
        fetch(source, install);
        commit(install);
        return install.progress().bytesReceived();
    }

    public static void fetch(StateStore source, StateInstall install) {
        while (!install.isComplete()) {
            for (Bytes path : install.missingPaths(Set.of(), 7)) {
                assertThat(install.offerNode(source.node(install.seq(), path).orElseThrow()))
                        .isTrue();
            }
        }
    }

    public void commit(StateInstall install) {
        List<Boolean> ends = new ArrayList<>();
        install.commit(ends::add);
        settle();
        assertThat(ends).containsExactly(true);
    }

    private static void fill(State state, int from, int to, int seed) {
        for (int i = from; i < to; i++) {
            state.put(utf8("k" + i), large(seed + i, i % 10 == 0 ? 1000 : 20));
        }
    }

    @Test
    void transferredStateEqualsSource() {
        try (StateStore target = open();
                StateStore source = openOther()) {
            fill(source.state(), 0, 500, 0);
            source.state().put(large(3, 600), utf8("long key"));
            Digest root = checkpoint(source, 10, Map.of(utf8("t"), Optional.of(utf8("1"))));
            fill(target.state(), 300, 700, 7);
            checkpoint(target, 5, Map.of(utf8("u"), Optional.of(utf8("2"))));
            target.state().put(utf8("written since"), utf8("x"));

            transfer(source, target, 10, root);
            assertThat(target.durableSeq()).isEqualTo(10);
            assertThat(target.durableRoot()).isEqualTo(root);
            assertThat(target.systemEntries()).isEqualTo(source.systemEntries());
            assertThat(target.state().scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE))
                    .isEqualTo(source.state().scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE));

            fill(target.state(), 0, 30, 9);
            fill(source.state(), 0, 30, 9);
            assertThat(checkpoint(target, 20, Map.of())).isEqualTo(checkpoint(source, 20, Map.of()));
        }
        try (StateStore target = open()) {
            assertThat(target.durableSeq()).isEqualTo(20);
            assertThat(target.state().scan(utf8("k"), Bytes.EMPTY, Integer.MAX_VALUE))
                    .hasSize(500);
        }
    }

    @Test
    void transferSizeGrowsWithTheDifference() {
        try (StateStore target = open();
                StateStore source = openOther()) {
            fill(source.state(), 0, 3000, 0);
            long all = transfer(source, target, 10, checkpoint(source, 10, Map.of()));
            source.state().put(utf8("k7"), utf8("new"));
            long one = transfer(source, target, 20, checkpoint(source, 20, Map.of()));
            fill(source.state(), 0, 30, 1);
            long thirty = transfer(source, target, 30, checkpoint(source, 30, Map.of()));
            assertThat(one).isPositive().isLessThan(all / 50);
            assertThat(thirty).isGreaterThan(one).isLessThan(all / 3);
            assertThat(transfer(source, target, 40, checkpoint(source, 40, Map.of())))
                    .isZero();
            assertThat(target.durableSeq()).isEqualTo(40);
        }
    }

    @Test
    void everyForgedNodeIsRefused() {
        try (StateStore target = open();
                StateStore source = openOther()) {
            fill(source.state(), 0, 100, 0);
            Digest root = checkpoint(source, 10, Map.of());
            StateInstall install = target.install(10, root);
            Random random = new Random(1);
            while (!install.isComplete()) {
                Bytes path = install.missingPaths(Set.of(), 1).get(0);
                StateNodes.Node right = source.node(10, path).orElseThrow();
                byte[] wrong = right.content().toByteArray();
                wrong[random.nextInt(wrong.length)] ^= (byte) (1 + random.nextInt(255));
                assertThat(install.offerNode(new StateNodes.Node(path, Bytes.wrap(wrong))))
                        .isFalse();
                assertThat(install.offerNode(new StateNodes.Node(path, Bytes.EMPTY)))
                        .isFalse();
                assertThat(install.missingPaths(Set.of(), 1)).containsExactly(path);
                assertThat(install.offerNode(right)).isTrue();
                assertThat(install.offerNode(right)).isTrue();
            }
            commit(install);
            assertThat(target.durableRoot()).isEqualTo(root);
        }
    }

    @Test
    void receivedNodesAreReusedForTheNextTarget() {
        try (StateStore target = open();
                StateStore source = openOther()) {
            fill(source.state(), 0, 500, 0);
            StateInstall first = target.install(10, checkpoint(source, 10, Map.of()));
            for (int i = 0; i < 60; i++) {
                Bytes path = first.missingPaths(Set.of(), 1).get(0);
                assertThat(first.offerNode(source.node(10, path).orElseThrow())).isTrue();
            }
            assertThatThrownBy(() -> first.commit(end -> {})).isInstanceOf(IllegalStateException.class);
            source.state().put(utf8("k7"), utf8("new"));
            Digest root = checkpoint(source, 20, Map.of());
            long rest = transfer(source, target, 20, root);
            assertThat(target.durableRoot()).isEqualTo(root);
            long all;
            try (StateStore fresh = openThird()) {
                all = transfer(source, fresh, 20, root);
            }
            assertThat(rest).isLessThan(all - first.progress().bytesReceived() / 2);
        }
    }

    @Test
    void oldStateIsVisibleUntilInstallCompletes() {
        try (StateStore target = open();
                StateStore source = openOther()) {
            target.state().put(utf8("k1"), utf8("before"));
            Digest before = checkpoint(target, 5, Map.of(utf8("t"), Optional.of(utf8("5"))));
            target.state().put(utf8("k2"), utf8("since"));
            fill(source.state(), 0, 300, 0);
            Digest root = checkpoint(source, 10, Map.of(utf8("t"), Optional.of(utf8("10"))));
            StateInstall install = target.install(10, root);
            fetch(source, install);
            List<Boolean> ends = new ArrayList<>();
            install.commit(ends::add);
            awaitDiskWrites();
            if (ends.isEmpty()) {
                assertThat(target.durableSeq()).isEqualTo(5);
                assertThat(target.durableRoot()).isEqualTo(before);
                assertThat(scan(target.state(), "", "", 9)).isEqualTo("k1=before k2=since");
                assertThat(target.systemEntries()).containsExactly(new StateView.Entry(utf8("t"), utf8("5")));
                assertThat(install.isComplete()).isFalse();
                assertThat(install.missingPaths(Set.of(), 9)).isEmpty();
                assertThatThrownBy(install::abandon).isInstanceOf(IllegalStateException.class);
                assertThatThrownBy(() -> target.install(20, root)).isInstanceOf(IllegalStateException.class);
                assertThatThrownBy(() -> target.takeCheckpoint(6, Map.of(), digest -> {}))
                        .isInstanceOf(IllegalStateException.class);
            }
            settle();
            assertThat(ends).containsExactly(true);
            assertThat(target.durableSeq()).isEqualTo(10);
            assertThat(target.systemEntries()).containsExactly(new StateView.Entry(utf8("t"), utf8("10")));
            assertThat(target.state().get(utf8("k2"))).contains(large(2, 20));
        }
    }

    @Test
    void returningToEarlierTargetRefetchesReplacedNodes() {
        try (StateStore target = open();
                StateStore source = openOther()) {
            fill(source.state(), 0, 600, 0);
            Digest first = checkpoint(source, 10, Map.of());
            fill(source.state(), 0, 60, 5);
            Digest second = checkpoint(source, 20, Map.of());
            fetch(source, target.install(10, first));
            StateInstall between = target.install(20, second);
            for (int i = 0; i < 30; i++) {
                Bytes path = between.missingPaths(Set.of(), 1).get(0);
                assertThat(between.offerNode(source.node(20, path).orElseThrow()))
                        .isTrue();
            }
            assertThat(between.isComplete()).isFalse();
            StateInstall back = target.install(10, first);
            assertThat(back.isComplete()).isFalse();
            fetch(source, back);
            assertThat(back.progress().bytesReceived())
                    .isPositive()
                    .isLessThanOrEqualTo(between.progress().bytesReceived());
            commit(back);
            assertThat(target.durableRoot()).isEqualTo(first);
            assertThat(target.state().get(utf8("k7"))).contains(large(7, 20));
        }
    }

    @Test
    void progressEndsAtTheWholeStateWithNothingMissing() {
        try (StateStore target = open();
                StateStore source = openOther()) {
            fill(source.state(), 0, 2_000, 0);
            StateInstall install = target.install(10, checkpoint(source, 10, Map.of()));
            long missing = Long.MAX_VALUE;
            while (!install.isComplete()) {
                for (Bytes path : install.missingPaths(Set.of(), 50)) {
                    assertThat(install.offerNode(source.node(10, path).orElseThrow()))
                            .isTrue();
                }
                StateInstall.Progress progress = install.progress();
                assertThat(progress.entries()).isEqualTo(2_000);
                assertThat(progress.entriesMissing()).isLessThanOrEqualTo(missing);
                assertThat(progress.bytesExpected()).isGreaterThanOrEqualTo(progress.bytesReceived());
                missing = progress.entriesMissing();
            }
            assertThat(install.progress().entriesMissing()).isZero();
            assertThat(install.progress().bytesExpected())
                    .isEqualTo(install.progress().bytesReceived());
        }
    }

    @Test
    void servedCheckpointIsNotReleased() {
        try (StateStore store = open()) {
            for (int i = 1; i <= 6; i++) {
                store.state().put(utf8("k"), utf8("v" + i));
                checkpoint(store, i, Map.of());
                store.markStable(i, Set.of(2L));
            }
            assertThat(store.hasCheckpoint(1)).isFalse();
            assertThat(store.hasCheckpoint(2)).isTrue();
            assertThat(store.hasCheckpoint(3)).isFalse();
            for (int i = 7; i <= 30; i++) {
                store.state().put(utf8("k"), utf8("v" + i));
                checkpoint(store, i, Map.of());
                store.markStable(i, LongStream.rangeClosed(1, i).boxed().collect(Collectors.toSet()));
            }
            assertThat(LongStream.rangeClosed(1, 30)
                            .filter(store::hasCheckpoint)
                            .count())
                    .isEqualTo(8);
        }
    }

    /** Opens a third, empty store. */
    public abstract StateStore openThird();

    @Test
    void transferRetainsLaterCheckpointsUntilAStableOnePassesThem() {
        assertRetainsSignedCheckpoint(10);
    }

    @Test
    void transferOfUnstableStateRetainsEarlierCheckpoints() {
        assertRetainsSignedCheckpoint(21);
    }

    @Test
    void oldCheckpointWithTwoStatesIsNotServedAfterARestart() {
        try (StateStore store = open()) {
            Digest base = checkpoint(store, 10, Map.of());
            fill(store.state(), 0, 5, 1);
            checkpoint(store, 20, Map.of());
            rollBack(store, 10, base);
            store.markCertified(20, checkpoint(store, 20, Map.of()));
            checkpoint(store, 30, Map.of());
        }
        try (StateStore store = open()) {
            assertThat(store.hasCheckpoint(20))
                    .as("its signed state can still become stable")
                    .isTrue();
            store.markCertified(30, store.durableRoot());
            assertThat(LongStream.of(10, 20, 30).filter(store::hasCheckpoint)).containsExactly(10L, 30L);
        }
    }

    @Test
    void certifiedStateIsStillServedAfterTheNextCertificate() {
        try (StateStore store = open()) {
            Digest base = checkpoint(store, 10, Map.of());
            fill(store.state(), 0, 5, 1);
            checkpoint(store, 20, Map.of());
            rollBack(store, 10, base);
            fill(store.state(), 0, 5, 2);
            Digest certified = checkpoint(store, 20, Map.of());
            store.markCertified(20, certified);
            store.markCertified(30, checkpoint(store, 30, Map.of()));

            assertThat(wholeTree(store, 20)).isEqualTo(certified);
        }
    }

    private void assertRetainsSignedCheckpoint(long fetchedSeq) {
        Digest signed;
        try (StateStore target = open();
                StateStore source = openOther()) {
            fill(source.state(), 0, 500, 0);
            Digest root = checkpoint(source, fetchedSeq, Map.of());
            fill(target.state(), 300, 700, 7);
            signed = checkpoint(target, 20, Map.of());
            StateInstall install = target.install(fetchedSeq, root, Map.of(20L, signed, 0L, root));
            fetch(source, install);
            commit(install);
            // These checkpoints exceed the usual number, and leave enough garbage to start the cleaning.
            for (int i = 1; i <= 12; i++) {
                target.state().put(utf8("large"), large(i, 100_000));
                checkpoint(target, fetchedSeq + i, Map.of());
            }
            assertThat(target.hasCheckpoint(0)).isFalse();
            assertThat(wholeTree(target, fetchedSeq)).isEqualTo(root);
            assertThat(wholeTree(target, 20)).isEqualTo(signed);
        }
        try (StateStore target = open()) {
            rollBack(target, 20, signed);
            checkpoint(target, 40, Map.of());
            checkpoint(target, 50, Map.of());
            target.markStable(50, Set.of());
            checkpoint(target, 60, Map.of());
        }
        try (StateStore target = open()) {
            assertThat(target.hasCheckpoint(20)).isFalse();
        }
    }

    @Test
    void transferOfEmptyStateClearsTheStore() {
        try (StateStore target = open();
                StateStore source = openOther()) {
            fill(target.state(), 0, 100, 0);
            checkpoint(target, 5, Map.of(utf8("t"), Optional.of(utf8("1"))));
            transfer(source, target, 10, checkpoint(source, 10, Map.of()));
            assertThat(target.state().scan(Bytes.EMPTY, Bytes.EMPTY, 1)).isEmpty();
            assertThat(target.systemEntries()).isEmpty();
            assertThat(target.durableSeq()).isEqualTo(10);
        }
    }
}
