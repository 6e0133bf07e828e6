package io.pbft.checkpoint.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileIdentityTest {
    @Test
    void identityMatchesTheStatCommand(@TempDir Path temp) throws IOException {
        assumeTrue(Set.of("ext4", "xfs").contains(Files.getFileStore(temp).type()));
        Path file = Files.createFile(temp.resolve("file"));
        Process stat = new ProcessBuilder("stat", "--format=%i %.9W", file.toString()).start();
        String[] values = new String(stat.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
                .replaceAll("[.,\\n]", "")
                .split(" ", -1);

        assertThat(FileIdentity.of(file))
                .contains(new FileIdentity(Long.parseLong(values[0]), Long.parseLong(values[1])));
    }

    @Test
    void missingFilesAndOtherFileSystemsHaveNoIdentity(@TempDir Path temp) {
        assertThat(FileIdentity.of(temp.resolve("missing"))).isEmpty();
        assertThat(FileIdentity.of(Path.of("/proc/version"))).isEmpty();
    }

    @Test
    void onlyAvailableValuesAreCompared() {
        FileIdentity original = new FileIdentity(12, 500);

        assertThat(original.contradicts(new FileIdentity(12, 501))).isTrue();
        assertThat(original.contradicts(new FileIdentity(13, 0))).isTrue();
        assertThat(original.contradicts(new FileIdentity(12, 0))).isFalse();
        assertThat(new FileIdentity(12, 0).contradicts(original)).isFalse();
    }
}
