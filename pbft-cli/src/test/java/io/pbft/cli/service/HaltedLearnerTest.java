package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class HaltedLearnerTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    private void start(Path dir, ClusterConfig cluster, int id, Path jars) {
        replicas.start(dir, id, ServiceFiles.of(List.of(jars)).forReplay(BuiltInServices.of(cluster)));
    }

    @Test
    void toolsOnADifferentMachineNameTheJarThatAReplacementLacks(@TempDir Path temp) throws Exception {
        Path dir = temp.resolve("cluster");
        Path jar = TestJars.pinned(temp, 1, "one");
        ClusterConfig cluster = NewCluster.local(4).in(dir);
        for (int id = 0; id < 4; id++) {
            start(dir, cluster, id, jar);
        }
        replicas.awaitEra(0);
        ClusterFixture.run("service", "activate", "--dir", dir, jar);
        ClusterFixture.run(
                "member",
                "replace",
                "--dir",
                dir,
                2,
                "--port",
                FreePorts.reserveOn("127.0.0.1", 1).get(0));
        Path operator = temp.resolve("operator");
        for (String name : List.of("cluster.json", "admin-0/key.pem")) {
            Files.createDirectories(operator.resolve(name).getParent());
            Files.copy(dir.resolve(name), operator.resolve(name));
        }
        Path empty = Files.createDirectory(temp.resolve("empty"));
        start(dir, cluster, 4, empty);

        String digest = TestJars.sha256(jar);
        Eventually.holds(
                "the doctor names the jar",
                () -> CommandRun.of("doctor", "--dir", operator).out().contains(digest));
        Eventually.holds("member wait names the jar", () -> {
            CommandRun wait = CommandRun.of("member", "wait", "--dir", operator, "--seconds", 0);
            assertThat(wait.exit()).as(wait.err()).isEqualTo(Exit.UNREACHABLE);
            return wait.err().contains("Replica 4 has halted.") && wait.err().contains(digest);
        });

        Files.copy(jar, empty.resolve(jar.getFileName()));
        assertThat(ClusterFixture.run("member", "wait", "--dir", operator)).contains("[0, 1, 3, 4]");
    }
}
