package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.Reply;
import io.pbft.client.admin.AdminClient;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Starts real replicas with service jars that do and do not match. */
@Timeout(120)
class JarMismatchTest {
    private static final String ALLOW = "--allow-service-change";

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path dir;

    /** Completes when the replica that was started last halts. */
    private CompletableFuture<Throwable> halted;

    private String first;
    private String patched;
    private String both;
    private String second;
    private long lastCallSeq;

    @BeforeEach
    void createClusterAndJars() throws IOException {
        NewCluster.local(4).in(dir);
        first = "--service=" + TestJars.of(dir, TestJars.First.class);
        patched = "--service=" + TestJars.of(dir, TestJars.Patched.class);
        both = "--service=" + TestJars.of(dir, TestJars.Both.class);
        second = "--service=" + TestJars.of(dir, TestJars.Second.class);
    }

    @Test
    void restartWithMissingReplacedOrAddedJarIsRejected() {
        start(0, first);
        assertThatThrownBy(() -> start(0)).hasMessageContainingAll("last ran with echo [1]", "now has no service jar");
        assertThatThrownBy(() -> start(0, patched)).hasMessageContainingAll("last ran with echo [1]", ALLOW);
        start(0, first);
        start(0, patched, ALLOW);
        start(0, patched);

        start(1);
        assertThatThrownBy(() -> start(1, first)).hasMessageContaining("last ran with no service jar");
    }

    @Test
    void jarWithoutTheActiveVersionIsRejectedAtStartup() {
        start(0, both);
        assertThatThrownBy(() -> start(0, second)).hasMessageContainingAll("version 1", "has only [2]");
        start(0, first);
    }

    @Test
    void replicaThatDisagreesWithItsPeersHaltsWithoutExecuting() {
        for (int id = 0; id < 3; id++) {
            start(id, both);
        }
        assertThat(call()).isEqualTo("one");

        assertHalts(List.of(), "this replica has no service jar");
        // On an empty state, this jar would start at version 2 while the peers run version 1.
        assertHalts(List.of(second, ALLOW), "this replica has echo [2]");
        start(3, both, ALLOW);
        replicas.stop(2);
        assertThat(call()).isEqualTo("one");
    }

    @Test
    void replicaWithADifferentJarOfTheSameVersionHaltsAtItsFirstStart() {
        start(0, first);
        start(1, first);
        start(2, patched);
        assertThat(halted.join()).hasMessageContainingAll("this replica has echo [1]", "replica 0 has echo [1]");
        assertThat(replicas.status(0).halted()).isNull();
        start(2, first, ALLOW);
        assertThat(call()).isEqualTo("one");
    }

    @Test
    @Tag("slow")
    void rollingUpgradeSwitchesAtActivationAndThenRejectsTheOldJar() {
        for (int id = 0; id < 4; id++) {
            start(id, first);
        }
        for (int id = 3; id >= 0; id--) {
            start(id, both);
            assertThat(call()).isEqualTo("one");
        }
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            admin.activateService("echo", 2);
        }
        assertThat(call()).isEqualTo("two");
        replicas.awaitExecuted(1, lastCallSeq);
        // A backup makes the replicas take a checkpoint.
        CommandRun backup = CommandRun.of("backup", "--dir", dir, "--id", 1, dir.resolve("backup"));
        assertThat(backup.exit()).as(backup.err()).isZero();

        assertThatThrownBy(() -> start(1, first, ALLOW)).hasMessageContainingAll("version 2", "has only [1]");
        start(1, second);
        replicas.stop(2);
        assertThat(call()).isEqualTo("two");
    }

    @Test
    @Tag("slow")
    void replicaRejoinsWithAJarThatHasDroppedTheFirstVersion() throws IOException {
        for (int id = 0; id < 4; id++) {
            start(id, both);
        }
        assertThat(call()).isEqualTo("one");
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            admin.activateService("echo", 2);
        }
        assertRejoinsWithVersion2();
    }

    /** The replica executes nothing before it has a checkpoint, so the idle cluster must create one. */
    @Test
    @Tag("slow")
    void replicaRejoinsAClusterThatStartedAtALaterVersionAndHasNoCheckpoint() throws IOException {
        for (int id = 0; id < 4; id++) {
            start(id, second);
        }
        assertThat(call()).isEqualTo("two");
        assertThat(replicas.statuses()).allMatch(status -> status.stableCheckpoint() == 0);
        assertRejoinsWithVersion2();
    }

    /** The peers would run version 1 on the empty service, and the rejoining replica version 2. */
    @Test
    @Tag("slow")
    void replicaThatRejoinsWithoutTheVersionOfAnUnusedServiceHalts() throws IOException {
        for (int id = 0; id < 4; id++) {
            start(id, both);
        }
        rejoinWithVersion2();
        Eventually.holds("replica 3 halts", halted::isDone);
        assertThat(halted.join()).hasMessageContainingAll("this replica has echo [2]", "has not activated version 2");
        assertThat(call()).isEqualTo("one");
    }

    @Test
    @Tag("slow")
    void replicaRejoinsWithTheSameJarWhileTheServiceIsUnused() throws IOException {
        for (int id = 0; id < 4; id++) {
            start(id, second);
        }
        assertRejoinsWithVersion2();
    }

    /** Connections outlive an era, so the new era must inherit their greetings. */
    @Test
    @Tag("slow")
    void clusterWithAnUnusedServiceContinuesAfterAReconfiguration() {
        for (int id = 0; id < 4; id++) {
            start(id, both);
        }
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            admin.setParameters(admin.config().parameters().toBuilder()
                    .resultBytesMax(32 << 20)
                    .build());
        }
        assertThat(call()).isEqualTo("one");
    }

    @Test
    void jarThatWouldStartAnUnusedServiceEarlierIsRejectedAtStartup() {
        start(0, second);
        assertThatThrownBy(() -> start(0, both)).hasMessageContaining("would start it at version 1");
    }

    private void assertRejoinsWithVersion2() throws IOException {
        rejoinWithVersion2();
        assertThat(halted).isNotDone();
        replicas.stop(2);
        assertThat(call()).isEqualTo("two");
    }

    private void rejoinWithVersion2() throws IOException {
        replicas.stop(3);
        Path lost = Files.move(dir.resolve("replica-3"), dir.resolve("lost"));
        Files.move(
                lost.resolve("key.pem"),
                Files.createDirectory(dir.resolve("replica-3")).resolve("key.pem"));

        start(3, ServerOptions.DEFAULT.withRejoin(true), second);

        Eventually.holds(
                "replica 3 votes",
                () -> halted.isDone() || replicas.status(3).state().equals("NORMAL"));
    }

    private void assertHalts(List<String> options, String reason) {
        start(3, options.toArray(String[]::new));
        assertThat(halted.join())
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll(reason, "has echo [1, 2]");
        assertThat(replicas.status(3).lastExecuted()).isZero();
    }

    /** Starts or restarts a replica. */
    private void start(int id, String... options) {
        start(id, ServerOptions.DEFAULT, options);
    }

    private void start(int id, ServerOptions server, String... options) {
        replicas.stopIfRunning(id);
        StateMachine machine =
                CommandLine.populateCommand(new ServiceOptions(), options).load(Services.of(new KvStateMachine()));
        halted = new CompletableFuture<>();
        replicas.start(dir, id, machine, server.withOnHalt(halted::complete));
    }

    private String call() {
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            Reply reply = client.submit(TestJars.CALL).join();
            lastCallSeq = reply.seq();
            return reply.result().toUtf8();
        }
    }
}
