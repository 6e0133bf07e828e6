package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.Concern;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.text.Json;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows the troubleshooting guide after a pinned jar has stored a different value on each replica. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class DivergedJarTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    @Test
    void doctorNamesTheOperationAndTheKeyOnlyToAnOperator() throws Exception {
        Path dir = temp.resolve("cluster");
        Path jar = TestJars.buggy(temp);
        NewCluster.local(4).in(dir);
        start(dir, List.of(jar));
        ClusterFixture.run("service", "activate", "--accept-risks", "--dir", dir, jar);
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            var unused = client.submit(echo("differ"));
            awaitHeldReplies();
            client.close(Duration.ofMillis(1));
        }
        String difference = "replicas [1, 2, 3] is the operation 'differ' of the service 'echo' (index 0, client 0)."
                + " It differs in the key 'order' of the service 'echo'.";
        Eventually.holds("the doctor names the key", () -> doctor(dir).contains(difference));
        assertThat(doctor(dir)).contains("The cluster is unavailable", "STATES_DIFFER", "At batch ");
        ReplicaFolder folder = ReplicaFolder.of(dir, 0);
        int port = AdminEndpoint.readAddress(folder.admin()).port();
        assertThat(LocalAdminClient.getText(port, "/cluster", Duration.ofSeconds(30)))
                .contains("it holds its replies")
                .doesNotContain("fingerprints", "'order'");

        Path repair = temp.resolve("repair");
        ClusterFixture.run("repair", "prepare", "--dir", dir, repair);
        Path approval = Files.writeString(
                temp.resolve("approval"), ClusterFixture.run("proposal", "approve", "--dir", dir, repair));
        replicas.stopAll();
        for (int id = 0; id < 3; id++) {
            ClusterFixture.run("repair", "apply", "--dir", dir, "--id", id, repair, approval);
        }
        start(dir, List.of(jar));
        Eventually.holds("the doctor names the member", () -> doctor(dir).contains("until replicas [3] accept"));
        Eventually.holds("the outdated description is deleted", () -> !Files.exists(folder.divergence()));
    }

    private static String doctor(Path dir) {
        return CommandRun.of("doctor", "--dir", dir).out();
    }

    private void awaitHeldReplies() {
        Eventually.holds(
                "all replicas hold their replies",
                () -> replicas.statuses().stream()
                        .map(status ->
                                status.concerns().stream().map(Concern::kind).toList())
                        .allMatch(kinds -> kinds.contains(Concern.Kind.REPLIES_HELD)
                                && Collections.frequency(kinds, Concern.Kind.STATE_DIFFERS) == 3));
    }

    @Test
    void operatorFindsTheKeyAndTheOperationAndRestoresTheCluster() throws Exception {
        Path dir = temp.resolve("cluster");
        Path jar = TestJars.buggy(temp);
        Path corrected = TestJars.pinned(temp, 2, "corrected");
        int interval = NewCluster.local(4).in(dir).parameters().checkpointInterval();
        ClusterFixture.lowerGeneration(dir, 6);
        start(dir, List.of(jar));
        ClusterFixture.run("service", "activate", "--accept-risks", "--dir", dir, jar, "--no-confirm-outcomes");
        long seq;
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            callUntil(client, interval);
            seq = call(client, "differ");
            ClusterFixture.run("put", "--dir", dir, "acknowledged", "kept");
            callUntil(client, 2L * interval - 1);
            // The replicas may hold this reply.
            var unused = client.submit(echo("other"));
            awaitHeldReplies();
            client.close(Duration.ofMillis(1));
        }
        assertThat(CommandRun.of("doctor", "--dir", dir).out())
                .contains("STATES_DIFFER", "replica 3 has its own state", "is unavailable", "do not stop or restart");
        replicas.stopAll();

        List<Integer> ids = new ArrayList<>(List.of(0, 1));
        JsonNode key = onlyDifference(() ->
                ClusterFixture.run("inspect", "--dir", dir, "--id", ids.removeFirst(), "--entries", 2 * interval));
        assertThat(key.toString()).contains("\"service\":\"echo\",\"key\":\"order\"");
        assertThat(CommandRun.of("inspect", "--dir", dir, "--id", 0, "--entries", 1)
                        .err())
                .contains("does not have a signed checkpoint 1");

        Path backup = temp.resolve("backup");
        ClusterFixture.run("backup", "--accept-risks", "--dir", dir, "--id", 0, backup);
        JsonNode write = onlyDifference(() ->
                ClusterFixture.run("export", "--dir", dir, "--backup", backup, "--replay-service", jar, "--changes"));
        assertThat(write.toString()).contains("\"seq\":" + seq + ",\"index\":0,\"client\":0,", "\"key\":\"order\"");
        assertThat(CommandRun.of("export", "--dir", dir, "--changes").err()).contains("needs --backup");

        Path restored = temp.resolve("restored");
        int port = ClusterFixture.reserveFourPorts();
        ClusterFixture.run(
                "restore",
                "--config",
                dir.resolve("cluster.json"),
                "--accept-risks",
                "--dir",
                restored,
                "--base-port",
                port,
                "--replay-service",
                jar,
                "--allow-different-outcomes",
                backup);
        start(restored, List.of(jar, corrected));
        ClusterFixture.run("service", "activate", "--accept-risks", "--dir", restored, corrected);
        assertThat(ClusterFixture.run("get", "--dir", restored, "acknowledged")).isEqualTo("kept");
    }

    private void start(Path dir, List<Path> jars) {
        ClusterConfig cluster = new ClusterDirectory(dir).readNewestConfig();
        replicas.startFour(dir, () -> ServiceFiles.of(jars).forReplay(BuiltInServices.of(cluster)));
    }

    private static long call(PbftClient client, String operation) {
        return client.submit(echo(operation)).join().seq();
    }

    private static Bytes echo(String operation) {
        return Service.prefix("echo").concat(Bytes.utf8(operation));
    }

    private static void callUntil(PbftClient client, long seq) {
        while (call(client, "other") < seq) {
            // Each call advances the sequence number.
        }
    }

    /** Runs a command twice, and returns the only line of the first output that the second output lacks. */
    private static JsonNode onlyDifference(Supplier<String> command) {
        List<String> lines = new ArrayList<>(command.get().lines().toList());
        lines.removeAll(command.get().lines().toList());
        assertThat(lines).hasSize(1);
        return Json.parse(lines.get(0));
    }
}
