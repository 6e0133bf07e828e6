package io.pbft.crypto.io;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class DurableFilesTest {
    private static final byte[] NEW = "new".getBytes(UTF_8);

    @TempDir
    Path directory;

    private List<Path> files() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.toList();
        }
    }

    private Path old(String name) throws IOException {
        return Files.writeString(directory.resolve(name), "old");
    }

    @Test
    void failedContentLeavesTheOldFileAndNoTemporaryFile() throws IOException {
        Path file = old("file");
        assertThatThrownBy(() -> DurableFiles.replace(file, out -> {
                    out.write(new byte[100_000]);
                    throw new IllegalStateException("source failed");
                }))
                .hasMessage("source failed");
        assertThat(file).hasContent("old");
        assertThat(files()).containsExactly(file);
    }

    @Test
    void overlappingWritersDoNotMixTheirContent() throws IOException {
        Path file = old("file");
        DurableFiles.replace(file, out -> {
            out.write("first ".getBytes(UTF_8));
            out.flush();
            DurableFiles.replace(file, NEW);
            assertThat(file).hasContent("new");
            out.write("writer".getBytes(UTF_8));
        });
        assertThat(file).hasContent("first writer");
        assertThat(files()).containsExactly(file);
    }

    @Test
    void createKeepsAFileThatAppearsDuringTheWrite() throws IOException {
        Path file = directory.resolve("file");
        assertThatThrownBy(() -> DurableFiles.create(file, out -> old("file")))
                .isInstanceOf(FileAlreadyExistsException.class);
        assertThat(file).hasContent("old");
        assertThat(files()).containsExactly(file);
    }

    @Test
    void secretIsPrivateBeforeItsFirstByte() throws IOException {
        Path file = directory.resolve("key");
        DurableFiles.create(file, out -> assertPrivate(files().get(0)), DurableFiles.OWNER_ONLY);
        assertPrivate(file);
    }

    private static void assertPrivate(Path file) throws IOException {
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
    }

    @Test
    void onlyOverwriteFollowsASymbolicLink() throws IOException {
        Path target = old("target");
        Path link = Files.createSymbolicLink(directory.resolve("link"), target);
        DurableFiles.overwrite(link, NEW);
        DurableFiles.replace(link, new byte[0]);
        assertThat(target).hasContent("new");
        assertThat(link).isEmptyFile();
    }

    /** {@code ClusterConfig.write} and {@code KeyFiles.writePublic} accept a path of any file system. */
    @Test
    void overwriteAcceptsAnEntryOfAZipFile() throws IOException {
        try (FileSystem zip = FileSystems.newFileSystem(directory.resolve("files.zip"), Map.of("create", "true"))) {
            DurableFiles.overwrite(zip.getPath("file"), NEW);
            assertThat(Files.readString(zip.getPath("file"))).isEqualTo("new");
        }
    }

    /** Like some network file systems, procfs fails the fsync of a directory with EINVAL. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void fileSystemWithoutDirectorySyncIsAccepted() throws IOException {
        DurableFiles.syncDirectory(Path.of("/proc/self"));
        assertThatThrownBy(() -> DurableFiles.syncDirectory(directory.resolve("missing")))
                .isInstanceOf(NoSuchFileException.class);
    }

    @Test
    void onlyAbandonedTemporaryFilesAreDeleted() throws IOException {
        Files.setLastModifiedTime(old("file." + UUID.randomUUID() + ".new"), FileTime.fromMillis(0));
        Files.setLastModifiedTime(old("monday." + UUID.randomUUID() + ".new"), FileTime.fromMillis(0));
        Path foreign = Files.setLastModifiedTime(old("file.mine.new"), FileTime.fromMillis(0));
        DurableFiles.replace(directory.resolve("file"), NEW);
        assertThat(files()).containsExactlyInAnyOrder(directory.resolve("file"), foreign);
    }

    @Test
    void interruptedThreadPublishesADirectoryTree() throws IOException {
        Thread.currentThread().interrupt();
        try {
            Path nested = DurableFiles.createDirectories(directory.resolve("work/tree/nested"));
            DurableFiles.create(nested.resolve("file"), NEW);
            DurableFiles.publish(directory.resolve("work/tree"), directory.resolve("tree"));
        } finally {
            assertThat(Thread.interrupted()).isTrue();
        }
        assertThat(directory.resolve("tree/nested/file")).hasContent("new");
        assertThat(directory.resolve("work")).isEmptyDirectory();
    }
}
