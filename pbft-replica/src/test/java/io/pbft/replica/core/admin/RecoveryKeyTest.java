package io.pbft.replica.core.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the limits of a recovery key that the simulator's thief does not probe. */
class RecoveryKeyTest {
    private static final long NOW = 1_000_000;
    private static final int AGENT = RecoveryAgentIds.clientId(3);

    private final Signer administrator = signer("administrator");
    private final Signer agent = signer("agent");
    private final ClusterConfig first = new ClusterConfig(
            Digest.of(Bytes.utf8("cluster")),
            IntStream.range(0, 4).mapToObj(RecoveryKeyTest::replica).toList(),
            List.of(new ClusterConfig.ClientInfo(0, signer("client").publicKey())),
            ProtocolParameters.DEFAULT,
            new Administrators(1, List.of(administrator.publicKey())));
    private final Plan enabling = new Plan(
            1,
            first.replicas(),
            first.parameters(),
            0,
            NOW,
            new RecoveryPolicy(60, 0, List.of(new RecoveryPolicy.Agent(3, agent.publicKey(), 0))));

    private static Signer signer(String name) {
        return new Ed25519().signer(Digest.of(Bytes.utf8(name)).toBytes());
    }

    private static ClusterConfig.ReplicaInfo replica(int id) {
        return new ClusterConfig.ReplicaInfo(
                id, "127.0.0.1", 7_000 + id, signer("replica " + id).publicKey());
    }

    private Registry registry(Era era) {
        return new Registry(new Config(
                0,
                first.quorum(),
                1,
                first.parameters(),
                List.of(ExecutionParameters.of(0, 0, first.parameters())),
                GenesisRegistry.of(first),
                era,
                List.of()));
    }

    /** Returns the registry at the start of the era in which recovery is enabled. */
    private Registry enabled() {
        return enabled(registry(first.era()));
    }

    private Registry enabled(Registry before) {
        assertThat(execute(before, Administrators.FIRST_ID, adopt(enabling, administrator)))
                .isEqualTo(Verdict.DONE);
        Map<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        before.drainChanges(320, changes);
        Registry after = registry(first.era().next(enabling, new CheckpointCertificate(320, Digest.ZERO, List.of())));
        after.load(changes.entrySet().stream()
                .map(entry ->
                        new StateView.Entry(entry.getKey(), entry.getValue().orElseThrow()))
                .toList());
        return after;
    }

    private AdminOperation adopt(Plan plan, Signer signer) {
        return new AdminOperation.AdoptPlan(plan.approve(first.clusterId(), List.of(signer)));
    }

    private AdminOperation renewal(String key, int leader, long timeMillis) {
        return adopt(KeyRenewal.buildPlan(enabling, 3, signer(key).publicKey(), leader, timeMillis), agent);
    }

    private static Verdict execute(Registry registry, int client, AdminOperation operation) {
        return ((AdminResult.ChangeResult)
                        AdminResult.decode(registry.executeAdminOperation(330, client, operation, NOW, 0)
                                .result()))
                .verdict();
    }

    @Test
    void renewalCannotCancelAPendingMembershipChange() {
        Registry registry = enabled();
        Plan adding = new Plan(
                2,
                IntStream.range(0, 5).mapToObj(RecoveryKeyTest::replica).toList(),
                first.parameters(),
                0,
                NOW,
                enabling.recovery());
        assertThat(execute(
                        registry,
                        Administrators.FIRST_ID,
                        new AdminOperation.StagePlanForLearners(
                                adding.approveAsPending(first.clusterId(), List.of(administrator)))))
                .isEqualTo(Verdict.DONE);

        assertThat(execute(registry, AGENT, renewal("next", 0, NOW))).isEqualTo(Verdict.BOUNDARY_PENDING);
        assertThat(registry.learnerKeys()).hasSize(1);
    }

    @Test
    void renewalNeedsAnUnusedKeyADifferentLeaderAndARecentTime() {
        Registry registry = enabled();

        assertThat(execute(registry, AGENT, renewal("client", 0, NOW))).isEqualTo(Verdict.KEY_IN_USE);
        assertThat(execute(registry, AGENT, renewal("administrator", 0, NOW))).isEqualTo(Verdict.KEY_IN_USE);
        assertThat(execute(registry, AGENT, renewal("next", 3, NOW))).isEqualTo(Verdict.NOT_APPROVED);
        assertThat(execute(registry, AGENT, renewal("next", 0, NOW / 2))).isEqualTo(Verdict.TOO_LATE);
        assertThat(execute(registry, Administrators.FIRST_ID, renewal("next", 0, NOW)))
                .isEqualTo(Verdict.NOT_APPROVED);
        assertThat(execute(registry, AGENT, renewal("next", 0, NOW))).isEqualTo(Verdict.DONE);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void renewalCannotTakeAFormerKeyOfAClient(boolean loadedFromCheckpoint) {
        Registry registry = loadedFromCheckpoint
                ? enabled(rotateClientTwice(registry(first.era()), GenesisRegistry.FIRST_CONFIGURATION_NUMBER + 1))
                : rotateClientTwice(enabled(), GenesisRegistry.FIRST_CONFIGURATION_NUMBER + 2);

        assertThat(execute(registry, AGENT, renewal("client", 0, NOW))).isEqualTo(Verdict.KEY_IN_USE);
        assertThat(execute(registry, AGENT, renewal("second", 0, NOW))).isEqualTo(Verdict.KEY_IN_USE);
        assertThat(execute(registry, AGENT, renewal("next", 0, NOW))).isEqualTo(Verdict.DONE);
    }

    private Registry rotateClientTwice(Registry registry, long nextNumber) {
        rotateClient(registry, "second", GenesisRegistry.FIRST_CONFIGURATION_NUMBER);
        rotateClient(registry, "third", nextNumber);
        return registry;
    }

    private void rotateClient(Registry registry, String key, long replaced) {
        Change change = new Change(new Registration(0, signer(key).publicKey(), "", Rights.ALL, true, replaced), NOW);
        AdminOperation make =
                new AdminOperation.ChangeRegistration(change.approve(first.clusterId(), List.of(administrator)));
        assertThat(execute(registry, Administrators.FIRST_ID, make)).isEqualTo(Verdict.DONE);
    }

    @Test
    void verifierRejectsEveryOtherOperationOfAnAgent() {
        assertThat(isAccepted(renewal("next", 0, NOW))).isTrue();
        assertThat(isAccepted(new AdminOperation.ListTimers(Bytes.EMPTY))).isFalse();
        assertThat(isAccepted(new AdminOperation.ListRegistrations(0))).isFalse();
        assertThat(isAccepted(new AdminOperation.ActivateRegistry())).isFalse();
    }

    private boolean isAccepted(AdminOperation operation) {
        NodeId sender = NodeId.client(AGENT);
        Request request = new Request(AGENT, 1, 1, 1, -1, List.of(operation.encode()));
        return new Verifier(first, new Ed25519(), 0)
                        .withClientsInState(client -> List.of(agent.publicKey()))
                        .verify(
                                sender,
                                new Sealer(first.clusterId(), sender, agent)
                                        .seal(request)
                                        .message())
                instanceof io.pbft.protocol.validation.VerifierResult.Accepted;
    }
}
