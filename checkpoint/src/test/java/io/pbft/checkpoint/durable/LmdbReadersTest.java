package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that LMDB's own tools can read a state while its replica restarts. */
class LmdbReadersTest {
    @TempDir
    private Path folder;

    private void work(int rounds) {
        try (LmdbStateStore store = LmdbStateStore.open(folder, Runnable::run, failure -> {})) {
            long last = store.durableSeq() + rounds;
            for (long seq = store.durableSeq() + 1; seq <= last; seq++) {
                for (int i = 0; i < 500; i++) {
                    store.state().put(Bytes.utf8("key " + i), Bytes.utf8(("value " + seq).repeat(40)));
                }
                CompletableFuture<Boolean> durable = new CompletableFuture<>();
                store.takeCheckpoint(seq, Map.of(), root -> durable.complete(true));
                assertThat(durable.join()).isTrue();
                store.markStable(seq, Set.of());
            }
        }
    }

    @Test
    @Timeout(120)
    @Tag("slow")
    void externalReaderKeepsItsSnapshotAcrossRestart() throws IOException, InterruptedException, ExecutionException {
        work(3);
        CompletableFuture<ChildProcess.Output> reader = CompletableFuture.supplyAsync(() -> {
            try {
                return ChildProcess.run("true", ReaderChild.class, 1, folder.resolve("state"), folder);
            } catch (IOException | InterruptedException e) {
                throw new IllegalStateException(e);
            }
        });
        while (!Files.exists(folder.resolve(ReaderChild.READING))) {
            assertThat(reader).isNotDone();
            LockSupport.parkNanos(1_000_000);
        }
        work(10);
        Files.createFile(folder.resolve(ReaderChild.GO_ON));
        assertThat(reader.get().otherLines()).isEqualTo(List.of("the same"));
    }
}
