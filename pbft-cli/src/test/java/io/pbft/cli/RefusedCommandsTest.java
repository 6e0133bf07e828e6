package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.cli.backup.ClusterRestorer;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a command that refuses to act leaves all files unchanged. */
class RefusedCommandsTest {
    @TempDir
    private Path temp;

    private Path dir;
    private ClusterConfig cluster;

    @BeforeEach
    void create() {
        dir = temp.resolve("cluster");
        cluster = ClusterFixture.create(dir, 1);
    }

    private Map<Path, String> files() throws IOException {
        Map<Path, String> found = new TreeMap<>();
        try (Stream<Path> all = Files.walk(temp)) {
            for (Path file : all.toList()) {
                found.put(
                        temp.relativize(file),
                        Files.isDirectory(file)
                                ? ""
                                : Digest.of(Bytes.wrap(Files.readAllBytes(file)))
                                        .toString());
            }
        }
        return found;
    }

    private void assertRefused(String reason, Object... words) throws IOException {
        Map<Path, String> before = files();
        CommandRun run = CommandRun.of(words);
        assertThat(files()).containsExactlyInAnyOrderEntriesOf(before);
        assertThat(run.exit()).isNotZero();
        assertThat(run.err()).contains(reason);
    }

    /** Gives every replica a state. As after a restore, that of replica 1 has no lock files. */
    private void createStates() throws IOException {
        try (ClusterRestorer restorer = new ClusterRestorer(dir, cluster)) {
            restorer.finish(0);
        }
        Files.writeString(dir.resolve("replica-1/state/reserve-1"), "reserved");
    }

    @Test
    void missingDefaultKeyNamesTheOptionAndItsVariable() throws IOException {
        Files.delete(dir.resolve("admin-0/key.pem"));
        assertRefused("--admin or PBFT_ADMIN_KEY", "client", "revoke", "--dir", dir, 0);
    }

    private void removeAdministrators() throws IOException {
        new ClusterConfig(cluster.clusterId(), cluster.replicas(), cluster.clients(), ProtocolParameters.DEFAULT)
                .write(dir.resolve("cluster.json"));
        Files.delete(dir.resolve("admin-0/key.pem"));
        Files.delete(dir.resolve("admin-0"));
    }

    @Test
    void compactionAsADifferentUser() throws IOException {
        assumeTrue(System.getProperty("user.name").equals("root"), "only root can change the owner");
        createStates();
        Files.setAttribute(dir.resolve("replica-1/state/data.mdb"), "unix:uid", 12_345);
        assertRefused("Run this as that user", "compact", "--dir", dir, "--id", 1);
    }

    @Test
    void compactionOfACorruptState() throws IOException {
        createStates();
        Files.writeString(dir.resolve("replica-1/state/data.mdb"), "x".repeat(1 << 16));
        assertRefused("is damaged", "compact", "--dir", dir, "--id", 1);
    }

    /** Lock files that root left behind would keep the replica from starting. */
    @Test
    void backupOfAStoppedReplicaWithoutItsCheckpoint() throws IOException {
        createStates();
        Path other = temp.resolve("other");
        LmdbStateStore.open(other, Runnable::run, failure -> {}).close();
        Files.write(dir.resolve("replica-1/state/data.mdb"), Files.readAllBytes(other.resolve("state/data.mdb")));
        assertRefused("lacks the state", "backup", "--dir", dir, "--id", 1, temp.resolve("backup"));
    }

    @Test
    @SuppressWarnings("try")
    void rejoinOfARunningReplica() throws IOException {
        Path replica = dir.resolve("replica-1");
        try (SegmentJournal journal = SegmentJournal.open(replica, Runnable::run, failure -> {});
                LmdbStateStore state = LmdbStateStore.open(replica, Runnable::run, failure -> {})) {
            assertRefused("is in use", "replica", "--dir", dir, "--id", 1, "--rejoin");
        }
    }

    @Test
    void upgradeAfterANumberThatIsTooLow() throws IOException {
        createStates();
        removeAdministrators();
        assertRefused("nothing was changed", "upgrade", "activate", "--dir", dir, "--after", 1);
    }

    /** Even root cannot write to an immutable directory. */
    @Test
    void migrationWithOneReadOnlyDirectory() throws Exception {
        removeAdministrators();
        assumeTrue(
                chattr("+i", dir.resolve("replica-2")), "this user or file system cannot make a directory immutable");
        try {
            assertRefused("replica-2", "upgrade", "activate", "--dir", dir);
        } finally {
            chattr("-i", dir.resolve("replica-2"));
        }
    }

    static boolean chattr(String change, Path file) throws Exception {
        return new ProcessBuilder("sh", "-c", "chattr $0 \"$1\"", change, file.toString())
                        .start()
                        .waitFor()
                == 0;
    }

    @Test
    void packOfADifferentReplica() throws IOException {
        Path pack = temp.resolve("pack");
        assertThat(CommandRun.of("pack", "--dir", dir, "--id", 1, "--file", pack)
                        .exit())
                .isZero();
        assertRefused("belongs to replica 1", "replica", "--dir", temp.resolve("host"), "--pack", pack, "--id", 2);
    }

    @Test
    void packWhoseDirectoryCannotBeCreated() throws IOException {
        Path pack = temp.resolve("pack");
        assertThat(CommandRun.of("pack", "--dir", dir, "--id", 1, "--file", pack)
                        .exit())
                .isZero();
        assertRefused("cannot unpack", "replica", "--dir", dir.resolve("cluster.json/host"), "--pack", pack);
    }

    @Test
    void initWithADuplicateAddress() throws IOException {
        String same = "--replica=127.0.0.1:7001";
        assertRefused("7001", "init", "--dir", temp.resolve("new"), same, same, same, same);
    }
}
