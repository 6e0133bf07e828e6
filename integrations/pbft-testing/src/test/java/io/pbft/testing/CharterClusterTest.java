package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.client.admin.ProposalResult;
import io.pbft.client.admin.RegisteredClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.service.Timers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs clusters with a charter on real replicas in this process. */
@Tag("slow")
class CharterClusterTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Bytes COUNTER = Bytes.utf8("counter");

    private final Map<Integer, ReplicaServer> servers = new TreeMap<>();

    @TempDir
    private Path directory;

    private AdminClient admin;

    @AfterEach
    void stop() {
        if (admin != null) {
            admin.close();
        }
        servers.values().forEach(ReplicaServer::close);
    }

    private static Bytes secret(String name) {
        return Digest.of(Bytes.utf8(name)).toBytes();
    }

    private static Signer signer(String name) {
        return new Ed25519().signer(secret(name));
    }

    private static PublicKey key(String name) {
        return signer(name).publicKey();
    }

    private static Descriptor descriptor(String name, int port) {
        return new Descriptor(
                name,
                key(name),
                key(name + " operator"),
                List.of(new Descriptor.Replica("127.0.0.1", port, key(name + " replica"))));
    }

    private ReplicaFolder createFolder(int id, String owner) throws IOException {
        ReplicaFolder folder = ReplicaFolder.of(directory, id);
        Files.createDirectories(folder.path());
        KeyFiles.writePrivate(folder.key(), secret(owner + " replica"));
        folder.markNew();
        return folder;
    }

    private void start(ClusterConfig cluster, int id) {
        StateMachine service =
                Timers.over(Releases.of("store", 1, new KvStateMachine()).with(2, new KvStateMachine(), state -> {}));
        servers.put(
                id,
                ReplicaServer.start(
                        cluster, id, ReplicaFolder.of(directory, id).path(), service, ServerOptions.DEFAULT));
    }

    private void connect(ClusterConfig cluster, String operator) {
        if (admin != null) {
            admin.close();
        }
        admin = AdminClient.connectAsOperator(cluster, secret(operator), TIMEOUT);
    }

    private ProposalResult submit(Proposal proposal, String approvers) {
        return admin.submit(
                proposal,
                approvers
                        .chars()
                        .mapToObj(name -> proposal.approve(signer(Character.toString(name))))
                        .toList());
    }

    private Proposal propose(Action... actions) {
        return admin.propose(List.of(actions), Duration.ofDays(7));
    }

    private static Action addClient(String name, String owner, long quota) {
        return new Action.AddClient(new ClientRecord(key(name), name, owner, Rights.ALL), quota);
    }

    private static long increment(ClientConfig config) {
        try (PbftClient client = PbftClient.connect(config)) {
            return new KvClient(client).increment(COUNTER, 1);
        }
    }

    private static void assertFails(Reason reason, String text, ThrowingCallable call) {
        assertThatThrownBy(call)
                .hasMessageContaining(text)
                .isInstanceOfSatisfying(
                        AdminException.class, e -> assertThat(e.reason()).isEqualTo(reason));
    }

    /** Renews the key of replica 3 like its agent, and leaves the new key where the running replica finds it. */
    private void renewKey() {
        ClusterConfig now = admin.config();
        KeyFiles.writePrivate(ReplicaFolder.of(directory, 3).nextKey(), secret("renewed"));
        Plan plan = KeyRenewal.buildPlan(Plan.of(now), 3, key("renewed"), 0, System.currentTimeMillis());
        Bytes renewal = new AdminOperation.AdoptPlan(
                        KeyRenewal.approve(plan, now.clusterId(), signer("agent"), signer("renewed")))
                .encode();
        try (PbftClient agent =
                PbftClient.connect(ClientConfig.of(now, RecoveryAgentIds.clientId(3), secret("agent")))) {
            assertThat(((AdminResult.ChangeResult)
                                    AdminResult.decode(agent.call(renewal).result()))
                            .verdict())
                    .isEqualTo(Verdict.DONE);
        }
    }

    @Test
    void foundedClusterAdmitsAndExpelsWhileAClientHasOnlyTheGenesis() throws IOException {
        List<Integer> ports = NewCluster.local(5).in(directory.resolve("ports")).replicas().stream()
                .map(ReplicaInfo::port)
                .toList();
        List<Descriptor> founders = IntStream.range(0, 4)
                .mapToObj(id -> descriptor(Character.toString('a' + id), ports.get(id)))
                .toList();
        ClusterConfig genesis =
                Genesis.build(founders, 3, ProtocolParameters.NEW_CLUSTER, List.of(), InitialServices.ALL);
        for (int id = 0; id < 4; id++) {
            createFolder(id, founders.get(id).name());
            start(genesis, id);
        }
        connect(genesis, "b operator");
        submit(propose(new Action.SetRecovery(1, 0), new Action.SetRecoveryAgent(3, key("agent"))), "abc");

        Proposal clients = propose(addClient("x", "a", 0), addClient("y", "b", 1_000));
        Proposal stale = propose(new Action.SetThreshold(4));
        assertFails(Reason.NOT_ENOUGH_SIGNATURES, "needs 3, but has 2 (a, b)", () -> submit(clients, "ab"));
        assertFails(Reason.DUPLICATE_APPROVAL, "a approved more than once", () -> submit(clients, "aba"));
        assertFails(Reason.FOREIGN_APPROVAL, "not the current approval key", () -> submit(clients, "abz"));
        assertFails(
                Reason.FOREIGN_APPROVAL,
                "different proposal",
                () -> admin.submit(clients, List.of(stale.approve(signer("a")))));
        assertFails(
                Reason.EXPIRED,
                "expired",
                () -> submit(new Proposal(clients.clusterId(), clients.charterId(), 1, 1, clients.actions()), "abc"));
        assertFails(Reason.PROPOSAL_REQUIRED, "charter", () -> admin.addClient(key("x"), "", Rights.ALL));
        assertThat(submit(clients, "abc").addedClients()).containsExactly(0, 1);
        assertFails(Reason.ALREADY_EXECUTED, "already executed", () -> submit(clients, "abc"));
        assertThat(admin.quotas()).containsExactly(new ClientQuota(1, 1_000, 0));
        assertThat(increment(ClientConfig.of(genesis, 1, secret("y")))).isEqualTo(1);

        ClusterConfig beforeAdmission = admin.config();
        assertThat(submit(
                                admin.propose(
                                        descriptor("e", ports.get(4)).admission(beforeAdmission),
                                        TIMEOUT.multipliedBy(5)),
                                "bcd")
                        .pending())
                .isTrue();
        renewKey();
        createFolder(4, "e").markJoining("127.0.0.1:" + ports.get(4));
        start(beforeAdmission, 4);
        assertThat(admin.awaitMembers(TIMEOUT).key(NodeId.replica(3))).isEqualTo(key("renewed"));
        assertFails(Reason.STALE, "stale", () -> submit(stale, "abc"));

        connect(genesis, "e operator");
        submit(propose(new Action.Expel("a"), new Action.SetThreshold(2)), "bce");
        assertThat(admin.clients()).extracting(RegisteredClient::revoked).containsExactly(true, false);

        servers.values().forEach(ReplicaServer::close);
        servers.clear();
        // Replica 1 stays down, so every quorum includes the newcomer.
        start(genesis, 2);
        start(genesis, 3);
        start(beforeAdmission, 4);
        submit(propose(admin.activation("store", 2)), "de");
        assertThat(admin.serviceVersion("store")).isEqualTo(2);
        assertThat(increment(ClientConfig.of(genesis, 1, secret("y")))).isEqualTo(2);
    }

    @Test
    void runningClusterAdoptsACharterWhileAReplicaIsOffline() {
        ClusterConfig original = NewCluster.local(4).in(directory);
        List<Organization> organizations = List.of(
                new Organization(0, "a", key("a"), key("a operator"), List.of(0, 1)),
                new Organization(1, "b", key("b"), key("b operator"), List.of(2, 3)));
        IntStream.range(0, 3).forEach(id -> start(original, id));
        admin = AdminClient.fromDirectory(directory);

        admin.adoptCharter(2, organizations);
        start(original, 3);
        connect(original, "a operator");
        assertThat(submit(propose(new Action.SetKeys("a", key("a"), key("rotated"))), "ab")
                        .pending())
                .isTrue();
        connect(original, "rotated");
        servers.remove(0).close();
        start(original, 0);
        servers.remove(1).close();

        assertThat(admin.charter().byOperatorKey(key("rotated"))).isPresent();
        assertThat(increment(ClientConfig.fromDirectory(directory, 0))).isEqualTo(1);
    }
}
