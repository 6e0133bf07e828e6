package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.driver.ReplayDriver;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LedgerReplayTest {
    private final ClusterConfig genesis = new SignedHistory().genesis;

    /** Returns a head with the state of a cluster that takes a regular checkpoint at {@code seq}. */
    private CheckpointCertificate headAt(int seq) {
        ClusterConfig regular = new ClusterConfig(
                genesis.clusterId(),
                genesis.replicas(),
                genesis.clients(),
                genesis.parameters().toBuilder()
                        .checkpointInterval(seq)
                        .window(4 * seq)
                        .build(),
                genesis.administrators());
        Deque<Runnable> callbacks = new ArrayDeque<>();
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk(), callbacks::add);
        ReplayDriver driver = new ReplayDriver(regular, regular, store, new KvStateMachine());
        for (int i = 0; i < seq; i++) {
            driver.execute(Digest.ZERO, Batch.NULL);
        }
        while (!callbacks.isEmpty()) {
            callbacks.remove().run();
        }
        return new CheckpointCertificate(seq, store.durableRoot(), List.of());
    }

    @Test
    void stateOfAnExtraCheckpointIsReproducedAndTheReplayContinuesAfterARestart(@TempDir Path directory) {
        LedgerSource empty = LedgerSource.of(new MemoryLedgerFiles());
        for (int seq : List.of(5, 7, genesis.parameters().checkpointInterval())) {
            try (LedgerReplay replay =
                    new LedgerReplay(empty, genesis, SignedHistory.SCHEME, new KvStateMachine(), directory)) {
                replay.advanceTo(headAt(seq), record -> {});

                assertThat(replay.reproducedHead()).contains(headAt(seq));
            }
        }
    }
}
