package io.pbft.checkpoint.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class DirectoriesTest {
    @Test
    void deleteRemovesLinksButNotTheirTargets(@TempDir Path temp) throws IOException {
        Path outside = Files.createDirectory(temp.resolve("outside"));
        Path kept = Files.createFile(outside.resolve("kept"));
        Files.createSymbolicLink(
                Files.createDirectories(temp.resolve("tree/inner")).resolve("link"), outside);
        Files.createSymbolicLink(temp.resolve("link"), outside);
        Files.createSymbolicLink(temp.resolve("dangling"), temp.resolve("absent"));

        for (String name : List.of("tree", "link", "dangling", "absent")) {
            Directories.delete(temp.resolve(name));
        }

        assertThat(temp.toFile().list()).containsExactly("outside");
        assertThat(kept).exists();
    }

    /** Like some network file systems, procfs fails the fsync of a directory with EINVAL. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void fileSystemWithoutDirectorySyncIsRefused() {
        assertThatIOException().isThrownBy(() -> Directories.fsync(Path.of("/proc/self")));
    }
}
