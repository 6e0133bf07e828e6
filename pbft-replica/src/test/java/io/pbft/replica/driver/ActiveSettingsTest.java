package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SettingsChange;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Guard;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.replica.timer.TimerTable;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ActiveSettingsTest {
    private static final String EXCEEDED = "size limit is exceeded";

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private ActiveSettings settings = new ActiveSettings(store, Digest.ZERO);
    private StateMachine machine = Timers.over(Services.of(new KvStateMachine()));
    private long seq;

    /** Runs an operation in a separate batch, one millisecond after the previous one. */
    private Input.Result run(int client, Bytes payload) {
        seq++;
        List<Effect.OperationCall> calls = List.of(new Effect.OperationCall(client, payload, Rights.ALL));
        return new OperationRunner(machine, store, settings, failure -> {})
                .run(new Effect.Execute(seq, seq, Digest.ZERO, calls, ResultBudget.UNBOUNDED))
                .get(0);
    }

    /** Returns the error message, or an empty string if the operation succeeds. */
    private String error(Bytes payload) {
        Input.Result result = run(0, payload);
        return result.outcome() == Outcome.EXECUTED ? "" : result.content().toUtf8();
    }

    private AdminResult change(long revision, long limitBytes) {
        SettingsChange change = new SettingsChange(revision, limitBytes, Set.of(), 0);
        return administer(new ApprovedChange(change, List.of()));
    }

    private AdminResult administer(AdminOperation operation) {
        return AdminResult.decode(
                run(Administrators.FIRST_ID, operation.encode()).content());
    }

    private void limit(long bytes) {
        change(settings.get().revision(), bytes);
    }

    private static Bytes put(String key, int bytes) {
        return new KvOperation.Put(Bytes.utf8(key), Bytes.wrap(new byte[bytes])).encode();
    }

    private static Bytes delete(String key) {
        return new KvOperation.Delete(Bytes.utf8(key)).encode();
    }

    private long actualSize() {
        return store.state().scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE).stream()
                .mapToLong(entry -> SizeLimit.sizeOf(entry.key(), entry.value()))
                .sum();
    }

    @Test
    void quotaFromAProposalIsStoredAndKeepsOtherProposalsValid() {
        administer(QuotaChange.approvedByProposal(0, 100));
        ActiveSettings lagging = new ActiveSettings(store, Digest.ZERO);
        store.takeCheckpoint(seq, settings.addToSystemChanges(Map.of()), root -> {});
        settings = new ActiveSettings(store, Digest.ZERO);
        lagging.reload(store.systemEntries());

        assertThat(error(put("a", 100))).contains("quota");
        assertThat(lagging.addToSystemChanges(Map.of())).isNotEmpty();
        assertThat(settings.addToSystemChanges(Map.of())).isNotEmpty();
        assertThat(change(0, 1_000)).isEqualTo(new AdminResult.ChangeResult(AdminResult.Verdict.DONE, 1));
        administer(QuotaChange.approvedByProposal(0, 200));
        assertThat(change(1, 2_000)).isEqualTo(new AdminResult.ChangeResult(AdminResult.Verdict.DONE, 2));
    }

    @Test
    void onlyGrowthBeyondTheLimitIsRejected() {
        limit(2 * (SizeLimit.ENTRY_BYTES + 101));
        assertThat(error(put("a", 100))).isEmpty();
        assertThat(error(put("b", 101))).contains(EXCEEDED, "needs 166 bytes, and 165 of 330 are in use");
        assertThat(error(put("b", 100))).isEmpty();

        limit(1);
        assertThat(error(put("a", 101))).contains(EXCEEDED);
        assertThat(error(put("a", 100))).isEmpty();
        assertThat(error(put("a", 99))).isEmpty();
        assertThat(error(new KvOperation.Get(Bytes.utf8("a")).encode())).isEmpty();
        assertThat(error(delete("b"))).isEmpty();
        assertThat(settings.get().stateBytes()).isEqualTo(actualSize()).isEqualTo(164);

        limit(0);
        assertThat(error(put("c", 1_000))).isEmpty();
    }

    @Test
    void timerThatExceedsTheLimitFailsWithoutBlockingDeletes() {
        run(0, put("a", 0));
        run(0, put("b", 0));
        Bytes grow = new KvOperation.Increment(Bytes.utf8("n"), 1).encode();
        run(0, Timer.SERVICE.encode(new Timer.Set("grow", Duration.ofMillis(4), grow)));
        run(0, Timer.SERVICE.encode(new Timer.Set("shrink", Duration.ofMillis(3), delete("b"))));
        limit(1);
        assertThat(error(Timer.SERVICE.encode(new Timer.Set("new", Duration.ZERO, grow))))
                .contains(EXCEEDED);

        assertThat(error(delete("a"))).isEmpty();
        assertThat(TimerTable.status(store.state(), 0, "grow").failure()).contains(EXCEEDED);
        assertThat(store.state().scan(Bytes.EMPTY, Bytes.EMPTY, 10))
                .allMatch(entry -> entry.key().startsWith(TimerTable.KEY_PREFIX));
        assertThat(settings.get().stateBytes()).isEqualTo(actualSize());
    }

    @Test
    void firstReadAndMigrationOfAVersionedServiceSucceedAboveTheLimit() {
        machine = Releases.of("bank", 2, new KvStateMachine())
                .with(3, new KvStateMachine(), state -> state.put(Bytes.utf8("rate"), Bytes.EMPTY));
        limit(1);
        assertThat(error(new KvOperation.Get(Bytes.utf8("a")).encode())).isEmpty();
        assertThat(administer(new ApprovedChange(new ServiceChange("bank", 2, 3, 0), List.of())))
                .isEqualTo(new AdminResult.ChangeResult(AdminResult.Verdict.DONE, 3));
        assertThat(settings.get().stateBytes()).isEqualTo(actualSize());
        assertThat(error(put("a", 0))).contains(EXCEEDED);
    }

    @Test
    void guardedServiceCanWriteExemptTombstonesAboveTheLimit() {
        machine = Guard.over(new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State state) {
                return state.sizeLimit().exempt(() -> {
                    state.put(operation.payload(), Bytes.utf8("deleted"));
                    return Bytes.EMPTY;
                });
            }

            @Override
            public Bytes query(Operation operation, StateView state) {
                return Bytes.EMPTY;
            }
        });
        limit(1);
        assertThat(error(Bytes.utf8("a"))).isEmpty();
    }

    /** Writes on both sides of the cursor, and restarts from a checkpoint, while the state is being measured. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void sizeIsExactAfterMeasuringDuringWritesAndRestarts(int seed) {
        Random random = new Random(seed);
        for (int key = 0; key < 5_000; key++) {
            store.state().put(Bytes.utf8("k" + key), Bytes.wrap(new byte[random.nextInt(20)]));
        }
        limit(actualSize());
        int batches = 0;
        for (; settings.get().measuring(); batches++) {
            List<Effect.OperationCall> calls = random.ints(2_000, 0, 6_000)
                    .mapToObj(key -> random.nextInt(3) == 0 ? delete("k" + key) : put("k" + key, random.nextInt(40)))
                    .map(payload -> new Effect.OperationCall(0, payload, Rights.ALL))
                    .toList();
            new OperationRunner(machine, store, settings, failure -> {})
                    .run(new Effect.Execute(++seq, seq, Digest.ZERO, calls, ResultBudget.UNBOUNDED));
            store.takeCheckpoint(seq, settings.addToSystemChanges(Map.of()), root -> {});
            settings = new ActiveSettings(store, Digest.ZERO);
        }
        assertThat(batches).isBetween(4, 6);
        assertThat(settings.get().stateBytes()).isEqualTo(actualSize());
    }

    @Test
    void checkpointsContainSettingsOnlyAfterAChange() {
        run(0, put("a", 1));
        administer(new AdminOperation.ReadSettings());
        assertThat(settings.addToSystemChanges(Map.of())).isEmpty();
        limit(1);
        assertThat(settings.addToSystemChanges(Map.of())).hasSize(1);
        settings.reload(List.of());
        assertThat(error(put("b", 1)))
                .as("after a rollback to an earlier checkpoint")
                .isEmpty();
    }

    @Test
    void replayedChangeHasNoEffect() {
        change(0, 10);
        change(1, 20);
        assertThat(change(0, 10)).isEqualTo(new AdminResult.ChangeResult(AdminResult.Verdict.OUTDATED, 2));
        assertThat(settings.get().limitBytes()).isEqualTo(20);
    }

    @Test
    void disabledServiceIsNeverCalled() {
        settings = new ActiveSettings(
                store, ClusterIds.create(new SecureRandom(), new InitialServices(Set.of(BuiltInService.GUEST), false)));
        machine = Services.of(new KvStateMachine()).with("guest", new KvStateMachine());
        Bytes get = Service.prefix("guest").concat(new KvOperation.Get(Bytes.utf8("a")).encode());
        assertThat(error(get)).contains("pbft service enable guest");
        assertThat(new OperationRunner(machine, store, settings, failure -> {})
                        .query(new Effect.RunQuery(0, 1, seq, seq, true, get, Rights.ALL))
                        .outcome())
                .isEqualTo(Outcome.FAILED);
        assertThat(error(put("a", 1))).isEmpty();
        change(0, 0);
        assertThat(error(get)).isEmpty();
    }
}
