package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.admin.AdminOptions;
import io.pbft.cli.admin.AdminSession;
import io.pbft.cli.admin.KeyRotation;
import io.pbft.cli.admin.PendingPlanReview;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Administrative commands against one shared cluster. New replicas are never started, so the members stay 0 to 4. The
 * replicas run from a separate directory; the operator keeps the copies that {@code pbft init} made.
 */
class PendingChangesTest {
    @AutoClose
    private static final Replicas REPLICAS = new Replicas();

    @TempDir
    private static Path temp;

    private static Path operator;
    private static List<Integer> ports;

    @BeforeAll
    static void startCluster() throws IOException {
        operator = temp.resolve("operator");
        ports = FreePorts.reserveOn("127.0.0.1", 7);
        ClusterDirectory folder = new ClusterDirectory(operator);
        folder.create(new ClusterDirectory.Layout("127.0.0.1", ports.subList(0, 5), 1));
        for (int id = 0; id < 5; id++) {
            Path pack = temp.resolve(id + ".pack");
            run(operator, "pack", "--id", id, "--file", pack);
            Path machine = temp.resolve("machine-" + id);
            ReplicaPack.unpackIfAbsent(pack, new ClusterDirectory(machine));
            REPLICAS.start(machine, id, new KvStateMachine());
        }
        REPLICAS.awaitEra(0);
        run(operator, "put", "ready", "yes");
        // No command below may depend on a client's key.
        Files.delete(folder.clientDirectory(0).resolve("key.pem"));
    }

    @AfterEach
    void cancelPendingChange() {
        run(operator, "member", "cancel");
        assertThat(config().has("pending")).isFalse();
    }

    @Test
    void administratorRotationCancelsAPlanSignedWithTheOldKey() throws IOException {
        Path copy = copyOfAdministrator("copy");
        add(copy, 6);
        assertThat(run(operator, "key", "rotate", "admin-0", "--dry-run").err()).contains("would be cancelled");
        assertThat(config().has("pending")).isTrue();

        CommandRun rotation = run(operator, "key", "rotate", "admin-0");

        assertThat(rotation.err()).contains("Cancelled the pending membership change", "127.0.0.1:" + ports.get(6));
        assertThat(config().path("joining")).isEmpty();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void acceptedReplicaKeepsItsKeyIfTheConfigurationCannotBeWritten() throws Exception {
        // A read-only directory would also prevent the creation of the key, and would not stop root.
        Path copy = copyOfAdministrator("immutable");
        Path file = copy.resolve("cluster.json");
        assumeTrue(RefusedCommandsTest.chattr("+i", file), "this user or file system cannot make a file immutable");
        CommandRun add;
        try {
            add = attempt(copy, "member", "add", "--host", "127.0.0.1", "--port", ports.get(6));
        } finally {
            RefusedCommandsTest.chattr("-i", file);
        }

        assertThat(add.exit()).isEqualTo(Exit.USAGE);
        assertThat(add.err()).contains("cannot write", "cluster.json");
        assertThat(config().has("pending")).isTrue();
        assertThat(copy.resolve("replica-5/key.pem")).isNotEmptyFile();
    }

    @Test
    void keepPendingRejectsAPlanThatChangedAfterTheReview() throws IOException {
        add(operator, 6);
        String reviewed = config().at("/pending/id").asText();
        add(copyOfAdministrator("second-copy"), 5);

        CommandRun rotation = attempt(operator, "key", "rotate", "admin-0", "--keep-pending", reviewed);

        assertThat(rotation.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(rotation.err()).contains("no pending membership change has the ID");
    }

    @Test
    void planOfARetiredKeyIsNeverSignedAgainByAnotherCommand() {
        add(operator, 6);
        rotateWithoutReview();
        assertThat(config().at("/pending/signedWithRetiredKey").asBoolean()).isTrue();
        assertRejected("retired administrator key", "params", "set", "sessionWindow=8192");
        assertRejected("retired administrator key", "member", "replace", 1);

        new PendingPlanReview(new ClusterDirectory(operator), Optional.empty(), new PrintWriter(Writer.nullWriter()))
                .afterRotation(List.of());
        assertThat(config().has("pending")).isFalse();
    }

    @Test
    void planOfARetiredKeyIsNeverSignedAgainByAdminClient() {
        int pendingId = Integer.parseInt(add(operator, 6));
        rotateWithoutReview();
        JsonNode before = config();
        ReplicaInfo joining =
                new ReplicaInfo(pendingId + 1, "127.0.0.1", ports.get(5), ClusterDirectory.placeholderKey());
        try (AdminClient admin = AdminClient.fromDirectory(operator)) {
            ProtocolParameters parameters = admin.config().parameters();
            int limit = parameters.resultBytesMax();
            List<ThrowingCallable> changes = List.of(
                    () -> admin.addMember(joining),
                    () -> admin.replaceMember(1, joining),
                    () -> admin.removeMember(1),
                    () -> admin.removeMember(pendingId),
                    () -> admin.setParameters(
                            parameters.toBuilder().sessionWindow(8_192).build()),
                    () -> admin.setParameters(
                            parameters.toBuilder().resultBytesMax(2 * limit).build()));
            for (ThrowingCallable change : changes) {
                assertThatThrownBy(change)
                        .hasMessageContaining("retired administrator key")
                        .isInstanceOfSatisfying(
                                AdminException.class,
                                e -> assertThat(e.reason()).isEqualTo(AdminException.Reason.PENDING_CHANGE));
            }
            assertThat(config()).isEqualTo(before);

            admin.cancelPendingMembers();
            admin.addMember(joining);
            assertThat(admin.pendingMembers().orElseThrow()).hasSize(6).contains(joining);
        }
    }

    /** Rotates the administrator's key as if the pending plan had arrived just after the review. */
    private static void rotateWithoutReview() {
        ClusterDirectory folder = new ClusterDirectory(operator);
        try (AdminSession session = AdminOptions.connect(folder, List.of())) {
            RegistrySnapshot now = session.readRegistry();
            new KeyRotation(folder.adminDirectory(0).resolve("key.pem"), () -> session)
                    .rotate(session, now, now.registrations().get(now.clients().size()));
        }
    }

    @Test
    void withdrawingANewReplicaKeepsThePendingReplacement() {
        String replacement = run(operator, "member", "replace", 2, "--port", ports.get(6))
                .out()
                .strip();
        String addition = add(operator, 5);

        run(operator, "member", "remove", addition);

        JsonNode config = config();
        assertThat(config.path("joining").findValuesAsText("id")).containsExactly(replacement);
        assertThat(config.at("/pending/leaving")).hasToString("[2]");
        assertThat(attempt(operator, "member", "wait", "--seconds", 0).exit()).isEqualTo(Exit.UNREACHABLE);
        assertThat(run(operator, "member", "remove", replacement).out()).contains("Replica 2 stays a member");
    }

    @Test
    void replicaRotationRequiresTheKeyOnTheReplicasMachine() {
        assertRejected("has never run from", "key", "rotate", "replica-1");
        assertThat(operator.resolve("replica-1/key.next.pem")).doesNotExist();
        String wrongMachine = run(operator, "key", "generate", "replica-2").out();
        assertRejected("does not report this key", "key", "rotate", "replica-2", "--public-key", wrongMachine);

        String key =
                run(temp.resolve("machine-2"), "key", "generate", "replica-2").out();
        run(operator, "key", "rotate", "replica-2", "--public-key", key, "--dry-run");
    }

    /** The copy of a running replica's directory seems to be in use, but the replica cannot open a key in it. */
    @Test
    void respondingReplicaMustConfirmAPlainKeyThatWasGeneratedHere() throws IOException {
        Files.copy(temp.resolve("machine-4/replica-4/admin.json"), operator.resolve("replica-4/admin.json"));
        JsonNode before = config().path("replicas");

        CommandRun rotation = attempt(operator, "key", "rotate", "replica-4");
        Files.delete(operator.resolve("replica-4/admin.json"));

        assertThat(rotation.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(rotation.err()).contains("does not report this key", "--force");
        assertThat(config().path("replicas")).isEqualTo(before);
    }

    @Test
    void dryRunFailsLikeTheRealCommand() {
        String used = config().at("/replicas/0/publicKey").asText();
        assertRejected("address of its own", "member", "add", "--host", "127.0.0.1", "--port", ports.get(0));
        assertRejected("port: expected 1 to 65535", "member", "add", "--host", "127.0.0.1", "--port", 70_000);
        assertRejected("already in use", "member", "replace", 1, "--public-key", used);
        assertRejected("already in use", "client", "add", "--public-key", used);
        assertRejected("already in use", "key", "rotate", "client-0", "--public-key", used);
    }

    /** Checks the command with and without {@code --dry-run}. */
    private static void assertRejected(String reason, Object... words) {
        List<Object> dryRun = new ArrayList<>(List.of(words));
        dryRun.add("--dry-run");
        CommandRun real = attempt(operator, words);
        assertThat(real.exit()).as(List.of(words).toString()).isNotZero();
        assertThat(real.err()).contains(reason);
        assertThat(attempt(operator, dryRun.toArray())).isEqualTo(real);
    }

    private static Path copyOfAdministrator(String name) throws IOException {
        Path copy = temp.resolve(name);
        Files.createDirectories(copy.resolve("admin-0"));
        for (String file : List.of("cluster.json", "admin-0/key.pem")) {
            Files.copy(operator.resolve(file), copy.resolve(file), StandardCopyOption.COPY_ATTRIBUTES);
        }
        return copy;
    }

    private static String add(Path dir, int portIndex) {
        return run(dir, "member", "add", "--host", "127.0.0.1", "--port", ports.get(portIndex))
                .out()
                .strip();
    }

    private static JsonNode config() {
        return Json.parse(run(operator, "config", "--json").out());
    }

    private static CommandRun run(Path dir, Object... words) {
        CommandRun run = attempt(dir, words);
        assertThat(run.exit()).as(List.of(words) + ": " + run.err()).isZero();
        return run;
    }

    private static CommandRun attempt(Path dir, Object... words) {
        List<Object> all = new ArrayList<>(List.of(words));
        all.addAll(List.of("--dir", dir));
        return CommandRun.of(all.toArray());
    }
}
