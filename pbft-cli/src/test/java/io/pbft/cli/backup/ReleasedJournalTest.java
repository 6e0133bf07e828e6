package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.cli.support.InputFile;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.cluster.KnownEras;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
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
        assertThat(read(dir, backup, options, limited)).anyMatch(warning -> warning.contains("is left out"));
        assertThat(limited)
                .containsAnyOf(
                        version < 7
                                ? new String[] {"greeting", "epsilon"}
                                : new String[] {version == 7 ? "zeta" : "during-build"})
                .doesNotContain("last-before-kill");

        // Before release 0.3.0, the data directory does not show whether the replica was embedded.
        options.lastSeq = version < 3 ? Optional.of(Long.MAX_VALUE) : Optional.empty();
        StringBuilder whole = new StringBuilder();
        read(dir, backup, options, whole);
        assertThat(whole).contains("last-before-kill");
    }

    /** Appends the entries of all services, as a restore receives them, and returns the warnings. */
    private static List<String> read(Path dir, Path backup, JournalOptions options, StringBuilder entries)
            throws IOException {
        ClusterDirectory cluster = new ClusterDirectory(dir);
        KnownEras known = KnownEras.loadBeside(cluster.configFile(), cluster.readNewestConfig());
        try (InputStream in = new InputFile(backup).open()) {
            return new BackupCheck.Reader(Optional.of(known), options, dir, new PrintWriter(Writer.nullWriter()))
                    .read(in, "read", entry -> {
                        if (!entry.system()) {
                            entries.append(entry.key().toUtf8())
                                    .append(entry.value().toUtf8());
                        }
                    })
                    .warnings();
        }
    }
}
