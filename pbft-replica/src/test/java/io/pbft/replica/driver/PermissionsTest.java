package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.Traced;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.host.JarMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Guard;
import io.pbft.replica.service.Layer;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests that the replica enforces the permissions of clients, whichever way a service is assembled. */
class PermissionsTest {
    private static final Rights READER = new Rights(true, List.of());
    private static final Rights PUBLIC = new Rights(false, List.of(Bytes.utf8("public/")));
    private static final Bytes SECRET = Bytes.utf8("secret");

    /** Counts the writes of the key that an operation names, and never looks at the rights. */
    private static class Plain implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(operation.payload(), query(operation, state).concat(Bytes.utf8("+")));
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return state.get(operation.payload()).orElse(Bytes.EMPTY);
        }
    }

    private record Forwarding(StateMachine inner) implements Layer {
        @Override
        public Bytes apply(Operation operation, State state) {
            return inner.apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return inner.query(operation, state);
        }

        @Override
        public List<VersionedService> versionedServices() {
            return inner.versionedServices();
        }
    }

    static final class Certs extends TypedService {
        record Cert(String id) {}

        record Issue(String id) implements Command<Cert> {}

        record Revoke(String id) implements Command<Boolean> {}

        record Has(String id) implements Query<Boolean> {}

        private static final Table<String, Cert> ALL = Table.of("issued", Cert.class, String.class, Cert::id);

        Certs() {
            super("certs", ALL);
            onCommand(Issue.class, (issue, tx) -> {
                ALL.put(tx, new Cert(issue.id()));
                return new Cert(issue.id());
            });
            onCommand(Revoke.class, (revoke, tx) -> ALL.delete(tx, revoke.id()).isPresent());
            onQuery(Has.class, (has, view) -> ALL.get(view, has.id()).isPresent());
        }
    }

    /** One replica of a cluster at a feature level, whose batches are a second apart. */
    private static final class Host {
        private final OperationRunner runner;
        private final OperationRunner queries;
        private long seq;

        Host(int level, StateMachine machine) {
            MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
            ActiveSettings settings = new ActiveSettings(store, ClusterIds.withGeneration(Digest.ZERO, level));
            runner = new OperationRunner(machine, store, settings, failure -> {});
            queries = new OperationRunner(new QueryMeter(machine), store, settings, failure -> {});
        }

        String call(Rights rights, Bytes payload) {
            List<Effect.OperationCall> calls = List.of(new Effect.OperationCall(1, payload, rights));
            seq++;
            return runner.run(new Effect.Execute(
                            seq,
                            seq * 1_000,
                            Digest.ZERO,
                            calls,
                            ResultBudget.UNBOUNDED,
                            Set.of(),
                            Ownership.NONE,
                            Digest.ZERO))
                    .get(0)
                    .content()
                    .toUtf8();
        }

        String query(Rights rights, Bytes payload) {
            return queries.query(
                            new Effect.RunQuery(1, 0, seq, seq * 1_000, true, payload, rights, Ownership.NONE, true))
                    .content()
                    .toUtf8();
        }
    }

    private static Services named(String name, StateMachine machine) {
        return Services.of(new KvStateMachine()).with(name, machine);
    }

    private static Bytes certs(Object operation) {
        return Service.prefix("certs").concat(TypedOperations.encode(operation));
    }

    private static Bytes inOneSecond(Bytes operation) {
        return Timer.SERVICE.encode(new Timer.Set("t", Duration.ofSeconds(1), operation));
    }

    private static StateMachine jarOfLevel(int level, StateMachine machine) {
        return new JarMachine(machine, JarRules.atLevel(level, WorkLimits.DEFAULT));
    }

    static Stream<StateMachine> assemblies() {
        return Stream.of(
                new Plain(),
                new Forwarding(new Plain()),
                Bundles.over(new Plain()),
                Timers.over(new Plain()),
                Releases.of("app", 1, new Plain()),
                new Forwarding(Timers.over(Services.of(Releases.of("app", 1, new Forwarding(new Plain()))))));
    }

    @ParameterizedTest
    @MethodSource("assemblies")
    void plainServiceIsGuardedFromLevel7On(StateMachine machine) {
        Host host = new Host(7, machine);
        host.call(Rights.ALL, SECRET);

        assertThat(host.call(READER, SECRET)).isEqualTo("+");
        assertThat(host.call(PUBLIC, SECRET)).startsWith("[NOT_PERMITTED]").doesNotContain("secret");
        assertThat(host.query(PUBLIC, SECRET)).startsWith("[NOT_PERMITTED]");
        assertThat(host.call(PUBLIC, Bytes.utf8("public/a"))).isEqualTo("+");
        assertThat(new Host(6, machine).call(PUBLIC, SECRET)).isEqualTo("+");
    }

    @Test
    void bundledAndScheduledOperationsAreGuarded() {
        Host host = new Host(7, Timers.over(Bundles.over(new Plain())));

        assertThat(host.call(PUBLIC, Bundle.of(List.of(Bytes.utf8("public/a"), SECRET))))
                .startsWith("[NOT_PERMITTED]");
        host.call(PUBLIC, inOneSecond(SECRET));
        host.call(PUBLIC, Bytes.utf8("public/a"));
        assertThat(host.call(PUBLIC, Timer.SERVICE.encode(new Timer.Ask("t")))).contains("NOT_PERMITTED");
        assertThat(host.query(Rights.ALL, SECRET)).isEmpty();
    }

    @Test
    void pinnedJarKeepsTheRuleOfItsActivation() {
        Bytes call = Service.prefix("app").concat(SECRET);

        assertThat(new Host(7, named("app", jarOfLevel(7, new Plain()))).call(PUBLIC, call))
                .startsWith("[NOT_PERMITTED] client 1 may not use these keys in the service app.");
        assertThat(new Host(7, named("app", jarOfLevel(6, Bundles.over(new Plain())))).call(PUBLIC, call))
                .isEqualTo("+");
        assertThat(new Host(7, named("app", jarOfLevel(6, Guard.over(new Plain())))).call(PUBLIC, call))
                .isEqualTo("client 1 may not use keys that begin like this one");
    }

    @Test
    void serviceWithItsOwnChecksAndBuiltInServiceGetNoGuard() {
        Host host = new Host(7, named("app", new Plain() {
            @Override
            public boolean checksPermissions() {
                return true;
            }
        }));

        assertThat(host.call(PUBLIC, Service.prefix("app").concat(SECRET))).isEqualTo("+");
        Bytes put = new KvOperation.Put(SECRET, SECRET).encode();
        assertThat(host.call(READER, put)).isEqualTo(new Host(6, new KvStateMachine()).call(READER, put));
    }

    @Test
    void denialNamesTheTableAndTheService() {
        StateMachine machine = named("certs", new Certs().create());
        Bytes issue = certs(new Certs.Issue("secret"));

        assertThat(new Host(7, machine).call(PUBLIC, issue))
                .isEqualTo("[NOT_PERMITTED] client 1 may not use these rows of the table issued in the service certs."
                        + " Check its permissions with 'pbft config'");
        assertThat(new Host(6, machine).call(PUBLIC, issue))
                .isEqualTo("[REJECTED] client 1 may not use keys that begin like this one");
    }

    private static Rights only(String... operations) {
        return Rights.ALL.withOperations(List.of(operations));
    }

    static Stream<StateMachine> typedAssemblies() {
        StateMachine typed = new Certs().create();
        return Stream.of(
                named("certs", typed),
                named("certs", jarOfLevel(7, typed)),
                named("certs", jarOfLevel(5, Timers.over(Bundles.over(typed)))),
                new Forwarding(named("certs", Releases.of("certs", 1, typed))),
                Releases.of("all", 1, Timers.over(named("certs", typed))));
    }

    @ParameterizedTest
    @MethodSource("typedAssemblies")
    void limitedClientReachesOnlyItsOperations(StateMachine machine) {
        Host host = new Host(7, machine);
        Rights revoker = only("certs/Revoke", "other/Issue", "other/Has");
        host.call(Rights.ALL, certs(new Certs.Issue("a")));

        assertThat(host.call(revoker, certs(new Certs.Issue("b"))))
                .startsWith("[NOT_PERMITTED] client 1 may not call Issue in the service certs.");
        assertThat(host.call(revoker, certs(new Certs.Has("a")))).startsWith("[NOT_PERMITTED]");
        assertThat(host.query(revoker, certs(new Certs.Has("a")))).startsWith("[NOT_PERMITTED]");
        assertThat(host.call(only("other/Revoke"), certs(new Certs.Revoke("a"))))
                .startsWith("[NOT_PERMITTED]");
        assertThat(host.call(revoker, new KvOperation.Put(SECRET, SECRET).encode()))
                .startsWith("[NOT_PERMITTED]");
        assertThat(host.call(revoker, certs(new Certs.Revoke("a")))).isEqualTo("true");
        assertThat(host.query(only("certs/Has"), certs(new Certs.Has("b")))).isEqualTo("false");
    }

    @Test
    void limitHoldsForBundledAndScheduledOperations() {
        Host host = new Host(7, Timers.over(Bundles.over(named("certs", new Certs().create()))));
        Rights issuer = only("certs/Issue", "certs/Has");

        assertThat(host.call(issuer, Bundle.of(List.of(certs(new Certs.Issue("a")), certs(new Certs.Revoke("b"))))))
                .startsWith("[NOT_PERMITTED]");
        host.call(issuer, inOneSecond(certs(new Certs.Issue("b"))));
        assertThat(host.call(issuer, certs(new Certs.Has("a")))).isEqualTo("false");
        host.call(issuer, inOneSecond(certs(new Certs.Revoke("b"))));
        assertThat(host.call(issuer, certs(new Certs.Has("b")))).isEqualTo("true");
        assertThat(host.call(issuer, Timer.SERVICE.encode(new Timer.Ask("t")))).contains("may not call Revoke");
    }

    @Test
    void limitedClientStoresNoTimerFromLevel8On() {
        Host host = new Host(8, Timers.over(named("certs", new Certs().create())));
        Rights checker = only("certs/Has");
        Bytes ask = Timer.SERVICE.encode(new Timer.Ask("t"));

        for (Bytes payload :
                List.of(Service.prefix("certs").concat(SECRET), certs(new Certs.Has("x".repeat(10_000))))) {
            assertThat(host.call(checker, inOneSecond(payload))).startsWith("[NOT_PERMITTED] client 1 may not set");
            assertThat(host.query(checker, ask)).contains("NONE");
        }
        assertThat(host.call(PUBLIC, inOneSecond(SECRET))).contains("WAITING");
        host.call(checker, Timer.SERVICE.encode(new Timer.Cancel("t")));
        assertThat(host.query(checker, ask)).contains("NONE");
    }

    @ParameterizedTest
    @CsvSource({"7, WAITING", "8, may not set timers in the service certs"})
    void timerLayerOfAJarKeepsTheRuleOfItsActivation(int level, String result) {
        Host host = new Host(8, named("certs", jarOfLevel(level, Timers.over(new Certs().create()))));

        assertThat(host.call(only("certs/Has"), Service.prefix("certs").concat(inOneSecond(SECRET))))
                .contains(result);
    }

    @ParameterizedTest
    @CsvSource({"7, expected an operation in the form", "8, accepted"})
    void jarBuildsALimitWithAnyNameFromLevel8On(int level, String result) {
        Host host = new Host(8, named("app", jarOfLevel(level, new Plain() {
            @Override
            public Bytes apply(Operation operation, State state) {
                only(operation.payload().toUtf8());
                return Bytes.utf8("accepted");
            }
        })));

        for (String name : List.of("certs/Pr\u00fcfen", "certs/" + "A".repeat(129))) {
            assertThat(host.call(Rights.ALL, Service.prefix("app").concat(Bytes.utf8(name))))
                    .contains(result);
        }
    }

    @Test
    void timerOfALevel7JarKeepsALimitWithAnyName() {
        Host host = new Host(8, named("certs", jarOfLevel(7, Timers.over(new Certs().create()))));
        Rights rights = only("certs/Pr\u00fcfen");

        host.call(rights, Service.prefix("certs").concat(inOneSecond(SECRET)));
        assertThat(host.query(rights, Service.prefix("certs").concat(Timer.SERVICE.encode(new Timer.Ask("t")))))
                .contains("WAITING");
    }

    static Stream<StateMachine> untypedAssemblies() {
        StateMachine claimsChecks = new Plain() {
            @Override
            public boolean checksPermissions() {
                return true;
            }
        };
        return Stream.of(
                new Plain(),
                claimsChecks,
                named("certs", claimsChecks),
                named("certs", Guard.over(new Plain())),
                named("certs", jarOfLevel(6, new Plain())),
                named("certs", Releases.of("certs", 1, Timers.over(claimsChecks))),
                named("certs", new Forwarding(new Certs().create())),
                named("certs", new Forwarding(Releases.of("certs", 1, new Certs().create()))),
                named("certs", jarOfLevel(7, new Forwarding(Services.of(new Plain())))),
                new Plain() {
                    @Override
                    public List<VersionedService> versionedServices() {
                        return Releases.of("part", 1, new Plain()).versionedServices();
                    }
                });
    }

    @ParameterizedTest
    @MethodSource("untypedAssemblies")
    void limitedClientReachesNoOtherCode(StateMachine machine) {
        Host host = new Host(7, machine);

        assertThat(host.call(only("certs/Has"), certs(new Certs.Has("a")))).contains("may not use untyped operations");
        assertThat(host.query(only("certs/Has"), certs(new Certs.Has("a")))).contains("may not use untyped operations");
    }

    @Test
    void limitedClientCanSendTracedOperations() {
        StateMachine services = named("certs", new Certs().create());
        Host host = new Host(7, new Layer() {
            @Override
            public StateMachine inner() {
                return services;
            }

            @Override
            public Bytes apply(Operation operation, State state) {
                return services.apply(
                        operation.withPayload(Traced.decode(operation.payload()).operation()), state);
            }

            @Override
            public Bytes query(Operation operation, StateView state) {
                return Bytes.EMPTY;
            }
        });
        Bytes has = new Traced(Map.of("traceparent", "1"), certs(new Certs.Has("a"))).encode();

        assertThat(host.call(only("certs/Has"), has)).isEqualTo("false");
        assertThat(host.call(only("certs/Issue"), has)).contains("may not call Has");
        assertThat(host.call(only("certs/Has"), new Traced(Map.of(), SECRET).encode()))
                .contains("untyped");
    }

    @Test
    void typedServiceWithoutANameRejectsALimitedClient() {
        assertThat(new Host(7, new Certs().create())
                        .call(only("certs/Has"), TypedOperations.encode(new Certs.Has("a"))))
                .startsWith("[NOT_PERMITTED]");
    }
}
