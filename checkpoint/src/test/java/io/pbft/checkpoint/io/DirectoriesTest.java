package io.pbft.checkpoint.io;

import static org.assertj.core.api.Assertions.assertThatIOException;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

class DirectoriesTest {
    /** Like some network file systems, procfs fails the fsync of a directory with EINVAL. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void fileSystemWithoutDirectorySyncIsRefused() {
        assertThatIOException().isThrownBy(() -> Directories.fsync(Path.of("/proc/self")));
    }
}
