package io.pbft.replica.driver;

import static io.pbft.protocol.membership.FeatureLevel.BASE;
import static io.pbft.protocol.membership.FeatureLevel.NEWEST;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SettingsChange;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.core.admin.Inheritance;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.kv.KvStateMachine;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the activation of a feature level, and the rejection of a state that a later release has written. */
class FeatureLevelTest {
    private static final String NEWER_RELEASE = "this state needs a newer release";
    private static final long NOW = 1_700_000_000_000L;

    private ClusterConfig genesis = Genesis.build(
            IntStream.range(0, 4).mapToObj(ReplayDriverTest::founder).toList(),
            1,
            ProtocolParameters.builder().ledger(1).build());
    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private StateMachine machine = Releases.of("shop", 1, new KvStateMachine());
    private final ActiveSettings settings = new ActiveSettings(store, clusterId(BASE));

    /** Under a charter, one operator can send the query while some replicas still run release 0.5.0. */
    @Test
    void baseLevelKeepsTheResultsAndStateOfRelease050() {
        for (Input.Result result : List.of(change(1, 0), change(BASE, 0), change(BASE, BASE), change(1, 99))) {
            assertThat(result.content().toUtf8())
                    .endsWith("the replicas run the service \"shop\", not \"pbft-features\"");
        }
        assertThat(settings.addToSystemChanges(Map.of())).isEmpty();
    }

    @Test
    void ledgerKnowsTheLevelBeforeTheFirstBatchAfterARestart() {
        change(BASE, NEWEST);
        store.takeCheckpoint(1, settings.addToSystemChanges(Map.of()), root -> {});
        List<Integer> levels = new ArrayList<>();

        new DriverFixture(input -> List.of(), store, new LedgerSink() {
            @Override
            public void useFeatureLevel(IntSupplier level) {
                levels.add(level.getAsInt());
            }
        });

        assertThat(levels).containsExactly(NEWEST);
    }

    @Test
    void levelOnlyIncreases() {
        assertThat(change(BASE, NEWEST)).isEqualTo(level(NEWEST));

        assertThat(change(1, 0)).isEqualTo(level(NEWEST));
        for (Input.Result result : List.of(change(BASE, NEWEST), change(NEWEST, BASE), change(BASE, 99))) {
            assertThat(result.content().toUtf8()).endsWith("because level " + NEWEST + " is active");
        }
    }

    @Test
    void levelSurvivesOtherChangesARestartAndAStateTransfer() {
        ActiveSettings lagging = new ActiveSettings(store, clusterId(BASE));
        change(BASE, NEWEST);
        settings.applyChange(new SettingsChange(settings.get().revision(), 1 << 20, Set.of(), 0));
        settings.onBatchStarted();
        settings.setJars(List.of());
        store.takeCheckpoint(1, settings.addToSystemChanges(Map.of()), root -> {});

        lagging.reload(store.systemEntries());

        assertThat(lagging.featureLevel()).isEqualTo(NEWEST);
        assertThat(new ActiveSettings(store, clusterId(BASE)).featureLevel()).isEqualTo(NEWEST);
    }

    /** The recorded level stops release 0.5.0, which ignores the generation in the cluster ID. */
    @Test
    void newAndRestoredClustersRecordTheirInitialLevel() {
        settings.applyChange(new SettingsChange(settings.get().revision(), 1 << 20, Set.of(), 0));
        for (Map<Bytes, Optional<Bytes>> inherited :
                List.of(Map.<Bytes, Optional<Bytes>>of(), settings.addToSystemChanges(Map.of()))) {
            store.takeCheckpoint(store.durableSeq() + 1, inherited, root -> {});

            ActiveSettings created = new ActiveSettings(store, clusterId(NEWEST), List.of(), NEWEST);

            Bytes entry =
                    created.addToSystemChanges(Map.of()).get(StoredSettings.KEY).orElseThrow();
            assertThat(StoredSettings.decode(entry).featureLevel()).isEqualTo(NEWEST);
        }
    }

    @Test
    void applicationServiceWithTheSameNameKeepsItsActivation() {
        machine = Releases.of(FeatureLevel.SERVICE, 1, machine)
                .with(2, machine, state -> {})
                .with(3, machine, state -> {})
                .with(4, machine, state -> {});
        change(1, 3);

        assertThat(change(3, 4)).isEqualTo(level(4));

        assertThat(settings.featureLevel()).isEqualTo(BASE);
    }

    @Test
    void confirmationCannotStartInTheBatchThatRaisesTheLevel() {
        ServiceChange activation = new ServiceChange(OutcomeConfirmation.SERVICE, 1, 2, NOW);
        change(BASE, NEWEST);

        assertThatThrownBy(() -> settings.applyConfirmationChange(activation)).hasMessageContaining("same batch");
        settings.onBatchStarted();
        assertThat(settings.applyConfirmationChange(activation)).isEqualTo(2);
        assertThat(StoredSettings.decode(settings.stored().encode())).isEqualTo(settings.stored());
    }

    @Test
    void successorMakesNoDeclarationThatItsPredecessorDidNotMake() {
        Digest declared = ClusterIds.create(new SecureRandom(), InitialServices.KEY_VALUE);
        StoredSettings old = StoredSettings.initial(clusterId(6), List.of()).withLevelAtLeast(6);

        assertThat(old.inherit(clusterId(6), declared).confirmsAll()).isTrue();
        assertThat(old.inherit(clusterId(6), declared).settings().disabled()).isEmpty();
        assertThat(old.inherit(clusterId(6), clusterId(6))).isEqualTo(old);
        assertThat(old.inherit(declared, declared).confirmsAll()).isFalse();
        assertThat(old.confirmingAll().inherit(declared, declared).confirmsAll())
                .isTrue();
    }

    static IntStream levelsAboveBase() {
        return IntStream.rangeClosed(BASE + 1, NEWEST);
    }

    @ParameterizedTest
    @MethodSource("levelsAboveBase")
    void proposalRaisesTheLevelInAReplayAndASuccessorInheritsIt(int level) {
        Digest id = withGeneration(genesis.clusterId(), level - 1);
        Era era = Era.first(id, 4).withCharter(genesis.charter());
        genesis = new ClusterConfig(id, genesis.replicas(), List.of(), genesis.parameters(), Administrators.NONE, era);
        ReplayDriver replay = new ReplayDriver(genesis, genesis, store, machine);
        assertThat(new ActiveSettings(store, id).featureLevel()).isEqualTo(level - 1);
        enact(replay, level);
        replay.takeExtraCheckpoint();
        assertThat(new ActiveSettings(store, id).featureLevel()).isEqualTo(level);

        Bytes inherited = inherit().entries().get(StoredSettings.KEY).orElseThrow();

        assertThat(StoredSettings.decode(inherited).featureLevel()).isEqualTo(level);
    }

    @Test
    void timerFiresInASuccessorWithoutARequest() {
        Bytes key = Bytes.utf8("expired");
        machine = Releases.of("shop", 1, new KvStateMachine())
                .with(
                        2,
                        new KvStateMachine(),
                        state -> state.timers().set("deadline", NOW + 1_000, new KvOperation.Put(key, key).encode()));
        ReplayDriver replay = new ReplayDriver(genesis, genesis, store, machine);
        enact(replay, new Action.ActivateService("shop", 1, 2));
        replay.takeExtraCheckpoint();
        MemoryStateStore successor = new MemoryStateStore(new MemoryStateStore.Disk());
        store.state()
                .scan(Bytes.EMPTY, Bytes.EMPTY, 100)
                .forEach(entry -> successor.state().put(entry.key(), entry.value()));
        successor.takeCheckpoint(128, inherit().entries(), root -> {});

        assertThat(Execution.nextTimerMillis(successor.systemEntries())).hasValue(NOW + 1_000);
        assertThat(successor.state().get(key)).isEmpty();
        new OperationRunner(machine, successor, new ActiveSettings(successor, clusterId(NEWEST)), failure -> {})
                .execute(new Effect.Execute(129, NOW + 1_000, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        assertThat(successor.state().get(key)).isPresent();
    }

    @Test
    void activationOfAnUnknownLevelHaltsInsteadOfFailing() {
        ReplayDriver replay = new ReplayDriver(genesis, genesis, store, machine);

        assertThatThrownBy(() -> enact(replay, NEWEST + 1))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining(NEWER_RELEASE);
    }

    @Test
    void clusterOfALaterReleaseIsRejected() {
        assertThatThrownBy(() -> new ActiveSettings(store, clusterId(NEWEST + 1)))
                .hasMessageContaining(NEWER_RELEASE);
    }

    @Test
    void unknownEntryIsRejected() {
        assertRejected(Bytes.utf8("later"), Bytes.EMPTY);
    }

    @Test
    void unknownLevelIsRejected() {
        assertRejected(StoredSettings.KEY, settingsAt(NEWEST + 1));
    }

    @Test
    void unknownSettingIsRejected() {
        assertRejected(StoredSettings.KEY, settingsAt(NEWEST).concat(Bytes.utf8("later")));
    }

    @Test
    void replicaHaltsAfterFetchingAnUnknownEntry() {
        store.takeCheckpoint(128, Map.of(Bytes.utf8("later"), Optional.of(Bytes.EMPTY)), root -> {});
        Effect install = new Effect.InstallState(new CheckpointCertificate(128, store.durableRoot(), List.of()));
        MemoryStateStore lagging = new MemoryStateStore(new MemoryStateStore.Disk());
        DriverFixture replica = new DriverFixture(
                input -> input instanceof Input.Tick ? List.of(install) : List.of(), lagging, LedgerSink.NONE);
        replica.driver.handle(DriverFixture.TICK);

        StateNodes root =
                new StateNodes(128, true, List.of(store.node(128, Bytes.EMPTY).orElseThrow()));
        for (int peer = 1; peer < 4; peer++) {
            VerifierResult verified = DriverFixture.VERIFIER.verify(NodeId.replica(peer), root);
            replica.driver.handle(new Input.Received(((VerifierResult.Accepted) verified).message()));
        }

        assertThat(replica.halts).singleElement().asString().contains(NEWER_RELEASE);
        assertThat(replica.core.learned(Input.StateInstalled.class)).isEmpty();
        assertThat(lagging.durableRoot()).isEqualTo(store.durableRoot());
    }

    @Test
    void undeclaredEntryIsNeverWritten() {
        assertThatThrownBy(() -> settings.addToSystemChanges(Map.of(Bytes.utf8("later"), Optional.of(Bytes.EMPTY))))
                .hasMessageContaining("SystemEntry does not declare");
    }

    private void assertRejected(Bytes key, Bytes value) {
        store.takeCheckpoint(1, Map.of(key, Optional.of(value)), root -> {});

        assertThatThrownBy(() -> new ReplayDriver(genesis, genesis, store, machine))
                .hasMessageContaining(NEWER_RELEASE);
        assertThatThrownBy(() -> new ActivationTrial(genesis, store, machine)).hasMessageContaining(NEWER_RELEASE);
        assertThatThrownBy(this::inherit).hasMessageContaining(NEWER_RELEASE);
    }

    private Inheritance inherit() {
        List<Descriptor> founders = IntStream.range(0, 4)
                .mapToObj(id -> {
                    Descriptor fresh = ReplayDriverTest.founder(10 + id);
                    Descriptor old = ReplayDriverTest.founder(id);
                    return new Descriptor(old.name(), old.approvalKey(), fresh.operatorKey(), fresh.replicas());
                })
                .toList();
        ClusterConfig successor = Genesis.build(founders, 1, genesis.parameters());
        return new Inheritance(
                genesis, store.systemEntries(), EraConfig.of(successor), withGeneration(successor.clusterId(), BASE));
    }

    /** Has a proposal raise the level from that of the genesis. */
    private void enact(ReplayDriver replay, int level) {
        int from = FeatureLevel.initial(genesis.clusterId());
        enact(replay, new Action.ActivateService(FeatureLevel.SERVICE, from, level));
    }

    private void enact(ReplayDriver replay, Action action) {
        Proposal proposal = new Proposal(genesis.clusterId(), genesis.charter().id(), 1, NOW, List.of(action));
        Bytes submit = new AdminOperation.SubmitProposal(new Proposal.Approved(
                        proposal, List.of(proposal.approve(ReplayDriverTest.signer("approver 0")))))
                .encode();
        Signer operator = ReplayDriverTest.signer("operator 0");
        Sealer sealer = new Sealer(genesis.clusterId(), NodeId.client(Administrators.FIRST_ID), operator);
        Request request = new Request(Administrators.FIRST_ID, 1, 1, 1, 0, List.of(submit));
        Batch batch = new Batch(NOW, List.of(sealer.seal(request).message()), List.of(operator.publicKey()));
        replay.execute(batch.digest(), batch);
    }

    private static Bytes settingsAt(int level) {
        return StoredSettings.initial(Digest.ZERO, List.of())
                .withLevelAtLeast(level)
                .encode();
    }

    private static Digest clusterId(int generation) {
        return ClusterIds.withGeneration(Digest.ZERO, generation);
    }

    /** Keeps the marker of a genesis. */
    private static Digest withGeneration(Digest clusterId, int generation) {
        byte[] id = clusterId.toBytes().toByteArray();
        id[Digest.SIZE - 1] = (byte) generation;
        return Digest.copyOf(id, 0, Digest.SIZE);
    }

    private Input.Result change(int from, int to) {
        ServiceChange change = new ServiceChange(FeatureLevel.SERVICE, from, to, 0);
        return run(Administrators.FIRST_ID, new ApprovedChange(change, List.of()).encode());
    }

    private Input.Result run(int client, Bytes payload) {
        List<Effect.OperationCall> calls = List.of(new Effect.OperationCall(client, payload));
        return new OperationRunner(machine, store, settings, failure -> {})
                .run(new Effect.Execute(1, 1, Digest.ZERO, calls, ResultBudget.UNBOUNDED))
                .get(0);
    }

    private static Input.Result level(int level) {
        return new Input.Result(
                Outcome.EXECUTED, new AdminResult.ChangeResult(AdminResult.Verdict.DONE, level).encode());
    }
}
