package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.Eventually;
import io.pbft.cli.Main;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.Layer;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Simulates a change of Java by writing the previous release into a replica's record. */
@Tag("slow")
class JavaReleaseTest {
    private static final int CURRENT = Runtime.version().feature();
    private static final int PREVIOUS = CURRENT - 1;

    @TempDir
    private Path temp;

    @AutoClose
    private final Replicas replicas = new Replicas();

    private Path dir;
    private Path record;

    @BeforeEach
    void createCluster() {
        dir = temp.resolve("cluster");
        NewCluster.local(4).in(dir);
        record = ReplicaFolder.of(dir, 0).javaRelease();
    }

    private static StateMachine embedded() {
        return Services.of(new KvStateMachine()).with("own", new KvStateMachine());
    }

    @Test
    void embeddedServiceNeedsTheNewReleaseAcceptedOnce() throws IOException {
        replicas.start(dir, 0, embedded());
        replicas.stop(0);
        assertThat(record).hasContent(Integer.toString(CURRENT));
        Files.writeString(record, PREVIOUS + "\n");

        for (ServerOptions options :
                new ServerOptions[] {ServerOptions.DEFAULT, ServerOptions.DEFAULT.withAcceptedJava(PREVIOUS)}) {
            assertThatThrownBy(() -> replicas.start(dir, 0, embedded(), options))
                    .isInstanceOf(ConfigException.class)
                    .hasMessageContainingAll("on Java " + PREVIOUS, "PBFT_ACCEPT_JAVA=" + CURRENT);
        }

        replicas.start(dir, 0, embedded(), ServerOptions.DEFAULT.withAcceptedJava(CURRENT));
        replicas.stop(0);
        replicas.start(dir, 0, embedded());
    }

    private record OwnLayer(StateMachine inner) implements Layer {
        @Override
        public Bytes apply(Operation operation, State state) {
            return inner.apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return inner.query(operation, state);
        }
    }

    @Test
    void ownLayerNeedsAcceptanceButBuiltInCodeIgnoresTheRecord() throws IOException {
        Files.writeString(record, PREVIOUS + "\n");

        assertThatThrownBy(() -> replicas.start(dir, 0, Services.of(new OwnLayer(new KvStateMachine()))))
                .hasMessageContaining("PBFT_ACCEPT_JAVA");
        assertThat(replicas.start(dir, 0, Bundles.over(new KvStateMachine()))
                        .status()
                        .halted())
                .isNull();
    }

    @Test
    void corruptOrUnwritableRecordDoesNotStopAReplica() throws IOException {
        Files.write(record, new byte[] {0, -1, 0});
        replicas.start(dir, 0, embedded());
        assertThat(record).hasContent(Integer.toString(CURRENT));

        Files.createDirectories(ReplicaFolder.of(dir, 1).javaRelease().resolve("obstacle"));
        assertThat(replicas.start(dir, 1, embedded()).status().halted()).isNull();
    }

    @Test
    void recordExistsOnlyWhileAJarIsActive() throws IOException {
        Path jar = TestJars.pinned(temp, 1, "one");
        for (int id = 0; id < 4; id++) {
            replicas.startWithJars(dir, id, jar);
        }
        ClusterFixture.run("put", "--dir", dir, "key", "value");
        assertThat(record).doesNotExist();

        ClusterFixture.run("service", "activate", "--accept-risks", "--dir", dir, jar);
        Eventually.holds("the replica records the release", () -> Files.exists(record));
        ClusterFixture.run("service", "retire", "--accept-risks", "--dir", dir, "echo");
        Eventually.holds("the replica deletes the record", () -> Files.notExists(record));
    }

    @Test
    void proposalThatActivatesAJarCreatesTheRecord() throws IOException {
        PinnedJar jar = PinnedJar.read(TestJars.pinned(temp, 1, "one"));
        try (TestCluster cluster = TestCluster.of(() ->
                        Services.of(new KvStateMachine()).withJars(JarStore.of().add(jar)))
                .withOrganizations("a", "b", "c", "d")
                .start()) {
            Path own = ReplicaFolder.of(cluster.directory(), 0).javaRelease();
            assertThat(own).doesNotExist();
            cluster.activate(jar);
            Eventually.holds("the replica records the release", () -> Files.exists(own));
        }
    }

    /** After a proactive recovery, the state is empty, so only the record shows that a service is active. */
    @Test
    void commandWithAnEmptyStateStartsOnlyIfTheVariableNamesTheRelease() throws Exception {
        Files.writeString(record, PREVIOUS + "\n");

        try (PbftProcess refused = startCommand("yes")) {
            assertThat(refused.result().exit()).isEqualTo(2);
            assertThat(refused.err()).contains("cannot start on Java " + CURRENT, "PBFT_ACCEPT_JAVA=" + CURRENT);
        }
        try (PbftProcess accepted = startCommand(Integer.toString(CURRENT))) {
            accepted.awaitErr(line -> line.contains("serves on"));
            assertThat(record).hasContent(Integer.toString(CURRENT));
        }
    }

    private PbftProcess startCommand(String accepted) throws IOException {
        return PbftProcess.shell(("PBFT_ACCEPT_JAVA=%s exec '%s/bin/java' -XX:TieredStopAtLevel=1 -cp '%s' %s"
                        + " replica --id 0 --dir '%s' --service '%s'")
                .formatted(
                        accepted,
                        System.getProperty("java.home"),
                        System.getProperty("java.class.path"),
                        Main.class.getName(),
                        dir,
                        TestJars.pinned(temp, 1, "one")));
    }
}
