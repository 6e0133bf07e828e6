package io.pbft.cli;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.checkpoint.io.Directories;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.released.LatestRelease;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.Releases;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.service.Services;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Migrates killed clusters from protocol version 1. Never regenerate an archive. Its private keys protect nothing else.
 *
 * <p>{@code version-1.zip} is a cluster of release 0.1.0 at sequence number 116. {@code protocol-1.zip} has seven clusters that
 * the same release created. All but the first then ran release 0.9.0, with a second line in {@code terms}.
 *
 * <ul>
 *   <li>{@code clients-0.1.0} and {@code clients-0.9.0}: {@code cluster.json} adds client 2 and replaces the key of client 1, but
 *       only replica 2 of the latter has restarted with it. Replica 3 lacks the last two writes, of which the old key signed one.
 *   <li>{@code half-prepared} and {@code prepared}: two or all replicas are prepared for an online activation.
 *   <li>{@code prepared-at-64}: the prepared cluster has reached a stable checkpoint.
 *   <li>{@code ordered}: the journals have the activation, but no checkpoint has it, and its sequence number lies ahead.
 *   <li>{@code activated}: the online activation is complete.
 * </ul>
 */
class UpgradeTest {
    @TempDir
    private Path temp;

    @AutoClose
    private final Replicas replicas = new Replicas();

    private final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 4);

    private Path firstRelease(String name) throws IOException {
        Path dir = temp.resolve(name);
        ReleasedArchive.unpack("version-1.zip", dir);
        ReleasedArchive.movePorts(dir, 23_100, ports);
        return dir;
    }

    private Path killed(String scenario) throws IOException {
        ReleasedArchive.unpack("protocol-1.zip", temp);
        ReleasedArchive.movePorts(temp, 23_110, ports);
        return temp.resolve(scenario);
    }

    private List<ReplicaServer> start(Path dir, int... ids) {
        ClusterConfig cluster = new ClusterDirectory(dir).readNewestConfig();
        List<ReplicaServer> started = new ArrayList<>();
        for (int id : ids) {
            started.add(replicas.startWith(cluster, dir, id, BuiltInServices.of(cluster), ServerOptions.DEFAULT));
        }
        return started;
    }

    private static void copy(Path file, Path folder) throws IOException {
        Files.copy(file, folder.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
    }

    /** LMDB's lock file contains no data, and even a reader changes it. */
    private static Map<Path, Digest> files(Path dir) throws IOException {
        Map<Path, Digest> found = new TreeMap<>();
        try (Stream<Path> all = Files.walk(dir)) {
            for (Path file : all.filter(path -> !path.endsWith("lock.mdb")).toList()) {
                found.put(
                        file, Files.isDirectory(file) ? Digest.ZERO : Digest.of(Bytes.wrap(Files.readAllBytes(file))));
            }
        }
        return found;
    }

    private void assertRefusesToStart(Path dir, int... ids) throws IOException {
        Map<Path, Digest> before = files(dir);
        for (int id : ids) {
            assertThatThrownBy(() -> start(dir, id))
                    .isInstanceOf(ConfigException.class)
                    .hasMessageContainingAll("protocol version 1", "pbft upgrade activate --dir D");
        }
        assertThat(files(dir)).isEqualTo(before);
    }

    private static void assertRecordedWritesAndAdministrator(Path dir) {
        assertThat(run("get", "--dir", dir, "greeting")).isEqualTo("hello");
        assertThat(run("get", "--dir", dir, "last-before-kill")).isEqualTo("yes");
        String added = run("client", "add", "--dir", dir);
        assertThat(run("incr", "--dir", dir, "--client", added, "visits")).isEqualTo("2");
        assertThat(run("incr", "--dir", dir, "--client", 1, "visits")).isEqualTo("3");
    }

    @Test
    void migrationPreservesDataAndEnablesClientChanges() throws IOException {
        Path dir = firstRelease("all");
        assertRefusesToStart(dir, 0);
        assertThat(CommandRun.of("client", "add", "--dir", dir).err()).contains("lists no administrators");
        assertThat(CommandRun.of("params", "set", "--dir", dir, "window=512").err())
                .contains("pbft upgrade activate");
        assertThat(run("upgrade", "activate", "--dir", dir, "--dry-run")).contains("Nothing was changed");
        assertThat(run("upgrade", "activate", "--dir", dir)).contains("admin-0", "Then start all replicas again");
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir).err())
                .contains("this cluster has administrators");
        start(dir, 0, 1, 2, 3);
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
    void latestBringsTheFirstReleaseUpToDateWithoutAddingAService() throws IOException {
        Path dir = firstRelease("all");
        CommandRun migration = CommandRun.of("upgrade", "activate", "--dir", dir, "--latest", "--json");
        assertThat(migration.err()).contains("protocol version 1 to 2", "run 'pbft upgrade activate --latest' again");
        assertThat(migration.out()).contains("\"changed\":true", "\"upToDate\":false");
        start(dir, 0, 1, 2, 3);
        assertThat(run("upgrade", "activate", "--dir", dir, "--latest", "--dry-run"))
                .contains("pbft-features from 3 to " + FeatureLevel.NEWEST)
                .endsWith("Nothing was changed.");

        assertThat(CommandRun.of("doctor", "--dir", dir).out()).contains("feature level 3", "--latest");
        String exported = run("export", "--dir", dir);
        JsonNode done = Json.parse(run("upgrade", "activate", "--dir", dir, "--latest", "--json"));

        assertThat(done.required("upToDate").asBoolean()).isTrue();
        assertThat(done.findValuesAsText("name"))
                .containsExactly("pbft-features", "pbft-layers", "zookeeper", "eventBytesMax");
        replicas.awaitEra(1);
        assertThat(run("upgrade", "activate", "--dir", dir, "--latest")).isEqualTo("The cluster is up to date.");
        assertThat(CommandRun.of("doctor", "--dir", dir).out()).doesNotContain("feature level");
        Map<String, String> rows = new TreeMap<>();
        assertThat(run("export", "--dir", dir)).isEqualTo(exported);
        exported.lines()
                .map(Json::parse)
                .filter(row -> !row.path("key").asText().startsWith("bench/"))
                .forEach(row ->
                        rows.put(row.path("key").asText(), row.path("value").asText()));
        Map<String, String> expected = new TreeMap<>(Map.of("greeting", "goodbye", "visits", "42"));
        expected.put("größe/ключ 鍵", "wert mit leerzeichen é");
        expected.put("big", "x".repeat(120_000));
        expected.put("last-before-kill", "yes");
        for (int i = 1; i <= 11; i++) {
            expected.put("key-" + i, "value-" + i);
        }
        assertThat(rows).isEqualTo(expected);
        run("put", "--dir", dir, "watched", "yes");
        assertThat(run("watch", "--dir", dir, "watched", "--after", 0, "--limit", 1, "--timeout", 60))
                .contains("watched");
    }

    @Test
    @Tag("slow")
    void latestSkipsAUsersServiceWithABuiltInName() throws IOException {
        Path dir = firstRelease("all");
        run("upgrade", "activate", "--dir", dir);
        replicas.startFour(
                dir,
                () -> Services.of(new KvStateMachine())
                        .with(
                                "zookeeper",
                                Releases.of("zookeeper", 1, new KvStateMachine())
                                        .with(2, new KvStateMachine(), state -> {})));
        replicas.awaitEra(0);

        JsonNode pending = Json.parse(run("upgrade", "activate", "--dir", dir, "--latest", "--dry-run", "--json"));

        assertThat(pending.findValuesAsText("name")).containsExactly("pbft-features", "pbft-layers", "eventBytesMax");
        assertThat(pending.required("upToDate").asBoolean()).isFalse();
    }

    @Test
    @Tag("slow")
    void latestChecksTheReconfigurationInADryRun() throws IOException {
        Path dir = firstRelease("all");
        ClusterDirectory directory = new ClusterDirectory(dir);
        List<PublicKey> keys = List.of(
                ClusterDirectory.createKeyDirectory(directory.adminDirectory(0), new SecureRandom()),
                ClusterDirectory.placeholderKey());
        directory.replaceConfig(directory.readNewestConfig().with(new Administrators(2, keys)));
        run("upgrade", "activate", "--dir", dir);
        start(dir, 0, 1, 2, 3);
        replicas.awaitEra(0);

        CommandRun check = CommandRun.of("upgrade", "activate", "--dir", dir, "--latest", "--dry-run");

        assertThat(check.exit()).isNotZero();
        assertThat(check.err()).contains("Pass each key with --admin");
    }

    @Test
    @Tag("slow")
    void replicaWithALostJournalMigratesAsTheErrorAdvises() throws IOException {
        Path dir = firstRelease("all");
        String after = Json.parse(run("upgrade", "activate", "--dir", dir, "--dry-run", "--json"))
                .required("after")
                .asText();
        Files.move(dir.resolve("replica-3/journal"), temp.resolve("lost"));
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir, "--dry-run")
                        .err())
                .contains("--after " + after + ",", "--rejoin");

        run("upgrade", "activate", "--dir", dir, "--after", after);
        start(dir, 0, 1, 2);
        ClusterConfig cluster = new ClusterDirectory(dir).readNewestConfig();
        replicas.startWith(cluster, dir, 3, BuiltInServices.of(cluster), ServerOptions.DEFAULT.withRejoin(true));

        assertThat(run("client", "add", "--dir", dir)).isEqualTo("3");
        replicas.awaitExecuted(3, Long.parseLong(after));
    }

    @Test
    void dryRunRejectsASequenceNumberThatReplicasHavePassed() throws IOException {
        Path dir = firstRelease("all");
        CommandRun real = CommandRun.of("upgrade", "activate", "--dir", dir, "--after", 5);
        assertThat(real.err()).contains("nothing can change after 5");
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir, "--after", 5, "--dry-run"))
                .isEqualTo(real);
    }

    /** Each machine got a copy of the whole directory of {@code pbft init}, and would create its own administrator. */
    @Test
    void unusedDirectoriesOfPeersDoNotMakeTheMigrationLocal() throws IOException {
        Path dir = firstRelease("all");
        for (int id = 1; id < 4; id++) {
            ReplicaFolder peer = ReplicaFolder.of(dir, id);
            Directories.delete(peer.journal());
            Directories.delete(peer.state());
            Files.createFile(peer.neverStartedMarker());
        }
        Map<Path, Digest> before = files(dir);

        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir).err()).contains("only 1 of 4", "--after");

        assertThat(files(dir)).isEqualTo(before);
        run("upgrade", "activate", "--dir", dir, "--after", 2_000);
    }

    @Test
    void repeatedMigrationKeepsTheAdministratorOfAMigratedReplica() throws IOException {
        Path dir = firstRelease("all");
        Path outdated = Files.copy(dir.resolve("cluster.json"), temp.resolve("cluster.json"));
        run("upgrade", "activate", "--dir", dir);
        Files.move(dir.resolve("admin-0"), temp.resolve("safe"));
        Map<Path, Digest> migrated = files(dir);
        copy(outdated, dir);
        Files.delete(dir.resolve("replica-3/cluster.first.json"));

        run("upgrade", "activate", "--dir", dir);

        assertThat(files(dir)).isEqualTo(migrated);
    }

    @Test
    @Tag("slow")
    void machinesMigrateAfterTheSameSequenceNumber() throws IOException {
        Path dir = killed("half-prepared");
        Path other = Files.createDirectory(temp.resolve("other"));
        Files.move(dir.resolve("replica-0"), other.resolve("replica-0"));
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir).err()).contains("only 3 of 4");
        run("upgrade", "activate", "--dir", dir, "--after", 2_000);
        copy(dir.resolve("cluster.json"), other);
        assertRefusesToStart(other, 0);
        run("upgrade", "activate", "--dir", other, "--after", 2_000);

        start(other, 0);
        start(dir, 1, 2);
        assertRecordedWritesAndAdministrator(dir);
    }

    /** The fourth replica is on a machine on which the migration was never run. */
    @Test
    void replicaThatMissedTheMigrationCanBeRepaired() throws Exception {
        Path dir = firstRelease("all");
        Path other = firstRelease("other");
        run("upgrade", "activate", "--dir", dir);
        start(dir, 0, 1, 2);
        assertThat(run("client", "add", "--dir", dir)).isEqualTo("3");
        copy(dir.resolve("cluster.json"), other);
        assertRefusesToStart(other, 3);
        assertThat(CommandRun.of("upgrade", "activate", "--dir", other).err()).contains("copy the files");

        copy(dir.resolve("replica-0/terms"), other.resolve("replica-3"));
        copy(dir.resolve("replica-0/cluster.first.json"), other.resolve("replica-3"));
        ReplicaServer late = start(other, 3).get(0);
        replicas.stop(0);
        run("put", "--dir", dir, "--client", 3, "with", "the fourth");
        assertThat(late.status().halted()).isNull();
    }

    @ParameterizedTest
    @Tag("slow")
    @ValueSource(strings = {"clients-0.1.0", "half-prepared", "prepared-at-64"})
    void clusterThatWasKilledDuringAChangeMigrates(String scenario) throws IOException {
        Path dir = killed(scenario);
        assertRefusesToStart(dir, 0, 1, 2, 3);
        run("upgrade", "activate", "--dir", dir);
        start(dir, 0, 1, 2, 3);
        assertRecordedWritesAndAdministrator(dir);
        replicas.stop(1);
        assertThat(run("incr", "--dir", dir, "visits")).isEqualTo("4");
    }

    /** Without replica 1, the cluster reaches no checkpoint from which replica 3 could fetch the write. */
    @Test
    @Tag("slow")
    void laggingReplicaAcceptsAWriteOfTheReplacedKey() throws IOException {
        Path dir = killed("clients-0.9.0");
        run("upgrade", "activate", "--dir", dir);
        start(dir, 0, 2, 3);
        assertRecordedWritesAndAdministrator(dir);
    }

    /** Release 0.1.0 did not record the replaced key, so replica 3 needs the earlier clients from {@code cluster.json}. */
    @Test
    @Tag("slow")
    void firstReleaseWithALostReplicaMigratesWithItsEarlierClients() throws IOException {
        Path dir = killed("clients-0.1.0");
        ClusterConfig edited = new ClusterDirectory(dir).readNewestConfig();
        ClusterConfig earlier =
                ClusterConfig.read(temp.resolve("clients-0.9.0/replica-0/cluster.last.json"), new Ed25519());
        Files.writeString(
                dir.resolve("cluster.json"),
                new ClusterConfig(edited.clusterId(), edited.replicas(), earlier.clients(), edited.parameters())
                        .toJson());
        run("upgrade", "activate", "--dir", dir);
        start(dir, 0, 2, 3);

        String newKey = edited.clients().get(1).publicKey().encoded().toHex();
        run("key", "rotate", "--dir", dir, "client-1", "--public-key", newKey);
        String addedKey = edited.clients().get(2).publicKey().encoded().toHex();
        assertThat(run("client", "add", "--dir", dir, "--public-key", addedKey)).isEqualTo("2");

        assertRecordedWritesAndAdministrator(dir);
    }

    @ParameterizedTest
    @Tag("slow")
    @ValueSource(strings = {"ordered", "activated"})
    void orderedActivationNeedsNoMigration(String scenario) throws IOException {
        Path dir = killed(scenario);
        Map<Path, Digest> before = files(dir);
        assertThat(CommandRun.of("upgrade", "activate", "--dir", dir).err()).contains("has already ordered");
        assertThat(files(dir)).isEqualTo(before);
        start(dir, 0, 1, 2);
        run("config", "--dir", dir);

        Files.move(dir.resolve("replica-3/state"), temp.resolve("lost"));
        start(dir, 3);
        replicas.stop(1);
        assertRecordedWritesAndAdministrator(dir);
    }

    @ParameterizedTest
    @Tag("long")
    @CsvSource({
        "clients-0.1.0, true",
        "clients-0.9.0, true",
        "half-prepared, true",
        "prepared, true",
        "prepared-at-64, true",
        "ordered, false",
        "activated, false"
    })
    void killedClusterReachesTheNewestLevel(String scenario, boolean needsMigration) throws IOException {
        Path dir = killed(scenario);
        if (needsMigration) {
            run("upgrade", "activate", "--dir", dir);
        }
        start(dir, 0, 1, 2, 3);
        replicas.awaitEra(0);
        run("config", "--dir", dir);

        LatestRelease.activate(dir);

        assertRecordedWritesAndAdministrator(dir);
    }

    @Test
    void receiptOfTheFirstReleaseVerifies() throws IOException {
        Path config = firstRelease("all").resolve("cluster.json");
        Path receipt = ReleasedArchive.DIRECTORY.resolve("put-0.1.0.receipt");

        assertThat(run("verify", "--config", config, receipt)).contains("The receipt is valid", "greeting", "hello");
    }

    /** Its peers may have ordered the activation without it, and only their state can show that. */
    @Test
    void preparedReplicaStartsWithoutItsState() throws IOException {
        Path dir = killed("prepared");
        assertRefusesToStart(dir, 3);
        Files.move(dir.resolve("replica-3/state"), temp.resolve("moved"));

        assertThat(start(dir, 3).get(0).status().halted()).isNull();
    }
}
