package io.pbft.cli.diagnose;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.checkpoint.io.Directories;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ServerOptions;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Restarts replica 3 after manual edits of {@code cluster.json}. */
class EditedClientsTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path dir;

    private Path file;

    @BeforeEach
    void startOneReplica() {
        file = dir.resolve("cluster.json");
        NewCluster.local(4).withClients(2).in(dir);
        replicas.start(dir, 3, new KvStateMachine());
        Eventually.holds("the file is recorded", () -> Files.exists(dir.resolve("replica-3/cluster.started.json")));
    }

    private static void deleteClient(ObjectNode json) {
        json.withArrayProperty("clients").remove(1);
    }

    private void restartWith(String content, Consumer<ObjectNode> edit) throws IOException {
        ObjectNode json = Json.parse(content);
        edit.accept(json);
        Files.writeString(file, json.toString());
        replicas.stopIfRunning(3);
        replicas.start(dir, 3, new KvStateMachine());
    }

    private void startPeers() {
        for (int id = 0; id < 3; id++) {
            replicas.start(dir, id, new KvStateMachine());
        }
        replicas.awaitEra(0);
    }

    private ClusterConfig config() {
        return ClusterConfig.read(file, new Ed25519());
    }

    private List<Bytes> adminKeys() {
        return List.of(KeyFiles.readPrivate(dir.resolve("admin-0/key.pem")));
    }

    private static PublicKey key(String name) {
        return new Ed25519().signer(Digest.of(Bytes.utf8(name)).toBytes()).publicKey();
    }

    private String doctor() {
        return CommandRun.of("doctor", "--dir", dir).out();
    }

    @Test
    void editedClientsOrAdministratorsPreventTheStartUntilTheEditIsUndone() throws IOException {
        String original = Files.readString(file);
        String key = ClusterDirectory.placeholderKey().encoded().toHex();

        for (int attempt = 0; attempt < 2; attempt++) {
            assertThatThrownBy(() -> restartWith(original, EditedClientsTest::deleteClient))
                    .isInstanceOf(ConfigException.class)
                    .hasMessageContainingAll("clients", "pbft client revoke", "cluster.started.json");
        }
        assertThatThrownBy(() -> restartWith(
                        original,
                        json -> json.withObjectProperty("administrators")
                                .putArray("publicKeys")
                                .add(key)))
                .hasMessageContainingAll("administrators.publicKeys", "pbft key rotate");

        restartWith(original, json -> {
            json.withObjectProperty("parameters").put("pipelineDepth", 7);
            ((ObjectNode) json.withArrayProperty("replicas").get(0)).put("host", "localhost");
        });
    }

    @Test
    void fileThatTheStateHasNotConfirmedCannotExcludeTheCorrectOne() throws IOException {
        String original = Files.readString(file);
        Consumer<ObjectNode> later =
                json -> json.withObjectProperty("administrators").put("configuration", 2);

        restartWith(original, later.andThen(EditedClientsTest::deleteClient));
        restartWith(original, later);

        assertThatThrownBy(() -> restartWith(original, EditedClientsTest::deleteClient))
                .isInstanceOf(ConfigException.class);
    }

    /** Until it has fetched the state, a replica on a new disk has only the clients of its first file. */
    @Test
    void rejoinWithAnEditedFileCannotExcludeTheCorrectOne() throws IOException {
        String original = Files.readString(file);
        Path key = dir.resolve("replica-3/key.pem");
        Bytes privateKey = KeyFiles.readPrivate(key);
        replicas.stop(3);
        Directories.delete(dir.resolve("replica-3"));
        Files.createDirectory(dir.resolve("replica-3"));
        KeyFiles.writePrivate(key, privateKey);
        ObjectNode edited = Json.parse(original);
        deleteClient(edited);
        Files.writeString(file, edited.toString());
        replicas.start(dir, 3, new KvStateMachine(), ServerOptions.DEFAULT.withRejoin(true));
        assertThat(doctor()).contains("REJOINING");

        restartWith(original, json -> {});
    }

    @Test
    @Tag("slow")
    void reconfigurationDuringAClientChangeWritesAConsistentFile() {
        startPeers();
        replicas.awaitConnected();
        List<ClusterConfig> written = new ArrayList<>();
        try (AdminConnection racing = new AdminConnection(config(), adminKeys(), Duration.ofSeconds(30)) {
            @Override
            public RegistrySnapshot readRegistry() {
                RegistrySnapshot read = super.readRegistry();
                CommandRun add = CommandRun.of("client", "add", "--dir", dir, "--accept-risks");
                assertThat(add.exit()).as(add.err()).isZero();
                return read;
            }
        }) {
            Reconfiguration change = new Reconfiguration(racing, new Reconfiguration.Listener() {
                @Override
                public void configChanged(ClusterConfig config) {
                    written.add(config);
                }
            });
            change.applyAndAwaitEra(config().replicas(), config().parameters());

            assertThat(written)
                    .singleElement()
                    .satisfies(config -> assertThat(config.clients())
                            .hasSameSizeAs(
                                    racing.readRegistry(config.administrators().configuration())
                                            .clients()));
        }
    }

    @Test
    @Tag("slow")
    void rotationBetweenTwoPagesYieldsOneVersionOfTheRegistry() {
        startPeers();
        replicas.awaitConnected();
        try (AdminClient admin = AdminClient.connect(config(), adminKeys());
                AdminConnection racing = new AdminConnection(config(), adminKeys(), Duration.ofSeconds(30)) {
                    @Override
                    protected <R extends AdminResult> R call(AdminOperation operation, Class<R> type) {
                        R result = super.call(operation, type);
                        if (!operation.equals(new AdminOperation.ListRegistrations(0))) {
                            return result;
                        }
                        admin.rotateClientKey(0, key("first"));
                        admin.rotateClientKey(1, key("second"));
                        AdminResult.RegistrationPage all = (AdminResult.RegistrationPage) result;
                        return type.cast(new AdminResult.RegistrationPage(
                                all.configuration(),
                                all.requiredApprovals(),
                                all.registrations().subList(0, 1),
                                true));
                    }
                }) {
            RegistrySnapshot read = racing.readRegistry();

            assertThat(read).isEqualTo(racing.readRegistry(read.configurationNumber()));
        }
    }

    @Test
    @Tag("slow")
    void deletedInitialClientIsOnlyAFindingUnderACharter() throws IOException {
        startPeers();
        replicas.awaitConnected();
        try (AdminClient admin = AdminClient.connect(config(), adminKeys())) {
            admin.adoptCharter(
                    3,
                    IntStream.range(0, 4)
                            .mapToObj(id -> new Organization(
                                    id, "org" + id, key("approval" + id), key("operator" + id), List.of(id)))
                            .toList());
        }
        replicas.awaitEra(1);
        String original = Files.readString(file);

        restartWith(original, EditedClientsTest::deleteClient);
        Eventually.holds("the doctor reports the edit", () -> doctor().contains("[CLIENTS_EDITED]"));
        assertThat(doctor()).containsOnlyOnce("[CLIENTS_EDITED]");
    }

    @Test
    @Tag("slow")
    void olderAndNewerFilesAreValidButAnEditOfEitherIsReported() throws IOException {
        startPeers();
        String older = Files.readString(file);
        String key = ClusterDirectory.placeholderKey().encoded().toHex();
        CommandRun add = CommandRun.of("client", "add", "--dir", dir, "--public-key", key, "--accept-risks");
        assertThat(add.exit()).as(add.err()).isZero();
        String newer = Files.readString(file);

        for (String content : new String[] {newer, older}) {
            restartWith(content, json -> {});
            replicas.awaitEra(0);
            Eventually.holds("the doctor finds nothing", () -> !doctor().contains("ATTENTION"));
        }

        // The previous start had a different number, so only the replicated state reveals this edit.
        restartWith(newer, json -> json.withArrayProperty("clients").remove(2));
        Eventually.holds("the doctor reports the edit", () -> doctor().contains("[CLIENTS_EDITED]"));
        restartWith(newer, json -> {});
    }

    @Test
    @Tag("slow")
    void editFromBeforeTheUpgradeIsOnlyAFinding() throws IOException {
        startPeers();
        String original = Files.readString(file);
        Files.delete(dir.resolve("replica-3/cluster.started.json"));

        for (int start = 0; start < 2; start++) {
            restartWith(original, EditedClientsTest::deleteClient);
            Eventually.holds("the doctor reports the edit", () -> doctor().contains("[CLIENTS_EDITED]"));
        }
        assertThat(doctor()).containsOnlyOnce("[CLIENTS_EDITED]").contains("replica 3", "pbft client revoke");

        restartWith(original, json -> {});
        Eventually.holds("the doctor finds nothing", () -> !doctor().contains("ATTENTION"));
    }
}
