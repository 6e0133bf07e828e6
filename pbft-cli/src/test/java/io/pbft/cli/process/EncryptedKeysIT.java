package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.PbftProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a cluster whose keys are all encrypted, in separate processes. */
class EncryptedKeysIT {
    @Test
    void upPassesThePassphraseToItsReplicasAndWritesNoPlainKey(@TempDir Path temp) throws Exception {
        Path file = Files.writeString(temp.resolve("passphrase"), "correct horse\r\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        Path dir = temp.resolve("cluster");
        int port = ClusterFixture.reserveFourPorts();
        try (PbftProcess up = PbftProcess.start("up", "--dir", dir, "--base-port", port, "--passphrase-file", file)) {
            up.awaitErr(line -> line.startsWith("4 replicas are up"));
            try (PbftProcess put =
                    PbftProcess.startAfter("export PBFT_PASSPHRASE_FILE=" + file, "put", "--dir", dir, "a", 1)) {
                assertThat(put.result().exit()).as(put.err()).isZero();
            }
            assertThat(up.handle()
                            .children()
                            .map(child -> child.info().commandLine().orElseThrow()))
                    .hasSize(4)
                    .noneMatch(command -> command.contains("horse"));
            assertThat(up.err()).doesNotContain("horse");
        }
        try (Stream<Path> files = Files.walk(dir)) {
            assertThat(files.filter(path -> path.toString().endsWith(".pem")))
                    .hasSizeGreaterThan(5)
                    .allSatisfy(key -> assertThat(key).content().contains("BEGIN ENCRYPTED PRIVATE KEY"));
        }
    }
}
