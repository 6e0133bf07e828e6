package io.pbft.checkpoint.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the in-memory store's own behavior. {@link StateStoreContract} covers the behavior of all stores. */
public class MemoryStateStoreTest extends StateStoreContract {
    private final MemoryStateStore.Disk disk = new MemoryStateStore.Disk();

    @Override
    public StateStore open() {
        return new MemoryStateStore(disk);
    }

    @Override
    public StateStore openOther() {
        return new MemoryStateStore(new MemoryStateStore.Disk());
    }

    @Override
    public StateStore openThird() {
        return openOther();
    }

    @Test
    void crashLosesInFlightCheckpoint() {
        Deque<Runnable> writes = new ArrayDeque<>();
        List<Long> durable = new ArrayList<>();
        MemoryStateStore store = new MemoryStateStore(disk, writes::add);
        store.state().put(Bytes.utf8("a"), Bytes.utf8("1"));
        store.takeCheckpoint(10, Map.of(), root -> durable.add(10L));
        store.state().put(Bytes.utf8("a"), Bytes.utf8("2"));
        store.takeCheckpoint(20, Map.of(), root -> durable.add(20L));
        assertThat(store.durableSeq()).isZero();
        writes.remove().run();
        assertThat(store.durableSeq()).isEqualTo(10);
        assertThat(store.state().get(Bytes.utf8("a"))).contains(Bytes.utf8("2"));

        MemoryStateStore after = new MemoryStateStore(disk);
        writes.remove().run();
        assertThat(durable).containsExactly(10L);
        assertThat(after.durableSeq()).isEqualTo(10);
        assertThat(after.state().get(Bytes.utf8("a"))).isEqualTo(Optional.of(Bytes.utf8("1")));
    }

    /** A transfer compares against the durable state, which an in-flight checkpoint will change. */
    @Test
    void transferWaitsForInFlightCheckpoint() {
        Deque<Runnable> writes = new ArrayDeque<>();
        MemoryStateStore source = new MemoryStateStore(new MemoryStateStore.Disk());
        MemoryStateStore target = new MemoryStateStore(disk, writes::add);
        for (int i = 0; i < 100; i++) {
            source.state().put(Bytes.utf8("k" + i), Bytes.utf8("v"));
            target.state().put(Bytes.utf8("k" + i), Bytes.utf8("v"));
        }
        target.takeCheckpoint(5, Map.of(), root -> {});
        writes.remove().run();
        source.state().put(Bytes.utf8("k1"), Bytes.utf8("w"));
        List<Digest> root = new ArrayList<>();
        source.takeCheckpoint(10, Map.of(), root::add);
        for (int i = 50; i < 100; i++) {
            target.state().put(Bytes.utf8("k" + i), Bytes.utf8("another history"));
        }
        target.takeCheckpoint(6, Map.of(), ignored -> {});

        StateInstall install = target.install(10, root.get(0));
        offerMissing(source, install);
        assertThat(install.missingPaths(Set.of(), 1)).isEmpty();
        assertThat(install.isComplete()).isFalse();
        writes.remove().run();
        assertThat(install.missingPaths(Set.of(), 1)).isNotEmpty();
        offerMissing(source, install);
        assertThat(install.isComplete()).isTrue();
        List<Boolean> ends = new ArrayList<>();
        install.commit(ends::add);
        assertThat(ends).isEmpty();
        writes.remove().run();
        assertThat(ends).containsExactly(true);
        assertThat(target.durableRoot()).isEqualTo(root.get(0));
        assertThat(target.state().get(Bytes.utf8("k99"))).contains(Bytes.utf8("v"));
    }

    private static void offerMissing(StateStore source, StateInstall install) {
        List<Bytes> missing = install.missingPaths(Set.of(), 9);
        while (!missing.isEmpty()) {
            for (Bytes path : missing) {
                assertThat(install.offerNode(source.node(install.seq(), path).orElseThrow()))
                        .isTrue();
            }
            missing = install.missingPaths(Set.of(), 9);
        }
    }
}
