package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.spy;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.nodelog.Change;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the recovery from a failed write on a disk that other programs also use. */
class SpaceReclaimerTest {
    private static final int KEYS = 1_000;
    private static final long WRITE_BYTES = 1 << 20;

    /** The state cannot use the disk's free space, as under a quota or a limit on the file size. */
    @ParameterizedTest
    @ValueSource(longs = {8 << 20, 0, -(8 << 20)})
    void retryGetsTheSpaceOfDeletedDataWhileFreeDiskSpaceChanges(long changePerReading, @TempDir Path directory) {
        AtomicLong freeBytes = new AtomicLong(100L << 30);
        DiskSpaceReserve reserve = mock(DiskSpaceReserve.class);
        when(reserve.diskFreeBytes()).thenAnswer(call -> freeBytes.addAndGet(changePerReading));
        StateFileCheck check = new StateFileCheck();
        TransactionLimit part = new TransactionLimit(LmdbStateStore.TRANSACTION_BYTES, () -> {});
        try (LmdbEnvironment env =
                LmdbEnvironment.open(directory, "the state", 1 << 30, StateTables.TABLES_MAX, check)) {
            StateTables tables = new StateTables(StateFileSetup.prepare(env, check, part));
            SpaceReclaimer reclaimer = new SpaceReclaimer(env, tables, reserve, Runnable::run, () -> {});
            StateInstaller installer = new StateInstaller(env, tables, part, Runnable::run, () -> {});
            addAndDeleteMostKeys(new CheckpointWriter(env, tables, installer, reclaimer, part.bytes(), Runnable::run));

            long limitBytes = env.read(tables::usedBytes);
            AtomicInteger attempts = new AtomicInteger();
            int successfulAttempt = reclaimer.withSpace(2, WRITE_BYTES, () -> false, () -> {
                attempts.incrementAndGet();
                if (env.read(tables::usedBytes) + WRITE_BYTES > limitBytes) {
                    throw StorageFailure.diskFull("the write does not fit", new IOException("File too large"));
                }
                return attempts.get();
            });
            assertThat(successfulAttempt).isEqualTo(2);
        }
    }

    /**
     * With 162 MiB, the reserve fits, but the next checkpoint would release it. With 500 MiB it must grow, because a
     * state transfer can fill the disk while the stored checkpoints still show a shrinking state.
     */
    @ParameterizedTest
    @CsvSource({"162, 0", "500, 128"})
    void reserveOfAShrinkingStateGrowsOnlyIfItCanStay(long spareMib, long reservedMib, @TempDir Path directory) {
        AtomicLong spareBytes = new AtomicLong(100L << 30);
        DiskSpaceReserve reserve = spy(new DiskSpaceReserve(directory));
        doAnswer(call -> spareBytes.get() - reserve.reservedBytes())
                .when(reserve)
                .diskFreeBytes();
        StateFileCheck check = new StateFileCheck();
        TransactionLimit part = new TransactionLimit(LmdbStateStore.TRANSACTION_BYTES, () -> {});
        try (LmdbEnvironment env =
                LmdbEnvironment.open(directory, "the state", 1 << 30, StateTables.TABLES_MAX, check)) {
            StateTables tables = new StateTables(StateFileSetup.prepare(env, check, part));
            SpaceReclaimer reclaimer = new SpaceReclaimer(env, tables, reserve, Runnable::run, () -> {});
            StateInstaller installer = new StateInstaller(env, tables, part, Runnable::run, () -> {});
            addAndDeleteMostKeys(new CheckpointWriter(env, tables, installer, reclaimer, part.bytes(), Runnable::run));
            spareBytes.set(spareMib << 20);

            for (int checkpoint = 0; checkpoint < 2; checkpoint++) {
                reclaimer.withSpace(1, 8 * WRITE_BYTES, () -> true, () -> true);
            }
            verify(reserve, never()).release();
            assertThat(reserve.reservedBytes() >> 20).isEqualTo(reservedMib);

            reclaimer.commitAndFreePages(txn -> reclaimer.discardOldCheckpoints(txn, 2, 0));
            reclaimer.withSpace(2, 8 * WRITE_BYTES, () -> false, () -> true);
            assertThat(reserve.reservedBytes()).isEqualTo(128 << 20);
        }
    }

    /** Checkpoint 2 retains every fourth value, so the blocks remain in use and only a move frees their space. */
    private static void addAndDeleteMostKeys(CheckpointWriter writer) {
        List<Change> additions = new ArrayList<>();
        List<Change> deletions = new ArrayList<>();
        for (int number = 0; number < KEYS; number++) {
            Bytes key = BulkLoad.key(number);
            additions.add(new Change(StateTree.APPLICATION_KEYSPACE, key, BulkLoad.value(new Random(number), 3_000)));
            if (number % 4 != 0) {
                deletions.add(new Change(StateTree.APPLICATION_KEYSPACE, key, null));
            }
        }
        writer.write(1, additions, 0, _ -> false, corrupt -> {
            throw corrupt;
        });
        writer.write(2, deletions, 1, _ -> false, corrupt -> {
            throw corrupt;
        });
    }
}
