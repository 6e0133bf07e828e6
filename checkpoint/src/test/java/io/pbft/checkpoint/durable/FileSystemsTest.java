package io.pbft.checkpoint.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.checkpoint.ChildProcess;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests a full disk on each supported file system. A child process, which SIGBUS may kill, mounts an image in its own
 * mount namespace, so the tests need root.
 */
@EnabledOnOs(OS.LINUX)
@Tag("slow")
class FileSystemsTest {
    private static final String GERMAN = "de_DE.UTF-8";

    @TempDir
    private Path temp;

    private enum Scenario {
        DELETE_FROM_FULL_DISK,
        PREALLOCATED_SPACE,
        EXISTING_STATE,
        NO_INODES
    }

    private static boolean succeeds(String script) throws Exception {
        return new ProcessBuilder("sh", "-c", "exec > /dev/null 2>&1; " + script)
                        .start()
                        .waitFor()
                == 0;
    }

    /** Returns the arguments of mount for a new image, which has the smallest size that XFS allows. */
    private String image(String type) throws Exception {
        Path image = temp.resolve("image");
        assumeTrue(succeeds("truncate -s 300m " + image + " && mkfs." + type + " -q " + image), "no mkfs." + type);
        return "-o loop " + image;
    }

    private void run(Scenario scenario, String source, String environment) throws Exception {
        run(scenario, List.of(source), environment);
    }

    /** Mounts each source over the previous one. */
    private void run(Scenario scenario, List<String> sources, String environment) throws Exception {
        Path disk = Files.createDirectory(temp.resolve("disk"));
        String mount =
                sources.stream().map(source -> "mount " + source + " " + disk).collect(Collectors.joining(" && "));
        assumeTrue(succeeds("unshare -m sh -c '" + mount + "'"), "this user or kernel cannot " + mount);
        String shell = "cd " + temp + "; exec unshare -m sh -c '" + mount + " && exec env " + environment
                + " \"$@\"' sh \"$@\"";
        assertThat(ChildProcess.run(shell, Child.class, Long.MAX_VALUE, disk, scenario)
                        .otherLines())
                .contains("done");
    }

    @ParameterizedTest
    @ValueSource(strings = {"ext4", "xfs", "btrfs"})
    @Tag("long")
    void deletingRecoversFromAFullDisk(String type) throws Exception {
        run(Scenario.DELETE_FROM_FULL_DISK, image(type), "");
    }

    @Test
    void fullDiskIsRecognizedUnderAGermanLocale() throws Exception {
        String german = "LOCPATH=" + temp + " LC_ALL=" + GERMAN;
        assumeTrue(
                succeeds("localedef -i de_DE -f UTF-8 " + temp.resolve(GERMAN) + " && " + german
                        + " cat / 2>&1 | grep -q Verzeichnis"),
                "no German messages");
        run(Scenario.DELETE_FROM_FULL_DISK, "-t tmpfs -o size=80m tmpfs", german);
    }

    @Test
    void lackOfInodesCountsAsAFullDisk() throws Exception {
        run(Scenario.NO_INODES, "-t tmpfs -o size=80m,nr_inodes=4 tmpfs", "");
    }

    /** XFS cuts LMDB's write short, but finds space for the next write by releasing preallocated blocks. */
    @Test
    void partialWriteOnXfsIsNoDiskFailure() throws Exception {
        run(Scenario.PREALLOCATED_SPACE, "-o allocsize=64m " + image("xfs"), "");
    }

    @Test
    void compactionAndQuarantineDisableCopyOnWriteForAnExistingState() throws Exception {
        run(Scenario.EXISTING_STATE, image("btrfs"), "");
    }

    /** An automounted disk lies over a mount of the type autofs, which comes first in the mount table. */
    @Test
    void btrfsIsRecognizedIfItIsMountedOverADifferentFileSystem() throws Exception {
        run(Scenario.EXISTING_STATE, List.of("-t tmpfs tmpfs", image("btrfs")), "");
    }

    /** Runs a scenario and prints "done". */
    static final class Child extends FullDiskFixture {
        private static final int VALUE_BYTES = 20_000;

        private Child(Path disk) {
            this.disk = disk;
        }

        public static void main(String[] args) {
            Child child = new Child(Path.of(args[0]));
            try {
                switch (Scenario.valueOf(args[1])) {
                    case DELETE_FROM_FULL_DISK -> child.deleteFromFullDisk();
                    case PREALLOCATED_SPACE -> child.usePreallocatedSpace();
                    case EXISTING_STATE -> child.convertExistingState();
                    case NO_INODES -> assertThatThrownBy(child::restart).hasMessageContaining("its disk is full");
                }
                ChildProcess.reports().println("done");
            } catch (Exception | AssertionError e) {
                ChildProcess.reports().println(e);
            }
        }

        private void leaveFree(long bytes) throws Exception {
            assertThat(succeeds("fallocate -l " + (disk.toFile().getUsableSpace() - bytes) + " " + disk + "/filler"))
                    .isTrue();
        }

        private void deleteFromFullDisk() throws Exception {
            leaveFree(64 << 20);
            restart();
            addUntilTheStoreHalts(VALUE_BYTES);
            restart();
            add(VALUE_BYTES);
            deleteAndRefill(VALUE_BYTES);
        }

        private void usePreallocatedSpace() throws Exception {
            // One of LMDB's writes crosses the end of these blocks.
            Path data = disk.resolve("state/data.mdb");
            Files.createDirectory(disk.resolve("state"));
            Files.createFile(data);
            assertThat(succeeds("fallocate --keep-size -l 2500k " + data)).isTrue();
            restart();
            try (OutputStream other = Files.newOutputStream(disk.resolve("other"))) {
                other.write(new byte[1 << 20]);
                leaveFree(64 << 10);
                for (int i = 0; i < 8; i++) {
                    add(VALUE_BYTES);
                }
            }
        }

        private boolean isNoCow(String file) throws Exception {
            return succeeds("lsattr " + disk.resolve("state").resolve(file) + " | grep -q '^[^ ]*C'");
        }

        /** Makes the state look as if an earlier release had created it. */
        private void enableCopyOnWrite() throws Exception {
            store.close();
            assertThat(succeeds("chattr -C " + disk.resolve("state"))).isTrue();
            rewrite(disk.resolve("state/data.mdb"));
            rewrite(disk.resolve("state/lock.mdb"));
            assertThat(isNoCow("data.mdb") || isNoCow("lock.mdb")).isFalse();
        }

        private void rewrite(Path file) throws IOException {
            Files.move(
                    Files.write(disk.resolve("copy"), Files.readAllBytes(file)), file, StandardCopyOption.ATOMIC_MOVE);
        }

        private void convertExistingState() throws Exception {
            restart();
            add(VALUE_BYTES);
            enableCopyOnWrite();
            assertThat(LmdbStateStore.copyOnWriteFileSystem(disk)).contains("btrfs");
            restart();
            assertThat(isNoCow("lock.mdb")).as("the lock file after a start").isTrue();

            enableCopyOnWrite();
            assertThat(StateCompaction.run(disk).entries()).isEqualTo(keys);
            assertThat(isNoCow("data.mdb") && isNoCow("lock.mdb"))
                    .as("after a compaction")
                    .isTrue();

            enableCopyOnWrite();
            LmdbStateStore.quarantine(disk);
            restart();
            assertThat(isNoCow("data.mdb") && isNoCow("lock.mdb"))
                    .as("after a quarantine")
                    .isTrue();
        }
    }
}
