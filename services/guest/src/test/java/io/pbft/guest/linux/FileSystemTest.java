package io.pbft.guest.linux;

import static io.pbft.guest.linux.TestProcess.BUFFER;
import static io.pbft.guest.linux.TestProcess.CREATE;
import static io.pbft.guest.linux.TestProcess.CWD;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.guest.linux.TestProcess.Call;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FileSystemTest {
    private final TestProcess process = new TestProcess(Map.of("/etc/app.conf", "original", "/data/seed", "seed"));

    @Test
    void writeCopiesAnImageFile() {
        long fd = process.call(Call.OPEN, CWD, "/etc/app.conf", 0x401);
        process.call(Call.WRITE, fd, " changed", 8);
        process.snapshotAndRestore();
        assertThat(process.readFile("/etc/app.conf")).isEqualTo("original changed");
    }

    @Test
    void restartWithAnotherImageKeepsWritableFilesAndDeletions() {
        process.writeFile("/data/dump", "saved");
        process.call(Call.UNLINK, CWD, "/etc/app.conf", 0);
        process.image = TestProcess.image(Map.of("/etc/app.conf", "newer"));
        process.restart();
        process.snapshotAndRestore();
        assertThat(process.readFile("/data/dump")).isEqualTo("saved");
        assertThat(process.readFile("/data/seed")).isNull();
        assertThat(process.readFile("/etc/app.conf")).isNull();
    }

    @Test
    void failedRestartKeepsDeletions() {
        process.call(Call.UNLINK, CWD, "/etc/app.conf", 0);
        Image right = process.image;
        process.image = TestGuests.image(Map.of());
        process.restart();
        assertThat(process.guest.exitStatus()).isNotNull();
        process.snapshotAndRestore();
        process.image = right;
        process.restart();
        assertThat(process.readFile("/etc/app.conf")).isNull();
    }

    @Test
    void directoryListsBothLayersInOrder() {
        process.call(Call.MKDIR, CWD, "/data/a", 0755);
        for (String name : List.of("a/inner", "a.b", "z", "seed")) {
            process.writeFile("/data/" + name, "x");
        }
        long fd = process.call(Call.OPEN, CWD, "/data", 0);
        List<String> names = new ArrayList<>();
        for (long length; (length = process.call(Call.GETDENTS, fd, BUFFER, 30)) > 0; process.snapshotAndRestore()) {
            names.add(process.buffer(length).substring(19).replace("\0", ""));
        }
        assertThat(names).containsExactly(".", "..", "a", "a.b", "seed", "z");
    }

    @Test
    void costOfOneListingCallIsLinearInTheSizeOfTheDirectory() {
        // Each search for a name in the writable layer must skip the files in all subdirectories.
        int count = 300;
        Map<String, String> files = new TreeMap<>();
        for (int i = 0; i < count; i++) {
            files.put("/d/" + i + "/file", "");
        }
        TestProcess large = new TestProcess(files);
        files.keySet().forEach(path -> large.writeFile(path, "x"));
        long fd = large.call(Call.OPEN, CWD, "/d", 0);
        long length;
        long total = 0;
        do {
            long before = large.guest.kernel.cpuNanos;
            length = large.call(Call.GETDENTS, fd, BUFFER, 1 << 20);
            assertThat(large.guest.kernel.cpuNanos - before).isLessThan(1_000L * count);
            total += length;
        } while (length > 0);
        assertThat(total).isEqualTo(24L * (count + 2));
    }

    @Test
    void renameMovesWritableDirectoriesOnly() {
        process.call(Call.MKDIR, CWD, "/old", 0755);
        process.writeFile("/old/file", "content");
        assertThat(process.call(Call.RENAME, CWD, "/old", CWD, "/data")).isEqualTo(-Errno.ENOTEMPTY);
        assertThat(process.call(Call.RENAME, CWD, "/old", CWD, "/new")).isZero();
        assertThat(process.call(Call.RENAME, CWD, "/data", CWD, "/old")).isEqualTo(-Errno.EXDEV);
        assertThat(process.readFile("/new/file")).isEqualTo("content");
        assertThat(process.readFile("/old/file")).isNull();
    }

    @Test
    void pathsStayInsideTheImage() {
        process.call(Call.SYMLINK, "../../../../etc", CWD, "/data/up");
        process.call(Call.SYMLINK, "loop", CWD, "/loop");
        assertThat(process.readFile("/../data/up/app.conf")).isEqualTo("original");
        assertThat(process.call(Call.OPEN, CWD, "/../proc/self/maps", 0)).isEqualTo(-Errno.ENOENT);
        assertThat(process.call(Call.OPEN, CWD, "/loop", 0)).isEqualTo(-Errno.ELOOP);
    }

    @Test
    void truncatedDataDoesNotReappear() {
        process.writeFile("/file", "x".repeat(6000));
        process.snapshotAndRestore();
        process.call(Call.TRUNCATE, "/file", 2);
        process.call(Call.TRUNCATE, "/file", 6000);
        assertThat(process.readFile("/file")).isEqualTo("xx" + "\0".repeat(5998));
        process.snapshotAndRestore();
        assertThat(process.readFile("/file")).isEqualTo("xx" + "\0".repeat(5998));
    }

    @Test
    void unlinkedFileLivesUntilItIsClosed() {
        process.writeFile("/file", "content");
        long fd = process.call(Call.OPEN, CWD, "/file", 0);
        process.call(Call.UNLINK, CWD, "/file", 0);
        process.snapshotAndRestore();
        assertThat(process.buffer(process.call(Call.READ, fd, BUFFER, 100))).isEqualTo("content");
        process.call(Call.CLOSE, fd);
        process.guest.snapshot();
        assertThat(process.store.entries.keySet()).noneMatch(key -> key[0] == 'f');
    }

    @Test
    void fileContentIsLimited() {
        long fd = process.call(Call.OPEN, CWD, "/file", CREATE, 0644);
        assertThat(process.call(Call.PWRITE, fd, BUFFER, 1, Long.MAX_VALUE)).isEqualTo(-Errno.ENOSPC);
        for (int i = 0; i < 8; i++) {
            assertThat(process.call(Call.WRITE, fd, BUFFER, 1 << 20)).isEqualTo(1 << 20);
        }
        assertThat(process.guest.dirtyBytes()).isGreaterThanOrEqualTo(8 << 20);
        assertThat(process.call(Call.WRITE, fd, BUFFER, 1)).isEqualTo(-Errno.ENOSPC);
        process.call(Call.FTRUNCATE, fd, 0);
        assertThat(process.call(Call.PWRITE, fd, BUFFER, 1, 0)).isEqualTo(1);
    }

    @Test
    void namesAreLimited() {
        String target = "t".repeat(4000);
        assertThat(IntStream.range(0, 1100).mapToLong(i -> process.call(Call.SYMLINK, target, CWD, "/link" + i)))
                .startsWith(0L)
                .endsWith((long) -Errno.ENOSPC);
    }

    @Test
    void deletionsOfImageFilesCountAsNamesWhileTheImageHasTheFiles() {
        String directory = ("/" + "d".repeat(250)).repeat(15) + "/";
        Map<String, String> files = new TreeMap<>();
        IntStream.range(0, 300).forEach(i -> files.put(directory + i, ""));
        TestProcess large = new TestProcess(files);
        assertThat(files.keySet().stream().map(path -> large.call(Call.UNLINK, CWD, path, 0)))
                .startsWith(0L)
                .endsWith((long) -Errno.ENOSPC);
        large.image = TestProcess.image(Map.of());
        large.restart();
        assertThat(large.call(Call.SYMLINK, "t".repeat(4000), CWD, "/link")).isZero();
    }

    @Test
    void startFailsIfTheImageLacksTooManyDirectoriesOfWritableFiles() {
        String directory = ("/" + "d".repeat(250)).repeat(12);
        Map<String, String> files = new TreeMap<>();
        IntStream.range(0, 100).forEach(i -> files.put("/" + i + directory + "/file", ""));
        TestProcess large = new TestProcess(files);
        files.keySet().forEach(path -> large.writeFile(path, "saved"));
        large.image = TestProcess.image(Map.of());
        large.restart();
        assertThat(large.guest.exitStatus()).asString().contains("lacks too many");
        large.image = TestProcess.image(files);
        large.restart();
        assertThat(large.guest.exitStatus()).isNull();
        assertThat(files.keySet()).allMatch(path -> "saved".equals(large.readFile(path)));
        // The failed start has not used up the names.
        assertThat(large.call(Call.SYMLINK, "t".repeat(4000), CWD, "/link")).isZero();
    }

    @Test
    void logKeepsItsTail() {
        process.call(Call.WRITE, 1, BUFFER, 1 << 20);
        process.call(Call.WRITE, 2, "end", 3);
        assertThat(new String(process.guest.log(), ISO_8859_1))
                .hasSize(64 << 10)
                .endsWith("end");
    }
}
