package io.pbft.replica.driver;

import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.testing.ForwardingState;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.host.PinnedServices;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import io.pbft.replica.table.Tables;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.ServiceConfigurationError;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Executes changes of pinned jars as a replica does, but without a cluster. */
class PinnedServicesTest {
    private static final String NO_SERVICE = "this cluster has no service of that name";
    private static final String ERROR = "the service's code threw an Error, which the replicas have logged";
    private static final String DONE = "done";

    private final PinnedJar first = jar(1, state -> state.put(Bytes.utf8("never"), Bytes.EMPTY));
    private final PinnedJar second = jar(2, state -> state.put(Bytes.utf8("migrated"), Bytes.EMPTY));
    private final JarStore jars = JarStore.of().add(first).add(second);
    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private ActiveSettings settings = new ActiveSettings(store, Digest.ZERO);
    private StateMachine machine = hosting(jars);
    private long seq;

    /** Stores each operation as a key, and returns its version with all keys. */
    private record Log(int version, Consumer<State> migration) implements ServiceProvider, StateMachine {
        @Override
        public String name() {
            return "log";
        }

        @Override
        public StateMachine create() {
            return Timers.over(this);
        }

        @Override
        public void migrate(State state) {
            migration.accept(state);
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(operation.payload(), Bytes.EMPTY);
            if (operation.payload().toUtf8().equals("crash")) {
                throw new NoClassDefFoundError("Library");
            }
            if (operation.payload().toUtf8().equals("unprintable")) {
                throw new UnprintableException();
            }
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(state.scan(Bytes.EMPTY, Bytes.EMPTY, 99).stream()
                    .map(entry -> entry.key().toUtf8())
                    .collect(Collectors.joining(" ", version + ": ", "")));
        }
    }

    private static final class UnprintableException extends RuntimeException {
        private static final long serialVersionUID = 1;

        @Override
        public String getMessage() {
            throw new NoClassDefFoundError("Messages");
        }
    }

    /** Throws without a declaration, as Kotlin and Scala can. */
    @SuppressWarnings("unchecked")
    private static <T extends Throwable> void throwUndeclared(Throwable thrown) throws T {
        throw (T) thrown;
    }

    private static PinnedJar jar(int version, Consumer<State> migration) {
        return PinnedJar.of("log", version, () -> new Log(version, migration));
    }

    private static Services hosting(JarStore held) {
        return Services.of(new KvStateMachine()).withJars(held);
    }

    private static Bytes named(Bytes payload) {
        return Service.prefix("log").concat(payload);
    }

    private static Effect.OperationCall write(String key) {
        return new Effect.OperationCall(0, named(Bytes.utf8(key)), Rights.ALL);
    }

    private static Effect.OperationCall change(JarVersion next, Digest replaced) {
        return change(new Action.ChangeJar(next, replaced));
    }

    private static Effect.OperationCall change(Action.ChangeJar action) {
        JarChange change = new JarChange(action, 0);
        return administer(new ApprovedChange(change, List.of()));
    }

    private static Effect.OperationCall activateRelease(String service, int from, int to) {
        ServiceChange change = new ServiceChange(service, from, to, 0);
        return administer(new ApprovedChange(change, List.of()));
    }

    private static Effect.OperationCall administer(AdminOperation operation) {
        return new Effect.OperationCall(Administrators.FIRST_ID, operation.encode(), Rights.ALL);
    }

    private Effect.OperationCall add() {
        return change(first.version(), Digest.ZERO);
    }

    private Effect.OperationCall upgrade() {
        return change(second.version(), first.version().digest());
    }

    /** Runs one batch, and returns the results as text. */
    private List<String> run(Effect.OperationCall... calls) {
        seq++;
        List<Input.Result> results = new OperationRunner(machine, store, settings, failure -> {})
                .run(new Effect.Execute(seq, seq, Digest.ZERO, List.of(calls), ResultBudget.UNBOUNDED));
        return Stream.iterate(0, i -> i < results.size(), i -> i + 1)
                .map(i -> calls[i].client() > 0 && results.get(i).outcome() == Outcome.EXECUTED
                        ? DONE
                        : results.get(i).content().toUtf8())
                .toList();
    }

    private String query() {
        return new OperationRunner(new QueryMeter(machine), store, settings, failure -> {})
                .query(new Effect.RunQuery(0, 0, seq, seq, true, named(Bytes.utf8("?")), Rights.ALL))
                .content()
                .toUtf8();
    }

    private List<StateView.Entry> systemEntries() {
        return settings.addToSystemChanges(Map.of()).entrySet().stream()
                .map(entry ->
                        new StateView.Entry(entry.getKey(), entry.getValue().orElseThrow()))
                .toList();
    }

    record Word(String text) {}

    /** Stores each operation as a row, and returns the rows in the order of its index. */
    private record Words(Index<Word> index, Tables tables, Table<String, Word> table)
            implements ServiceProvider, StateMachine {
        static PinnedJar jar(int version, Index<Word> index, String name) {
            Table<String, Word> table = Table.of(name, Word.class, String.class, Word::text, index);
            return PinnedJar.of("log", version, () -> new Words(index, Tables.of(table), table));
        }

        @Override
        public String name() {
            return "log";
        }

        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            table.put(state, new Word(operation.payload().toUtf8()));
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(
                    table.rowsBy(index).list(state).stream().map(Word::text).collect(Collectors.joining(" ")));
        }
    }

    @Test
    void brokenJarThatArrivesAfterTheStartIsNotAvailable() {
        PinnedJar late = PinnedJar.of("late", 1, () -> {
            throw new IllegalStateException("no licence");
        });
        var services = PinnedServices.of(machine).orElseThrow();
        services.preload(List.of(first.version(), late.version()), Map.of());
        jars.add(late);
        services.preload(List.of(first.version(), late.version()), Map.of());
        assertThat(services.availableJars(List.of(first.version(), late.version())))
                .contains(first.version())
                .doesNotContain(late.version());
    }

    @Test
    void failedPreloadIsRetriedAtGrowingIntervals() {
        AtomicInteger starts = new AtomicInteger();
        jars.add(PinnedJar.of(first.version().service(), 1, () -> {
            throw new IllegalStateException("start " + starts.incrementAndGet() + " has failed");
        }));
        var services = PinnedServices.of(machine).orElseThrow();
        IntStream.range(0, 100).forEach(i -> services.preload(List.of(first.version()), Map.of()));
        assertThat(services.availableJars(List.of(first.version()))).doesNotContain(first.version());

        jars.add(first);
        IntStream.range(0, 100).forEach(i -> services.preload(List.of(first.version()), Map.of()));
        assertThat(services.availableJars(List.of(first.version()))).contains(first.version());
        assertThat(starts).hasValueLessThan(10);
    }

    @Test
    void activationBuildsANewIndexAndRefusesAnUnlistedTable() {
        Index<Word> byLength =
                Index.of("length", Integer.class, word -> word.text().length());
        PinnedJar initial = Words.jar(1, Index.of("text", String.class, Word::text), "words");
        PinnedJar indexed = Words.jar(2, byLength, "words");
        PinnedJar unlisted = Words.jar(3, byLength, "renamed");
        machine = hosting(JarStore.of().add(initial).add(indexed).add(unlisted));
        run(activateRelease(FeatureLevel.SERVICE, 3, 4), change(initial.version(), Digest.ZERO));

        assertThat(run(
                        write("aa"),
                        write("b"),
                        change(indexed.version(), initial.version().digest())))
                .containsExactly("aa", "aa b", DONE);
        assertThat(query()).isEqualTo("b aa");
        assertThat(run(change(unlisted.version(), indexed.version().digest())).get(0))
                .contains("the table words has rows, but the new version omits it");
        assertThat(query()).isEqualTo("b aa");
    }

    private static Effect.OperationCall bundle(Bytes... parts) {
        return new Effect.OperationCall(0, Bundle.of(List.of(parts)), Rights.ALL);
    }

    private static String results(String... texts) {
        return Bundle.ofResults(Stream.of(texts).map(Bytes::utf8).toList()).toUtf8();
    }

    @Test
    void bundlesReachPinnedJarsOnceTheFeatureLevelIsRaised() {
        Effect.OperationCall both = bundle(write("a").operation(), write("b").operation());
        List<String> released = run(both);
        assertThat(run(add(), both)).containsExactly(DONE, released.get(0));

        assertThat(run(activateRelease(FeatureLevel.SERVICE, 3, 4), both))
                .containsExactly(DONE, results("1: a", "1: a b"));
        assertThat(run(bundle(write("c").operation(), write("crash").operation())))
                .containsExactly(ERROR);
        Input.Result read = new OperationRunner(machine, store, settings, failure -> {})
                .query(new Effect.RunQuery(0, 0, seq, seq, true, both.operation(), Rights.ALL));
        assertThat(read.content().toUtf8()).isEqualTo(results("1: a b", "1: a b"));
    }

    @Test
    void bundlesForOtherServicesKeepTheirResultsOrNeedTheLayer() {
        Bytes put = new KvOperation.Put(Bytes.utf8("k"), Bytes.EMPTY).encode();
        Effect.OperationCall truncated = new Effect.OperationCall(0, Bytes.fromHex("fe01"), Rights.ALL);
        Effect.OperationCall mixed = bundle(write("a").operation(), put);
        List<String> released = run(bundle(put), truncated, mixed);
        run(activateRelease(FeatureLevel.SERVICE, 3, 4));
        assertThat(run(bundle(put), truncated, mixed)).isEqualTo(released);

        run(add());
        assertThat(run(bundle(put), truncated)).isEqualTo(released.subList(0, 2));
        assertThat(run(mixed, bundle(Service.prefix("lag")))).allMatch(error -> error.contains("has no pinned jar"));
        assertThat(query()).isEqualTo("1: ");

        machine = Bundles.over(machine);
        assertThat(run(mixed).get(0)).contains("1: a");
    }

    @Test
    void activationRecordsLimitsOnlyFromFeatureLevel4() {
        WorkLimits chosen = new WorkLimits(5_000_000, 20);
        Effect.OperationCall upgrade =
                change(new Action.ChangeJar(second.version(), first.version().digest()).withLimits(chosen));
        assertThat(run(add(), upgrade).get(1)).contains("need feature level 4");
        run(activateRelease(FeatureLevel.SERVICE, 3, 4));
        assertThat(settings.rules()).isEmpty();

        assertThat(run(upgrade)).containsExactly(DONE);
        List<StateView.Entry> checkpoint = systemEntries();
        settings = new ActiveSettings(store, Digest.ZERO);
        settings.reload(checkpoint);
        assertThat(settings.rules()).isEqualTo(Map.of("log", JarRules.atLevel(4, chosen)));

        PinnedJar third = jar(3, state -> {});
        jars.add(third);
        run(change(third.version(), second.version().digest()));
        assertThat(settings.rules()).isEqualTo(Map.of("log", JarRules.atLevel(4, WorkLimits.DEFAULT)));
    }

    @Test
    void activationSetsAMinimumPriceOnlyFromLevel6AndOnlyForItsVersion() {
        Effect.OperationCall add = change(new Action.ChangeJar(first.version(), Digest.ZERO).withMinSteps(1 << 22));
        assertThat(run(activateRelease(FeatureLevel.SERVICE, 3, 5), add).get(1)).contains("needs feature level 6");
        assertThat(run(activateRelease(FeatureLevel.SERVICE, 5, 6), add)).containsOnly(DONE);
        settings.reload(systemEntries());
        Effect.OperationCall call =
                new Effect.OperationCall(0, Service.prefix("log").concat(Bytes.utf8("a")));
        assertThat(run(call, call, call)).hasSize(2);
        run(change(second.version(), first.version().digest()));
        assertThat(run(call, call, call)).hasSize(3);
    }

    @Test
    void jarKeepsTheLevelOfItsActivation() {
        run(activateRelease(FeatureLevel.SERVICE, 3, 4), add(), activateRelease(FeatureLevel.SERVICE, 4, 5));
        assertThat(settings.rules()).containsEntry("log", new JarRules(WorkLimits.DEFAULT, 4, false));

        Effect.OperationCall retire =
                change(JarVersion.retired("log", 2), second.version().digest());
        assertThat(run(change(second.version(), first.version().digest()), retire))
                .containsOnly(DONE);
        settings.reload(systemEntries());
        assertThat(settings.rules()).containsEntry("log", new JarRules(WorkLimits.DEFAULT, 5, true));
        assertThat(new ActiveSettings(store, Digest.ZERO, List.of(first.version()), 5).confirmsOutcomes())
                .isTrue();
    }

    @Test
    void activationTurnsOffConfirmedOutcomesOnlyFromLevel5AndOnlyForItsVersion() {
        Effect.OperationCall add = change(new Action.ChangeJar(first.version(), Digest.ZERO).withoutConfirmation());
        assertThat(run(add).get(0)).contains("needs feature level 5");
        Effect.OperationCall retire =
                change(JarVersion.retired("log", 1), first.version().digest());
        assertThat(run(activateRelease(FeatureLevel.SERVICE, 3, 5), add, retire))
                .containsOnly(DONE);
        settings.reload(systemEntries());
        assertThat(settings.rules()).containsEntry("log", new JarRules(WorkLimits.DEFAULT, 5, false));
        run(change(second.version(), Digest.ZERO));
        assertThat(settings.confirmsOutcomes()).isTrue();
    }

    @Test
    void jarsOfAGenesisHaveLimitsOnlyIfItStartsAtFeatureLevel4() {
        List<JarVersion> genesis = List.of(first.version());
        assertThat(new ActiveSettings(store, Digest.ZERO, genesis, 3).rules()).isEmpty();
        assertThat(new ActiveSettings(store, Digest.ZERO, genesis, 4).rules())
                .isEqualTo(Map.of("log", JarRules.atLevel(4, WorkLimits.DEFAULT)));
    }

    @Test
    void heldJarChangesNeitherResultsNorStateUntilItIsActivated() {
        PinnedJar untouchable = PinnedJar.of("log", 1, () -> {
            throw new OutOfMemoryError("the code ran");
        });
        for (StateMachine each : List.of(
                Services.of(new KvStateMachine()),
                hosting(JarStore.of()),
                hosting(JarStore.of().add(untouchable)))) {
            machine = each;
            assertThat(run(write("a"), activateRelease("log", 1, 2)))
                    .containsExactly(NO_SERVICE, "the replicas run a service without versions");
            assertThat(query()).isEqualTo(NO_SERVICE);
        }
        assertThat(systemEntries()).isEmpty();
    }

    @Test
    void operationsOfOneBatchSwitchAtTheActivationEvenBehindLayers() {
        machine = Timers.over(Bundles.over(machine));
        assertThat(run(write("a"), add(), write("b"), upgrade(), write("c")))
                .containsExactly(NO_SERVICE, DONE, "1: b", DONE, "2: b c migrated");
        assertThat(run(new Effect.OperationCall(0, Bundle.of(List.of(named(Bytes.utf8("d")))), Rights.ALL))
                        .get(0))
                .contains("2: b c d migrated");
    }

    @Test
    void changeThatWasAppliedOrOvertakenFailsWithoutItsJar() {
        run(add(), upgrade());
        machine = hosting(JarStore.of().add(second));
        JarVersion fourth = jar(4, state -> {}).version();
        assertThat(run(
                        add(),
                        upgrade(),
                        change(fourth, second.version().digest()),
                        change(jar(3, state -> {}).version(), Digest.ZERO)))
                .allMatch(text -> text.endsWith("log is at version 2 with the jar "
                        + second.version().digest().toHex()));
    }

    @Test
    void failedMigrationLeavesTheOldVersionAndItsData() {
        run(add(), write("a"));
        Map<String, Runnable> faults = Map.of(
                "no rate",
                () -> {
                    throw new IllegalStateException("no rate");
                },
                ERROR,
                () -> {
                    throw new AssertionError("unreachable");
                });
        faults.forEach((message, fault) -> {
            jars.add(jar(2, state -> {
                state.delete(Bytes.utf8("a"));
                fault.run();
            }));
            assertThat(run(upgrade())).containsExactly(message);
            assertThat(query()).isEqualTo("1: a");
        });
        jars.add(second);
        assertThat(run(upgrade(), write("a"))).containsExactly(DONE, "2: a migrated");
    }

    @Test
    void errorOfTheAgreedCodeFailsTheOperationButAnErrorOfTheMachineHalts() {
        assertThat(run(add(), write("crash"), write("a"))).containsExactly(DONE, ERROR, "1: a");
        jars.add(jar(2, state -> {
            throw new OutOfMemoryError();
        }));
        assertThatThrownBy(() -> run(upgrade())).isInstanceOf(OutOfMemoryError.class);
    }

    @Test
    void timerWhoseOperationThrowsAnErrorFailsAloneAndBlocksNoLaterOperation() {
        Bytes timer = Timer.SERVICE.encode(new Timer.Set("t", Duration.ofMillis(1), Bytes.utf8("crash")));
        run(add(), new Effect.OperationCall(0, named(timer), Rights.ALL));
        assertThat(run(write("a"), write("b"))).containsExactly("1: a", "1: a b");
        assertThat(run(new Effect.OperationCall(0, named(Timer.SERVICE.encode(new Timer.Ask("t"))), Rights.ALL))
                        .get(0))
                .contains(ERROR);

        // Outside a pinned jar, the class may be missing on this replica only.
        settings = new ActiveSettings(store, Digest.ZERO);
        machine = Services.of(new KvStateMachine()).with("log", new Log(1, state -> {}).create());
        run(new Effect.OperationCall(0, named(timer), Rights.ALL));
        assertThatThrownBy(() -> run(write("a"))).isInstanceOf(NoClassDefFoundError.class);
    }

    @Test
    void exceptionWithABrokenMessageNeitherHaltsTheReplicaNorBlocksTimers() {
        Bytes timer = Timer.SERVICE.encode(new Timer.Set("t", Duration.ofMillis(1), Bytes.utf8("unprintable")));
        assertThat(run(add(), write("unprintable"))).containsExactly(DONE, ERROR);
        run(new Effect.OperationCall(0, named(timer), Rights.ALL));
        assertThat(run(write("a"))).containsExactly("1: a");
    }

    @Test
    void throwableThatIsNeitherExceptionNorErrorFailsInsteadOfHalting() {
        jars.add(jar(2, state -> throwUndeclared(new Throwable("no rate"))));
        assertThat(run(add(), upgrade(), write("a"))).containsExactly(DONE, ERROR, "1: a");
    }

    /** ServiceLoader wraps everything that a constructor throws. */
    @Test
    void errorOfTheMachineHaltsEvenInsideAnotherError() {
        Error local = new OutOfMemoryError();
        jars.add(jar(2, state -> {
            throw new ServiceConfigurationError("cannot instantiate", new IllegalStateException(local));
        }));
        run(add());
        assertThatThrownBy(() -> run(upgrade())).isSameAs(local);
    }

    /** Such a class loads only on replicas that have one particular Java release and flag. */
    @Test
    void jarWithPreviewFeaturesIsRejected(@TempDir Path temp) throws IOException {
        Path file = writeJar(temp.resolve("preview.jar"), 1, "cafebabeffff003d");
        assertThatThrownBy(() -> PinnedJar.read(file)).hasMessageContaining("--enable-preview");
    }

    @Test
    void activeJarIsAvailableIfItsFileIsOverwrittenBeforeItIsLoaded(@TempDir Path temp) throws IOException {
        Path file = writeJar(temp.resolve("log.jar"), 1, "cafebabe0000003d");
        List<JarVersion> active = List.of(PinnedJar.read(file).version());
        var services = PinnedServices.of(Services.of(new KvStateMachine()).withJars(JarStore.of(file)))
                .orElseThrow();
        Path kept = temp.resolve("kept");
        services.keepJarsIn(kept);
        assertThat(services.availableJars(List.of())).isEqualTo(active);

        Files.move(writeJar(temp.resolve("next.jar"), 2, "cafebabe0000003d"), file, REPLACE_EXISTING);
        JarVersion next = PinnedJar.read(file).version();
        assertThat(services.availableJars(active)).containsExactlyInAnyOrder(active.get(0), next);

        Files.delete(kept.resolve(active.get(0).digest().toHex() + ".jar"));
        assertThat(services.availableJars(active)).containsExactly(next);
    }

    private static Path writeJar(Path file, int version, String classHeader) throws IOException {
        Map<String, Bytes> entries = Map.of(
                "META-INF/MANIFEST.MF",
                Bytes.utf8("Pbft-Service: log\nPbft-Service-Version: " + version + "\n"),
                "META-INF/services/" + ServiceProvider.class.getName(),
                Bytes.utf8("Provider"),
                "Provider.class",
                Bytes.wrap(HexFormat.of().parseHex(classHeader)));
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(file))) {
            for (Map.Entry<String, Bytes> entry : entries.entrySet()) {
                out.putNextEntry(new ZipEntry(entry.getKey()));
                out.write(entry.getValue().toByteArray());
            }
        }
        return file;
    }

    @Test
    void errorOfTheStoreHaltsInsteadOfBecomingTheResultOfTheJar() {
        Error local = new UnsatisfiedLinkError("the native library is gone");
        State broken = new ForwardingState(store.state()) {
            @Override
            public void put(Bytes key, Bytes value) {
                throw local;
            }
        };
        StateStore brokenStore = (StateStore) Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {StateStore.class},
                (proxy, method, arguments) ->
                        method.getName().equals("state") ? broken : method.invoke(store, arguments));
        run(add());
        for (Effect.OperationCall call : List.of(write("a"), upgrade())) {
            assertThatThrownBy(() -> new OperationRunner(machine, brokenStore, settings, failure -> {})
                            .run(new Effect.Execute(2, 2, Digest.ZERO, List.of(call), ResultBudget.UNBOUNDED)))
                    .isSameAs(local);
        }
    }

    /** Otherwise a backup would be useless once one of its jars is lost or no longer starts. */
    @Test
    void servicesCanBeUpgradedOrRetiredWithoutTheirActiveJars() {
        JarVersion shop = new JarVersion("shop", 1, Digest.of(Bytes.utf8("lost")));
        settings = new ActiveSettings(store, Digest.ZERO, List.of(first.version(), shop));
        machine = hosting(JarStore.of().add(second));
        assertThatThrownBy(() -> run(administer(new AdminOperation.ListTimers(Bytes.EMPTY))))
                .isInstanceOf(MissingJarError.class);

        assertThat(run(administer(new AdminOperation.ReadSettings()), upgrade()))
                .containsExactly(DONE, DONE);
        assertThat(run(change(JarVersion.retired("shop", 1), shop.digest()), write("a")))
                .containsExactly(DONE, "2: a migrated");
    }

    @Test
    void jarThatContradictsTheChangeIsRejected() {
        assertThat(run(change(new JarVersion("shop", 1, first.version().digest()), Digest.ZERO)))
                .containsExactly("the jar's manifest or provider does not match version 1 of the service shop");
        assertThat(settings.jars()).isEmpty();
    }

    @Test
    void retiredServiceNeedsNoJarAndReturnsWithItsDataAndTimers() {
        Bytes timer = Timer.SERVICE.encode(new Timer.Set("t", Duration.ofMillis(1), Bytes.utf8("fired")));
        run(add(), write("a"), new Effect.OperationCall(0, named(timer), Rights.ALL));
        Effect.OperationCall retire =
                change(JarVersion.retired("log", 1), first.version().digest());
        assertThat(run(retire)).containsExactly(DONE);

        machine = hosting(JarStore.of());
        assertThat(run(write("b"))).containsExactly("the service log was retired");
        assertThat(run(retire, add(), upgrade())).allMatch(text -> text.endsWith("is at version 1 and retired"));

        machine = hosting(JarStore.of().add(second));
        assertThat(run(change(second.version(), Digest.ZERO), write("c")))
                .containsExactly(DONE, "2: a c fired migrated");
    }

    @Test
    void missingJarStopsExecutionAndIsNamed() {
        run(add());
        machine = hosting(JarStore.of().add(first));
        assertThatThrownBy(() -> run(upgrade()))
                .isInstanceOf(MissingJarError.class)
                .hasMessageContainingAll(
                        "version 2 of the service log",
                        second.version().digest().toHex(),
                        "--service");

        machine = hosting(JarStore.of().add(second));
        assertThatThrownBy(() -> run(write("a"))).isInstanceOf(MissingJarError.class);
        assertThatThrownBy(this::query).isInstanceOf(MissingJarError.class);
        machine = Services.of(new KvStateMachine());
        assertThatThrownBy(() -> run(write("a")))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("withJars");
    }

    @Test
    void installedCheckpointSelectsTheJarInBothDirections() {
        settings = new ActiveSettings(store, Digest.ZERO, List.of(first.version()));
        List<StateView.Entry> before = systemEntries();
        run(upgrade());
        List<StateView.Entry> after = systemEntries();

        settings.reload(List.of());
        assertThat(query()).startsWith("1:");
        // A replica of a later era does not know the genesis.
        settings = new ActiveSettings(store, Digest.ZERO);
        settings.reload(after);
        assertThat(query()).startsWith("2:");
        settings.reload(before);
        assertThat(query()).startsWith("1:");
    }

    @Test
    void serviceWithReleasesMovesToItsNextVersionAndThenNeedsNoOldCode() {
        Releases old = Releases.of("log", 1, new Log(1, state -> {})).with(2, new Log(2, state -> {}), state -> {});
        PinnedJar third = jar(3, state -> state.put(Bytes.utf8("moved"), Bytes.EMPTY));
        machine = hosting(jars.add(third)).with("log", old);
        assertThat(run(write("a"), add()).get(1)).endsWith("log is at version 1");
        assertThat(run(activateRelease("log", 1, 2), change(third.version(), Digest.ZERO), write("b")))
                .containsExactly(DONE, DONE, "3: a b moved");

        Effect.OperationCall[] calls = {activateRelease("log", 1, 2), activateRelease("other", 1, 2), write("b")};
        List<String> withOldCode = run(calls);
        machine = hosting(jars);
        assertThat(run(calls)).isEqualTo(withOldCode).doesNotContain(DONE);
    }
}
