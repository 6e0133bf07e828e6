package io.pbft.replica.core.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the replicated rules of a charter. The registry is reloaded from a checkpoint after every operation. */
class ProposalExecutorTest {
    private static final long EXPIRY = 1_000_000_000;
    private static final int OPERATOR = Administrators.FIRST_ID;

    private final Map<Bytes, Bytes> state = new TreeMap<>();
    private ClusterConfig first = Genesis.build(
            Stream.of("a", "b", "c", "d").map(ProposalExecutorTest::descriptor).toList(),
            3,
            ProtocolParameters.DEFAULT);
    private ClusterConfig cluster = first;
    private Registry registry = load();
    private long seq;
    private long now = 1;
    private int featureLevel = FeatureLevel.NEWEST;

    private static Signer signer(String name) {
        return new Ed25519().signer(Digest.of(Bytes.utf8(name)).toBytes());
    }

    private static PublicKey key(String name) {
        return signer(name).publicKey();
    }

    private static Descriptor descriptor(String name) {
        return new Descriptor(
                name,
                key(name),
                key(name + " operator"),
                List.of(new Descriptor.Replica(name + ".example", 7000, key(name + " replica"))));
    }

    private static Proposal propose(ClusterConfig cluster, Action... actions) {
        return new Proposal(cluster.clusterId(), cluster.charter().id(), 1, EXPIRY, List.of(actions));
    }

    private Registry load() {
        Registry loaded = new Registry(new Config(
                0,
                cluster.quorum(),
                0,
                cluster.parameters(),
                List.of(ExecutionParameters.of(0, 0, cluster.parameters())),
                GenesisRegistry.of(first),
                cluster.era(),
                List.of()));
        loaded.load(state.entrySet().stream()
                .map(entry -> new StateView.Entry(entry.getKey(), entry.getValue()))
                .toList());
        return loaded;
    }

    private void restart() {
        Ownership cached = registry.ownership();
        Map<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        registry.drainChanges(seq, changes);
        changes.forEach((key, value) -> state.compute(key, (same, before) -> value.orElse(null)));
        registry = load();
        assertThat(registry.ownership()).as("ownership after a restart").isEqualTo(cached);
    }

    /** Returns the verdict, which is DONE if the operation was passed to the application. */
    private Verdict execute(int client, AdminOperation operation) {
        registry.setFeatureLevel(featureLevel);
        Verdict verdict = registry.admitToStateMachine(++seq, operation, now).isPresent()
                ? Verdict.DONE
                : ((AdminResult.ChangeResult)
                                AdminResult.decode(registry.executeAdminOperation(seq, client, operation, now, 0)
                                        .result()))
                        .verdict();
        restart();
        return verdict;
    }

    private Verdict submit(Proposal proposal, String approvers) {
        List<Approval> approvals = approvers
                .chars()
                .mapToObj(name -> proposal.approve(signer(Character.toString(name))))
                .toList();
        return execute(OPERATOR, new AdminOperation.SubmitProposal(new Proposal.Approved(proposal, approvals)));
    }

    private Verdict submit(Action... actions) {
        return submit(propose(cluster, actions), "abc");
    }

    private void crossBoundary() {
        Ownership before = registry.ownership();
        seq = registry.reconfiguration().boundarySeq();
        cluster = cluster.next(new Link(
                registry.reconfiguration().nextPlan(), new CheckpointCertificate(seq, Digest.ZERO, List.of())));
        registry = load();
        assertThat(registry.ownership()).as("ownership in the next era").isEqualTo(before);
    }

    private void enact(Action... actions) {
        assertThat(submit(actions)).isEqualTo(Verdict.DONE);
        crossBoundary();
    }

    /** Renews the key of replica 3, which belongs to d. */
    private Verdict renew(String newKey) {
        now += 60_000;
        Plan plan = KeyRenewal.buildPlan(Plan.of(cluster), 3, key(newKey), 0, now);
        return execute(
                RecoveryAgentIds.clientId(3),
                new AdminOperation.AdoptPlan(
                        KeyRenewal.approve(plan, cluster.clusterId(), signer("agent"), signer(newKey))));
    }

    private void enableRecovery() {
        enact(new Action.SetRecovery(60, 0), new Action.SetRecoveryAgent(3, key("agent")));
    }

    private static Action addClient(String name, String owner, long quota) {
        return new Action.AddClient(new ClientRecord(key(name), name, owner, Rights.ALL), quota);
    }

    private Proposal admission() {
        return propose(cluster, descriptor("e").admission(cluster).toArray(Action[]::new));
    }

    private Verdict reportReady() {
        return execute(LearnerIds.clientId(4), new AdminOperation.LearnerReady());
    }

    @Test
    void proposalOfEachKindIsAcceptedOnceAndOnlyBeforeItExpires() {
        for (Action action :
                List.of(addClient("x", "a", 0), new Action.ActivateService("bank", 1, 2), new Action.SetThreshold(2))) {
            Proposal proposal = propose(cluster, action);
            assertThat(submit(proposal, "ab")).isEqualTo(Verdict.NOT_APPROVED);
            assertThat(submit(
                            new Proposal(proposal.clusterId(), proposal.charterId(), 1, 0, proposal.actions()), "abc"))
                    .isEqualTo(Verdict.TOO_LATE);
            assertThat(submit(proposal, "abc")).isEqualTo(Verdict.DONE);
            assertThat(submit(proposal, "bcd")).isEqualTo(Verdict.ALREADY_EXECUTED);
        }
    }

    @Test
    void expiredProposalsLeaveTheState() {
        assertThat(submit(addClient("x", "a", 0))).isEqualTo(Verdict.DONE);
        now = EXPIRY + 1;
        assertThat(submit(
                        new Proposal(
                                cluster.clusterId(), cluster.charter().id(), 1, now, List.of(addClient("y", "a", 0))),
                        "abc"))
                .isEqualTo(Verdict.DONE);

        assertThat(state.keySet()).filteredOn(key -> key.get(0) == 'X').hasSize(1);
    }

    @Test
    void competingProposalIsStaleBeforeAndAfterTheBoundary() {
        Proposal other = propose(cluster, new Action.SetThreshold(4));
        assertThat(submit(new Action.SetKeys("a", key("new"), key("new operator"))))
                .isEqualTo(Verdict.DONE);

        assertThat(submit(other, "abc")).isEqualTo(Verdict.STALE);
        assertThat(submit(addClient("x", "a", 0))).isEqualTo(Verdict.STALE);
        crossBoundary();
        assertThat(submit(other, "bcd")).isEqualTo(Verdict.STALE);
        assertThat(submit(new Action.SetThreshold(4))).isEqualTo(Verdict.FOREIGN_APPROVAL);
        assertThat(registry.activeKey(OPERATOR)).isEqualTo(key("new operator"));
    }

    @Test
    void admissionSurvivesRenewalsWhileItWaitsForItsLearner() {
        enableRecovery();
        Proposal admission = admission();
        assertThat(renew("first")).isEqualTo(Verdict.DONE);
        crossBoundary();
        assertThat(submit(admission, "abc")).isEqualTo(Verdict.DONE);
        assertThat(renew("e replica")).isEqualTo(Verdict.KEY_IN_USE);
        assertThat(renew("second")).isEqualTo(Verdict.DONE);
        crossBoundary();
        assertThat(reportReady()).isEqualTo(Verdict.DONE);
        crossBoundary();

        assertThat(cluster.charter().id()).isEqualTo(admission.digest());
        assertThat(cluster.key(NodeId.replica(3))).isEqualTo(key("second"));
        assertThat(registry.activeKey(OPERATOR + 4)).isEqualTo(key("e operator"));
    }

    @Test
    void waitingProposalIsDroppedWhenItExpires() {
        assertThat(submit(admission(), "abc")).isEqualTo(Verdict.DONE);
        now = EXPIRY + 1;

        assertThat(reportReady()).isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(registry.learnerKeys()).isEmpty();
        assertThat(registry.reconfiguration().nextPlan()).isNull();
        assertThat(submit(admission(), "abc")).isEqualTo(Verdict.TOO_LATE);
    }

    @Test
    void replacedProposalIsStaleAndCannotReturn() {
        Proposal replaced = admission();
        Proposal replacement =
                propose(cluster, descriptor("f").admission(cluster).toArray(Action[]::new));
        assertThat(submit(replaced, "abc")).isEqualTo(Verdict.DONE);
        assertThat(submit(replacement, "abc")).isEqualTo(Verdict.DONE);

        assertThat(submit(replaced, "abc")).isEqualTo(Verdict.STALE);
        assertThat(reportReady()).isEqualTo(Verdict.DONE);
        crossBoundary();
        assertThat(cluster.charter().id()).isEqualTo(replacement.digest());
        assertThat(submit(replaced, "abc")).isEqualTo(Verdict.STALE);
        assertThat(submit(replacement, "abc")).isEqualTo(Verdict.ALREADY_EXECUTED);
    }

    @Test
    void expulsionPrecedesTheNextRenewalAndRemovesEveryKeyOfItsTarget() {
        enableRecovery();
        assertThat(submit(admission(), "abc")).isEqualTo(Verdict.DONE);
        reportReady();
        crossBoundary();
        assertThat(submit(addClient("x", "d", 0), addClient("y", "a", 0))).isEqualTo(Verdict.DONE);
        assertThat(renew("first")).isEqualTo(Verdict.DONE);

        assertThat(submit(new Action.Expel("d"))).isEqualTo(Verdict.DONE);
        assertThat(submit(new Action.SetThreshold(5))).isEqualTo(Verdict.STALE);
        crossBoundary();
        assertThat(renew("second")).isEqualTo(Verdict.BOUNDARY_PENDING);
        crossBoundary();

        assertThat(cluster.era().members().ids()).containsExactly(0, 1, 2, 4);
        assertThat(registry.activeKeys()).containsOnlyKeys(1, OPERATOR, OPERATOR + 1, OPERATOR + 2, OPERATOR + 4);
        assertThat(registry.activeKey(OPERATOR + 3)).isNull();
        assertThat(registry.revokedClients()).containsExactly(0);
        assertThat(submit(new Action.Admit("d", key("d"), key("d operator")))).isEqualTo(Verdict.KEY_IN_USE);
    }

    @Test
    void organizationUnderAnExpelledNameIsDistinctForServices() {
        List<String> founders = List.of("a", "b", "c", "d");
        int client = 0;
        for (String name : List.of("e", "e.2", "e.3")) {
            enact(new Action.Admit("e", key(name), key(name + " operator")));
            assertThat(submit(addClient("of-" + name, "e", 0))).isEqualTo(Verdict.DONE);
            assertThat(registry.ownership())
                    .isEqualTo(new Ownership(List.of("a", "b", "c", "d", name), Map.of(client++, name)));
            assertThat(registry.ownership()).isSameAs(registry.ownership());

            assertThat(submit(new Action.Expel("e"))).isEqualTo(Verdict.DONE);
            assertThat(registry.ownership()).isEqualTo(new Ownership(founders, Map.of()));
            crossBoundary();
        }
    }

    private void admit(String name, String keys) {
        enact(new Action.Admit(name, key(keys), key(keys + " operator")));
    }

    @ParameterizedTest
    @CsvSource({"certs/Revoke, 7", "certs/Pr\u00fcfe, 8"})
    void limitToOperationsNeedsTheLevelOfItsNames(String name, int level) {
        Rights limited = Rights.ALL.withOperations(List.of(name));
        List<Action> actions = List.of(
                new Action.AddClient(new ClientRecord(key("limited"), "", "a", limited), 0),
                new Action.SetGrant(new Grant("a", List.of("certs"), limited, 1, 1, 1)));

        featureLevel = level - 1;
        assertThat(actions).allSatisfy(action -> assertThat(submit(action)).isEqualTo(Verdict.NOT_POSSIBLE));
        featureLevel = level;
        assertThat(actions).allSatisfy(action -> assertThat(submit(action)).isEqualTo(Verdict.DONE));
        assertThat(registry.permissions(0)).isEqualTo(limited);
    }

    private Verdict restore(String identity) {
        return submit(new Action.RestoreIdentity(identity));
    }

    @Test
    void onlyTheThresholdRestoresAnEarlierIdentityAndOnlyUntilTheNextExpulsion() {
        admit("e", "first");
        assertThat(submit(addClient("old", "e", 0))).isEqualTo(Verdict.DONE);
        enact(new Action.Expel("e"));
        assertThat(restore("e")).isEqualTo(Verdict.NOT_POSSIBLE);
        admit("e", "second");
        assertThat(submit(addClient("new", "e", 0))).isEqualTo(Verdict.DONE);

        assertThat(Stream.of("e.2", "e.3", "a", "a.2", "f").map(this::restore)).containsOnly(Verdict.NOT_POSSIBLE);
        Action restore = new Action.RestoreIdentity("e");
        assertThat(submit(propose(cluster, restore), "ab")).isEqualTo(Verdict.NOT_APPROVED);
        assertThat(submit(restore, addClient("old", "e", 5))).isEqualTo(Verdict.KEY_IN_USE);
        featureLevel = FeatureLevel.BASE;
        assertThat(restore("e")).isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(execute(OPERATOR, new AdminOperation.ListReservations(Bytes.EMPTY)))
                .isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(registry.ownership().owners()).isEqualTo(Map.of(1, "e.2"));

        featureLevel = FeatureLevel.NEWEST;
        assertThat(restore("e")).isEqualTo(Verdict.DONE);
        assertThat(registry.ownership()).isEqualTo(new Ownership(List.of("a", "b", "c", "d", "e"), Map.of(1, "e")));
        assertThat(registry.revokedClients()).containsExactly(0);

        Proposal withheld = propose(cluster, new Action.RestoreIdentity("e.2"));
        enact(new Action.Expel("e"));
        admit("e", "third");
        assertThat(submit(withheld, "abc")).isEqualTo(Verdict.STALE);
        assertThat(registry.ownership().organizations()).endsWith("e.3");
        assertThat(restore("e.2")).isEqualTo(Verdict.DONE);
        assertThat(registry.ownership().organizations()).endsWith("d", "e.2");
    }

    /** Founds a successor in which e has the approval key of this name, and returns the identity that the review shows. */
    private String foundSuccessor(String approverOfE) {
        String fresh = " of " + ++seq;
        List<Descriptor> founders = Stream.of("a", "b", "c", "d", "e")
                .map(name -> new Descriptor(
                        name,
                        key(name.equals("e") ? approverOfE : name),
                        key(name + " operator" + fresh),
                        List.of(new Descriptor.Replica(name + ".example", 7000, key(name + " replica" + fresh)))))
                .toList();
        ClusterConfig next = Genesis.build(founders, 3, ProtocolParameters.DEFAULT);
        Inheritance inheritance = new Inheritance(
                first,
                state.entrySet().stream()
                        .map(entry -> new StateView.Entry(entry.getKey(), entry.getValue()))
                        .toList(),
                EraConfig.of(next),
                next.clusterId());
        state.clear();
        inheritance.entries().forEach((key, value) -> value.ifPresent(present -> state.put(key, present)));
        first = next;
        cluster = next;
        registry = load();
        assertThat(registry.ownership().organizations())
                .endsWith(inheritance.identities().of("e"));
        return inheritance.identities().of("e");
    }

    @Test
    void restoredIdentityPassesToASuccessorOnlyWithItsMember() {
        admit("e", "first");
        assertThat(foundSuccessor("second")).isEqualTo("e.2");
        assertThat(restore("e")).isEqualTo(Verdict.DONE);
        assertThat(foundSuccessor("second")).isEqualTo("e");
        assertThat(foundSuccessor("third")).isEqualTo("e.3");
    }

    @Test
    void reservationsListEveryUsedKeyThatNoClientHas() {
        assertThat(submit(addClient("x", "a", 0))).isEqualTo(Verdict.DONE);
        ClientRecord before = new ClientRecord(key("x"), "x", "a", Rights.ALL);
        assertThat(submit(new Action.UpdateClient(0, before, new ClientRecord(key("y"), "x", "a", Rights.ALL))))
                .isEqualTo(Verdict.DONE);
        enact(new Action.SetKeys("d", key("new"), key("new operator")));
        registry.setFeatureLevel(featureLevel);

        List<PublicKey> listed = new ArrayList<>();
        AdminResult.Reservations page;
        do {
            Bytes after = listed.isEmpty()
                    ? Bytes.EMPTY
                    : listed.get(listed.size() - 1).encoded();
            page = (AdminResult.Reservations) AdminResult.decode(registry.executeAdminOperation(
                            ++seq, OPERATOR, new AdminOperation.ListReservations(after), now, 256)
                    .result());
            assertThat(page.keys()).hasSizeBetween(1, 4);
            listed.addAll(page.keys());
        } while (page.hasMore());

        List<PublicKey> expected = new ArrayList<>(EraConfig.of(first).keys());
        expected.addAll(List.of(key("x"), key("new"), key("new operator")));
        assertThat(listed).containsExactlyInAnyOrderElementsOf(expected);
    }

    @Test
    void organizationIsListedOnlyOnceItsAdmissionIsAdopted() {
        assertThat(submit(admission(), "abc")).isEqualTo(Verdict.DONE);
        assertThat(registry.ownership().organizations()).containsExactly("a", "b", "c", "d");

        assertThat(reportReady()).isEqualTo(Verdict.DONE);
        assertThat(registry.ownership().organizations()).containsExactly("a", "b", "c", "d", "e");
    }

    @Test
    void ownerFollowsProposalsAndReplacedStates() {
        Map<Bytes, Bytes> empty = new TreeMap<>(state);
        assertThat(submit(addClient("x", "c", 0))).isEqualTo(Verdict.DONE);
        Registry diverged = registry;
        state.clear();
        state.putAll(empty);
        registry = load();
        assertThat(submit(addClient("x", "a", 0))).isEqualTo(Verdict.DONE);

        diverged.load(state.entrySet().stream()
                .map(entry -> new StateView.Entry(entry.getKey(), entry.getValue()))
                .toList());
        assertThat(diverged.ownership().owners()).isEqualTo(Map.of(0, "a"));
        ClientRecord before = new ClientRecord(key("x"), "x", "a", Rights.ALL);
        assertThat(submit(new Action.UpdateClient(0, before, new ClientRecord(key("x"), "x", "b", Rights.ALL))))
                .isEqualTo(Verdict.DONE);
        assertThat(registry.ownership().owners()).isEqualTo(Map.of(0, "b"));
    }

    @Test
    void operatorKeyCannotCollideWithThePlaceholderOfAnExpelledOrganization() {
        enact(new Action.Admit("e", key("e"), key("e operator")), new Action.Admit("f", key("f"), key("f operator")));
        Action expel = new Action.Expel("e");
        Charter expected =
                EraConfig.of(cluster).preview(propose(cluster, expel)).charter();
        enact(new Action.SetKeys("d", key("d"), expected.operators().keys().get(4)));

        enact(expel);

        assertThat(registry.activeKey(OPERATOR + 4)).isNull();
    }

    @Test
    void keyCannotMoveToAnotherRoleOrOrganization() {
        enact(new Action.Admit("e", key("e"), key("e operator")));

        assertThat(submit(new Action.SetKeys("a", key("a operator"), key("new"))))
                .isEqualTo(Verdict.KEY_IN_USE);
        assertThat(submit(new Action.Expel("e"), new Action.Admit("f", key("e"), key("new"))))
                .isEqualTo(Verdict.KEY_IN_USE);
        assertThat(submit(new Action.SetKeys("a", key("a"), key("new")))).isEqualTo(Verdict.DONE);
    }

    @Test
    void foundersKeyThatTheFirstProposalRetiredCannotReturn() {
        enact(new Action.SetKeys("a", key("new"), key("a operator")));

        assertThat(submit(propose(cluster, addClient("a", "a", 0)), "bcd")).isEqualTo(Verdict.KEY_IN_USE);
        Proposal back = propose(cluster, new Action.SetKeys("a", key("a"), key("a operator")));
        assertThat(submit(back, "bcd")).isEqualTo(Verdict.KEY_IN_USE);
    }

    @Test
    void grantSurvivesRestartsAndBindsItsClientsEvenInAVote() {
        Action grant = new Action.SetGrant(new Grant("a", List.of("kv"), Rights.ALL, 7, 8, 1));
        Action use = Action.UseGrant.signedBy(signer("x"), cluster.clusterId(), "a");
        Proposal addition = propose(cluster, use, addClient("x", "a", 0));
        assertThat(submit(grant, addClient("y", "nobody", 0))).isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(submit(propose(cluster, grant), "a")).isEqualTo(Verdict.NOT_APPROVED);
        assertThat(submit(addition, "a")).isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(submit(grant)).isEqualTo(Verdict.DONE);
        assertThat(submit(propose(cluster, addClient("x", "a", 0)), "a")).isEqualTo(Verdict.NOT_APPROVED);
        assertThat(submit(addition, "a")).isEqualTo(Verdict.DONE);
        assertThat(registry.drainQuotaChanges())
                .containsExactly(QuotaChange.approvedByProposal(0, 7).encode());
        assertThat(submit(propose(cluster, use, addClient("y", "a", 0)), "a")).isEqualTo(Verdict.NOT_POSSIBLE);

        ClientRecord before = new ClientRecord(key("x"), "x", "a", Rights.ALL);
        assertThat(submit(new Action.UpdateClient(0, before, new ClientRecord(key("x"), "x", "b", Rights.ALL))))
                .isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(submit(new Action.SetQuota(0, 0))).isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(submit(new Action.WithdrawGrant("a"))).isEqualTo(Verdict.DONE);
        assertThat(registry.revokedClients()).containsExactly(0);
        assertThat(state).doesNotContainKey(Bytes.utf8("OGa"));
    }

    /** An equal snapshot must replace the cached one, or every later batch and read would compare all of their clients. */
    @Test
    void ownershipIsDerivedOnceAfterAGrantIsRenewed() {
        OwnershipCache cache = new OwnershipCache(
                registry.registrations(),
                registry.reconfiguration(),
                new ConfigurationHistory(),
                new MemberIdentities(registry.reconfiguration()));
        cache.get(new Grants().snapshot());
        Grants renewed = new Grants();
        Ownership derived = cache.get(renewed.snapshot());
        assertThat(derived.granted()).isSameAs(renewed.snapshot());
        assertThat(cache.get(renewed.snapshot())).isSameAs(derived);
    }

    @Test
    void useOfAGrantAuthorizesNoFurtherAction() {
        Action use = Action.UseGrant.signedBy(signer("x"), cluster.clusterId(), "a");
        Action add = addClient("x", "a", 0);
        for (Action[] actions : new Action[][] {{use}, {add, use}, {use, add, add}, {use, new Action.SetQuota(0, 0)}}) {
            assertThatThrownBy(() -> propose(cluster, actions)).hasMessageContaining("exactly one");
        }
    }

    @Test
    void onlyAnObserverMayLackAnOwnerAndItExtendsTheCharter() {
        assertThatThrownBy(() -> addClient("x", "", 0)).isInstanceOf(IllegalArgumentException.class);
        assertThat(submit(new Action.AddClient(new ClientRecord(key("x"), "", "", Rights.OBSERVER), 0)))
                .isEqualTo(Verdict.DONE);
        assertThat(state).containsKey(SystemEntry.EXTENDED_CHARTER.key());
    }

    @Test
    void clientActionsApplyTogetherOrNotAtAll() {
        assertThat(submit(addClient("x", "a", 5), addClient("y", "nobody", 0))).isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(submit(addClient("x", "a", 5), addClient("x", "b", 0))).isEqualTo(Verdict.KEY_IN_USE);
        assertThat(submit(addClient("b", "a", 5))).isEqualTo(Verdict.KEY_IN_USE);
        assertThat(registry.activeClientCount()).isZero();
        assertThat(submit(addClient("x", "a", 0), addClient("y", "b", 7))).isEqualTo(Verdict.DONE);
        assertThat(registry.drainQuotaChanges())
                .containsExactly(QuotaChange.approvedByProposal(1, 7).encode());

        ClientRecord before = new ClientRecord(key("x"), "x", "a", Rights.ALL);
        assertThat(submit(new Action.UpdateClient(0, before, new ClientRecord(key("z"), "x", "a", Rights.ALL))))
                .isEqualTo(Verdict.DONE);
        assertThat(submit(new Action.UpdateClient(0, before, before))).isEqualTo(Verdict.OUTDATED);
        assertThat(submit(propose(cluster, new Action.RevokeClient(1, "a")), "a"))
                .isEqualTo(Verdict.OUTDATED);
        assertThat(submit(propose(cluster, new Action.RevokeClient(0, "a")), "a"))
                .isEqualTo(Verdict.DONE);
        assertThat(registry.revokedClients()).containsExactly(0);
        assertThat(registry.drainQuotaChanges()).isEmpty();
    }

    @Test
    void administratorsLoseTheirPowerWhenTheyAdoptACharter() {
        List<Signer> administrator = List.of(signer("administrator"));
        Digest id = Digest.of(Bytes.utf8("an earlier cluster"));
        Charter charter = Charter.adopted(id, 3, cluster.charter().organizations());
        first = new ClusterConfig(
                id,
                first.replicas(),
                List.of(),
                first.parameters(),
                new Administrators(1, List.of(key("administrator"))));
        cluster = first;
        registry = load();
        Plan plan = new Plan(1, first.replicas(), first.parameters(), 0, EXPIRY);
        List<AdminOperation> direct = List.of(
                new AdminOperation.ChangeRegistration(
                        new Change(new Registration(0, key("x"), "", Rights.ALL, true, 0), EXPIRY)
                                .approve(id, administrator)),
                new AdminOperation.AdoptPlan(
                        new Plan(2, first.replicas(), first.parameters(), 0, EXPIRY).approve(id, administrator)),
                new ServiceChange("bank", 1, 2, EXPIRY).approve(id, administrator),
                new TimerCancellation(0, "", EXPIRY).approve(id, administrator));

        assertThat(submit(new Action.SetThreshold(1))).isEqualTo(Verdict.STALE);
        assertThat(registry.ownership()).isEqualTo(Ownership.NONE);
        assertThat(execute(
                        OPERATOR,
                        new AdminOperation.AdoptPlan(plan.withCharter(charter).approve(id, administrator))))
                .isEqualTo(Verdict.DONE);
        direct.forEach(operation -> assertThat(execute(OPERATOR, operation)).isEqualTo(Verdict.PROPOSAL_REQUIRED));
        assertThat(registry.ownership()).isEqualTo(new Ownership(List.of("a", "b", "c", "d"), Map.of()));
        crossBoundary();
        direct.forEach(operation -> assertThat(execute(OPERATOR, operation)).isEqualTo(Verdict.PROPOSAL_REQUIRED));
        assertThat(registry.activeKeys()).doesNotContainValue(key("administrator"));
        enact(new Action.SetThreshold(2));
    }
}
