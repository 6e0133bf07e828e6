package io.pbft.benchmarks.programs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProgramInstallerTest {
    @TempDir
    Path directory;

    @Test
    void cacheInstallsEachIdentityOnce() throws Exception {
        AtomicInteger installations = new AtomicInteger();
        InstallationCache.Installer installer = (target, scratch) -> {
            Files.createDirectory(target);
            installations.incrementAndGet();
        };

        Path first = new InstallationCache(directory).getOrInstall("tool", "tool 1", installer);

        assertThat(new InstallationCache(directory).getOrInstall("tool", "tool 1", installer))
                .isEqualTo(first);
        assertThat(new InstallationCache(directory).getOrInstall("tool", "tool 2", installer))
                .isNotEqualTo(first);
        assertThat(installations).hasValue(2);
    }

    @Test
    void cacheDiscardsAnIncompleteInstallation() throws Exception {
        InstallationCache cache = new InstallationCache(directory);
        assertThatThrownBy(() -> cache.getOrInstall("tool", "tool 1", (target, scratch) -> {
                    Files.createDirectories(target.resolve("half"));
                    throw new IOException("connection lost");
                }))
                .hasMessage("connection lost");

        Path installed = cache.getOrInstall("tool", "tool 1", (target, scratch) -> Files.createDirectory(target));

        assertThat(installed).isEmptyDirectory();
    }

    @Test
    void missingToolIsReportedWithItsRemedy() {
        assertThatThrownBy(() -> new PackageTool("no-such-tool", "Install it.").run(directory, List.of()))
                .hasMessage("Cannot start no-such-tool. Install it.");
    }

    @Test
    void mirrorIsTheMainArchive() {
        String others = "http://vendor.example/apt/ stable\nhttp://mirror.example/debian-security/ trixie-security\n";

        assertThat(AptRequest.mirror(others + "http://mirror.example/main/ trixie-updates\n"))
                .contains("http://mirror.example/main/");
        assertThat(AptRequest.mirror(others + "http://mirror.example/debian/ sid\n"))
                .contains("http://mirror.example/debian/");
        assertThat(AptRequest.mirror(others)).isEmpty();
    }
}
