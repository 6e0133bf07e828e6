package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.ClientConfig;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.RejectedException;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.client.admin.RegisteredClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.replica.Releases;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Administers an embedded cluster through the public API only. Each test leaves four running members. */
@Timeout(180)
class AdminClientTest {
    private static final Map<Integer, ReplicaServer> SERVERS = new TreeMap<>();

    @TempDir
    private static Path directory;

    private static AdminClient admin;

    @BeforeAll
    static void startCluster() {
        ClusterConfig cluster = NewCluster.local(4).in(directory);
        cluster.replicas().forEach(replica -> start(cluster, replica.id()));
        admin = AdminClient.fromDirectory(directory);
    }

    @AfterAll
    static void stopCluster() {
        admin.close();
        SERVERS.values().forEach(ReplicaServer::close);
    }

    private static void start(ClusterConfig cluster, int id) {
        Releases service = Releases.of("store", 1, new KvStateMachine())
                .with(2, new KvStateMachine(), state -> state.put(Bytes.utf8("migrated"), Bytes.utf8("yes")))
                .with(3, new KvStateMachine(), state -> {
                    throw new IllegalStateException("broken migration");
                });
        Path folder = ReplicaFolder.of(directory, id).path();
        SERVERS.put(id, ReplicaServer.start(cluster, id, folder, service, ServerOptions.DEFAULT));
    }

    @Test
    void clientIsAddedRestrictedRotatedAndRevoked() {
        Bytes first = newKey();
        Rights billing = new Rights(false, List.of(Bytes.utf8("bill/")));
        int id = admin.addClient(publicKey(first), "billing", billing);
        try (PbftClient client = PbftClient.connect(ClientConfig.of(admin.config(), id, first))) {
            KvClient kv = new KvClient(client);
            assertThat(kv.increment(Bytes.utf8("bill/1"), 1)).isEqualTo(1);
            assertThatThrownBy(() -> kv.increment(Bytes.utf8("other"), 1)).isInstanceOf(OperationFailedException.class);
            admin.setRights(id, Rights.ALL);
            assertThat(kv.increment(Bytes.utf8("other"), 1)).isEqualTo(1);
        }
        assertFails(Reason.KEY_IN_USE, "already in use", () -> admin.addClient(publicKey(first), "", Rights.ALL));

        Bytes second = newKey();
        admin.rotateClientKey(id, publicKey(second));
        try (PbftClient client = PbftClient.connect(ClientConfig.of(admin.config(), id, second))) {
            assertThat(new KvClient(client).increment(Bytes.utf8("bill/1"), 1)).isEqualTo(2);
        }

        admin.revokeClient(id);
        admin.revokeClient(id);
        assertThat(admin.clients()).contains(new RegisteredClient(id, publicKey(second), "billing", Rights.ALL, true));
        assertFails(Reason.INVALID_REQUEST, "is revoked", () -> admin.setRights(id, billing));
    }

    @Test
    void serviceIsActivatedOnlyIfEveryReplicaHasTheVersion() {
        assertThat(admin.serviceVersion("store")).isEqualTo(1);
        assertFails(Reason.UNSAFE, "has store [1, 2, 3]", () -> admin.activateService("bank", 2));
        assertFails(Reason.UNSAFE, "needs version 4", () -> admin.activateService("store", Integer.MAX_VALUE));

        admin.activateService("store", 2);
        try (PbftClient client = connect()) {
            assertThat(new KvClient(client).get(Bytes.utf8("migrated"))).contains(Bytes.utf8("yes"));
        }
        assertFails(Reason.INVALID_REQUEST, "already active", () -> admin.activateService("store", 1));
        assertFails(Reason.REJECTED, "broken migration", () -> admin.activateService("store", 3));
        assertThat(admin.serviceVersion("store")).isEqualTo(2);
    }

    @Test
    void failedMemberIsReplaced(@TempDir Path spare) throws IOException {
        int port = NewCluster.local(4).in(spare).replicas().get(0).port();
        Bytes key = newKey();
        ReplicaInfo joining = new ReplicaInfo(4, "127.0.0.1", port, publicKey(key));
        admin.addMember(joining);
        assertThat(admin.pendingMembers().orElseThrow()).hasSize(5).contains(joining);
        assertFails(Reason.OUTCOME_UNKNOWN, "still pending", () -> admin.awaitMembers(Duration.ZERO));
        admin.cancelPendingMembers();
        assertThat(admin.pendingMembers()).isEmpty();

        SERVERS.remove(3).close();
        assertFails(Reason.UNSAFE, "Retry after restoring replica 3", () -> admin.replaceMember(2, joining));
        assertFails(Reason.UNSAFE, "replica 3 did not respond", () -> admin.activateService("store", 3));
        admin.replaceMember(3, joining);
        admin.removeMember(4);
        assertThat(admin.pendingMembers()).isEmpty();

        admin.replaceMember(3, joining);
        admin.setParameters(
                admin.config().parameters().toBuilder().sessionWindow(8_192).build());
        ReplicaFolder folder = ReplicaFolder.of(directory, 4);
        Files.createDirectories(folder.path());
        KeyFiles.writePrivate(folder.key(), key);
        folder.markNew();
        folder.markJoining(joining.address());
        start(admin.config(), 4);
        ClusterConfig active = admin.awaitMembers(Duration.ofMinutes(2));

        assertThat(active.replicas()).extracting(ReplicaInfo::id).containsExactly(0, 1, 2, 4);
        assertThat(active.parameters().sessionWindow()).isEqualTo(8_192);
        // With replica 2 stopped, every quorum includes the new member.
        SERVERS.remove(2).close();
        try (PbftClient client = connect()) {
            assertThat(new KvClient(client).increment(Bytes.utf8("after"), 1)).isEqualTo(1);
        }
        start(active, 2);
    }

    @Test
    @Tag("slow")
    void memberMovesWithoutARestart(@TempDir Path spare) {
        int before = admin.config().replica(0).orElseThrow().port();
        int taken = admin.config().replica(1).orElseThrow().port();
        int port = NewCluster.local(4).in(spare).replicas().get(0).port();
        assertFails(Reason.INVALID_REQUEST, "an address of its own", () -> admin.moveMember(0, "127.0.0.1", taken));
        SERVERS.remove(1).close();
        assertFails(Reason.UNSAFE, "restoring replica 1", () -> admin.moveMember(0, "127.0.0.1", port));
        start(admin.config(), 1);

        whenAllServe(() -> admin.moveMember(0, "127.0.0.1", port));

        // With replica 1 stopped, every quorum includes the moved member. The client's file has the old address.
        ClusterConfig moved = admin.config();
        assertThat(moved.replica(0).orElseThrow().port()).isEqualTo(port);
        SERVERS.remove(1).close();
        try (PbftClient client = connect()) {
            assertThat(new KvClient(client).increment(Bytes.utf8("moved"), 1)).isEqualTo(1);
        }
        assertThat(SERVERS.get(0).listenAddress().getPort()).isEqualTo(port);
        start(moved, 1);
        whenAllServe(() -> admin.moveMember(0, "127.0.0.1", before));
        whenAllServe(() -> {});
    }

    private static void whenAllServe(Runnable change) {
        while (!SERVERS.values().stream()
                .allMatch(server -> server.status().connectedReplicas().size() == 3)) {
            LockSupport.parkNanos(10_000_000);
        }
        change.run();
    }

    @Test
    @Tag("slow")
    void smallResultLimitCanBeRaisedAgain() {
        // Neither this registration nor the description of the next era fits into the small limit.
        admin.addClient(publicKey(newKey()), "", new Rights(false, List.of(Bytes.utf8("p".repeat(256)))));
        ProtocolParameters original = admin.config().parameters();
        admin.setParameters(original.toBuilder().resultBytesMax(1_024).build());
        assertThatThrownBy(admin::config)
                .isInstanceOfSatisfying(
                        RejectedException.class,
                        e -> assertThat(e.reason()).isEqualTo(RejectedException.Reason.RESULTS_FULL));

        try (AdminClient restarted = AdminClient.fromDirectory(directory)) {
            restarted.setParameters(original);
        }

        assertThat(admin.config().parameters()).isEqualTo(original);
    }

    @Test
    void invalidRequestsChangeNothing() {
        ClusterConfig before = admin.config();
        PublicKey unused = publicKey(newKey());
        PublicKey invalid = new PublicKey(Bytes.wrap(new byte[PublicKey.SIZE]));
        assertFails(Reason.INVALID_REQUEST, "not the key of an", () -> AdminClient.connect(before, List.of(newKey())));
        assertFails(Reason.INVALID_REQUEST, "at least one", () -> AdminClient.connect(before, List.of()));
        assertFails(Reason.INVALID_REQUEST, "not a valid", () -> admin.addClient(invalid, "", Rights.ALL));
        assertFails(Reason.INVALID_REQUEST, "128 bytes", () -> admin.addClient(unused, "x".repeat(129), Rights.ALL));
        assertFails(Reason.INVALID_REQUEST, "no client 99", () -> admin.revokeClient(99));
        assertFails(Reason.INVALID_REQUEST, "no replica 9", () -> admin.removeMember(9));
        assertFails(Reason.INVALID_REQUEST, "4", () -> admin.removeMember(0));
        assertFails(
                Reason.INVALID_REQUEST,
                "already exists",
                () -> admin.addMember(new ReplicaInfo(0, "127.0.0.1", 1, unused)));
        assertThat(admin.config()).isEqualTo(before);
    }

    private static void assertFails(Reason reason, String message, ThrowingCallable call) {
        assertThatThrownBy(call)
                .hasMessageContaining(message)
                .isInstanceOfSatisfying(
                        AdminException.class, e -> assertThat(e.reason()).isEqualTo(reason));
    }

    private static PbftClient connect() {
        return PbftClient.connect(
                admin.config(), 0, directory.resolve("client-0").resolve(ClientConfig.KEY_FILE));
    }

    private static Bytes newKey() {
        return Ed25519.newPrivateKey(new SecureRandom());
    }

    private static PublicKey publicKey(Bytes privateKey) {
        return new Ed25519().signer(privateKey).publicKey();
    }
}
