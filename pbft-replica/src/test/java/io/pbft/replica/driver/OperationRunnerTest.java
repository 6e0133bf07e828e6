package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class OperationRunnerTest {
    /** Each client has a share of 100 bytes, and all clients together may use another 300. */
    private static final ResultBudget ROOM = new ResultBudget(100, 400, 300, 0, new TreeMap<>());

    private static final StateMachine ECHO = DriverFixture.machine((operation, state) -> operation.payload());
    private static final Effect.OperationCall ACTIVATE = serve(new ServiceChange("bank", 1, 2, 0));

    private final FakeStore store = new FakeStore();

    private static Effect.OperationCall serve(ServiceChange change) {
        ApprovedChange approved =
                change.approve(DriverFixture.CLUSTER, List.of(DriverFixture.signer(NodeId.client(0))));
        return new Effect.OperationCall(Administrators.FIRST_ID, approved.encode(), Rights.ALL);
    }

    private static Releases failingWith(String message) {
        return Releases.of("bank", 1, ECHO).with(2, ECHO, state -> {
            state.put(Bytes.utf8("half"), Bytes.utf8("migrated"));
            throw new IllegalStateException(message);
        });
    }

    private List<Input.Result> run(StateMachine machine, Effect.OperationCall... calls) {
        return new OperationRunner(machine, store).run(new Effect.Execute(1, 0, Digest.ZERO, List.of(calls), ROOM));
    }

    private static Input.Result failed(String message) {
        return new Input.Result(Outcome.FAILED, Bytes.utf8(message));
    }

    @Test
    void grantRestrictsAStateMachineWithoutNamedServices() {
        GrantedClients granted = new GrantedClients(Map.of(0, 0), Map.of(0, List.of(Service.prefix("bank"))));
        Effect.RunQuery query = new Effect.RunQuery(
                0,
                0,
                0,
                0,
                true,
                new KvOperation.Get(Bytes.utf8("k")).encode(),
                Rights.ALL,
                new Ownership(List.of(), Map.of(), Optional.empty(), granted),
                true);
        assertThat(new OperationRunner(new KvStateMachine(), new MemoryStateStore(new MemoryStateStore.Disk()))
                        .query(query)
                        .content()
                        .toUtf8())
                .contains("grant does not include it");
    }

    @Test
    void migrationErrorThatExceedsTheBudgetIsShortenedAtACharacterBoundary() {
        assertThat(run(failingWith("\u20ac".repeat(200)), ACTIVATE))
                .containsExactly(failed("\u20ac".repeat(20) + "..."));
        assertThat(store.state.entries).isEmpty();
    }

    @Test
    void migrationErrorThatFitsIsKeptWholeAndCountsAgainstLaterResults() {
        String message = "x".repeat(400);
        Effect.OperationCall large = new Effect.OperationCall(0, Bytes.wrap(new byte[101]), Rights.ALL);
        assertThat(run(ECHO, large).get(0).outcome()).isEqualTo(Outcome.EXECUTED);
        assertThat(run(failingWith(message), ACTIVATE, large))
                .containsExactly(failed(message), new Input.Result(Outcome.RESULTS_FULL, Bytes.EMPTY));
    }

    @Test
    void operationReportsTheLargestResultThatFits() {
        Random random = new Random(1);
        for (int i = 0; i < 500; i++) {
            long share = random.nextInt(300);
            long kept = random.nextInt(400);
            ResultBudget room = new ResultBudget(
                    share, share + random.nextInt(300), 200, random.nextInt(300), new TreeMap<>(Map.of(1, kept)));
            // The first result changes the budget. The second is one byte too large, and the third fits exactly.
            List<Effect.OperationCall> calls = Stream.of(-random.nextInt(64), 1, 0)
                    .map(excess -> new Effect.OperationCall(1, Bytes.utf8(excess.toString())))
                    .toList();
            StateMachine filling = DriverFixture.machine((operation, state) -> {
                int excess = Integer.parseInt(operation.payload().toUtf8());
                return Bytes.wrap(new byte[operation.resultBytesMax() + excess]);
            });
            assertThat(new OperationRunner(Services.of(filling), store)
                            .run(new Effect.Execute(1, 0, Digest.ZERO, calls, room)))
                    .extracting(Input.Result::outcome)
                    .containsExactly(Outcome.EXECUTED, Outcome.RESULTS_FULL, Outcome.EXECUTED);
        }
    }

    @Test
    void partsOfABundleShareTheResultBudget() {
        StateMachine filling = DriverFixture.machine((operation, state) ->
                operation.payload().isEmpty() ? Bytes.wrap(new byte[operation.resultBytesMax()]) : operation.payload());
        Operation bundle = Operation.of(Bundle.of(List.of(Bytes.utf8("first"), Bytes.EMPTY, Bytes.EMPTY)));

        assertThat(Bundles.over(filling)
                        .apply(bundle.withResultBytesMax(100), store.state)
                        .size())
                .isEqualTo(100);
    }

    @Test
    void timerDoesNotInheritTheResultBudgetOfTheTriggeringClient() {
        List<Integer> budgets = new ArrayList<>();
        Timers timers = Timers.over(DriverFixture.machine((operation, state) -> {
            budgets.add(operation.resultBytesMax());
            return Bytes.EMPTY;
        }));
        Timer set = new Timer.Set("t", Duration.ZERO, Bytes.utf8("scheduled"));
        timers.apply(Operation.of(Timer.SERVICE.operations().encode(set)), store.state);
        timers.apply(Operation.of(Bytes.utf8("trigger")).withTimeMillis(1).withResultBytesMax(64), store.state);

        assertThat(budgets).containsExactly(Limits.RESULT_BYTES_MAX, 64);
    }

    @Test
    void exceptionsOfOperationsAndMigrationsAreReported() {
        IllegalStateException bug = new IllegalStateException("bug");
        StateMachine broken = DriverFixture.machine((operation, state) -> {
            throw bug;
        });
        Releases bank = Releases.of("bank", 1, broken).with(2, broken, state -> {
            throw bug;
        });
        List<OperationFailure> failures = new ArrayList<>();
        new OperationRunner(bank, store, new ActiveSettings(store, Digest.ZERO), failures::add)
                .run(new Effect.Execute(
                        7, 0, Digest.ZERO, List.of(new Effect.OperationCall(1, Bytes.EMPTY), ACTIVATE), ROOM));
        assertThat(failures)
                .containsExactly(
                        new OperationFailure(OperationFailure.Kind.OPERATION, 7, 1, bug),
                        new OperationFailure(OperationFailure.Kind.ACTIVATION, 7, Administrators.FIRST_ID, bug));
    }

    /** These answers are replicated state, so they must equal those of 0.2.0 during a rolling upgrade. */
    @Test
    void requestsOfReleasedClientsKeepTheirAnswers() {
        Releases bank = failingWith("unused");
        Effect.OperationCall released = serve(new ServiceChange("bank", 0, 0, 0));
        Effect.OperationCall current = serve(ServiceChange.activeVersionQuery("bank", 0));
        Input.Result first =
                new Input.Result(Outcome.EXECUTED, new AdminResult.ChangeResult(AdminResult.Verdict.DONE, 1).encode());
        Input.Result unversioned = failed("the replicas run a service without versions");

        assertThat(run(bank, released, current)).containsExactly(first, first);
        assertThat(run(ECHO, released, current)).containsExactly(unversioned, unversioned);
        assertThat(run(Bundles.over(bank), released, current)).containsExactly(unversioned, first);
        assertThat(run(bank, serve(new ServiceChange("shop", 0, 0, 0))))
                .containsExactly(failed("the replicas run the service \"bank\", not \"shop\""));
    }
}
