package io.pbft.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.api.Kv;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterSettings;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs {@code pbft limit} and {@code pbft service} against four replicas in this process. */
@Timeout(120)
class SettingsCommandsTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private Path dir;

    /** Creates a cluster with {@code init} or {@code restore}, and starts it. */
    private void create(String command, Object... options) {
        replicas.stopAll();
        dir = temp.resolve(command);
        List<Object> words = new ArrayList<>(List.of(options));
        FreePorts.reserveOn("127.0.0.1", 4).forEach(port -> words.add("--replica=127.0.0.1:" + port));
        succeed(command, words.toArray());
        for (int id = 0; id < 4; id++) {
            start(id, ServerOptions.DEFAULT);
        }
        replicas.awaitConnected();
    }

    private void start(int id, ServerOptions options) {
        replicas.start(dir, id, BuiltInServices.of(new ClusterDirectory(dir).readNewestConfig()), options);
    }

    private CommandRun run(String command, Object... arguments) {
        List<Object> words = new ArrayList<>(List.of(command.split(" ")));
        words.add("--dir=" + dir);
        words.addAll(List.of(arguments));
        return CommandRun.of(words.toArray());
    }

    private String succeed(String command, Object... arguments) {
        CommandRun run = run(command, arguments);
        assertThat(run.exit()).as(run.err()).isZero();
        return run.out();
    }

    private ClusterSettings settings() {
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            return admin.settings();
        }
    }

    @Test
    @Tag("slow")
    void administratorLimitsTheStateAndChoosesServices() {
        create("init", "--services", "kv,etcd");
        assertThat(succeed("config")).contains("state size limit: none", "disabled services: zookeeper, guest");
        assertThat(run("guest status").err()).contains("pbft service enable guest");
        assertThat(run("doctor --strict").out()).doesNotContain("GUESTS_ENABLED");
        succeed("service enable", "guest");
        assertThat(run("doctor --strict").out()).contains("GUESTS_ENABLED", "NO_SIZE_LIMIT");
        assertThat(succeed("guest status")).contains("There are no guests");
        assertThat(succeed("service disable", "guest", "--dry-run")).contains("disabled services: zookeeper\n");

        succeed("put", "a", "x".repeat(2_000));
        assertThat(succeed("limit --accept-risks", "2KiB")).contains("2048 bytes", "writes that add data fail");
        assertThat(run("put", "b", "x").err()).contains("size limit is exceeded");
        assertThat(run("doctor", "--json").out()).contains("STATE_NEAR_LIMIT");
        assertThat(run("doctor --strict").out()).doesNotContain("NO_SIZE_LIMIT");
        succeed("delete", "a");
        succeed("put", "b", "x");
        assertThat(succeed("limit", "none")).contains("state size limit: none");
    }

    @Test
    @Tag("slow")
    void clientAtItsQuotaDeletesDataWhileOthersKeepWriting() {
        create("init");
        String id = succeed("client add", "--quota", "1KiB", "--prefix", "q/").strip();
        succeed("put", "--client", id, "q/a", "x".repeat(900));
        assertThat(run("put", "--client", id, "q/b", "x").err()).contains("storage quota is exceeded");
        succeed("put", "other", "x".repeat(2_000));
        assertThat(succeed("config")).contains("quota of client-" + id + ": 1024 bytes, with 967 in use");
        assertThat(succeed("config", "--json")).containsPattern("\"usedBytes\" ?: ?967");
        succeed("delete", "--client", id, "q/a");
        succeed("put", "--client", id, "q/b", "x");

        assertThat(succeed("client quota", id, "none", "--dry-run")).contains("1024 bytes");
        assertThat(succeed("client quota", id, 68)).contains("writes that add data fail");
        assertThat(run("doctor", "--json").exit()).isZero();
        assertThat(run("client quota", 999, "1KiB").err()).contains("there is no client 999");
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            assertThat(admin.quotas()).containsExactly(new ClientQuota(Integer.parseInt(id), 68, 68));
            admin.setQuota(Integer.parseInt(id), 0);
            assertThat(admin.quotas()).isEmpty();
        }
    }

    @Test
    @Tag("slow")
    void removalIsARiskIfTheRemainingReplicasLackLedgerEntries() throws IOException {
        create("init", "--ledger");
        succeed("put", "a", "1");
        // An era starts at a checkpoint, so no journal can recreate the earlier entries.
        succeed("params set requestTimeoutMillis=1001");
        replicas.awaitEra(1);
        succeed("member replace 3 --dry-run");
        replicas.stopAll();
        for (int id = 0; id < 3; id++) {
            Files.move(dir.resolve("replica-" + id + "/ledger"), temp.resolve("ledger-" + id));
            start(id, ServerOptions.DEFAULT);
        }
        replicas.awaitAll(
                "the replicas report their gaps",
                status -> status.ledger() != null && status.ledger().hasGaps());

        CommandRun refused = run("member replace 3");
        assertThat(refused.err()).contains("could lose ledger entries");
        assertThat(refused.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(dir.resolve("replica-4")).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(strings = {"key rotate replica-3", "params set requestTimeoutMillis=1001"})
    @Tag("slow")
    void doctorReportsARejoinedReplicaAcrossRestartsUntilTheNextEra(String remedy) {
        create("init", "--services", "kv");
        replicas.stop(3);
        start(3, ServerOptions.DEFAULT.withRejoin(true));
        Eventually.holds("the rejoin ends", () -> Files.notExists(dir.resolve("replica-3/journal/rejoining")));
        replicas.stop(3);
        start(3, ServerOptions.DEFAULT);
        replicas.awaitEra(0);

        CommandRun doctor = run("doctor");
        assertThat(doctor.out()).containsOnlyOnce("REJOINED_WITH_OLD_KEY").contains("pbft key rotate");
        assertThat(doctor.exit()).isEqualTo(1);
        assertThat(run("ok-to-stop", 2, "--timeout", 60).exit()).isZero();

        succeed(remedy);
        replicas.awaitEra(1);
        assertThat(run("doctor").out()).doesNotContain("REJOINED_WITH_OLD_KEY");
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "1.5GiB", "20GB", "", "9999999TiB"})
    void invalidSizeIsRejected(String size) {
        dir = temp;
        CommandRun run = run("limit", size);
        assertThat(run.exit()).isEqualTo(Exit.USAGE);
        assertThat(run.err()).contains("such as 500MiB");
    }

    @Test
    void unknownServiceIsRejected() {
        dir = temp.resolve("cluster");
        assertThat(run("init", "--services", "kv,redis").err()).contains("no built-in service \"redis\"");
        assertThat(dir).doesNotExist();
        assertThat(run("service disable", "kv").err()).contains("always enabled");
    }

    @Test
    @Tag("slow")
    void settingsSurviveARestartAStateTransferAndARestore() throws IOException {
        create("init", "--services", "etcd,guest");
        succeed("put", "a", "x".repeat(900));
        succeed("backup", temp.resolve("unchanged"));
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            admin.setStateLimit(1_000);
            admin.setQuota(0, 5_000);
            admin.setServiceEnabled(BuiltInService.GUEST, false);
        }
        ClusterSettings expected = settings();
        assertThat(expected.stateBytes()).isEqualTo(965);

        replicas.stop(3);
        Path lost = Files.move(dir.resolve("replica-3"), temp.resolve("lost"));
        Files.move(
                lost.resolve("key.pem"),
                Files.createDirectory(dir.resolve("replica-3")).resolve("key.pem"));
        start(3, ServerOptions.DEFAULT.withRejoin(true));
        Eventually.holds("replica 3 votes", () -> replicas.status(3).state().equals("NORMAL"));
        succeed("backup", temp.resolve("changed"));
        // Replicas 1 and 3 are now part of every quorum, and a checkpoint is stable only if their states match.
        replicas.stop(2);
        replicas.stop(1);
        start(1, ServerOptions.DEFAULT);
        assertThat(run("put", "b", "x").err()).contains("965 of 1000");
        succeed("backup", "--id", 3, temp.resolve("certified"));

        create("restore", "--trust-backup-keys", "--accept-risks", temp.resolve("changed"));
        assertThat(settings()).isEqualTo(expected);
        replicas.stopAll();
        Files.move(dir, temp.resolve("first restore"));
        create("restore", "--trust-backup-keys", "--accept-risks", temp.resolve("unchanged"));
        assertThat(settings().disabled()).containsExactly(BuiltInService.ZOOKEEPER);
    }

    @Test
    @Tag("slow")
    void etcdUserDeletesAndCompactsToGetBelowTheLimit() {
        create("init");
        Bytes key = Bytes.utf8("k");
        Kv.PutRequest put = Kv.PutRequest.of(key, Bytes.wrap(new byte[100_000]), 0);
        ScheduledExecutorService loop = Executors.newSingleThreadScheduledExecutor();
        succeed("limit --accept-risks", 1);
        try (ClusterEtcd etcd =
                ClusterEtcd.start(ClientConfig.fromDirectory(dir, 0), loop, ClusterEtcd.Options.DEFAULT)) {
            etcd.ready().join();
            succeed("limit --accept-risks", 150_000);
            etcd.put(put).join();
            assertThatThrownBy(() -> etcd.put(put).join()).hasMessageContaining("mvcc: database space exceeded");

            succeed("limit --accept-risks", 90_000);
            assertThat(etcd.range(Kv.RangeRequest.of(key)).join().kvs()).hasSize(1);
            long revision = etcd.deleteRange(new Kv.DeleteRangeRequest(key, Bytes.EMPTY, false))
                    .join()
                    .header()
                    .revision();
            etcd.compact(new Kv.CompactionRequest(revision, false)).join();
            try (AdminClient admin = AdminClient.fromDirectory(dir)) {
                Eventually.holds(
                        "the history is removed", () -> admin.settings().stateBytes() < 10_000);
            }
            etcd.put(Kv.PutRequest.of(key, Bytes.wrap(new byte[50_000]), 0)).join();
        } finally {
            loop.shutdown();
        }
    }
}
