package io.pbft.cli.diagnose;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.cli.CommandRun;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code pbft inspect} on the directories of replicas that have never run. */
class InspectCommandTest {
    @TempDir
    private Path temp;

    private Path dir;

    @BeforeEach
    void create() {
        dir = temp.resolve("cluster");
        new ClusterDirectory(dir)
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), 1));
    }

    private CommandRun inspect(Object... more) {
        Object[] words = new Object[more.length + 3];
        words[0] = "inspect";
        words[1] = "--dir";
        words[2] = dir;
        System.arraycopy(more, 0, words, 3, more.length);
        return CommandRun.of(words);
    }

    @Test
    void newDirectoryIsHealthyAndNotModified() throws IOException {
        CommandRun run = inspect("--id", 2);
        assertThat(run.exit()).as(run.err()).isZero();
        assertThat(run.out()).contains("replica 2 in", "which never ran").doesNotContain("DAMAGE");
        CommandRun json = inspect("--id", 2, "--json");
        assertThat(json.exit()).isZero();
        assertThat(json.out()).contains("\"neverStarted\":true", "\"damages\":[]", "\"promisesLost\":false");
        try (var files = Files.list(dir.resolve("replica-2"))) {
            assertThat(files.map(file -> file.getFileName().toString()))
                    .containsExactlyInAnyOrder("key.pem", "cluster.first.json", "never-started");
        }
    }

    @Test
    void journalDirectoryThatCannotBeExaminedIsNotReportedAsMissing() throws IOException {
        Files.delete(dir.resolve("replica-2/never-started"));
        Files.createSymbolicLink(dir.resolve("replica-2/journal"), Path.of("journal"));
        CommandRun run = inspect("--id", 2);
        assertThat(run.out() + run.err())
                .contains("cannot be read", "mount it again")
                .doesNotContain("--rejoin");
    }

    @Test
    void doctorCountsUnreadableJournalsBeforeItAdvisesARejoin() throws IOException {
        Files.delete(dir.resolve("replica-1/never-started"));
        SegmentJournal.open(dir.resolve("replica-2"), Runnable::run, failure -> {})
                .close();
        // Reading a directory fails like a media error.
        Path segment = dir.resolve("replica-2/journal/segment-000000000001");
        Files.delete(segment);
        Files.createDirectory(segment);
        assertThat(CommandRun.of("doctor", "--dir", dir).out())
                .contains("[DATA_DIRECTORY_UNUSABLE]", "[TOO_MANY_JOURNALS_LOST]", "replicas [1, 2]")
                .doesNotContain("--id 1 --rejoin");
    }

    @Test
    void doctorCountsJournalsThatItCannotListBeforeItAdvisesARejoin() throws IOException {
        for (String replica : List.of("replica-2", "replica-3")) {
            Files.delete(dir.resolve(replica + "/never-started"));
            // Not even root can list a link to itself.
            Files.createSymbolicLink(dir.resolve(replica + "/journal"), Path.of("journal"));
        }
        assertThat(CommandRun.of("doctor", "--dir", dir).out())
                .as("wrong permissions alone are no reason for a restore")
                .contains("[DATA_DIRECTORY_UNUSABLE]")
                .doesNotContain("[TOO_MANY_JOURNALS_LOST]");

        Files.delete(dir.resolve("replica-1/never-started"));

        assertThat(CommandRun.of("doctor", "--dir", dir).out())
                .contains("[TOO_MANY_JOURNALS_LOST]", "replicas [1, 2, 3]")
                .doesNotContain("--id 1 --rejoin");
    }

    @Test
    void viewIsShownWithinItsEra() {
        ClusterDirectory folder = new ClusterDirectory(dir);
        ClusterConfig first = folder.readNewestConfig();
        Plan plan = new Plan(1, first.replicas(), first.parameters(), 1, Long.MAX_VALUE);
        CheckpointCertificate boundary = new CheckpointCertificate(256, first.clusterId(), List.of());
        folder.replaceConfig(first.next(new Link(new Plan.Approved(plan, List.of()), boundary)));
        assertThat(inspect("--id", 2).out()).contains("view      1 of era 1");
        assertThat(inspect("--id", 2, "--json").out()).contains("\"era\":1,\"viewInEra\":1");
    }

    @Test
    void replicaWithoutAJournalRequiresRejoin() throws IOException {
        Files.delete(dir.resolve("replica-1").resolve("never-started"));
        CommandRun run = inspect("--id", 1);
        assertThat(run.exit()).isEqualTo(1);
        assertThat(run.out()).contains("DAMAGE", "there is no journal", "--rejoin");
        assertThat(inspect("--id", 1, "--json").out()).contains("\"promisesLost\":true");

        CommandRun start = CommandRun.of("replica", "--dir", dir, "--id", 1);
        assertThat(start.exit()).isEqualTo(2);
        assertThat(start.err())
                .contains("there is no journal in", "replica 1 is not marked as new", "pbft provision --rejoin");
    }

    @Test
    void rejectsAnUnknownReplica() {
        CommandRun run = inspect("--id", 4);
        assertThat(run.exit()).isEqualTo(2);
        assertThat(run.err()).contains("there is no replica 4", "expected 0 to 3");
        assertThat(inspect().exit()).isEqualTo(2);
    }
}
