package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Follows the manual's procedures with one directory per machine. Files move between machines only through {@link
 * #send}, which rejects private keys, and the operator has no key but the administrator's.
 */
@Tag("long")
class SeparateMachinesIT {
    @TempDir
    private Path temp;

    private final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 6);
    private final Map<Integer, PbftProcess> replicas = new TreeMap<>();

    @AfterEach
    void stopReplicas() {
        replicas.values().forEach(PbftProcess::close);
    }

    @Test
    void documentedProceduresNeedNoPrivateKeyToTravel() throws Exception {
        createCluster();
        addAndRotateClient();
        rotateReplicaKey();
        replaceReplica();
        addAndRemoveReplica();
        handOverAdministratorKey();
        assertThat(run("app", "get", "--client", 1, "k")).isEqualTo("v");
    }

    private void createCluster() throws Exception {
        List<Object> init = new ArrayList<>(List.of("init"));
        for (int id = 0; id < 4; id++) {
            init.addAll(List.of("--replica", "127.0.0.1:" + ports.get(id), "--public-key", generate("m" + id)));
        }
        run("operator", init.toArray());
        Files.delete(temp.resolve("operator/client-0/key.pem"));
        for (int id = 0; id < 4; id++) {
            start(id);
        }
        awaitMembers(0, 0, 1, 2, 3);
    }

    private void addAndRotateClient() throws IOException {
        assertThat(run("operator", "client", "add", "--public-key", generate("app")))
                .isEqualTo("1");
        send("cluster.json", "app");
        assertThat(run("app", "key", "install")).isEqualTo("client-1");
        run("app", "put", "--client", 1, "k", "old");

        run("operator", "key", "rotate", "client-1", "--public-key", generate("app"));
        send("cluster.json", "app");
        assertThat(run("app", "key", "install")).isEqualTo("client-1");
        run("app", "put", "--client", 1, "k", "v");
    }

    private void rotateReplicaKey() {
        String key = run("m1", "key", "generate", "replica-1");
        run("operator", "key", "rotate", "replica-1", "--public-key", key);
        awaitMembers(1, 0, 1, 2, 3);
        assertThat(operatorsFile().replica(1).orElseThrow().publicKey()).hasToString(key);
    }

    private void replaceReplica() throws Exception {
        replicas.remove(2).close();
        assertThat(run("operator", "member", "replace", 2, "--port", ports.get(4), "--public-key", generate("m4")))
                .isEqualTo("4");
        start(4);
        // Without "member wait", the first status after the change updates the operator's file.
        awaitMembers(2, 0, 1, 3, 4);
        assertThat(operatorsFile().era().members().ids()).containsExactly(0, 1, 3, 4);
    }

    private void addAndRemoveReplica() throws Exception {
        run("operator", "member", "add", "--host", "127.0.0.1", "--port", ports.get(5), "--public-key", generate("m5"));
        start(5);
        run("operator", "member", "wait");
        assertThat(operatorsFile().era().members().ids()).containsExactly(0, 1, 3, 4, 5);
        awaitMembers(3, 0, 1, 3, 4, 5);
        run("operator", "member", "remove", 5);
        replicas.remove(5).close();
        awaitMembers(4, 0, 1, 3, 4);
    }

    private void handOverAdministratorKey() throws IOException {
        run("operator", "key", "rotate", "admin-0", "--public-key", generate("successor"));
        send("cluster.json", "successor");
        assertThat(run("successor", "key", "install")).isEqualTo("admin-0");
        run("successor", "params", "set", "sessionWindow=8192");
    }

    private String generate(String machine) {
        return run(machine, "key", "generate");
    }

    private void start(int id) throws IOException {
        Path pack = send("packs/replica-" + id + ".pack", "m" + id);
        replicas.put(id, PbftProcess.start("replica", "--dir", temp.resolve("m" + id), "--pack", pack));
    }

    /** Copies a file from the operator's directory to a machine. */
    private Path send(String name, String machine) throws IOException {
        Path file = temp.resolve("operator").resolve(name);
        assertThat(Files.readString(file)).doesNotContain("PRIVATE KEY");
        return Files.copy(file, temp.resolve(machine).resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
    }

    private ClusterConfig operatorsFile() {
        return ClusterConfig.read(temp.resolve("operator/cluster.json"), new Ed25519());
    }

    /** Waits until the operator's {@code pbft status} shows exactly these replicas working in the given era. */
    private void awaitMembers(long era, Integer... ids) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PbftProcess.TIMEOUT_SECONDS);
        while (true) {
            CommandRun status = CommandRun.of("status", "--dir", temp.resolve("operator"), "--json");
            List<Integer> working = new ArrayList<>();
            for (JsonNode replica : Json.parse(status.out()).path("replicas")) {
                if (replica.path("era").asLong() == era
                        && replica.path("state").asText().equals("NORMAL")) {
                    working.add(replica.path("id").asInt());
                }
            }
            if (working.equals(List.of(ids))) {
                return;
            }
            replicas.values()
                    .forEach(process -> assertThat(process.handle().isAlive())
                            .as(process.err())
                            .isTrue());
            assertThat(System.nanoTime() - deadline).as(status.toString()).isNegative();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(200));
        }
    }

    private String run(String machine, Object... words) {
        List<Object> all = new ArrayList<>(List.of(words));
        all.addAll(List.of("--dir", temp.resolve(machine)));
        CommandRun run = CommandRun.of(all.toArray());
        assertThat(run.exit())
                .as(machine + " " + List.of(words) + ": " + run.err())
                .isZero();
        return run.out().strip();
    }
}
