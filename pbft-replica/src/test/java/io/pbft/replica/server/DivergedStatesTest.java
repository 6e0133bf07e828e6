package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Concern;
import io.pbft.replica.kv.KvStateMachine;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Two of four replicas run a different application version, so no state has a quorum and the log fills up. */
@Timeout(180)
class DivergedStatesTest {
    @TempDir
    Path directory;

    /** Returns the same results as the correct version, but writes an extra key. */
    private static final class DivergingStateMachine implements StateMachine {
        private final KvStateMachine right = new KvStateMachine();

        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(Bytes.utf8("extra"), Bytes.utf8("of another version"));
            return right.apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return right.query(operation, state);
        }
    }

    private static void put(TestCluster cluster, int i) throws InterruptedException {
        cluster.run(new KvOperation.Put(Bytes.utf8("k" + i), Bytes.utf8("v" + i)).encode());
    }

    private void startAgain(TestCluster cluster, boolean withoutState, int... replicas) {
        for (int id : replicas) {
            cluster.stop(id);
            if (withoutState) {
                LmdbStateStore.quarantine(ReplicaFolder.of(directory, id).path());
            }
            cluster.start(id);
        }
    }

    private static void await(BooleanSupplier wanted) {
        while (!wanted.getAsBoolean()) {
            LockSupport.parkNanos(1_000_000);
        }
    }

    private static List<Integer> differing(TestCluster cluster, int asked) {
        return cluster.servers.get(asked).status().concerns().stream()
                .filter(concern -> concern.kind() == Concern.Kind.STATE_DIFFERS)
                .map(Concern::replica)
                .toList();
    }

    private static boolean all(TestCluster cluster, Predicate<ReplicaStatus> wanted) {
        return cluster.servers.values().stream().map(ReplicaServer::status).allMatch(wanted);
    }

    /**
     * The two roll back to the last stable checkpoint or, if they lost their state, fetch the one that their peers
     * signed.
     */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("slow")
    void clusterRecoversWhenAllReplicasRunTheSameVersion(boolean withoutState) throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true)) {
            for (int i = 0; i < 10; i++) {
                put(cluster, i);
            }
            await(() -> all(cluster, status -> status.stableCheckpoint() == 8));
            cluster.applications.put(2, new DivergingStateMachine());
            cluster.applications.put(3, new DivergingStateMachine());
            startAgain(cluster, false, 2, 3);
            int[] put = {10};
            CompletableFuture<Void> writer = CompletableFuture.runAsync(() -> {
                try {
                    while (put[0] < 40) {
                        put(cluster, put[0]++);
                    }
                } catch (InterruptedException e) {
                    throw new IllegalStateException(e);
                }
            });
            await(() -> all(cluster, status -> status.lastExecuted() >= 16));
            assertThat(cluster.servers.get(0).status().stableCheckpoint()).isEqualTo(8);
            await(() -> differing(cluster, 0).equals(List.of(2, 3))
                    && differing(cluster, 3).equals(List.of(0, 1)));

            cluster.applications.clear();
            startAgain(cluster, withoutState, 2, 3);
            writer.get();
            await(() -> all(cluster, status -> status.stableCheckpoint() >= 40));
            assertThat(KvResult.decode(cluster.run(new KvOperation.Get(Bytes.utf8("k12")).encode())))
                    .isEqualTo(new KvResult.Value(Optional.of(Bytes.utf8("v12"))));
            assertThat(KvResult.decode(cluster.run(new KvOperation.Get(Bytes.utf8("extra")).encode())))
                    .isEqualTo(new KvResult.Value(Optional.empty()));
        }
    }
}
