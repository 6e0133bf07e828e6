package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.support.jar.ServiceFiles;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs a cluster with confirmed outcomes in which replica 3 has a different build of one service. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class OutvotedReplicaTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    @Test
    void outvotedReplicaLeavesTheMarginAndItsOperationIsNamed() throws Exception {
        Path dir = temp.resolve("cluster");
        Path jar = TestJars.pinned(temp, 1, "one");
        ClusterConfig cluster = NewCluster.local(4).in(dir);
        for (int id = 0; id < 4; id++) {
            Bytes zone = Bytes.utf8(id == 3 ? "CET" : "UTC");
            StateMachine machine = new StateMachine() {
                @Override
                public Bytes apply(Operation operation, State state) {
                    state.put(Bytes.utf8("zone"), zone);
                    return Bytes.EMPTY;
                }

                @Override
                public Bytes query(Operation operation, StateView state) {
                    return Bytes.EMPTY;
                }
            };
            replicas.start(
                    dir,
                    id,
                    ServiceFiles.of(List.of(jar))
                            .forReplay(BuiltInServices.of(cluster).with("clock", machine)));
        }
        ClusterFixture.run("service", "activate", "--dir", dir, jar);
        assertThat(ClusterFixture.run("ok-to-stop", "--dir", dir, 2, "--timeout", 60))
                .startsWith("Yes.");

        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            client.call(Service.prefix("clock").concat(Bytes.utf8("now")));
        }

        Eventually.holds("the doctor names the key", () -> doctor(dir).contains("It differs in the key 'zone'"));
        assertThat(doctor(dir))
                .contains(
                        "cannot lose another replica",
                        "Replica 3 disagrees",
                        "the operation 'now' of the service 'clock'");
        CommandRun refused = CommandRun.of("ok-to-stop", "--dir", dir, 2, "--timeout", 1, "--json");
        assertThat(refused.exit()).isOne();
        assertThat(refused.out()).contains("\"answer\":\"no\"", "Replica 3 disagrees");
        assertThat(ClusterFixture.run("ok-to-stop", "--dir", dir, 3, "--timeout", 60))
                .startsWith("Yes.");

        CommandRun replacement = CommandRun.of("member", "replace", "--dir", dir, 3, "--dry-run", "--strict");
        assertThat(replacement.exit()).as(replacement.err()).isZero();
        assertThat(replacement.err()).contains("Note: Replica 3 disagrees");
    }

    private static String doctor(Path dir) {
        return CommandRun.of("doctor", "--dir", dir).out();
    }
}
