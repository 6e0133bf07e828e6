package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStoreContract;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that deleting is a way out of a full disk. The file system is real, so the tests need permission to mount. */
@EnabledOnOs(OS.LINUX)
@Tag("slow")
class SmallDiskTest extends FullDiskFixture {
    private static final int DISK_BYTES = 32 << 20;

    private boolean mounted;

    private static boolean run(String... command) throws Exception {
        return new ProcessBuilder(command).start().waitFor() == 0;
    }

    @BeforeEach
    void mount(@TempDir Path directory) throws Exception {
        disk = directory;
        mounted = Files.isExecutable(Path.of("/bin/mount"))
                && run("mount", "-t", "tmpfs", "-o", "size=" + DISK_BYTES, "tmpfs", disk.toString());
        assumeTrue(mounted, "this user may not mount a file system");
        store = BulkLoad.open(disk, callbacks);
    }

    @AfterEach
    void unmount() throws Exception {
        if (mounted) {
            store.close();
            assertThat(run("umount", disk.toString())).isTrue();
        }
    }

    private void fillDisk() throws IOException {
        Files.write(disk.resolve("filler"), new byte[(int) disk.toFile().getUsableSpace()]);
    }

    @ParameterizedTest
    @CsvSource({"200", "3000", "250000"})
    void deletesSucceedIfOtherFilesHaveFilledTheDisk(int valueBytes) throws IOException {
        while (store.fileBytes() < DISK_BYTES / 2) {
            add(valueBytes);
        }
        fillDisk();
        deleteAndRefill(valueBytes);
    }

    @ParameterizedTest
    @CsvSource({"200", "3000", "250000"})
    void deletesSucceedAfterTheStateHasFilledTheDisk(int valueBytes) {
        addUntilTheStoreHalts(valueBytes);
        restart();
        add(valueBytes);
        deleteAndRefill(valueBytes);
    }

    /** A supervisor restarts the replica while clients continue to add data. */
    @Test
    void restartsLeaveHalfOfTheReserveToTheOperator() throws IOException {
        for (int i = 0; i < 3; i++) {
            addUntilTheStoreHalts(3_000);
            restart();
        }
        Files.delete(disk.resolve("state/reserve-2"));
        add(3_000);
        deleteAndRefill(3_000);
    }

    @Test
    void smallStateReservesSpaceForARestartOnceSpaceIsScarce() throws Exception {
        Path second = disk.resolve("state/reserve-2");
        assertThat(run("mount", "-o", "remount,size=2g", disk.toString())).isTrue();
        add(3_000);
        assertThat(second).doesNotExist();

        assertThat(run("mount", "-o", "remount,size=170m", disk.toString())).isTrue();
        add(3_000);
        assertThat(second).hasSize(128 << 20);

        fillDisk();
        Files.delete(second);
        restart();
        add(3_000);
        assertThat(disk.toFile().getUsableSpace())
                .as("the released space stays free")
                .isGreaterThan(120 << 20);
    }

    @Test
    void compactionWithoutSpaceLeavesTheStateUnchanged() throws IOException {
        while (store.fileBytes() < DISK_BYTES / 2) {
            add(250_000);
        }
        store.close();
        fillDisk();
        LmdbStateStore.StateSummary before = LmdbStateStore.inspect(disk);
        assertThatThrownBy(() -> StateCompaction.run(disk))
                .isInstanceOf(StorageFailure.class)
                .hasMessageMatching(".*the copy needs about 1\\d MiB and its disk has only \\d MiB available.*");
        assertThat(LmdbStateStore.inspect(disk)).isEqualTo(before);
        assertThat(disk.resolve("state/reserve-1")).exists();
    }

    /** Unlike tmpfs, ext4 needs a free block for a new directory. */
    @Test
    void compactionUsesTheReserveOfAFullExt4Disk(@TempDir Path images) throws Exception {
        Path image = Files.write(images.resolve("ext4"), new byte[DISK_BYTES]);
        assumeTrue(
                run("sh", "-c", "mkfs.ext4 -q -m 0 -b 4096 -O ^has_journal \"$0\"", image.toString()),
                "mkfs.ext4 is not installed");
        unmount();
        mounted = run("mount", "-o", "loop", image.toString(), disk.toString());
        assumeTrue(mounted, "this user may not mount a loop device");
        store = BulkLoad.open(disk, callbacks);
        while (!Files.exists(disk.resolve("state/reserve-1"))) {
            add(250_000);
        }
        for (int key = 1; key < keys; key++) {
            store.state().delete(BulkLoad.key(key));
        }
        for (int i = 0; i < 4; i++) {
            checkpoint();
        }
        store.close();
        assertThatThrownBy(() -> Files.write(disk.resolve("filler"), new byte[DISK_BYTES]))
                .isInstanceOf(IOException.class);
        assertThatThrownBy(() -> {
                    while (true) {
                        Files.createTempDirectory(disk, "filler");
                    }
                })
                .isInstanceOf(IOException.class);
        assertThat(StateCompaction.run(disk).entries()).isEqualTo(1);
    }

    /** Each checkpoint needs most of the reserve, so the previous one must expire as soon as it is obsolete. */
    @Test
    @Tag("long")
    void largeDeletesSucceedAfterTheStateHasFilledTheDisk() {
        addUntilTheStoreHalts(200);
        restart();
        add(200);
        for (int key = 0; key < keys; key += 15_000) {
            long stable = store.durableSeq();
            deleteInOneCheckpoint(key, 15_000);
            assertThat(Trees.contents(store, stable)).isNotEmpty();
            assertThat(store.hasCheckpoint(stable - 1))
                    .isEqualTo(store.node(stable - 1, Bytes.EMPTY).isPresent());
        }
        restart();
        assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 1)).isEmpty();
    }

    /** Peers may still need the stable checkpoint, so a replica halts rather than discard it. */
    @Test
    void fullDiskDoesNotDiscardTheStableCheckpoint() {
        addUntilTheStoreHalts(200);
        restart();
        add(200);
        long stable = store.durableSeq();
        assertThatThrownBy(() -> {
                    for (int key = 0; key < keys; key++) {
                        store.state().delete(BulkLoad.key(key));
                        if (key % 15_000 == 14_999) {
                            BulkLoad.checkpoint(store, callbacks);
                        }
                    }
                })
                .hasMessageContaining("its disk is full");
        restart();
        assertThat(Trees.contents(store, stable)).isNotEmpty();
        // The replayed checkpoint fits once its predecessor is stable.
        store.markStable(store.durableSeq(), Set.of());
        deleteInOneCheckpoint(15_000, 15_000);
    }

    /** The peers have deleted most of the data and changed the rest while this replica was down. */
    @Test
    void stateTransferSucceedsOnAFullDisk() throws Exception {
        int valueBytes = 3_000;
        while (store.fileBytes() < DISK_BYTES / 2) {
            add(valueBytes);
        }
        fillDisk();
        MemoryStateStore peer = new MemoryStateStore(new MemoryStateStore.Disk());
        for (int key = 0; key < keys; key += 7) {
            peer.state().put(BulkLoad.key(key), value(key + 1, valueBytes));
        }
        peer.takeCheckpoint(store.durableSeq() + 10, Map.of(), root -> {});
        StateInstall install = store.install(peer.durableSeq(), peer.durableRoot());
        StateStoreContract.fetch(peer, install);
        install.commit(installed -> {});
        callbacks.take().run();
        restart();
        assertThat(store.durableRoot()).isEqualTo(peer.durableRoot());
    }

    private void deleteInOneCheckpoint(int first, int count) {
        for (int key = first; key < first + count; key++) {
            store.state().delete(BulkLoad.key(key));
        }
        checkpoint();
    }
}
