package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.support.CliException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a stalled destination does not hold up the reading of a growing state file. */
@Timeout(60)
class SpoolingOutputTest {
    @TempDir
    private Path folder;

    private Path state;
    private final byte[] backup = new byte[10_000];
    private final CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    private final ByteArrayOutputStream destination = new ByteArrayOutputStream() {
        @Override
        public synchronized void write(byte[] bytes, int offset, int length) {
            resumed.join();
            super.write(bytes, offset, length);
        }
    };

    @BeforeEach
    void createState() throws IOException {
        state = Files.write(folder.resolve("data.mdb"), new byte[800]);
        new Random(1).nextBytes(backup);
    }

    @AfterEach
    void resume() {
        resumed.complete(true);
    }

    private void writeBackup(OutputStream out) throws IOException {
        for (int at = 0; at < backup.length; at += 1_000) {
            out.write(backup, at, 1_000);
        }
    }

    @Test
    void stalledDestinationLaterReceivesTheWholeBackup() throws IOException {
        try (SpoolingOutput out = new SpoolingOutput(destination, state, 0)) {
            Files.write(state, new byte[901]);
            writeBackup(out);
            resume();
            out.finish();
        }
        assertThat(destination.toByteArray()).isEqualTo(backup);
        assertThat(folder.toFile().list()).containsExactly("data.mdb");
    }

    @Test
    void needsNoDiskSpaceWhileTheStateFileGrowsLittle() throws IOException {
        try (SpoolingOutput out = new SpoolingOutput(destination, state, Long.MAX_VALUE)) {
            Files.write(state, new byte[900]);
            resume();
            writeBackup(out);
            out.finish();
        }
        assertThat(destination.toByteArray()).isEqualTo(backup);
    }

    @Test
    void failsInsteadOfFillingTheDisk() throws IOException {
        try (SpoolingOutput out = new SpoolingOutput(destination, state, Long.MAX_VALUE)) {
            Files.write(state, new byte[901]);
            assertThatThrownBy(() -> writeBackup(out))
                    .isInstanceOf(CliException.class)
                    .hasMessageContaining("its disk is nearly full");
        }
    }

    @Test
    void reportsTheErrorOfTheDestination() throws IOException {
        OutputStream closed = OutputStream.nullOutputStream();
        closed.close();
        try (SpoolingOutput out = new SpoolingOutput(closed, state)) {
            out.write(backup);
            assertThatThrownBy(out::finish).isInstanceOf(IOException.class).hasMessage("Stream closed");
        }
    }
}
