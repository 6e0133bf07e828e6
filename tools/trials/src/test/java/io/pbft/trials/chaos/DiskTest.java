package io.pbft.trials.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.benchmarks.Programs;
import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskTest {
    private static final long BYTES = 128 << 20;

    @TempDir
    Path temp;

    private Disk disk;

    @BeforeEach
    void mount() throws IOException {
        assumeTrue(Files.isWritable(Path.of("/dev/loop-control"))
                && System.getProperty("user.name").equals("root"));
        disk = Disk.mount(temp.resolve("disk"), BYTES);
    }

    @AfterEach
    void unmount() throws IOException {
        if (disk != null) {
            disk.unmount();
        }
    }

    @Test
    void powerCutLosesOnlyUnsyncedWrites() throws IOException {
        Path file = disk.root().resolve("file");
        for (byte round = 1; round <= 2; round++) {
            DurableFiles.replace(file, new byte[] {round});
            Files.write(file, new byte[] {0}, StandardOpenOption.WRITE);
            Path unsynced = Files.writeString(disk.root().resolve("unsynced"), "lost");
            disk.shutDown();
            disk.remount();
            assertThat(file).hasBinaryContent(new byte[] {round});
            assertThat(unsynced.toFile().length()).isZero();
            Files.deleteIfExists(unsynced);
        }
    }

    /** The other file system belongs to this test too, so that a broken check cannot harm the machine. */
    @Test
    void shutdownRefusesADifferentFileSystemAtTheMountPoint() throws IOException {
        Disk other = Disk.mount(temp.resolve("other"), BYTES);
        try {
            Programs.run("mount", "--bind", other.root(), disk.root());
            try {
                assertThatThrownBy(disk::shutDown).hasMessageContaining("Refusing to shut down");
                DurableFiles.create(other.root().resolve("file"), new byte[1]);
            } finally {
                Programs.run("umount", disk.root());
            }
        } finally {
            other.unmount();
        }
    }
}
