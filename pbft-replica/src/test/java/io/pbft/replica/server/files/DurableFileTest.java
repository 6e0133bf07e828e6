package io.pbft.replica.server.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DurableFileTest {
    @TempDir
    Path folder;

    @AfterEach
    void clearInterruptFlag() {
        Thread.interrupted();
    }

    @Test
    void interruptedThreadCompletesTheWriteAndStaysInterrupted() throws IOException {
        Path file = folder.resolve("below/mark");
        Thread.currentThread().interrupt();
        DurableFile.createMarker(file);
        assertThat(Thread.currentThread().isInterrupted()).isTrue();
        DurableFile.write(file, new byte[] {1, 2, 3});
        assertThat(Thread.interrupted()).isTrue();
        assertThat(Files.readAllBytes(file)).containsExactly(1, 2, 3);
        Thread.currentThread().interrupt();
        DurableFile.delete(file);
        assertThat(Thread.interrupted()).isTrue();
        assertThat(file).doesNotExist();
    }
}
