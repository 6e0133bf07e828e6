package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.replica.timer.TimerTable;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class QuotaTest {
    private static final String EXCEEDED =
            "the client's storage quota is exceeded. Delete data, or ask for a larger quota";

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private ActiveSettings settings = new ActiveSettings(store, Digest.ZERO);
    private StateMachine machine = Timers.over(Bundles.over(Services.of(new KvStateMachine())));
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
    private String error(int client, Bytes payload) {
        Input.Result result = run(client, payload);
        return result.outcome() == Outcome.EXECUTED ? "" : result.content().toUtf8();
    }

    private AdminResult administer(AdminOperation operation) {
        return AdminResult.decode(
                run(Administrators.FIRST_ID, operation.encode()).content());
    }

    private void quota(int client, long bytes) {
        administer(QuotaChange.approvedByProposal(client, bytes));
    }

    private long used(int client) {
        return Objects.requireNonNull(settings.quotas().get(client)).usedBytes();
    }

    /** Returns a put whose entry counts exactly {@code size} bytes. */
    private static Bytes put(String key, int size) {
        byte[] value = new byte[size - SizeLimit.ENTRY_BYTES - key.length()];
        return new KvOperation.Put(Bytes.utf8(key), Bytes.wrap(value)).encode();
    }

    private static Bytes delete(String key) {
        return new KvOperation.Delete(Bytes.utf8(key)).encode();
    }

    private static Bytes timer(int delayMillis, Bytes operation) {
        return Timer.SERVICE.encode(new Timer.Set("t", Duration.ofMillis(delayMillis), operation));
    }

    private static StateMachine machineOf(BiFunction<Operation, State, Bytes> apply) {
        return new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State state) {
                return apply.apply(operation, state);
            }

            @Override
            public Bytes query(Operation operation, StateView state) {
                return Bytes.EMPTY;
            }
        };
    }

    @Test
    void clientAtItsQuotaCanDeleteAndDoesNotAffectOthers() {
        quota(0, 300);
        quota(1, 300);
        assertThat(error(0, put("a", 200))).isEmpty();
        assertThat(error(0, put("b", 101))).isEqualTo(EXCEEDED);
        assertThat(error(0, put("b", 100))).isEmpty();
        assertThat(error(1, put("c", 300))).isEmpty();
        assertThat(error(2, put("d", 5_000))).isEmpty();

        quota(0, 150);
        assertThat(error(0, put("a", 201))).isEqualTo(EXCEEDED);
        assertThat(error(0, put("a", 199))).isEmpty();
        assertThat(error(0, delete("a"))).isEmpty();
        assertThat(error(0, put("b", 150))).isEmpty();
        assertThat(administer(new AdminOperation.ListQuotas(0)))
                .isEqualTo(new AdminResult.QuotaPage(
                        List.of(new ClientQuota(0, 150, 150), new ClientQuota(1, 300, 300)), false));
        assertThat(settings.quotas().page(0, 1).hasMore()).isTrue();
        assertThat(settings.get().stateBytes()).isZero();

        quota(0, 0);
        quota(1, 0);
        assertThat(settings.newGrowthMeter(0, GrantedClients.NONE)).isNull();
    }

    @Test
    void deletingMoreThanTheUsageEarnsNoCredit() {
        run(1, put("other", 5_000));
        quota(0, 300);
        run(0, delete("other"));
        assertThat(error(0, put("a", 301))).isEqualTo(EXCEEDED);
    }

    @Test
    void bundleIsChargedItsNetGrowthOrNothing() {
        quota(0, 300);
        assertThat(error(0, Bundle.of(List.of(put("a", 200), put("b", 200))))).isEqualTo(EXCEEDED);
        assertThat(used(0)).isZero();
        run(0, put("a", 300));
        assertThat(error(0, Bundle.of(List.of(put("b", 300), delete("a"))))).isEmpty();
    }

    @Test
    void timerIsChargedToItsOwnerAndNeverFailsTheOperationThatFiresIt() {
        quota(0, 1_000);
        quota(1, 100);
        run(0, timer(1, put("a", 300)));
        assertThat(error(1, put("b", 100))).isEmpty();
        assertThat(List.of(used(0), used(1))).containsExactly(300L, 100L);

        run(0, timer(2, put("c", 300)));
        quota(0, 500);
        assertThat(error(1, put("b", 100))).isEmpty();
        assertThat(TimerTable.status(store.state(), 0, "t").toString()).contains("FAILED", EXCEEDED);

        administer(new ApprovedChange(new TimerCancellation(0, "", 0), List.of()));
        assertThat(List.of(used(0), used(1))).containsExactly(300L, 100L);
    }

    @Test
    void errorOfATimerIsCutToFitTheQuota() {
        machine = Timers.over(machineOf((operation, state) -> {
            if (!operation.payload().isEmpty()) {
                throw new IllegalStateException("€".repeat(500));
            }
            return Bytes.EMPTY;
        }));
        quota(0, 200);
        assertThat(error(0, timer(1, Bytes.utf8("x")))).isEmpty();
        long before = used(0);
        run(1, Bytes.EMPTY);
        assertThat(used(0)).isLessThanOrEqualTo(before);
        assertThat(TimerTable.status(store.state(), 0, "t").toString())
                .contains("€€")
                .doesNotContain("\uFFFD");
    }

    @Test
    void exemptWritesAreBounded() {
        Bytes value = Bytes.wrap(new byte[Limits.VALUE_BYTES_MAX]);
        machine = machineOf((operation, state) -> state.sizeLimit().exempt(() -> {
            state.put(operation.payload(), value);
            return Bytes.EMPTY;
        }));
        quota(0, 4 << 20);
        for (int i = 0; i < 80 * (1 << 20) / value.size(); i++) {
            run(0, Bytes.utf8("key " + i));
        }
        assertThat(used(0)).isBetween(71L << 20, 72L << 20);
        assertThat(error(0, Bytes.utf8("more"))).isEqualTo(EXCEEDED);
        assertThat(error(0, Bytes.utf8("key 0"))).isEmpty();
    }

    /** The guest service nests the calls like this, so that it does not matter who sends a guest's steps. */
    @Test
    void workOnBehalfOfNoClientCannotFailItsSenderFromLevel5On() {
        Bytes value = Bytes.wrap(new byte[Limits.VALUE_BYTES_MAX]);
        machine = machineOf((operation, state) -> {
            SizeLimit limit = state.sizeLimit();
            Supplier<Bytes> write = () -> limit.chargeTo(0, () -> {
                state.put(operation.payload(), value);
                return Bytes.EMPTY;
            });
            return operation.payload().toUtf8().equals("nested")
                    ? limit.chargeTo(SizeLimit.NO_CLIENT, write)
                    : write.get();
        });
        quota(0, 1);
        for (int i = 0; used(0) <= GrowthMeter.EXEMPT_BYTES_MAX; i++) {
            assertThat(error(1, Bytes.utf8("key " + i))).isEmpty();
        }
        settings.applyLevelChange(new ServiceChange(FeatureLevel.SERVICE, 3, 4, 0));
        assertThat(error(0, Bytes.utf8("nested"))).isEqualTo(EXCEEDED);

        settings.applyLevelChange(new ServiceChange(FeatureLevel.SERVICE, 4, 5, 0));
        long before = used(0);
        assertThat(error(0, Bytes.utf8("nested"))).isEmpty();
        assertThat(error(0, Bytes.utf8("direct"))).isEqualTo(EXCEEDED);
        assertThat(used(0) - before).isEqualTo(SizeLimit.sizeOf(Bytes.utf8("nested"), value));
    }

    @Test
    void replayedChangeHasNoEffect() {
        ApprovedChange change = new QuotaChange(0, 0, 500, 0)
                .approve(Digest.ZERO, List.of(new Ed25519().signer(Bytes.wrap(new byte[32]))));
        administer(change);
        quota(0, 100);
        assertThat(administer(change)).isEqualTo(new AdminResult.ChangeResult(AdminResult.Verdict.OUTDATED, 1));
        assertThat(error(0, put("a", 101))).isEqualTo(EXCEEDED);
        assertThat(QuotaChange.approvedByProposal(0, 1).isSigned(Digest.ZERO, new Ed25519()))
                .isFalse();
    }

    @Test
    void usageSurvivesARestartAndIsReplacedByAStateTransfer() {
        quota(0, 300);
        quota(1, 300);
        store.takeCheckpoint(seq, settings.addToSystemChanges(Map.of()), root -> {});
        run(0, put("a", 200));
        quota(1, 0);
        store.takeCheckpoint(seq, settings.addToSystemChanges(Map.of()), root -> {});
        store.markStable(seq, Set.of());
        settings = new ActiveSettings(store, Digest.ZERO);
        assertThat(settings.quotas().fullest(9)).containsExactly(new ClientQuota(0, 300, 200));

        run(0, put("b", 100));
        quota(2, 300);
        settings.reload(store.systemEntries());
        assertThat(settings.quotas().fullest(9)).containsExactly(new ClientQuota(0, 300, 200));
        assertThat(settings.addToSystemChanges(Map.of())).hasSize(1);
    }
}
