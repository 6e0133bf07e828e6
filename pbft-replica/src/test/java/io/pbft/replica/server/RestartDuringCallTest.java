package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A lagging replica may learn of a later era, and restart inside its process, while it runs a long migration. */
@Tag("slow")
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RestartDuringCallTest {
    private final CompletableFuture<Void> mayReturn = new CompletableFuture<>();

    private final StateMachine slow = new StateMachine() {
        private final KvStateMachine store = new KvStateMachine();

        @Override
        public Bytes apply(Operation operation, State state) {
            mayReturn.join();
            return store.apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return store.query(operation, state);
        }
    };

    @Test
    void restartWaitsForTheCallInsteadOfHalting(@TempDir Path directory) throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true)) {
            cluster.stop(3);
            cluster.applications.put(3, slow);
            cluster.start(3);
            ReplicaServer server = cluster.servers.get(3);
            Thread restart = new Thread(() -> server.switchEra(cluster.config, false));
            try {
                cluster.run(new KvOperation.Put(Bytes.utf8("key"), Bytes.utf8("value")).encode());
                await(() -> server.status().stuck() != null);

                restart.start();
                await(() -> !restart.isAlive() || isWaitingForTheCall(restart));
            } finally {
                mayReturn.complete(null);
            }
            restart.join();

            assertThat(cluster.halts.get(3)).isNotDone();
            await(() -> server.status().lastExecuted() >= 1);
        }
    }

    private static boolean isWaitingForTheCall(Thread restart) {
        return Stream.of(restart.getStackTrace())
                .filter(frame -> !frame.getClassName().equals(Object.class.getName()))
                .limit(1)
                .anyMatch(frame -> frame.getMethodName().equals("startNextEra")
                        && restart.getState() == Thread.State.TIMED_WAITING);
    }

    private static void await(BooleanSupplier wanted) {
        while (!wanted.getAsBoolean()) {
            LockSupport.parkNanos(10_000_000);
        }
    }
}
