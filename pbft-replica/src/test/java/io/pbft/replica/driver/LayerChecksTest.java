package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.legacy.LayerChecks;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SettingsChange;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.replica.timer.TimerTable;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests that bundles and timers cannot reach a disabled service, and the activation of that rule. */
class LayerChecksTest {
    private static final Bytes ETCD = Service.prefix("etcd").concat(Bytes.utf8("x"));
    private static final Bytes PUT = new KvOperation.Put(Bytes.utf8("k"), Bytes.EMPTY).encode();
    private static final String DISABLED = "pbft service enable etcd";

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final StateMachine services = Services.of(new KvStateMachine()).with("etcd", new StateMachine() {
        @Override
        public Bytes apply(Operation operation, State state) {
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            etcdCalls++;
            return Bytes.EMPTY;
        }
    });
    private StateMachine machine = Bundles.over(Timers.over(Bundles.over(services)));
    private ActiveSettings settings = settingsOfGeneration(3);
    private int etcdCalls;
    private long seq;

    @Test
    void bundleWithADisabledServiceFailsAsAWhole() {
        disable(Set.of(BuiltInService.ETCD));

        for (Bytes operation : List.of(bundle(PUT, ETCD), bundle(bundle(ETCD)))) {
            assertThat(run(0, operation).content().toUtf8()).contains(DISABLED);
        }
        assertThat(query(bundle(ETCD)).content().toUtf8()).contains(DISABLED);
        assertThat(etcdCalls).isZero();
        assertThat(store.state().get(Bytes.utf8("k"))).isEmpty();

        disable(Set.of(BuiltInService.GUEST));
        assertThat(run(0, bundle(PUT, ETCD)).outcome()).isEqualTo(Outcome.EXECUTED);
        assertThat(etcdCalls).isOne();
    }

    @Test
    void timersFailIfTheirServiceIsDisabledWhenTheyAreDue() {
        run(0, timer("before", 3, ETCD));
        disable(Set.of(BuiltInService.ETCD));
        run(0, bundle(timer("after", 1, bundle(ETCD))));

        assertThat(run(0, PUT).outcome()).isEqualTo(Outcome.EXECUTED);

        assertThat(etcdCalls).isZero();
        assertThat(TimerTable.status(store.state(), 0, "before").failure()).contains(DISABLED);
        assertThat(TimerTable.status(store.state(), 0, "after").failure()).contains(DISABLED);
    }

    @Test
    void disabledServiceInsideANamedServiceIsRejected() {
        machine = Services.of(new KvStateMachine()).with("shop", Releases.of("shop", 1, machine));
        disable(Set.of(BuiltInService.ETCD));

        assertThat(run(0, Service.prefix("shop").concat(bundle(ETCD))).content().toUtf8())
                .contains(DISABLED);
    }

    @Test
    void permissionsApplyBehindLayers() {
        Rights otherPrefix = new Rights(false, List.of(Bytes.utf8("other")));
        assertThat(run(0, bundle(bundle(PUT)), otherPrefix).outcome()).isEqualTo(Outcome.FAILED);
        assertThat(run(0, bundle(PUT), new Rights(true, List.of())).outcome()).isEqualTo(Outcome.FAILED);

        run(0, timer("put", 1, bundle(PUT)), otherPrefix);
        run(0, ETCD);

        assertThat(TimerTable.status(store.state(), 0, "put").failure()).isNotEmpty();
        assertThat(store.state().get(Bytes.utf8("k"))).isEmpty();
    }

    @Test
    void olderClusterKeepsItsResultsAndStateUntilTheActivation() {
        settings = settingsOfGeneration(2);
        disable(Set.of(BuiltInService.ETCD));
        assertThat(run(0, bundle(ETCD)).outcome()).isEqualTo(Outcome.EXECUTED);
        assertThat(query(bundle(ETCD)).outcome()).isEqualTo(Outcome.EXECUTED);
        assertThat(settings.addToSystemChanges(Map.of())
                        .get(StoredSettings.KEY)
                        .orElseThrow()
                        .size())
                .as("the length in release 0.4.0")
                .isEqualTo(3 * Long.BYTES + 2 + Integer.BYTES);

        assertThat(activate(1, 2)).isEqualTo(activeVersion(2));

        assertThat(run(0, bundle(ETCD)).content().toUtf8()).contains(DISABLED);
        assertThat(activate(1, 2).outcome()).isEqualTo(Outcome.FAILED);
    }

    /** Under a charter, one operator can send the query while some replicas still run release 0.4.0. */
    @Test
    void otherRequestsFailAsForAnUnknownServiceUntilTheActivation() {
        settings = settingsOfGeneration(2);
        machine = Releases.of("shop", 1, machine);

        for (Input.Result result : List.of(activate(1, 0), activate(0, 0), activate(1, 3), activate(0, 2))) {
            assertThat(result.content().toUtf8())
                    .endsWith("the replicas run the service \"shop\", not \"pbft-layers\"");
        }

        activate(1, 2);
        assertThat(activate(1, 0)).isEqualTo(activeVersion(2));
    }

    @Test
    void activationTakesEffectUnderASizeLimit() {
        settings = settingsOfGeneration(2);
        settings.applyChange(new SettingsChange(settings.get().revision(), 1 << 20, Set.of(BuiltInService.ETCD), 0));

        assertThat(activate(1, 2)).isEqualTo(activeVersion(2));

        assertThat(run(0, bundle(ETCD)).content().toUtf8()).contains(DISABLED);
    }

    @Test
    void errorThatQuotesTheOperationHasTheTextOfRelease040() {
        machine = new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State state) {
                return query(operation, state);
            }

            @Override
            public Bytes query(Operation operation, StateView state) {
                throw new IllegalArgumentException("unknown " + operation);
            }
        };

        assertThat(run(0, Bytes.EMPTY).content().toUtf8())
                .endsWith("unknown Operation[payload=" + Bytes.EMPTY + ", client=0, seq=1, timeMillis=1, seed="
                        + Digest.ZERO + ", rights=" + Rights.ALL + ", resultBytesMax=" + Limits.RESULT_BYTES_MAX
                        + ", revokedClients=[]]");
    }

    @Test
    void activationSurvivesARestartAStateTransferAndLaterChanges() {
        settings = settingsOfGeneration(2);
        ActiveSettings lagging = settingsOfGeneration(2);
        activate(1, 2);
        store.takeCheckpoint(seq, settings.addToSystemChanges(Map.of()), root -> {});
        lagging.reload(store.systemEntries());

        for (ActiveSettings loaded : List.of(lagging, settingsOfGeneration(2))) {
            settings = loaded;
            disable(Set.of(BuiltInService.ETCD));
            assertThat(run(0, bundle(ETCD)).content().toUtf8()).contains(DISABLED);
        }
    }

    @Test
    void applicationServiceWithTheSameNameKeepsItsActivation() {
        settings = settingsOfGeneration(2);
        machine = Releases.of(LayerChecks.SERVICE, 1, machine).with(2, machine, state -> state.put(PUT, PUT));

        assertThat(activate(1, 2)).isEqualTo(activeVersion(2));

        assertThat(store.state().get(PUT)).isPresent();
    }

    private ActiveSettings settingsOfGeneration(int generation) {
        byte[] id = ClusterIds.create(new SecureRandom()).toBytes().toByteArray();
        id[Digest.SIZE - 1] = (byte) generation;
        return new ActiveSettings(store, Digest.copyOf(id, 0, Digest.SIZE));
    }

    private static Bytes bundle(Bytes... operations) {
        return Bundle.of(List.of(operations));
    }

    private static Bytes timer(String name, int millis, Bytes operation) {
        return Timer.SERVICE.encode(new Timer.Set(name, Duration.ofMillis(millis), operation));
    }

    private void disable(Set<BuiltInService> disabled) {
        SettingsChange change = new SettingsChange(settings.get().revision(), 0, disabled, 0);
        run(Administrators.FIRST_ID, new ApprovedChange(change, List.of()).encode());
    }

    private Input.Result activate(int from, int to) {
        ServiceChange change = new ServiceChange(LayerChecks.SERVICE, from, to, 0);
        return run(Administrators.FIRST_ID, new ApprovedChange(change, List.of()).encode());
    }

    private static Input.Result activeVersion(int version) {
        return new Input.Result(
                Outcome.EXECUTED, new AdminResult.ChangeResult(AdminResult.Verdict.DONE, version).encode());
    }

    private Input.Result run(int client, Bytes payload) {
        return run(client, payload, Rights.ALL);
    }

    /** Runs an operation in a separate batch, one millisecond after the previous one. */
    private Input.Result run(int client, Bytes payload, Rights rights) {
        seq++;
        List<Effect.OperationCall> calls = List.of(new Effect.OperationCall(client, payload, rights));
        return new OperationRunner(machine, store, settings, failure -> {})
                .run(new Effect.Execute(seq, seq, Digest.ZERO, calls, ResultBudget.UNBOUNDED))
                .get(0);
    }

    private Input.Result query(Bytes payload) {
        return new OperationRunner(machine, store, settings, failure -> {})
                .query(new Effect.RunQuery(0, 1, seq, seq, true, payload, Rights.ALL));
    }
}
