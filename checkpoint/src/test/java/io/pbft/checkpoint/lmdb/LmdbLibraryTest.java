package io.pbft.checkpoint.lmdb;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.durable.StateChild;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the cleanup of the extracted native library. */
class LmdbLibraryTest {
    @TempDir
    private Path folder;

    @Test
    @Timeout(120)
    void aKilledProcessLeavesNoNativeCodeBehind() throws IOException, InterruptedException {
        Path temporary = Files.createDirectory(folder.resolve("tmp"));
        String shell = "export JAVA_TOOL_OPTIONS='-Djava.io.tmpdir=" + temporary + "'";
        ChildProcess.Output said = ChildProcess.run(shell, StateChild.class, 1, folder.resolve("state"));
        assertThat(said.last()).isPositive();
        assertThat(temporary).isEmptyDirectory();
    }
}
