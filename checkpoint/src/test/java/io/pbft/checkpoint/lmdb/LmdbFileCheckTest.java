package io.pbft.checkpoint.lmdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.BulkLoad;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.durable.StateFileCheck;
import io.pbft.checkpoint.store.StateStoreContract;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LmdbFileCheckTest {
    private static final int PAGE_BYTES = 4096;

    @TempDir
    Path folder;

    private Path data() {
        return folder.resolve("state/data.mdb");
    }

    private void check() throws IOException, LmdbFileCheck.CorruptionException {
        LmdbFileCheck.check(data(), new StateFileCheck());
    }

    /** Writes a varied state with small and large values, long keys, deletions and freed pages. */
    private void work(long seed, int rounds) throws IOException, LmdbFileCheck.CorruptionException {
        Random random = new Random(seed);
        try (LmdbStateStore store = LmdbStateStore.open(folder, Runnable::run, failure -> {})) {
            long first = store.durableSeq();
            for (long seq = first + 1; seq <= first + rounds; seq++) {
                for (int i = 0; i < 200; i++) {
                    Bytes key = key(random.nextInt(1_500));
                    if (random.nextInt(3) == 0) {
                        store.state().delete(key);
                    } else {
                        int size = random.nextInt(20) == 0 ? random.nextInt(60_000) : random.nextInt(300);
                        store.state().put(key, StateStoreContract.large(random.nextInt(), size));
                    }
                }
                CompletableFuture<Boolean> durable = new CompletableFuture<>();
                store.takeCheckpoint(seq, Map.of(), root -> durable.complete(true));
                durable.join();
                store.markStable(seq, Set.of());
            }
        }
        check();
    }

    private static Bytes key(int number) {
        return Bytes.utf8("key " + number + "x".repeat(number % 50 == 0 ? 600 : number % 40));
    }

    @Test
    void filesWrittenByLmdbAreValid() throws IOException, LmdbFileCheck.CorruptionException {
        for (int seed = 0; seed < 10; seed++) {
            work(seed, 4);
        }
    }

    @Test
    void missingAndEmptyFilesAreValid() throws IOException {
        assertThatCode(this::check).doesNotThrowAnyException();
        Files.createDirectory(folder.resolve("state"));
        Files.createFile(data());
        assertThatCode(this::check).doesNotThrowAnyException();
    }

    /** Any change to the header of a live page must be detected. */
    @Test
    @Tag("slow")
    void corruptLivePageHeaderIsDetected() throws IOException, LmdbFileCheck.CorruptionException {
        BulkLoad.load(folder, 11_000, 1);
        work(1, 4);
        byte[] whole = Files.readAllBytes(data());
        // Identify live pages by overwriting each page, because unused and free pages may contain anything.
        int found = 0;
        for (int page = 0; page * PAGE_BYTES < whole.length; page++) {
            byte[] intact = Arrays.copyOfRange(whole, page * PAGE_BYTES, (page + 1) * PAGE_BYTES);
            byte[] damaged = new byte[PAGE_BYTES];
            Arrays.fill(damaged, (byte) 0xaa);
            if (isFound(page, damaged)) {
                found++;
                for (int offset : new int[] {0, 7, 10, 11, 12, 13, 14, 15}) {
                    damaged = intact.clone();
                    damaged[offset] ^= (byte) (1 << (page + offset) % 8);
                    // Meta pages have no bounds fields.
                    assertThat(isFound(page, damaged) || (page < 2 && offset > 11))
                            .as("page %d, byte %d", page, offset)
                            .isTrue();
                }
            }
            assertThat(isFound(page, intact)).as("intact page %d", page).isFalse();
        }
        assertThat(found).isGreaterThan(100);
    }

    private boolean isFound(byte[] bytes) throws IOException {
        Files.write(data(), bytes);
        return isFound();
    }

    private boolean isFound(int page, byte[] content) throws IOException {
        try (FileChannel file = FileChannel.open(data(), StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.wrap(content), (long) page * PAGE_BYTES);
        }
        return isFound();
    }

    private boolean isFound() throws IOException {
        try {
            check();
            return false;
        } catch (LmdbFileCheck.CorruptionException damage) {
            return true;
        }
    }

    /** A corrupt branch key would make LMDB search the wrong page and report a record as absent. */
    @Test
    @Tag("slow")
    void corruptBranchKeyIsDetected() throws IOException {
        BulkLoad.load(folder, 9_000, 1);
        byte[] whole = Files.readAllBytes(data());
        int tried = 0;
        for (int page = 2; page * PAGE_BYTES < whole.length; page++) {
            ByteBuffer at = ByteBuffer.wrap(whole, page * PAGE_BYTES, PAGE_BYTES)
                    .slice()
                    .order(ByteOrder.nativeOrder());
            if (at.getShort(10) != LmdbPage.BRANCH_FLAG || !isInUse(whole, page)) {
                continue;
            }
            for (int i = 1; i < (at.getShort(12) - LmdbPage.HEADER_BYTES) / 2; i++) {
                int node = at.getShort(LmdbPage.HEADER_BYTES + 2 * i);
                int last = page * PAGE_BYTES + node + 8 + at.getShort(node + 6) - 1;
                if (whole[last] % 2 == 0) {
                    byte[] damaged = whole.clone();
                    damaged[last]++;
                    assertThat(isFound(damaged)).as("page %d, node %d", page, i).isTrue();
                    tried++;
                }
            }
        }
        assertThat(tried).isGreaterThan(20);
    }

    private boolean isInUse(byte[] whole, int page) throws IOException {
        byte[] damaged = whole.clone();
        Arrays.fill(damaged, page * PAGE_BYTES, (page + 1) * PAGE_BYTES, (byte) 0xaa);
        return isFound(damaged);
    }

    /**
     * LMDB frees as many pages as the overflow header specifies, so a higher count would free another record's page.
     */
    @Test
    void wrongOverflowPageCountIsDetectedByCheckAndScrub() throws Exception {
        try (LmdbStateStore store = LmdbStateStore.open(folder, Runnable::run, failure -> {})) {
            store.state().put(Bytes.utf8("small"), Bytes.utf8("value"));
            store.state().put(Bytes.utf8("large"), StateStoreContract.large(7, 20_000));
            CompletableFuture<Boolean> durable = new CompletableFuture<>();
            store.takeCheckpoint(1, Map.of(), root -> durable.complete(true));
            durable.join();
            assertThat(findsNothing(store)).isTrue();
            byte[] whole = Files.readAllBytes(data());
            int tried = 0;
            for (int page = 2; page * PAGE_BYTES < whole.length; page++) {
                int count = page * PAGE_BYTES + 12;
                if (whole[page * PAGE_BYTES + 10] == LmdbPage.OVERFLOW_FLAG && whole[count] == 5) {
                    write(count, 6);
                    assertThatThrownBy(this::check).isInstanceOf(LmdbFileCheck.CorruptionException.class);
                    assertThatThrownBy(() -> findsNothing(store))
                            .isInstanceOf(StorageFailure.class)
                            .hasMessageContaining("is damaged at");
                    write(count, 5);
                    tried++;
                }
            }
            assertThat(tried).isEqualTo(1);
            check();
        }
    }

    private static boolean findsNothing(LmdbStateStore store) {
        while (!store.scrub()) {
            // Run one full pass.
        }
        return store.refetchCounts().found() == 0;
    }

    private void write(int at, int value) throws IOException {
        try (FileChannel channel = FileChannel.open(data(), StandardOpenOption.WRITE)) {
            channel.write(ByteBuffer.wrap(new byte[] {(byte) value}), at);
        }
    }

    @Test
    @Tag("slow")
    void truncatedFileIsDetected() throws IOException, LmdbFileCheck.CorruptionException {
        work(1, 2);
        byte[] whole = Files.readAllBytes(data());
        for (int size : new int[] {1, 100, PAGE_BYTES, 2 * PAGE_BYTES, whole.length / 2}) {
            assertThat(isFound(Arrays.copyOf(whole, size))).isTrue();
        }
    }

    @Test
    void swappedPagesAreDetected() throws IOException, LmdbFileCheck.CorruptionException {
        work(1, 2);
        byte[] swapped = Files.readAllBytes(data());
        byte[] first = Arrays.copyOfRange(swapped, 0, PAGE_BYTES);
        System.arraycopy(swapped, PAGE_BYTES, swapped, 0, PAGE_BYTES);
        System.arraycopy(first, 0, swapped, PAGE_BYTES, PAGE_BYTES);
        assertThat(isFound(swapped)).isTrue();
    }

    @Test
    void nonLmdbFileIsNamed() throws IOException {
        Files.createDirectory(folder.resolve("state"));
        Files.write(data(), new byte[20_000]);
        assertThatThrownBy(() -> LmdbStateStore.open(folder, Runnable::run, failure -> {}))
                .isInstanceOfSatisfying(
                        StorageFailure.class,
                        failure -> assertThat(failure.isDamageOf(StorageFailure.Part.STATE))
                                .isTrue())
                .hasMessageContaining(data().toString())
                .hasMessageContaining("page 0");
    }
}
