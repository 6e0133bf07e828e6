package io.pbft.cli;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.cli.backup.ClusterRestorer;
import io.pbft.cli.service.Runaway;
import io.pbft.cli.service.TestJars;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.replay.ReplayBackup;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.Services;
import io.pbft.simulator.workload.WorkloadMachine;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Raises the feature level of real replicas, and gives them a state of a later release. */
@Timeout(120)
class FeatureActivationTest {
    private static final Bytes UNKNOWN_KEY = Bytes.utf8("later");
    private static final String NEWER_RELEASE = "this state needs a newer release";

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path dir;

    private void start(int replica) {
        replicas.start(dir, replica, new KvStateMachine());
    }

    private CommandRun activate(int level) {
        return CommandRun.of("upgrade", "activate", "--dir", dir, "--service", "pbft-features=" + level);
    }

    @Test
    void clusterOfRelease050ActivatesOnlyALevelThatAllReplicasReport() throws IOException {
        createClusterOfRelease050();
        for (int replica = 0; replica < 4; replica++) {
            start(replica);
        }
        replicas.awaitEra(0);
        Object[] activateJar = {"service", "activate", "--dir", dir, "--dry-run", TestJars.pinned(dir, 1, "one")};
        assertThat(CommandRun.of(activateJar).err()).contains("below feature level 4", "Multi-Release");
        Path withNewApi = TestJars.withNestedClasses(dir, Runaway.class, 1);
        assertThat(CommandRun.of(
                                "service",
                                "activate",
                                "--dir",
                                dir,
                                "--accept-risks",
                                withNewApi,
                                "--no-confirm-outcomes")
                        .err())
                .contains("lacks feature level 5");
        assertThat(CommandRun.of("service", "activate", "--dir", dir, "--accept-risks", withNewApi, "--min-steps=1")
                        .err())
                .contains("lacks feature level 6");
        assertThat(CommandRun.of("service", "activate", "--dir", dir, "--accept-risks", withNewApi)
                        .err())
                .contains("uses API of release 0.6.0", "pbft-features=4");

        assertThat(activate(FeatureLevel.NEWEST + 1).err()).contains("needs version", "Nothing was changed");
        CommandRun activation = activate(FeatureLevel.NEWEST);
        assertThat(activation.out()).contains("replaces version 3");
        assertThat(activation.err()).contains("no work limits");

        assertThat(activate(FeatureLevel.NEWEST).err()).contains("already active");
        Eventually.holds(
                "the status shows the level",
                () -> run("upgrade", "status", "--dir", dir).contains("pbft-features"));
        Eventually.holds(
                "the warning ends", () -> !CommandRun.of(activateJar).err().contains("below feature level"));
    }

    @Test
    void statusNamesAJarWithoutLimitsUntilItsNextVersion(@TempDir Path jars) throws IOException {
        createClusterOfRelease050();
        Path first = TestJars.pinned(jars, 1, "one");
        Path second = TestJars.pinned(jars, 2, "two");
        replicas.startFour(dir, () -> Services.of(new KvStateMachine()).withJars(JarStore.of(jars)));
        replicas.awaitEra(0);
        run("service", "activate", "--dir", dir, "--accept-risks", first);
        assertThat(activate(FeatureLevel.NEWEST).exit()).isZero();
        Eventually.holds(
                "the status names the jar",
                () -> run("status", "--dir", dir).contains("service echo has no work limits"));
        assertThat(Json.parse(run("status", "--dir", dir, "--json")).path("servicesWithoutLimits"))
                .hasToString("[\"echo\"]");

        run("service", "activate", "--dir", dir, "--accept-risks", second);
        Eventually.holds("the note ends", () -> !run("status", "--dir", dir).contains("no work limits"));
    }

    @Test
    void guardingAnEmbeddedServiceIsARiskForRestrictedClients() throws IOException {
        createClusterOfRelease050();
        replicas.startFour(dir, () -> Services.of(new KvStateMachine()).with("app", new WorkloadMachine()));
        replicas.awaitEra(0);
        run("client", "add", "--dir", dir, "--prefix", "a/");

        assertThat(activate(6).exit()).isZero();
        assertThat(CommandRun.of("client", "add", "--dir", dir, "--operation", "a/B")
                        .err())
                .contains("needs feature level 7");
        assertThat(activate(7).err()).contains("restricted clients [1]", "checksPermissions");
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir, "--latest")
                        .err())
                .contains("restricted clients [1]");
        run("upgrade", "activate", "--dir", dir, "--service", "pbft-features=7", "--accept-risks");
    }

    private void createClusterOfRelease050() throws IOException {
        String id = NewCluster.local(4).in(dir).clusterId().toHex();
        Path file = dir.resolve("cluster.json");
        Files.writeString(file, Files.readString(file).replace(id, id.substring(0, id.length() - 2) + "03"));
        for (int replica = 0; replica < 4; replica++) {
            ReplicaFolder.of(dir, replica).keepFirstCluster(ClusterConfig.read(file, new Ed25519()));
        }
    }

    @Test
    void replicaRejectsAnUnknownEntryAndKeepsItsState() throws IOException {
        try (ClusterRestorer restorer =
                new ClusterRestorer(dir, NewCluster.local(4).in(dir))) {
            restorer.finish(0);
        }
        Path replica = ReplicaFolder.of(dir, 0).path();
        long seq = ReplayBackup.durableSeq(replica) + 1;
        CompletableFuture<Digest> durable = new CompletableFuture<>();
        try (StateStore store = LmdbStateStore.open(replica, Runnable::run, durable::completeExceptionally)) {
            store.takeCheckpoint(seq, Map.of(UNKNOWN_KEY, Optional.of(Bytes.EMPTY)), durable::complete);
            durable.join();
        }

        assertThatThrownBy(() -> start(0)).isInstanceOf(ConfigException.class).hasMessageContaining(NEWER_RELEASE);

        assertThat(ReplayBackup.durableSeq(replica)).isEqualTo(seq);
        try (Stream<Path> files = Files.list(replica)) {
            assertThat(files).noneMatch(file -> file.getFileName().toString().contains("aside"));
        }
    }

    @Test
    void restoreRejectsAnUnknownEntry() {
        try (ClusterRestorer restorer =
                new ClusterRestorer(dir, NewCluster.local(4).in(dir))) {
            assertThatThrownBy(() -> restorer.addEntry(new StateEntry(true, UNKNOWN_KEY, Bytes.EMPTY)))
                    .hasMessageContaining(NEWER_RELEASE);
        }
    }
}
