package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.testing.ForwardingState;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.membership.TimerInfo;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.host.timer.FailedTimers;
import io.pbft.replica.host.timer.StateWithTimers;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.status.ServiceReporter;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Guard;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.ServiceState;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ServiceTimersTest {
    private static final long NONE = Input.Executed.NO_TIMER;
    private static final Bytes STATUS = Bytes.utf8("status");
    private static final Bytes ESCROW = Service.prefix("escrow");

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final List<Operation> calls = new ArrayList<>();
    private final List<ServiceCallTracker.Call> running = new ArrayList<>();
    private final List<OperationFailure> failures = new ArrayList<>();
    private final PinnedJar first = PinnedJar.of("escrow", 1, Escrow::new);
    private final PinnedJar second = PinnedJar.of("escrow", 2, Escrow::new);
    private StateMachine machine = Bundles.over(
            Services.of(new Escrow()).withJars(JarStore.of().add(first).add(second)));
    private ActiveSettings settings = new ActiveSettings(store, Digest.ZERO, List.of(first.version()), 4);
    private Set<Integer> revoked = Set.of();
    private long seq;
    private int scans;
    private int writes;
    private boolean isBroken;

    /** Interprets words. A timer's payload is the rest of the operation that sets it. */
    private final class Escrow implements ServiceProvider, StateMachine {
        @Override
        public String name() {
            return "escrow";
        }

        @Override
        public StateMachine create() {
            return Timers.over(Guard.over(this));
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            calls.add(operation);
            running.add(ServiceCallTracker.ofThisThread().current());
            String[] words = operation.payload().toUtf8().split(" ", 4);
            if (isBroken && operation.isTimer()) {
                throw new IllegalStateException("broken");
            }
            switch (words[0]) {
                case "set" -> state.timers().set(words[1], Long.parseLong(words[2]), Bytes.utf8(words[3]));
                case "raw" -> state.timers().set("raw", 0, Bundle.of(List.of(ESCROW.concat(Bytes.utf8("expire")))));
                case "cancel" -> state.timers().cancel(words[1]);
                case "again" -> state.timers().set("again", 0, operation.payload());
                case "loud" -> state.emit(STATUS, Bytes.wrap(new byte[200_000]));
                case "expire", "fail" -> state.put(STATUS, Bytes.utf8("expired"));
                case "ask" -> {
                    return Bytes.utf8(state.timers().status(words[1]).toString());
                }
                default -> {}
            }
            if (words[0].equals("fail") || words[0].equals("reject")) {
                state.timers().set("rolled back", 0, Bytes.EMPTY);
                throw new IllegalArgumentException(
                        "already " + query(operation, state).toUtf8());
            }
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return state.get(STATUS).orElse(Bytes.utf8("open"));
        }
    }

    private static Effect.OperationCall call(String text) {
        return new Effect.OperationCall(1, ESCROW.concat(Bytes.utf8(text)));
    }

    private static Effect.OperationCall clientTimer(int client, String name, long millis, String text) {
        Timer set = new Timer.Set(name, Duration.ofMillis(millis), Bytes.utf8(text));
        return new Effect.OperationCall(client, ESCROW.concat(Timer.SERVICE.encode(set)));
    }

    private static Effect.OperationCall admin(AdminOperation operation) {
        return new Effect.OperationCall(Administrators.FIRST_ID, operation.encode());
    }

    private static Effect.OperationCall changeJar(JarVersion next, Digest replaced) {
        JarChange change = new JarChange(new Action.ChangeJar(next, replaced), 0);
        return admin(new ApprovedChange(change, List.of()));
    }

    private static Effect.OperationCall raiseLevel() {
        return activate(FeatureLevel.SERVICE, 3, 4);
    }

    private static Effect.OperationCall activate(String service, int from, int to) {
        ServiceChange change = new ServiceChange(service, from, to, 0);
        return admin(new ApprovedChange(change, List.of()));
    }

    private Input.Executed run(long timeMillis, Effect.OperationCall... batch) {
        return run(timeMillis, Digest.ZERO, List.of(batch));
    }

    private Input.Executed run(long timeMillis, Digest seed, List<Effect.OperationCall> batch) {
        return new OperationRunner(machine, countingStore(), settings, failures::add)
                .execute(new Effect.Execute(
                        ++seq, timeMillis, seed, batch, ResultBudget.UNBOUNDED, revoked, Ownership.NONE, seed));
    }

    private StateStore countingStore() {
        State counting = new ForwardingState(store.state()) {
            @Override
            public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
                scans++;
                return super.scan(prefix, from, limit);
            }

            @Override
            public void put(Bytes key, Bytes value) {
                writes++;
                super.put(key, value);
            }
        };
        return (StateStore) Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {StateStore.class},
                (proxy, method, arguments) ->
                        method.getName().equals("state") ? counting : method.invoke(store, arguments));
    }

    private String result(long timeMillis, Effect.OperationCall call) {
        return run(timeMillis, call).results().get(0).content().toUtf8();
    }

    private static List<String> names(Input.Executed executed) {
        return executed.timers().stream()
                .map(timer -> FiredTimer.decode(timer.operation()).name())
                .toList();
    }

    private List<TimerInfo> list(long timeMillis) {
        Input.Executed listed = run(timeMillis, admin(new AdminOperation.ListTimers(Bytes.EMPTY)));
        return ((AdminResult.TimerPage)
                        AdminResult.decode(listed.results().get(0).content()))
                .timers();
    }

    @Test
    void timersFireInOrderOfTheirDeadlinesBeforeTheOperationsOfABatch() {
        Effect.OperationCall unnamed = new Effect.OperationCall(1, Bytes.utf8("set b 150 expire"));
        assertThat(run(1, call("set c 200 expire"), call("set a 100 x"), unnamed, call("set d 300 x"))
                        .nextTimerMillis())
                .isEqualTo(100);
        assertThat(run(99, call("cancel d")).timers()).isEmpty();
        calls.clear();

        Input.Executed executed = run(200, call("read"));

        assertThat(names(executed)).containsExactly("a", "b", "c");
        assertThat(executed.results().get(0).content().toUtf8()).isEqualTo("expired");
        assertThat(calls).extracting(Operation::isTimer).containsExactly(true, true, true, false);
        assertThat(calls.stream().<UUID>map(call -> call.newRandom().nextUuid()))
                .doesNotHaveDuplicates();
        assertThat(executed.nextTimerMillis()).isEqualTo(NONE);
        assertThat(store.state().scan(TimerSchedule.KEY_PREFIX, Bytes.EMPTY, 1)).isEmpty();
    }

    @Test
    void rejectionUndoesAClientTimerOnlyBeforeTheActivationWhichCarriesItOver() {
        settings = new ActiveSettings(store, Digest.ZERO, List.of(first.version()), 3);
        assertThat(result(1, call("set a 100 expire"))).contains("feature level 4");
        assertThat(result(1, new Effect.OperationCall(1, Bytes.utf8("set a 100 expire"))))
                .contains("feature level 4");
        run(1, clientTimer(1, "t", 100, "expire"));
        Bytes status = ESCROW.concat(STATUS);
        assertThat(run(200, call("reject")).results().get(0).outcome()).isEqualTo(Outcome.FAILED);
        assertThat(store.state().get(status)).isEmpty();

        assertThat(run(200, raiseLevel()).nextTimerMillis()).isEqualTo(101);

        assertThat(result(200, call("reject"))).isEqualTo("already expired");
        assertThat(store.state().get(status)).contains(Bytes.utf8("expired"));
        assertThat(run(200).nextTimerMillis()).isEqualTo(NONE);
    }

    @Test
    void failedTimerIsRolledBackAndReportedAndBlocksNoOther() {
        run(
                1,
                call("set a 100 fail"),
                call("set b 101 x"),
                clientTimer(2, "c", 101, "fail"),
                clientTimer(2, "d", 102, "x"));

        Input.Executed executed = run(200, call("ask a"), call("read"));

        assertThat(executed.timers())
                .extracting(timer -> timer.result().outcome())
                .containsExactly(Outcome.FAILED, Outcome.EXECUTED, Outcome.FAILED, Outcome.EXECUTED);
        assertThat(executed.results())
                .extracting(result -> result.content().toUtf8())
                .containsExactly(new Timer.Standing(Timer.Phase.FAILED, 100, "already expired").toString(), "open");
        assertThat(executed.nextTimerMillis()).isEqualTo(NONE);
        assertThat(failures).extracting(OperationFailure::kind).containsOnly(OperationFailure.Kind.TIMER);
        assertThat(list(300))
                .extracting(TimerInfo::client, TimerInfo::name, TimerInfo::failed)
                .containsExactly(tuple(2, "c", true), tuple(TimerInfo.SERVICE_CLIENT, "a", true));
    }

    private void failTimers(int level, int count) {
        settings = new ActiveSettings(store, Digest.ZERO, List.of(first.version()), level);
        QuotaChange quota = new QuotaChange(0, 1, 1_000_000, 0);
        run(1, admin(new ApprovedChange(quota, List.of())));
        IntStream.range(0, count).forEach(i -> run(1, call("set t" + i + " " + (1_000 - i) + " payload" + i)));
        isBroken = true;
        assertThat(run(1_000).timers()).hasSize(count);
    }

    private Input.Executed activateSecond() {
        return run(1_000, changeJar(second.version(), settings.jars().get(0).digest()));
    }

    @Test
    void failedTimersFireInTheNextVersionUnlessReplacedOrCancelled() {
        failTimers(5, 4);
        assertThat(result(1_000, call("ask t0"))).contains("FAILED", "broken");
        run(1_000, call("cancel t1"), call("set t2 2000 new"));
        assertThat(FailedTimers.all(store.state()))
                .extracting(FailedTimers::service, FailedTimers::count)
                .containsExactly(tuple("escrow", 2L));
        Input.Executed refused = run(1_000, changeJar(second.version(), Digest.ZERO));
        assertThat(refused.nextTimerMillis()).isEqualTo(2_000);
        isBroken = false;

        assertThat(activateSecond().nextTimerMillis()).isEqualTo(997);
        store.takeCheckpoint(seq, settings.addToSystemChanges(Map.of()), root -> {});
        settings = new ActiveSettings(store, Digest.ZERO);
        calls.clear();
        run(2_000);

        assertThat(calls).extracting(call -> call.payload().toUtf8()).containsExactly("payload3", "payload0", "new");
        assertThat(store.state().scan(TimerSchedule.KEY_PREFIX, Bytes.EMPTY, 1)).isEmpty();
        assertThat(settings.quotas().get(1).usedBytes()).isZero();
    }

    @Test
    void activationRetriesEachFailedTimerOnceAtAFixedCost() {
        failTimers(5, 300);
        run(1_000, new Effect.OperationCall(1, Bytes.utf8("set foreign 0 x")));
        JarVersion retired = JarVersion.retired("escrow", 1);
        assertThat(run(1_000, changeJar(retired, first.version().digest())).nextTimerMillis())
                .isEqualTo(NONE);
        scans = 0;
        writes = 0;

        activateSecond();

        assertThat(scans + writes).isLessThan(30);
        Input.Executed retried = run(1_000);
        assertThat(names(retried)).hasSize(300).doesNotHaveDuplicates();
        assertThat(retried.nextTimerMillis()).isEqualTo(NONE);
    }

    @Test
    void timerThatFailsBelowLevelFiveKeepsOnlyItsError() {
        failTimers(4, 1);
        assertThat(store.state().scan(TimerSchedule.KEY_PREFIX, Bytes.EMPTY, 9))
                .singleElement()
                .satisfies(entry -> assertThat(entry.value().toUtf8()).endsWith("broken"));
        run(1_000, activate(FeatureLevel.SERVICE, 4, 5));
        assertThat(activateSecond().nextTimerMillis()).isEqualTo(NONE);
        run(1_000, call("cancel t0"));
        assertThat(store.state().scan(TimerSchedule.KEY_PREFIX, Bytes.EMPTY, 1)).isEmpty();
    }

    @Test
    void nextReleaseRetriesFailedTimersButAVersionQueryDoesNot() {
        settings = new ActiveSettings(store, Digest.ZERO, List.of(), 5);
        machine = Releases.of("shop", 1, new Escrow()).with(2, new Escrow(), state -> {});
        run(1, new Effect.OperationCall(1, Bytes.utf8("set a 100 fail")));
        assertThat(run(100, activate("shop", 1, 0)).nextTimerMillis()).isEqualTo(NONE);
        run(100, activate("shop", 1, 2));
        Input.Executed retried = run(100);
        assertThat(names(retried)).containsExactly("a");
        assertThat(retried.nextTimerMillis()).isEqualTo(NONE);
    }

    @Test
    void suspensionHasACodeFromLevelFiveUntilTheNextActivation() {
        ActiveSettings earlier = new ActiveSettings(store, Digest.ZERO, List.of(first.version()), 4);
        earlier.suspend("escrow");
        earlier.requireEnabled(ESCROW);
        // This jar has no rules, which precede the suspensions in the encoding.
        settings = new ActiveSettings(store, Digest.ZERO, List.of(first.version()), 3);
        run(1, activate(FeatureLevel.SERVICE, 3, 5));
        settings.suspend("escrow");
        settings.suspend("");
        store.takeCheckpoint(seq, settings.addToSystemChanges(Map.of()), root -> {});
        settings = new ActiveSettings(store, Digest.ZERO);

        Bytes bundle = Bundle.of(List.of(call("read").operation()));
        assertThat(List.of(result(1, call("read")), result(1, new Effect.OperationCall(1, bundle))))
                .allMatch(text -> text.startsWith("[SUSPENDED_BY_REPAIR] the service escrow"));
        assertThat(conditions()).containsExactly(new ServiceCondition("escrow", ServiceCondition.SUSPENDED, "", 0));

        activateSecond();
        assertThat(result(1_000, call("set a 0 fail"))).isEqualTo("open");
        run(1_000);
        assertThat(conditions()).containsExactly(new ServiceCondition("escrow", ServiceCondition.FAILED_TIMERS, "", 1));

        run(1_000, changeJar(JarVersion.retired("escrow", 2), second.version().digest()));
        settings.suspend("escrow");
        assertThat(result(1_000, call("read"))).startsWith("the service escrow was retired");
        assertThat(conditions()).isEmpty();
    }

    private List<ServiceCondition> conditions() {
        ServiceReporter reporter = new ServiceReporter(JarServices.of(machine));
        reporter.readConditions(store, settings.jars());
        return reporter.report(settings.jars(), Map.of(), 5).conditions();
    }

    @Test
    void timerThatSetsItselfAgainWaitsForTheMinimumDelay() {
        run(1, call("again"));
        Input.Executed executed = run(50);
        assertThat(names(executed)).containsExactly("again");
        assertThat(executed.nextTimerMillis()).isEqualTo(50 + ServiceTimers.REPEAT_MILLIS_MIN);
    }

    @Test
    void backlogIsFiredInBoundedBatchesButNotByNullRequests() {
        int count = ServiceTimers.FIRED_PER_BATCH_MAX + 5;
        run(
                1,
                Digest.ZERO,
                IntStream.range(0, count)
                        .mapToObj(i -> call("set t" + i + " 100 x"))
                        .toList());
        assertThat(run(100).timers()).hasSize(ServiceTimers.FIRED_PER_BATCH_MAX);
        assertThat(run(100, NewViewPlan.NULL_DIGEST, List.of()).timers()).isEmpty();
        assertThat(run(100).timers()).hasSize(5);

        run(
                100,
                Digest.ZERO,
                IntStream.range(0, 50)
                        .mapToObj(i -> call("set t" + i + " 200 loud"))
                        .toList());
        Input.Executed loud = run(200, call("loud"));
        assertThat(loud.timers())
                .hasSize(11)
                .allMatch(timer -> timer.result().events().size() == 1);
        assertThat(loud.results().get(0).events()).hasSize(1);
    }

    @Test
    void waitingAndCancelledTimersCostNothingPerBatch() {
        run(
                1,
                Digest.ZERO,
                IntStream.range(0, 500)
                        .mapToObj(i -> call("set t" + i + " 1000 x"))
                        .toList());
        scans = 0;
        run(2, new Effect.OperationCall(1, Bytes.utf8("read")));
        assertThat(scans).isZero();

        assertThat(run(
                                3,
                                Digest.ZERO,
                                IntStream.range(0, 500)
                                        .mapToObj(i -> call("cancel t" + i))
                                        .toList())
                        .nextTimerMillis())
                .isEqualTo(NONE);
        scans = 0;
        run(2_000, new Effect.OperationCall(1, Bytes.utf8("read")));
        assertThat(scans).isZero();
    }

    @Test
    void timersWaitWhileTheirServiceIsRetiredAndFireInItsNextVersionAfterARestart() {
        run(1, call("set a 100 expire"), clientTimer(1, "b", 100, "x"));
        assertThat(run(
                                2,
                                changeJar(
                                        new JarVersion("escrow", 1, Digest.ZERO),
                                        first.version().digest()))
                        .nextTimerMillis())
                .isEqualTo(NONE);
        assertThat(run(200).timers()).isEmpty();
        assertThat(run(200, changeJar(second.version(), Digest.ZERO)).nextTimerMillis())
                .isEqualTo(100);

        store.takeCheckpoint(seq, settings.addToSystemChanges(Map.of()), root -> {});
        settings = new ActiveSettings(store, Digest.ZERO);
        assertThat(settings.nextTimerMillis()).hasValue(100);
        assertThat(run(200).timers())
                .hasSize(2)
                .allMatch(timer -> timer.result().outcome() == Outcome.EXECUTED);
    }

    @Test
    void timerOfASuspendedServiceIsNoLongerAwaited() {
        run(1, call("set a 100 expire"));
        OperationRunner runner = new OperationRunner(machine, store, settings, failures::add);
        runner.suspend("escrow");
        Effect.Execute next = new Effect.Execute(2, 1, NewViewPlan.NULL_DIGEST, List.of(), ResultBudget.UNBOUNDED);
        assertThat(runner.execute(next).nextTimerMillis()).isEqualTo(NONE);
    }

    @Test
    void serviceTimerSurvivesTheRevocationAndTheFullQuotaOfItsClient() {
        run(1, call("set a 100 expire"), clientTimer(1, "b", 10, "fail"));
        run(2, admin(new ApprovedChange(new QuotaChange(0, 1, 1, 0), List.of())));
        assertThat(result(3, call("set c 100 x"))).contains("quota is exceeded");
        revoked = Set.of(1);

        assertThat(run(200).timers())
                .hasSize(2)
                .allMatch(timer -> timer.result().outcome() == Outcome.EXECUTED);
        assertThat(store.state().get(ESCROW.concat(STATUS))).isPresent();
    }

    @Test
    void timerThatAScheduledOperationSetsIsRefundedToItsClient() {
        QuotaChange quota = new QuotaChange(0, 1, 100_000, 0);
        run(1, admin(new ApprovedChange(quota, List.of())));
        run(2, clientTimer(1, "b", 10, "set a 500 x"));
        assertThat(run(100).nextTimerMillis()).isEqualTo(500);
        assertThat(settings.quotas().get(1).usedBytes()).isPositive();

        assertThat(names(run(500))).containsExactly("a");

        assertThat(settings.quotas().get(1).usedBytes()).isZero();
    }

    @Test
    void suspensionLetsAdministratorsReplaceALostJarWhoseTimerIsDue() {
        run(1, call("set a 100 expire"));
        machine = Services.of(new Escrow()).withJars(JarStore.of().add(second));
        Effect.OperationCall replace = changeJar(second.version(), Digest.ZERO);
        assertThatThrownBy(() -> run(200, replace)).isInstanceOf(MissingJarError.class);

        OperationRunner runner = new OperationRunner(machine, store, settings, failures::add);
        runner.suspend("escrow");
        runner.execute(new Effect.Execute(++seq, 1, NewViewPlan.NULL_DIGEST, List.of(), ResultBudget.UNBOUNDED));
        run(200, replace);

        assertThat(names(run(200))).containsExactly("a");
        assertThat(failures).isEmpty();
    }

    /** A repair suspends this service by default. Otherwise the timer would stop the cluster again. */
    @Test
    void runningTimerIsAttributedToItsService() {
        run(1, call("set a 100 x"), clientTimer(1, "b", 100, "x"));
        running.clear();
        run(200);
        assertThat(running).extracting(ServiceCallTracker.Call::service).containsExactly("escrow", "escrow");
    }

    @Test
    void cancellationByAnAdministratorSparesServiceTimersAndLeavesNoAlarm() {
        run(1, call("set a 500 x"), clientTimer(1, "b", 100, "x"));
        ApprovedChange all = new ApprovedChange(new TimerCancellation(1, "", 0), List.of());
        assertThat(run(2, admin(all)).nextTimerMillis()).isEqualTo(500);
    }

    @Test
    void noRequestCanHaveTheClientIdOfTimers() {
        assertThat(FiredTimer.CLIENT).isGreaterThan(RecoveryAgentIds.LAST_ID);
    }

    @Test
    void payloadReachesOnlyTheServiceThatSetTheTimer() {
        run(1, new Effect.OperationCall(1, Bytes.utf8("raw")), call("raw"));
        calls.clear();
        assertThat(run(2).timers()).hasSize(2);
        assertThat(calls).hasSize(2).allMatch(call -> Bundle.is(call.payload()));
        assertThat(result(3, new Effect.OperationCall(1, ServiceState.UNNAMED_ROUTE.concat(Bytes.utf8("expire")))))
                .contains("no service of that name");
    }

    @Test
    void clientsOfAStateMachineWithArbitraryKeysCannotForgeTimers() {
        machine = new KvStateMachine();
        settings = new ActiveSettings(store, Digest.ZERO);
        Bytes forged = TimerSchedule.KEY_PREFIX.concat(Bytes.utf8("d"));
        Bytes lookalike = Bytes.fromHex("ffff64");
        Bytes last = Bytes.fromHex("ffffffff");
        List<Effect.OperationCall> puts = Stream.of(forged, lookalike, last)
                .map(key -> new Effect.OperationCall(1, new KvOperation.Put(key, STATUS).encode()))
                .toList();
        run(1, Digest.ZERO, puts);

        assertThat(run(2, raiseLevel()).nextTimerMillis()).isEqualTo(NONE);

        assertThat(result(3, puts.get(0))).contains("reserved for timers");
        State visible = new StateWithTimers(new TimerSchedule(store.state()));
        visible.timers().set("hidden", 5, Bytes.EMPTY);
        assertThat(visible.scan(Bytes.EMPTY, Bytes.EMPTY, 2))
                .extracting(StateView.Entry::key)
                .containsExactly(lookalike, last);
    }
}
