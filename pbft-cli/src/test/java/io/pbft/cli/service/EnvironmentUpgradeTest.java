package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Takes a service from feature level 5 to 6 with the commands of an operator. */
@Tag("slow")
class EnvironmentUpgradeTest {
    /** The key of one late row depends on the order of a hash table. */
    private static final String[] EDITS = {
        "Row::id, A, B",
        "r -> r.id() < 299 ? r.id() : new HashSet<>(List.of(1001, 1000)).iterator().next(), A, B",
        "/*members*/",
        "static long unused() { return System.nanoTime(); }"
    };

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private void startAtLevel5(Path dir) throws IOException {
        Digest id = NewCluster.local(4).in(dir).clusterId();
        try (Stream<Path> files = Files.walk(dir)) {
            for (Path file : files.filter(it -> it.toString().endsWith(".json")).toList()) {
                Files.writeString(
                        file,
                        Files.readString(file)
                                .replace(
                                        id.toHex(),
                                        ClusterIds.withGeneration(id, 5).toHex()));
            }
        }
        ClusterConfig config = new ClusterDirectory(dir).readNewestConfig();
        replicas.startFour(dir, () -> BuiltInServices.of(config).withJars(JarStore.of(temp)));
    }

    private CommandRun tryOnNewBackup(Path dir, Path jar, String name) {
        long seq = replicas.statuses().stream()
                .mapToLong(ReplicaStatus::lastExecuted)
                .max()
                .orElseThrow();
        replicas.awaitAll("all replicas have caught up", status -> status.lastExecuted() >= seq);
        ClusterFixture.run("backup", "--dir", dir, temp.resolve(name));
        return CommandRun.of(
                "service",
                "try",
                jar,
                "--backup=" + temp.resolve(name),
                "--config=" + dir.resolve("cluster.json"),
                "--service=" + temp,
                "--work-dir=" + temp,
                "--max-pause=" + Integer.MAX_VALUE);
    }

    @Test
    void activationAndTrialNameTheRisks() throws IOException {
        Path dir = temp.resolve("cluster");
        Path first = TableJars.write(temp, 1, EDITS);
        Path second = TableJars.write(temp, 2, EDITS);
        startAtLevel5(dir);
        assertThat(CommandRun.of("service", "activate", "--dir", dir, first).err())
                .contains("reads the clock", "new HashSet has an order", "Nothing was changed");
        ClusterFixture.run("service", "activate", "--dir", dir, first, "--accept-risks");
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            client.call(Service.prefix("shop").concat(Bytes.utf8("fill 0 300")));
        }
        assertThat(tryOnNewBackup(dir, second, "level-5").out())
                .contains("new HashSet has an order", "300 rows", "passed the trial");

        ClusterFixture.run("upgrade", "activate", "--dir", dir, "--service", "pbft-features=6");
        assertThat(tryOnNewBackup(dir, second, "level-6").out())
                .contains("cannot read the row", "1000", "failed the trial");
        assertThat(CommandRun.of("service", "activate", "--dir", dir, second, "--dry-run", "--accept-risks")
                        .err())
                .contains("first version at feature level 6")
                .doesNotContain("has an order");
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            JarVersion next = PinnedJar.read(second).version();
            assertThatThrownBy(() -> admin.activateJar(next))
                    .hasMessageContainingAll("becomes unreadable", "acceptingRisks()");
            assertThat(admin.activeJars()).doesNotContain(next);
        }
    }
}
