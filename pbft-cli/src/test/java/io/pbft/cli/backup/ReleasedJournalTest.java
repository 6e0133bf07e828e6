package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Backs up replicas of earlier releases that were killed between two checkpoints. */
@Tag("slow")
class ReleasedJournalTest {
    @ParameterizedTest
    @MethodSource("io.pbft.cli.released.ReleasedArchive#releases")
    void backupHasTheLastWrite(String release, @TempDir Path temp) throws IOException {
        int version = ReleasedArchive.releases().indexOf(release) + 1;
        // The cluster in version-5.zip was killed at a checkpoint, so its journal adds nothing.
        ReleasedArchive.unpack(version == 5 ? "/journal-0.5.0.zip" : "/version-" + version + ".zip", temp);
        Path replica;
        try (Stream<Path> files = Files.walk(temp)) {
            replica =
                    files.filter(file -> file.endsWith("replica-0")).findFirst().orElseThrow();
        }
        Files.deleteIfExists(new ReplicaFolder(replica).admin());
        Path dir = replica.getParent();
        Path backup = temp.resolve("last.backup");

        assertThat(ClusterFixture.run("backup", "--accept-risks", "--dir", dir, "--id", 0, backup))
                .contains("Its journal adds");
        JournalOptions options = new JournalOptions();
        options.services = Stream.of(temp.resolve("jars"), replica.resolve("kept-jars"))
                .filter(Files::exists)
                .toList();
        options.lastSeq = Optional.of(0L);
        StringBuilder limited = new StringBuilder();
        assertThat(BackupEntries.read(dir, backup, options, limited))
                .anyMatch(warning -> warning.contains("is left out"));

        // Before release 0.3.0, the data directory does not show whether the replica was embedded.
        options.lastSeq = version < 3 ? Optional.of(Long.MAX_VALUE) : Optional.empty();
        StringBuilder whole = new StringBuilder();
        BackupEntries.read(dir, backup, options, whole);
        if (version == 10) {
            // The last writes of this cluster delete two rows.
            assertThat(limited).contains("iota-301", "doc-era-1");
            assertThat(whole).contains("iota-300").doesNotContain("iota-301", "doc-era-1");
        } else {
            assertThat(limited)
                    .containsAnyOf(
                            version < 7
                                    ? new String[] {"greeting", "epsilon"}
                                    : new String[] {version == 7 ? "zeta" : "during-build"})
                    .doesNotContain("last-before-kill");
            assertThat(whole).contains("last-before-kill");
        }
    }
}
