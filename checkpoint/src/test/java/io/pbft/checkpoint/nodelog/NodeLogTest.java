package io.pbft.checkpoint.nodelog;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.durable.StateFileCheck;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the choice of blocks to clean in a log with gaps. */
class NodeLogTest {
    @TempDir
    private Path folder;

    /** Sweeps can keep the log small for years without ever moving cold data. */
    @Test
    void oldBlockMovesBeforeItsAgeOverflowsALink() {
        try (LmdbEnvironment env = LmdbEnvironment.open(folder, "the state", 1 << 20, 1, new StateFileCheck())) {
            NodeLog log = new NodeLog(env.database("blocks"));
            NodeRef root = new NodeRef(NodeLog.address(1, 0), 1, 0, Digest.ZERO);
            env.write(txn -> {
                log.append(txn, 1, ByteBuffer.allocate(1_000));
                log.append(txn, 1L << 29, ByteBuffer.allocate(1_000));
                assertThat(log.planCleaning(txn, root, 2_000, 100, 0).mustMoveBeforeBlock())
                        .isEqualTo(1);
                log.append(txn, (1L << 30) + 1, ByteBuffer.allocate(1_000));
                assertThat(log.planCleaning(txn, root, 3_000, 100, 0).mustMoveBeforeBlock())
                        .isEqualTo(2);
            });
        }
    }
}
