package io.pbft.cli;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Upgrades a version 1 cluster that was killed at sequence number 116 ({@code version-1.zip}), and checks that earlier
 * and later writes are preserved.
 */
class UpgradeTest {
    @TempDir
    private Path temp;

    @AutoClose
    private final Replicas replicas = new Replicas();

    private Path dir;
    private List<Integer> ports = List.of();

    @BeforeEach
    void unpack() throws IOException {
        ports = FreePorts.reserveOn("127.0.0.1", 4);
        dir = unpack("all");
    }

    private Path unpack(String name) throws IOException {
        Path to = temp.resolve(name);
        InputStream packed = ReleasedArchive.open("version-1.zip");
        try (ZipInputStream in = new ZipInputStream(packed)) {
            for (ZipEntry entry = in.getNextEntry(); entry != null; entry = in.getNextEntry()) {
                Path file = to.resolve(entry.getName());
                Files.createDirectories(file.getParent());
                Files.copy(in, file);
                if (file.endsWith("key.pem")) {
                    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
                }
            }
        }
        String cluster = Files.readString(to.resolve("cluster.json"));
        for (int id = 0; id < 4; id++) {
            cluster = cluster.replace(": " + (23_100 + id) + ",", ": " + ports.get(id) + ",");
        }
        Files.writeString(to.resolve("cluster.json"), cluster);
        return to;
    }

    private ReplicaServer start(Path where, int id, ServerOptions options) {
        ClusterConfig cluster = new ClusterDirectory(where).readNewestConfig();
        return replicas.startWith(cluster, where, id, new KvStateMachine(), options);
    }

    private static void copy(Path file, Path folder) throws IOException {
        Files.copy(file, folder.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
    }

    @Test
    void offlineUpgradePreservesDataAndEnablesClientChanges() {
        assertThat(CommandRun.of("client", "add", "--dir", dir).err()).contains("lists no administrators");
        assertThat(run("upgrade", "activate", "--dir", dir, "--dry-run")).contains("Nothing was changed");
        assertThat(run("upgrade", "activate", "--dir", dir)).contains("admin-0", "Then start all replicas again");
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir).err())
                .contains("this cluster has administrators");
        for (int id = 0; id < 4; id++) {
            start(dir, id, ServerOptions.DEFAULT);
        }
        assertThat(run("get", "--dir", dir, "greeting")).isEqualTo("goodbye");
        assertThat(run("get", "--dir", dir, "last-before-kill")).isEqualTo("yes");
        assertThat(run("client", "add", "--dir", dir, "--prefix", "new/")).isEqualTo("3");
        run("put", "--dir", dir, "--client", 3, "new/1", "one");
        assertThat(run("get", "--dir", dir, "new/1")).isEqualTo("one");
        run("key", "rotate", "--dir", dir, "client-1");
        assertThat(run("incr", "--dir", dir, "--client", 1, "visits")).isEqualTo("43");
        run("client", "revoke", "--dir", dir, 2);
        assertThat(run("config", "--dir", dir)).startsWith("configuration 4").contains("client-2", "revoked");
        assertThat(run("config", "--dir", dir, "--at", 1))
                .startsWith("configuration 1")
                .doesNotContain("client-3");
    }

    @Test
    @Tag("slow")
    void onlineUpgradeActivatesAdministrators() {
        for (int id = 0; id < 3; id++) {
            start(dir, id, ServerOptions.DEFAULT);
        }
        assertThat(run("incr", "--dir", dir, "--client", 1, "visits")).isEqualTo("43");
        awaitOnlyMissingReplicaBlocks();
        start(dir, 3, ServerOptions.DEFAULT);
        awaitNoObstacle();
        assertThat(run("upgrade", "activate", "--dir", dir, "--dry-run")).contains("can be activated");
        assertThat(run("upgrade", "activate", "--dir", dir)).contains("Version 2 is active after", "admin-0");
        assertThat(run("client", "add", "--dir", dir, "--prefix", "new/")).isEqualTo("3");
        run("put", "--dir", dir, "--client", 3, "new/1", "one");
        assertThat(run("incr", "--dir", dir, "--client", 1, "visits")).isEqualTo("44");
        assertThat(Json.parse(run("upgrade", "status", "--dir", dir, "--json")).path("inForce"))
                .hasToString("2");
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir).err()).contains("version 2 is already active");

        // The preparation is durable, so it survives a restart.
        replicas.stop(2);
        ReplicaServer again = start(dir, 2, ServerOptions.DEFAULT);
        replicas.stop(0);
        assertThat(run("incr", "--dir", dir, "--client", 1, "visits")).isEqualTo("45");
        assertThat(again.status().halted()).isNull();
    }

    @Test
    void dryRunRejectsASequenceNumberThatReplicasHavePassed() {
        CommandRun real = CommandRun.of("upgrade", "activate", "--dir", dir, "--after", 5);
        assertThat(real.err()).contains("nothing can change after 5");
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir, "--after", 5, "--dry-run"))
                .isEqualTo(real);
    }

    @Test
    @Tag("slow")
    void operatorActivatesAfterEachMachineIsPrepared() throws IOException {
        List<Path> machines = new ArrayList<>();
        for (int id = 0; id < 4; id++) {
            Path machine = Files.createDirectory(temp.resolve("machine-" + id));
            Files.move(dir.resolve("replica-" + id), machine.resolve("replica-" + id));
            copy(dir.resolve("cluster.json"), machine);
            start(machine, id, ServerOptions.DEFAULT);
            machines.add(machine);
        }
        awaitNoObstacle();
        assertThat(run("upgrade", "activate", "--dir", dir)).startsWith("Replicas [0, 1, 2, 3] are not prepared");
        String lastReport = "";
        for (Path machine : machines) {
            awaitPrepared(machine, machines.indexOf(machine));
            if (!lastReport.isEmpty()) {
                assertThat(CommandRun.of("upgrade", "activate", "--dir", machine)
                                .err())
                        .contains("the upgrade was started on another machine");
            }
            copy(dir.resolve("cluster.json"), machine);
            lastReport = run("upgrade", "activate", "--dir", machine);
            assertThat(machine.resolve("admin-0")).doesNotExist();
        }
        assertThat(lastReport).contains("All replicas are prepared", "administrator's key");
        assertThat(CommandRun.of("config", "--dir", dir).err()).contains("administrators are not active");
        awaitNoObstacle();
        assertThat(run("upgrade", "activate", "--dir", dir)).contains("Version 2 is active");
        assertThat(run("client", "add", "--dir", dir)).isEqualTo("3");
        assertThat(run("get", "--dir", dir, "--client", 3, "greeting")).isEqualTo("goodbye");
    }

    /** Replicas that have just started are also reported as obstacles until they are ready. */
    private void awaitOnlyMissingReplicaBlocks() {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        String refusal;
        do {
            refusal = CommandRun.of("upgrade", "activate", "--dir", dir).err();
            assertThat(refusal).contains("version 2 cannot be activated: ", "replica 3: ", "Nothing was changed");
            assertThat(System.nanoTime()).isLessThan(deadline);
        } while (!refusal.contains("version 2 cannot be activated: replica 3: "));
    }

    /** Waits until the newly started replicas are ready. */
    private void awaitNoObstacle() {
        awaitPrepared(dir, 0);
    }

    /** Waits until a machine sees no obstacle and this many prepared replicas. Replicas poll their peers' status. */
    private void awaitPrepared(Path machine, int count) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        JsonNode status;
        do {
            assertThat(System.nanoTime()).isLessThan(deadline);
            status = Json.parse(run("upgrade", "status", "--dir", machine, "--json"));
        } while (!status.path("mayActivate").asBoolean()
                || Collections.frequency(status.findValuesAsText("prepared"), "2") < count);
    }

    /** The fourth replica is on a machine on which the upgrade command was never run. */
    @Test
    void replicaThatMissedTheUpgradeHaltsAndCanBeRepaired() throws Exception {
        Path other = unpack("other");
        run("upgrade", "activate", "--dir", dir);
        for (int id = 0; id < 3; id++) {
            start(dir, id, ServerOptions.DEFAULT);
        }
        CompletableFuture<Throwable> halt = new CompletableFuture<>();
        start(other, 3, ServerOptions.DEFAULT.withOnHalt(halt::complete));
        assertThat(halt.get(30, TimeUnit.SECONDS))
                .hasMessageContaining("there the cluster has administrators, here it has none")
                .hasMessageContaining("pbft upgrade activate was not run on all machines");
        replicas.stop(3);
        assertThat(run("client", "add", "--dir", dir)).isEqualTo("3");

        copy(dir.resolve("cluster.json"), other);
        copy(dir.resolve("replica-0/terms"), other.resolve("replica-3"));
        copy(dir.resolve("replica-0/cluster.first.json"), other.resolve("replica-3"));
        ReplicaServer late = start(other, 3, ServerOptions.DEFAULT);
        replicas.stop(0);
        run("put", "--dir", dir, "--client", 3, "with", "the fourth");
        assertThat(late.status().halted()).isNull();
    }
}
