package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.store.StateStoreContract;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests a rollback to a corrupt checkpoint. {@link io.pbft.checkpoint.store.RetainedCheckpointsContract} covers others. */
@Timeout(120)
class RollbackTest {
    @TempDir
    Path folder;

    private final LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();

    private LmdbStateStore open(String name) {
        return LmdbStateStore.open(folder.resolve(name), callbacks::add, failure -> {
            throw failure;
        });
    }

    private Digest checkpoint(StateStore store, long seq, String value) throws InterruptedException {
        for (int i = 0; i < 40; i++) {
            store.state().put(Bytes.utf8("k" + i), Bytes.utf8(value + i));
        }
        Digest[] root = new Digest[1];
        store.takeCheckpoint(seq, Map.of(), digest -> root[0] = digest);
        callbacks.take().run();
        return root[0];
    }

    /** Only the earlier checkpoint is corrupt, and the current state is intact. */
    @Test
    void corruptEarlierCheckpointFallsBackToFetching() throws IOException, InterruptedException {
        Digest root;
        try (LmdbStateStore store = open("one");
                LmdbStateStore other = open("other")) {
            root = checkpoint(store, 10, "the first value of ");
            checkpoint(store, 15, "the first value of ");
            checkpoint(store, 20, "second");
            assertThat(checkpoint(other, 10, "the first value of ")).isEqualTo(root);
        }
        flip(folder.resolve("one/state/data.mdb"), "the first value of 7");
        try (LmdbStateStore store = open("one");
                LmdbStateStore other = open("other")) {
            assertThat(store.durableSeq()).isEqualTo(20);
            assertThat(store.state().get(Bytes.utf8("k7"))).contains(Bytes.utf8("second7"));
            StateInstall install = store.install(10, root, Map.of(15L, root));
            assertThat(install.isComplete()).isTrue();
            List<Boolean> ends = new ArrayList<>();
            install.commit(ends::add);
            callbacks.take().run();
            assertThat(ends).containsExactly(false);
            assertThat(store.durableSeq()).isEqualTo(20);
            install = store.install(10, root, Map.of(15L, root));
            StateStoreContract.fetch(other, install);
            install.commit(ends::add);
            callbacks.take().run();
            assertThat(ends).containsExactly(false, true);
            assertThat(store.durableRoot()).isEqualTo(root);
            assertThat(store.state().get(Bytes.utf8("k7"))).contains(Bytes.utf8("the first value of 7"));
            assertThat(install.missingPaths(Set.of(), 1)).isEmpty();
            assertThat(store.hasCheckpoint(15))
                    .as("a checkpoint with the same corrupt value")
                    .isFalse();
        }
    }

    @Test
    void corruptCheckpointIsFetchedIfTheCurrentOneHasTheSameSequenceNumber() throws IOException, InterruptedException {
        Digest root;
        try (LmdbStateStore store = open("one")) {
            root = checkpoint(store, 10, "the first value of ");
            store.install(0, StateStore.INITIAL_ROOT).commit(end -> {});
            callbacks.take().run();
            checkpoint(store, 10, "second");
        }
        flip(folder.resolve("one/state/data.mdb"), "the first value of 7");
        try (LmdbStateStore store = open("one");
                LmdbStateStore other = open("other")) {
            checkpoint(other, 10, "the first value of ");
            StateInstall install = store.install(10, root);
            List<Boolean> ends = new ArrayList<>();
            for (int attempt = 0; attempt < 2; attempt++) {
                StateStoreContract.fetch(other, install);
                install.commit(ends::add);
                callbacks.take().run();
            }
            assertThat(ends).containsExactly(false, true);
            assertThat(store.durableRoot()).isEqualTo(root);
        }
    }

    private static void flip(Path file, String text) throws IOException {
        flip(file, text.getBytes(StandardCharsets.UTF_8));
    }

    private static void flip(Path file, byte[] wanted) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        int flipped = 0;
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            for (int i = 0; i + wanted.length <= bytes.length; i++) {
                if (ByteBuffer.wrap(bytes, i, wanted.length).equals(ByteBuffer.wrap(wanted))) {
                    channel.write(ByteBuffer.wrap(new byte[] {(byte) (bytes[i + 5] ^ 4)}), i + 5L);
                    flipped++;
                }
            }
        }
        assertThat(flipped).isPositive();
    }
}
