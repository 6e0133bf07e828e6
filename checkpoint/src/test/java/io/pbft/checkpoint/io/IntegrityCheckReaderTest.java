package io.pbft.checkpoint.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that media errors are reported as corruption and that unsupported direct I/O is not. */
class IntegrityCheckReaderTest {
    /** Not a multiple of any block. */
    private static final int BYTES = 300_100;

    @TempDir
    private Path folder;

    private Path path;
    private final byte[] content = new byte[BYTES];

    @BeforeEach
    void write() throws IOException {
        path = folder.resolve("file");
        new Random(1).nextBytes(content);
        Files.write(path, content);
    }

    /** A fake disk that enforces the alignment rules of direct I/O for its block size. */
    private final class Disk implements IntegrityCheckReader.DirectReads {
        private final int blockBytes;
        private final int damagedFrom;
        private final int damagedTo;
        private int reads;

        Disk(int blockBytes, int damagedFrom, int damagedTo) {
            this.blockBytes = blockBytes;
            this.damagedFrom = damagedFrom;
            this.damagedTo = damagedTo;
        }

        @Override
        public int read(ByteBuffer to, long at) throws IOException {
            if (at % blockBytes != 0 || to.remaining() % blockBytes != 0 || to.alignmentOffset(0, blockBytes) != 0) {
                throw new IOException("Invalid argument");
            }
            if (at < damagedTo && at + to.remaining() > damagedFrom) {
                throw new IOException("Input/output error");
            }
            reads++;
            int from = (int) Math.min(at, BYTES);
            int bytes = Math.min(to.remaining(), BYTES - from);
            to.put(content, from, bytes);
            return bytes == 0 ? -1 : bytes;
        }

        @Override
        public void close() {
            // Nothing is open.
        }
    }

    private IntegrityCheckReader open(Disk disk) throws IOException {
        return new IntegrityCheckReader(path, UninterruptibleFile.open(path, StandardOpenOption.READ), disk);
    }

    private void assertReads(IntegrityCheckReader file, int from, int bytes) throws IOException {
        ByteBuffer read = ByteBuffer.allocate(bytes);
        file.read(from, read);
        assertThat(Arrays.copyOf(read.array(), read.position()))
                .isEqualTo(Arrays.copyOfRange(content, from, Math.min(from + bytes, BYTES)));
    }

    private void assertReadsAll(IntegrityCheckReader file) throws IOException {
        assertReads(file, 0, 152);
        assertReads(file, 4096, 4096);
        assertReads(file, 70_001, 100_000);
        assertReads(file, BYTES - 10, 4096);
        assertThat(file.size()).isEqualTo(BYTES);
    }

    @Test
    void cachedAndUncachedReadsReturnTheContent() throws IOException {
        try (IntegrityCheckReader file = IntegrityCheckReader.openUncached(path)) {
            assertReadsAll(file);
        }
        try (IntegrityCheckReader file = IntegrityCheckReader.openCached(path)) {
            assertReadsAll(file);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {512, 4096, 16_384, 65_536})
    void blockSizeIsDetected(int blockBytes) throws IOException {
        Disk disk = new Disk(blockBytes, 0, 0);
        try (IntegrityCheckReader file = open(disk)) {
            assertReadsAll(file);
        }
        assertThat(disk.reads).isGreaterThanOrEqualTo(4);
    }

    @Test
    void unsupportedBlockSizeFallsBackToCachedReads() throws IOException {
        Disk disk = new Disk(1 << 22, 0, 0);
        try (IntegrityCheckReader file = open(disk)) {
            assertReadsAll(file);
        }
        assertThat(disk.reads).isZero();
    }

    @ParameterizedTest
    @ValueSource(ints = {4096, 65_536})
    void unreadableBlockIsReportedAsCorruption(int blockBytes) throws IOException {
        try (IntegrityCheckReader file = open(new Disk(blockBytes, 66_000, 67_000))) {
            assertReads(file, 0, 152);
            assertThatThrownBy(() -> file.read(66_500, ByteBuffer.allocate(16)))
                    .isInstanceOf(IntegrityCheckReader.UnreadableException.class)
                    .hasMessageContaining("Input/output error");
            assertReads(file, 200_000, 4096);
        }
    }
}
