package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.nodelog.Change;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.TreeVerifier;
import io.pbft.checkpoint.nodelog.UnusedBlockSweep;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a sweep deletes no block that a retained checkpoint needs. */
class BlockSweepTest {
    @TempDir
    private Path folder;

    private LmdbEnvironment env;
    private StateTables tables;
    private CheckpointWriter writer;
    private long seq;

    @BeforeEach
    void open() {
        StateFileCheck check = new StateFileCheck();
        TransactionLimit part = new TransactionLimit(LmdbStateStore.TRANSACTION_BYTES, () -> {});
        env = LmdbEnvironment.open(folder, "the state", 1 << 30, StateTables.TABLES_MAX, check);
        tables = new StateTables(StateFileSetup.prepare(env, check, part));
        writer = new CheckpointWriter(
                env,
                tables,
                new StateInstaller(env, tables, part, Runnable::run, () -> {}),
                new SpaceReclaimer(env, tables, new DiskSpaceReserve(folder), Runnable::run, () -> {}),
                part.bytes(),
                Runnable::run);
    }

    @AfterEach
    void close() {
        env.close();
    }

    /** Changes so few keys that most blocks hold a single used record. The last three checkpoints are retained. */
    private void checkpoint(Random random, int deletePercent) {
        List<Change> changes = new ArrayList<>();
        random.ints(0, 60).distinct().limit(1 + random.nextInt(4)).forEach(key -> {
            Bytes value = BulkLoad.value(random, random.nextBoolean() ? 100 : 400);
            changes.add(new Change(
                    StateTree.APPLICATION_KEYSPACE,
                    BulkLoad.key(key),
                    random.nextInt(100) < deletePercent ? null : value));
        });
        seq++;
        writer.write(seq, changes, seq - 2, _ -> false, corrupt -> {
            throw corrupt;
        });
    }

    private List<NodeRef> roots() {
        return env.read(tables::checkpoints).all().stream()
                .map(StoredCheckpoint::root)
                .toList();
    }

    private void advance(UnusedBlockSweep sweep, List<NodeRef> roots, long bytes) {
        env.write(txn -> env.read(old -> sweep.advance(tables.tree(old), roots, tables.nodeLog(), txn, bytes)));
    }

    private UnusedBlockSweep newSweep() {
        return new UnusedBlockSweep(env.read(tables::checkpoints).lastAddress());
    }

    /** The root splits and collapses repeatedly, so values change their paths during a sweep. */
    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    @Tag("slow")
    void smallStepsBetweenCheckpointsKeepEveryRetainedTree(long seed) {
        Random random = new Random(seed);
        UnusedBlockSweep sweep = newSweep();
        int sweeps = 0;
        for (int round = 0; round < 200; round++) {
            checkpoint(random, round / 25 % 2 == 0 ? 50 : 95);
            advance(sweep, roots(), random.nextInt(6_000));
            if (sweep.isDone()) {
                sweeps++;
                sweep = newSweep();
            }
            for (NodeRef root : roots()) {
                env.read(txn -> new TreeVerifier(tables.tree(txn), key -> {}, corrupt -> {
                            throw corrupt;
                        })
                        .run(root, Bytes.EMPTY, Long.MAX_VALUE));
            }
        }
        assertThat(sweeps).isGreaterThan(10);
    }

    @Test
    void unreadableNodeEndsTheSweepWithoutDeleting() {
        Random random = new Random(1);
        for (int round = 0; round < 20; round++) {
            checkpoint(random, 0);
        }
        long before = env.read(tables.nodeLog()::sizeBytes);
        NodeRef root = roots().get(0);
        UnusedBlockSweep sweep = newSweep();
        advance(sweep, List.of(new NodeRef(root.address(), root.oldestBlock(), 1, Digest.ZERO)), Long.MAX_VALUE);
        assertThat(sweep.isDone()).isTrue();
        assertThat(env.read(tables.nodeLog()::sizeBytes)).isEqualTo(before);
    }
}
