package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.host.limits.Worker;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.TypedService;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests which work uses up the budget of a batch. The numbers of calls are replicated, so they must never change. */
class BatchBudgetTest {
    private final PinnedJar jar = PinnedJar.of("work", 1, Worker::new);
    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final ActiveSettings settings = new ActiveSettings(store, Digest.ZERO);
    private final StateMachine machine = Services.of(new KvStateMachine())
            .with("copies", new Copies().create())
            .withJars(JarStore.of().add(jar));
    private final OperationRunner runner = new OperationRunner(machine, store, settings, failure -> {});
    private long seq;

    static final class Copies extends TypedService {
        record Copy(int count) implements Query<List<String>> {}

        Copies() {
            super("copies");
            onQuery(Copy.class, (copy, view) -> Collections.nCopies(copy.count(), "x".repeat(1 << 20)));
        }
    }

    private Input.Executed execute(List<Effect.OperationCall> calls) {
        seq++;
        return runner.execute(new Effect.Execute(seq, seq, Digest.ZERO, calls, ResultBudget.UNBOUNDED));
    }

    private void administer(AdminOperation operation) {
        Effect.OperationCall call = new Effect.OperationCall(Administrators.FIRST_ID, operation.encode());
        assertThat(execute(List.of(call)).results().get(0).outcome()).isEqualTo(Outcome.EXECUTED);
    }

    private void raiseLevel(int level) {
        ServiceChange change = new ServiceChange(FeatureLevel.SERVICE, settings.featureLevel(), level, 0);
        administer(new ApprovedChange(change, List.of()));
    }

    private void activateJarAt(int level) {
        raiseLevel(level);
        JarChange change = new JarChange(new Action.ChangeJar(jar.version(), Digest.ZERO), 0);
        administer(new ApprovedChange(change, List.of()));
    }

    private static Effect.OperationCall call(int client, String verb) {
        return new Effect.OperationCall(client, Service.prefix("work").concat(Bytes.utf8(verb)));
    }

    private int executedOf(int count, Effect.OperationCall call) {
        return execute(Collections.nCopies(count, call)).results().size();
    }

    @Test
    void eachClientKeepsItsShareBehindAnExpensiveOne() {
        activateJarAt(5);
        Input.Executed executed = execute(
                List.of(call(0, "endless"), call(0, "read"), call(1, "read"), call(1, "read"), call(0, "write")));
        assertThat(executed.deferredCalls()).containsExactly(1, 4);
        assertThat(executedOf(50, call(0, "read"))).isEqualTo(32);
    }

    @Test
    void codeAndCallbacksThatMayVaryAreMeasuredButDeferNothing() {
        activateJarAt(5);
        assertThat(executedOf(150, call(0, "compute"))).isEqualTo(150);
        assertThat(runner.measuredWork()).isPresent();
        assertThat(executedOf(50, call(0, "callback"))).isEqualTo(50);
        assertThat(runner.measuredWork().orElseThrow().stepsByClient().get(0)).isGreaterThan(10_000_000);
    }

    @Test
    void earlierJarIsChargedOnlyForItsOutcomesAndOnlyFromLevelFive() {
        activateJarAt(4);
        assertThat(executedOf(2, call(0, "endless"))).isEqualTo(2);
        assertThat(runner.measuredWork()).isEmpty();
        raiseLevel(5);
        assertThat(executedOf(2, call(0, "endless"))).isEqualTo(1);
        assertThat(executedOf(50, call(0, "write"))).isEqualTo(32);
        assertThat(executedOf(50, call(0, "read"))).isEqualTo(50);
    }

    @Test
    void operationsRunBetweenExpensiveTimers() {
        activateJarAt(5);
        execute(List.of(call(0, "arm")));
        for (int timers : List.of(32, 32, 32, 4)) {
            Input.Executed executed = execute(List.of(call(1, "write")));
            assertThat(executed.timers()).hasSize(timers);
            assertThat(executed.deferredCalls()).isEmpty();
        }
    }

    private BatchRunner.Finished runWithin(long outcomeBytes, List<Effect.OperationCall> calls) {
        seq++;
        return new BatchRunner(runner, store, settings)
                .run(new Effect.Execute(
                        seq,
                        seq,
                        Digest.ZERO,
                        calls,
                        ResultBudget.UNBOUNDED,
                        Set.of(),
                        Ownership.NONE,
                        Digest.ZERO,
                        Digest.ZERO,
                        outcomeBytes,
                        Optional.empty()));
    }

    @Test
    void fullOutcomeDefersFirstCallsAndTimers() {
        activateJarAt(5);
        List<Effect.OperationCall> writes =
                IntStream.range(0, 5).mapToObj(client -> call(client, "write")).toList();
        BatchRunner.Finished cut = runWithin(250_000, writes);
        assertThat(cut.executed().deferredCalls()).containsExactly(3, 4);
        assertThat(cut.outcome().orElseThrow().encoding().size()).isBetween(300_000, 301_000);
        execute(List.of(call(0, "arm")));
        Input.Executed full = runWithin(0, writes).executed();
        assertThat(full.timers()).isEmpty();
        assertThat(full.results()).isEmpty();
    }

    @Test
    void timersLeaveHalfOfTheOutcomeBudgetToClients() {
        activateJarAt(5);
        execute(List.of(call(0, "arm writes")));
        List<Effect.OperationCall> writes = Collections.nCopies(5, call(1, "write"));
        Input.Executed shared = runWithin(500_000, writes).executed();
        assertThat(shared.timers()).hasSize(3);
        assertThat(shared.results()).hasSize(3);
        Input.Executed oversized = runWithin(50_000, writes).executed();
        assertThat(oversized.timers()).hasSize(1);
        assertThat(oversized.results()).hasSize(1);
    }

    @Test
    void keyValueScansAreDeferredButPutsAreNot() {
        raiseLevel(5);
        List<Effect.OperationCall> puts = IntStream.range(0, 4_096)
                .mapToObj(i -> new KvOperation.Put(Bytes.utf8("k" + i), Bytes.EMPTY))
                .map(put -> new Effect.OperationCall(0, put.encode()))
                .toList();
        assertThat(execute(puts).deferredCalls()).isEmpty();
        Bytes scan = new KvOperation.Scan(Bytes.EMPTY, Optional.empty(), 1_000).encode();
        assertThat(executedOf(50, new Effect.OperationCall(0, scan))).isEqualTo(32);
    }

    @Test
    void compiledInServiceStopsEncodingAnOversizedResultFromLevelFive() {
        Bytes query = Service.prefix("copies").concat(TypedOperations.encode(new Copies.Copy(9)));
        List<Effect.OperationCall> calls = List.of(new Effect.OperationCall(0, query));
        raiseLevel(4);
        assertThat(execute(calls).results().get(0).content().toUtf8()).contains("9437212");
        raiseLevel(5);
        assertThat(execute(calls).results().get(0).content().toUtf8()).contains("more than 8388608 bytes of JSON");
    }

    @Test
    void unorderedReadCostsItsSteps() {
        activateJarAt(4);
        QueryMeter meter = new QueryMeter(machine);
        OperationRunner queries = new OperationRunner(meter, store, settings, failure -> {});
        for (int nonce = 0; nonce < 2; nonce++) {
            queries.query(new Effect.RunQuery(
                    0, nonce, seq, seq, true, call(0, "read").operation()));
            assertThat(meter.costBytes()).isBetween(200_000, 300_000);
        }
    }
}
