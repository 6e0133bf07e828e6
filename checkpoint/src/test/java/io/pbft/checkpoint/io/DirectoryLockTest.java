package io.pbft.checkpoint.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
@Timeout(60)
class DirectoryLockTest {
    @TempDir
    private Path replica;

    private Path state;
    private Process holder;

    /** Holds a lock until its input ends. */
    static final class Holder {
        private Holder() {}

        public static void main(String[] args) throws Exception {
            try (AutoCloseable lock = lock(args[0], Path.of(args[1]))) {
                ChildProcess.reports().println("Locked: " + lock);
                System.in.readAllBytes();
            }
        }

        private static AutoCloseable lock(String role, Path directory) throws Exception {
            return switch (role) {
                case "inspection" -> DirectoryLock.acquireForInspection(directory, "the state");
                case "snapshot" -> openSnapshot(directory.getParent());
                case "replica" -> DirectoryLock.acquire(directory, "the state");
                default ->
                    FileChannel.open(directory.resolve(DirectoryLock.FILE_NAME), StandardOpenOption.WRITE)
                            .lock();
            };
        }

        private static StateSnapshot openSnapshot(Path replica) throws Exception {
            CompletableFuture<Digest> root = new CompletableFuture<>();
            BlockingQueue<Runnable> completions = new LinkedBlockingQueue<>();
            try (LmdbStateStore store = LmdbStateStore.open(replica, completions::add, root::completeExceptionally)) {
                store.takeCheckpoint(1, Map.of(), root::complete);
                while (!root.isDone()) {
                    completions.take().run();
                }
            }
            return StateSnapshot.open(replica, false, 1, root.get()).orElseThrow();
        }
    }

    @BeforeEach
    void createLockFile() {
        state = replica.resolve("state");
        DirectoryLock.acquire(state, "the state").close();
    }

    private void startHolder(String role) throws IOException {
        holder = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Holder.class.getName(),
                        role,
                        state.toString())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        assertThat(holder.inputReader().readLine()).contains("Lock");
    }

    @AfterEach
    void stopHolder() throws InterruptedException {
        holder.destroyForcibly().waitFor();
    }

    /** A backup of a stopped replica holds a snapshot. */
    @ParameterizedTest
    @ValueSource(strings = {"inspection", "snapshot"})
    void startWaitsForAReader(String role) throws Exception {
        startHolder(role);
        FutureTask<DirectoryLock> start = new FutureTask<>(() -> {
            LmdbStateStore.freeSpaceForStartup(replica);
            return DirectoryLock.acquire(state, "the state");
        });
        Thread thread = new Thread(start);
        thread.start();
        while (!start.isDone() && !isInBlockingLock(thread)) {
            thread.join(10);
        }
        assertThat(start).isNotDone();

        holder.getOutputStream().close();
        start.get().close();
    }

    private static boolean isInBlockingLock(Thread thread) {
        return Arrays.stream(thread.getStackTrace())
                .anyMatch(frame -> frame.getClassName().endsWith("FileChannelImpl")
                        && frame.getMethodName().equals("lock"));
    }

    /** Release 0.9.0 locks the whole file. */
    @ParameterizedTest
    @ValueSource(strings = {"replica", "whole file"})
    void runningReplicaExcludesStartsAndInspections(String role) throws IOException {
        startHolder(role);

        assertThatThrownBy(() -> LmdbStateStore.freeSpaceForStartup(replica))
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining("in use");
        assertThatThrownBy(() -> DirectoryLock.acquire(state, "the state")).hasMessageContaining("in use");
        assertThatThrownBy(() -> DirectoryLock.acquireForInspection(state, "the state"))
                .hasMessageContaining("in use");
    }
}
