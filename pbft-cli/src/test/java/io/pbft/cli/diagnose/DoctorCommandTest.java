package io.pbft.cli.diagnose;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.cli.CommandRun;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code pbft doctor} on a machine with a stopped replica and no client key. */
class DoctorCommandTest {
    @TempDir
    private Path folder;

    private Path dir;

    @BeforeEach
    void copyOneReplica() throws IOException {
        Path made = folder.resolve("made");
        dir = folder.resolve("host");
        assertThat(CommandRun.of("init", "--dir", made).exit()).isZero();
        copy(made, "cluster.json");
        copy(made, "replica-1");
        copy(made, "replica-1/key.pem");
        copy(made, "replica-1/never-started");
    }

    private void copy(Path from, String name) throws IOException {
        Files.createDirectories(dir);
        Files.copy(from.resolve(name), dir.resolve(name), StandardCopyOption.COPY_ATTRIBUTES);
    }

    @Test
    void suggestsStartingTheLocalReplica() {
        CommandRun run = CommandRun.of("doctor", "--dir", dir);
        assertThat(run.exit()).isEqualTo(Exit.UNREACHABLE);
        assertThat(run.out())
                .contains(
                        "It is unknown whether the cluster serves",
                        "Replica 1 is unreachable. [REPLICA_UNREACHABLE]",
                        "pbft replica --dir " + dir + " --id 1",
                        "add --service")
                .doesNotContain("Replica 0", "data directory of replica 1");
    }

    @Test
    void lostJournalRequiresCheckingTheOtherMachinesBeforeARejoin() throws IOException {
        Files.delete(dir.resolve("replica-1/never-started"));
        assertThat(CommandRun.of("doctor", "--dir", dir).out().replaceAll("\\s+", " "))
                .containsSubsequence(
                        "[JOURNAL_LOST]", "on other machines", "more than 1 in total", "do not rejoin", "--rejoin");
    }

    @Test
    void haltForMissingVotesCountsAsALostJournal() throws IOException {
        Files.createFile(
                Files.createDirectories(dir.resolve("replica-1/journal")).resolve("incomplete"));
        assertThat(CommandRun.of("doctor", "--dir", dir).out()).contains("[JOURNAL_LOST]");
    }

    @Test
    void remedyNamesThisDirectoryOnlyForReplicasThatItContains() {
        assertThat(DoctorCommand.withDirectory(
                        "--dir D --id 1; --dir D --id 2; --dir D 2; --dir Data", new ClusterDirectory(dir)))
                .isEqualTo("--dir " + dir + " --id 1; --dir D --id 2; --dir " + dir + " 2; --dir Data");
    }

    @Test
    void remedyDoesNotStartASecondCopyOfAPackedReplica() throws IOException {
        assertThat(CommandRun.of("pack", "--dir", dir, "--id", 1, "--file", folder.resolve("pack"))
                        .exit())
                .isZero();
        ClusterDirectory directory = new ClusterDirectory(dir);
        assertThat(DoctorCommand.withDirectory("--dir D --id 1", directory)).isEqualTo("--dir D --id 1");

        Files.delete(dir.resolve("replica-1/never-started"));
        assertThat(DoctorCommand.withDirectory("--dir D --id 1", directory)).contains(dir.toString());
    }

    @Test
    void unresponsiveProcessIsNotReportedAsStopped() {
        DirectoryLock lock = DirectoryLock.acquire(dir.resolve("replica-1/journal"), "the journal");
        try (lock) {
            assertThat(CommandRun.of("doctor", "--dir", dir).out())
                    .contains("[REPLICA_UNREACHABLE]", "starting, paused or overloaded")
                    .doesNotContain("does not run", "pbft replica");
        }
    }

    @Test
    void wrongDirectoryIsExplainedWithoutSuggestingANewCluster() {
        Path waiting = folder.resolve("waiting");
        assertThat(CommandRun.of("key", "generate", "--dir", waiting).exit()).isZero();
        Map.of(dir.resolve("replica-1"), "Its parent directory has one", waiting, "--pack FILE")
                .forEach((path, advice) -> {
                    CommandRun run = CommandRun.of("doctor", "--dir", path);
                    assertThat(run.exit()).isEqualTo(Exit.USAGE);
                    assertThat(run.err()).contains(advice).doesNotContain("pbft init");
                });
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "replica-1"})
    void unreadableDirectoryIsNotReportedAsMissingOrStopped(String name) throws IOException {
        Path closed = dir.resolve(name);
        Files.setPosixFilePermissions(closed, Set.of());
        try {
            assumeFalse(Files.isReadable(closed), "root can read every directory");
            CommandRun run = CommandRun.of("doctor", "--dir", dir);
            assertThat(run.out() + run.err())
                    .contains("this user")
                    .doesNotContain("pbft init", "does not run", "POSIX");
        } finally {
            Files.setPosixFilePermissions(closed, PosixFilePermissions.fromString("rwx------"));
        }
    }

    @Test
    void jsonFindingsHaveACodeAndTheReleasedFields() throws IOException {
        JsonNode finding = new ObjectMapper()
                .readTree(CommandRun.of("doctor", "--dir", dir, "--json").out())
                .at("/findings/0");
        assertThat(finding.get("code").asText()).isEqualTo("REPLICA_UNREACHABLE");
        assertThat(finding.fieldNames()).toIterable().contains("blocks", "what", "how", "todo");
    }

    @Test
    void reportsTheKeyOfADifferentReplica() throws IOException {
        Files.copy(
                folder.resolve("made/replica-2/key.pem"),
                dir.resolve("replica-1/key.pem"),
                StandardCopyOption.REPLACE_EXISTING,
                StandardCopyOption.COPY_ATTRIBUTES);
        assertThat(CommandRun.of("doctor", "--dir", dir).out())
                .contains("The data directory of replica 1 cannot be checked.", "not the private key of replica 1");
    }
}
