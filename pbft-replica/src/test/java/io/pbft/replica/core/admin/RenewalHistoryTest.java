package io.pbft.replica.core.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Runs many eras, each of which loads the registry from the previous one's state, and counts the stored entries. */
class RenewalHistoryTest {
    private static final int ADMIN = Administrators.FIRST_ID;

    private final Signer agent = signer("agent");
    private final Map<Bytes, Bytes> state = new TreeMap<>();
    private Signer administrator = signer("administrator");
    private ClusterConfig first;
    private Era era;
    private Plan plan;
    private Registry registry;
    private long now = 1;

    private static Signer signer(String name) {
        return new Ed25519().signer(Digest.of(Bytes.utf8(name)).toBytes());
    }

    private static PublicKey key(String name) {
        return signer(name).publicKey();
    }

    private void create(Digest clusterId) {
        first = new ClusterConfig(
                clusterId,
                IntStream.range(0, 4)
                        .mapToObj(id -> new ClusterConfig.ReplicaInfo(id, "127.0.0.1", 7_000 + id, key("r" + id)))
                        .toList(),
                List.of(new ClusterConfig.ClientInfo(0, key("client"))),
                ProtocolParameters.DEFAULT,
                new Administrators(1, List.of(administrator.publicKey())));
        era = first.era();
        load();
        RecoveryPolicy policy = new RecoveryPolicy(60, 0, List.of(new RecoveryPolicy.Agent(3, agent.publicKey(), 0)));
        adopt(ADMIN, new Plan(1, first.replicas(), first.parameters(), 0, now, policy), administrator);
    }

    private void load() {
        registry = new Registry(new Config(
                0,
                first.quorum(),
                1,
                first.parameters(),
                List.of(ExecutionParameters.of(0, 0, first.parameters())),
                GenesisRegistry.of(first),
                era,
                List.of()));
        registry.load(state.entrySet().stream()
                .map(entry -> new StateView.Entry(entry.getKey(), entry.getValue()))
                .toList());
    }

    private AdminResult execute(int client, AdminOperation operation) {
        assertThat(registry.admitToStateMachine(1, operation, now)).isEmpty();
        return AdminResult.decode(registry.executeAdminOperation(era.base().seq() + 1, client, operation, now, 0)
                .result());
    }

    private Verdict verdict(int client, AdminOperation operation) {
        return ((AdminResult.ChangeResult) execute(client, operation)).verdict();
    }

    private void adopt(int client, Plan next, Signer signer) {
        assertThat(verdict(client, new AdminOperation.AdoptPlan(next.approve(first.clusterId(), List.of(signer)))))
                .isEqualTo(Verdict.DONE);
        long boundary = registry.reconfiguration().boundarySeq();
        Map<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        registry.drainChanges(boundary, changes);
        changes.forEach((key, value) -> state.compute(key, (same, before) -> value.orElse(null)));
        plan = next;
        era = era.next(next, new CheckpointCertificate(boundary, Digest.ZERO, List.of()));
        load();
    }

    private void renew(int times) {
        for (int i = 0; i < times; i++) {
            now += 60_000;
            adopt(RecoveryAgentIds.clientId(3), KeyRenewal.buildPlan(plan, 3, key("key " + now), 0, now), agent);
        }
    }

    private void rotateAdministrator(String name) {
        AdminResult.RegistrationPage page =
                (AdminResult.RegistrationPage) execute(ADMIN, new AdminOperation.ListRegistrations(ADMIN));
        long replaced = page.registrations().get(0).configuration();
        Change change = new Change(new Registration(ADMIN, key(name), "", Rights.ALL, true, replaced), now);
        assertThat(verdict(
                        ADMIN,
                        new AdminOperation.ChangeRegistration(
                                change.approve(first.clusterId(), List.of(administrator)))))
                .isEqualTo(Verdict.DONE);
        administrator = signer(name);
    }

    private Verdict activate(Signer signer) {
        ServiceChange change = new ServiceChange(KeyRenewal.PRUNING_SERVICE, 1, 2, now);
        return verdict(ADMIN, change.approve(first.clusterId(), List.of(signer)));
    }

    @Test
    void stateOfANewClusterStopsGrowingAndRetainsTheChangesOfAdministrators() {
        create(ClusterIds.create(new SecureRandom()));
        rotateAdministrator("second");
        renew(5);
        rotateAdministrator("third");
        renew(RenewalHistory.RETAINED_RENEWALS);
        int entries = state.size();

        renew(20);

        assertThat(state).hasSize(entries);
        assertThat(execute(ADMIN, new AdminOperation.ReadChangeProof(2))).isInstanceOf(AdminResult.PlanProof.class);
        assertThat(StoredSuccessions.read(key -> Optional.ofNullable(state.get(key))))
                .hasSize(2)
                .isEqualTo(registry.adminKeySuccessions());
        assertThat(registry.reconfiguration().mayReadFromEra(era.number())).isTrue();
        assertThat(registry.reconfiguration().mayReadFromEra(era.number() - 1)).isFalse();
    }

    @Test
    void olderClusterPrunesOnlyAfterAdministratorsActivateIt() {
        create(Digest.of(Bytes.utf8("older")));
        int entries = state.size();
        assertThat(activate(signer("stranger"))).isEqualTo(Verdict.NOT_APPROVED);
        renew(RenewalHistory.RETAINED_RENEWALS + 10);
        assertThat(state).hasSize(entries + 2 * (RenewalHistory.RETAINED_RENEWALS + 10));

        assertThat(activate(administrator)).isEqualTo(Verdict.DONE);
        renew(3);

        assertThat(state).hasSize(entries + 2 * RenewalHistory.RETAINED_RENEWALS + 1);
    }
}
