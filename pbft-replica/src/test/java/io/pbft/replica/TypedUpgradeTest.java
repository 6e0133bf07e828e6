package io.pbft.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypeSchema;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.host.Activation;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.host.PinnedServices;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Activates versions of a typed service as a replica does, but without a cluster. */
class TypedUpgradeTest {
    private static final String DONE = "done";
    private static final Instant LATE = Instant.parse("2100-01-01T00:00:00Z");
    private static final Table<Integer, Row> ROWS = Table.of("rows", Row.class, Integer.class, Row::id);
    private static final Table<Integer, Bare> BARE = Table.of("rows", Bare.class, Integer.class, Bare::id);

    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final JarStore jars = JarStore.of();
    private final List<Integer> migrations = new ArrayList<>();
    private ActivationTrial replica = start(List.of());
    private Consumer<Transaction> command = tx -> {};
    private long steps;

    record Run() implements Command<Boolean> {}

    record Row(int id, String text, Optional<String> note) {}

    record Bare(int id, String text) {}

    record Expire(String id) {}

    interface Renamed {
        record Expire(String key) {}
    }

    private final class Shop extends TypedService {
        Shop(Table<?, ?> table, Class<?>... timers) {
            super("shop", table);
            onCommand(Run.class, (run, tx) -> {
                command.accept(tx);
                return true;
            });
            for (Class<?> timer : timers) {
                onTimer(timer, (value, tx) -> require(false, "BUG", "the timer fails"));
            }
        }

        Shop retiring(String record) {
            retireTimerRecord(record);
            return this;
        }

        Shop with(int version, Consumer<Transaction> migration) {
            onMigration(version, migration);
            return this;
        }
    }

    private Shop migrating(int... versions) {
        Shop shop = new Shop(ROWS);
        IntStream.of(versions).forEach(version -> shop.with(version, tx -> migrations.add(version)));
        return shop;
    }

    private ActivationTrial start(List<JarVersion> genesis) {
        StateMachine machine = Services.of(new KvStateMachine()).withJars(jars);
        return new ActivationTrial(Digest.ZERO, genesis, List.of("acme"), store, machine);
    }

    /** Activates the first version at a level, and then raises the level to 5. */
    private void begin(int level, Shop first) {
        replica.activate("pbft-features", 3, level);
        assertThat(activate(1, first)).isEqualTo(DONE);
        replica.activate("pbft-features", level, 5);
    }

    private JarVersion install(int version, Shop shop) {
        PinnedJar jar = PinnedJar.of("shop", version, () -> shop);
        jars.add(jar);
        return jar.version();
    }

    private String activate(int version, Shop shop) {
        return activate(PinnedJar.of("shop", version, () -> shop));
    }

    private String activate(PinnedJar jar) {
        jars.add(jar);
        ActivationTrial.Call call = replica.activate(jar.version(), Optional.empty());
        steps = call.usage().steps();
        return call.failure().isEmpty() ? DONE : call.result().content().toUtf8();
    }

    private void run(Consumer<Transaction> work) {
        command = work;
        assertThat(replica.apply(Service.prefix("shop").concat(TypedOperations.encode(new Run())))
                        .failure())
                .isEmpty();
    }

    private void fill(int count) {
        String text = "x".repeat(1_000);
        IntStream.range(0, count)
                .forEach(id -> run(tx -> {
                    ROWS.put(tx, new Row(id, text, Optional.empty()));
                    tx.setTimer("t" + id, LATE, new Expire(text));
                }));
    }

    @Test
    void migrationRunsOnceAndIsNeitherSkippedNorForgotten() {
        begin(5, migrating());
        assertThat(activate(2, migrating(3))).contains("migration for version 3 would not run");
        assertThat(activate(2, migrating(2))).isEqualTo(DONE);
        assertThat(activate(3, migrating())).contains("lacks the migration for version 2");
        assertThat(activate(3, migrating(3))).contains("lacks the migration for version 2");
        assertThat(activate(3, migrating(2))).isEqualTo(DONE);
        assertThat(activate(4, migrating(2, 3))).contains("migration for version 3 has never run");
        assertThat(activate(4, migrating(2, 4))).isEqualTo(DONE);
        assertThat(activate(5, migrating(4))).isEqualTo(DONE);
        assertThat(migrations).containsExactly(2, 4);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void serviceThatStartsAtALaterVersionRunsNoEarlierMigration(boolean inGenesis) {
        replica = start(inGenesis ? List.of(install(3, migrating(2, 3))) : List.of());
        replica.activate("pbft-features", 3, 5);
        if (!inGenesis) {
            assertThat(activate(3, migrating(2, 3))).isEqualTo(DONE);
        }
        assertThat(activate(4, migrating(2))).contains("lacks the migration for version 3");
        assertThat(activate(4, migrating(2, 3))).isEqualTo(DONE);
        assertThat(migrations).isEmpty();
    }

    @Test
    void refusedActivationUndoesItsMigration() {
        begin(5, new Shop(ROWS, Expire.class));
        fill(1);
        Consumer<Transaction> insert = tx -> {
            assertThat(tx.now()).isAfter(Instant.EPOCH);
            assertThat(tx.operation().organizations()).containsExactly("acme");
            ROWS.insert(tx, new Row(7, "", Optional.empty()));
        };
        assertThat(activate(2, new Shop(ROWS).with(2, insert))).contains("the record Expire was removed");
        assertThat(activate(2, new Shop(ROWS, Expire.class).with(2, insert))).isEqualTo(DONE);
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 5})
    void incompatibleChangeIsRefusedByNameAtACostThatIgnoresTheData(int level) {
        begin(level, new Shop(ROWS, Expire.class));
        List<Long> costs = new ArrayList<>();
        for (int version = 2; version <= 4; version++) {
            fill(version * 800);
            assertThat(activate(version, new Shop(BARE, Expire.class))).contains("Bare.note was removed", "too many");
            costs.add(steps);
            assertThat(activate(version, new Shop(ROWS, Renamed.Expire.class))).contains("Expire.id was removed");
            assertThat(activate(version, new Shop(ROWS, Expire.class))).isEqualTo(DONE);
            costs.add(steps);
        }
        assertThat(costs.subList(4, 6)).isEqualTo(costs.subList(2, 4));
    }

    @Test
    void fieldReturnsWithADifferentTypeOnlyAfterNoRowHasIt() {
        record Counted(int id, String text, Optional<Long> note) {}
        Table<Integer, Counted> counted = Table.of("rows", Counted.class, Integer.class, Counted::id);
        begin(5, new Shop(ROWS, Expire.class));
        fill(300);
        run(tx -> ROWS.put(tx, new Row(300, "", Optional.of("note"))));
        assertThat(activate(2, new Shop(BARE, Expire.class))).contains("Bare.note was removed");
        assertThat(activate(2, new Shop(counted, Expire.class))).contains("Counted.note changed from String to Long");
        assertThatThrownBy(() -> Activation.decodeAll(new Shop(BARE, Expire.class), 6, store.state()))
                .hasMessageContaining("300#");

        run(tx -> ROWS.delete(tx, 300));
        assertThat(activate(2, new Shop(BARE, Expire.class))).isEqualTo(DONE);
        assertThat(activate(3, new Shop(counted, Expire.class))).isEqualTo(DONE);
        assertThat(Activation.decodeAll(new Shop(counted, Expire.class), 6, store.state()))
                .isEqualTo(600);
    }

    @Test
    void conversionPermitsAChangeIfItsRecordReadsTheStoredRows() {
        begin(5, new Shop(ROWS, Expire.class));
        fill(1_200);
        Table<Integer, Bare> wrong = BARE.withRowVersion(2).withConversion(1, Bare.class, old -> old);
        Table<Integer, Bare> right = BARE.withRowVersion(2).withConversion(1, Row.class, old -> new Bare(old.id(), ""));
        assertThat(activate(2, new Shop(wrong, Expire.class))).contains("Bare.note was removed");
        assertThat(activate(2, new Shop(right, Expire.class))).isEqualTo(DONE);
    }

    @Test
    void wayBackKeepsOrConvertsTheRecordAndUndoesNoMigration() {
        replica.activate("pbft-features", 3, 6);
        activate(1, new Shop(BARE, Expire.class));
        activate(
                2, new Shop(ROWS, Expire.class).with(2, tx -> ROWS.put(tx, new Row(-1, "migrated", Optional.of("x")))));
        fill(1_200);
        assertThat(activate(3, new Shop(BARE, Expire.class).with(2, tx -> {})))
                .contains("Bare.note was removed", "next version number")
                .endsWith("migrations are not undone");
        assertThat(activate(3, new Shop(ROWS, Expire.class).with(2, tx -> {}))).isEqualTo(DONE);

        Table<Integer, Bare> dropping =
                BARE.withRowVersion(2).withConversion(1, Row.class, old -> new Bare(old.id(), old.text()));
        assertThat(activate(4, new Shop(dropping, Expire.class).with(2, tx -> {})))
                .isEqualTo(DONE);
        assertThat(replica.finishBuilds("shop", () -> {})).isEmpty();
        run(tx -> assertThat(dropping.get(tx, -1)).contains(new Bare(-1, "migrated")));
    }

    @Test
    void retiredRecordCanBeRemovedAmongManyTimers() {
        replica.activate("pbft-features", 3, 6);
        activate(1, new Shop(ROWS, Expire.class, Bare.class));
        fill(1_200);
        assertThat(activate(2, new Shop(ROWS, Expire.class)))
                .contains("too many", "retireTimerRecord")
                .endsWith("undone");
        assertThat(activate(2, new Shop(ROWS, Bare.class).retiring("Expire"))).contains("cannot read the timer t0");

        run(tx -> tx.setTimer("unseen", tx.now().plusSeconds(1), new Bare(1, "")));
        Shop next = new Shop(ROWS, Expire.class).retiring("Bare");
        assertThatThrownBy(() -> Activation.decodeAll(next, 6, store.state())).hasMessageContaining("timer unseen");
        assertThat(activate(2, next)).isEqualTo(DONE);
        run(tx -> assertThat(tx.timers().status("unseen").failure()).contains("Bare"));
        assertThat(activate(3, new Shop(ROWS, Expire.class, Bare.class))).isEqualTo(DONE);
        run(tx -> assertThat(tx.timers().status("unseen").failure()).startsWith("[BUG]"));
    }

    @Test
    void failedTimerKeepsItsRecordUntilAMigrationReplacesIt() {
        begin(5, new Shop(ROWS, Expire.class));
        run(tx -> tx.setTimer("t", tx.now(), new Expire("t")));
        run(tx -> assertThat(tx.timers().status("t").toString()).contains("BUG"));
        assertThat(activate(2, new Shop(ROWS, Renamed.Expire.class))).contains("Expire.id was removed");
        Consumer<Transaction> replace = tx -> tx.setTimer("t", LATE, new Renamed.Expire("t"));
        assertThat(activate(2, new Shop(ROWS, Renamed.Expire.class).with(2, replace)))
                .isEqualTo(DONE);
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 5})
    void timersOfARetiredServiceAreChecked(int level) {
        begin(level, new Shop(ROWS, Expire.class));
        fill(1);
        replica.activate(JarVersion.retired("shop", 1), Optional.empty());
        assertThat(activate(2, new Shop(ROWS, Renamed.Expire.class)))
                .contains(level == 4 ? "cannot read the timer t0" : "Expire.id was removed");
        assertThat(activate(2, new Shop(ROWS, Expire.class))).isEqualTo(DONE);
    }

    @Test
    void schemaMayExceedOneValueAndShrinkAgain() {
        for (int count : List.of(2_000, 1)) {
            Map<String, Map<Integer, TypeSchema>> tables = new TreeMap<>();
            TypeSchema type = TypeSchema.of(Row.class);
            IntStream.range(0, count).forEach(table -> tables.put("t" + table, Map.of(1, type)));
            ServiceSchema schema = new ServiceSchema(2, tables, Optional.empty());
            schema.write(store.state(), "shop");
            assertThat(ServiceSchema.read(store.state(), "shop")).contains(schema);
        }
    }

    private String activateWrapped(int version, int... declared) {
        PinnedJar jar = PinnedJar.of("shop", version, () -> new ServiceProvider() {
            @Override
            public String name() {
                return "shop";
            }

            @Override
            public StateMachine create() {
                return migrating(declared).create();
            }
        });
        return activate(jar);
    }

    @Test
    void wrapperThatHidesAMigrationIsRefused() {
        begin(5, migrating());
        assertThat(activateWrapped(2, 2)).contains("would not run", "typedService()");
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 5})
    void wrapperCannotHideATableWithRows(int level) {
        begin(level, new Shop(ROWS, Expire.class));
        fill(1_200);
        assertThat(activateWrapped(2)).contains("the new version omits it");
        assertThat(activate(2, new Shop(BARE, Expire.class))).contains("Bare.note was removed");
    }

    @Test
    void versionWithoutTablesCannotHideTheRowsOfAGenesisJar() {
        replica = start(List.of(install(1, new Shop(ROWS, Expire.class))));
        replica.activate("pbft-features", 3, 5);
        fill(1);
        assertThat(activateWrapped(2)).contains("the new version omits it");
    }

    @Test
    void migrationThatWritesThroughItsTableKeepsTheIndexAvailable() {
        Index<Bare> byText = Index.of("text", String.class, Bare::text);
        Table<Integer, Bare> table = Table.of("rows", Bare.class, Integer.class, Bare::id, byText);
        begin(5, new Shop(table));
        Shop next = new Shop(table).with(2, tx -> {
            table.put(tx, new Bare(1, "a"));
            assertThat(table.rowsBy(byText, "a").list(tx)).hasSize(1);
        });
        assertThat(activate(2, next)).isEqualTo(DONE);
    }

    @Test
    void retirementDoesNotHideTheRowTypesOfAGenesisJar() {
        replica = new ActivationTrial(
                ClusterIds.withGeneration(Digest.ZERO),
                List.of(install(1, new Shop(ROWS, Expire.class))),
                List.of("acme"),
                store,
                Services.of(new KvStateMachine()).withJars(jars));
        fill(1_200);
        assertThat(replica.activate(JarVersion.retired("shop", 1), Optional.empty())
                        .failure())
                .isEmpty();
        assertThat(activate(2, new Shop(BARE, Expire.class))).contains("Bare.note was removed");
        assertThat(activate(2, new Shop(ROWS, Expire.class))).isEqualTo(DONE);
    }

    /** Retires a jar that stored no types and no longer starts. Only its last row and timer reveal a wrong type. */
    private void retireBrokenJar(boolean inGenesis, int level) {
        Shop first = new Shop(ROWS, Expire.class, Bare.class);
        replica = start(inGenesis ? List.of(install(1, first)) : List.of());
        replica.activate("pbft-features", 3, 4);
        if (!inGenesis) {
            assertThat(activate(1, first)).isEqualTo(DONE);
        }
        fill(1_200);
        run(tx -> {
            ROWS.put(tx, new Row(1_200, "", Optional.of("note")));
            tx.setTimer("unseen", LATE, new Bare(1, ""));
        });
        replica.activate("pbft-features", 4, level);
        jars.add(PinnedJar.of("shop", 1, () -> {
            throw new IllegalStateException("no licence file");
        }));
        assertThat(replica.activate(JarVersion.retired("shop", 1), Optional.empty())
                        .failure())
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void everyRowAndTimerOfUnknownTypeIsChecked(boolean inGenesis) {
        retireBrokenJar(inGenesis, 6);
        assertThat(activate(2, new Shop(BARE, Expire.class, Bare.class))).contains("1200#");
        assertThat(activate(2, new Shop(ROWS, Expire.class))).contains("timer unseen");
        assertThat(activate(2, new Shop(ROWS, Expire.class, Bare.class))).isEqualTo(DONE);
        long fullCheck = steps;
        assertThat(activate(3, new Shop(ROWS, Expire.class, Bare.class))).isEqualTo(DONE);
        assertThat(steps).isLessThan(fullCheck);
    }

    @Test
    void untypedVersionAfterARetirementHidesNoRowOrTimer() {
        retireBrokenJar(false, 6);
        assertThat(activateWrapped(2)).isEqualTo(DONE);
        assertThat(activate(3, new Shop(ROWS, Expire.class))).contains("timer unseen");
        assertThat(activate(3, new Shop(BARE, Expire.class, Bare.class))).contains("1200#");
    }

    @Test
    void levelFiveChecksOnlyTheFirstValuesOfUnknownType() {
        retireBrokenJar(false, 5);
        assertThat(activate(2, new Shop(BARE, Expire.class))).isEqualTo(DONE);
    }

    @Test
    void retirementDoesNotHideASkippedMigration() {
        replica.activate("pbft-features", 3, 4);
        activate(2, migrating());
        replica.activate("pbft-features", 4, 5);
        replica.activate(JarVersion.retired("shop", 2), Optional.empty());
        assertThat(activate(3, migrating(2))).contains("migration for version 2 has never run");
    }

    @Test
    void predecessorThatDoesNotStartHereHaltsInsteadOfChangingTheResult() {
        begin(4, migrating());
        jars.add(PinnedJar.of("shop", 1, () -> {
            throw new IllegalStateException("no licence file");
        }));
        assertThatThrownBy(() -> activate(2, migrating(2))).hasMessageContaining("cannot start version 1");
        assertThat(migrations).isEmpty();
    }

    @Test
    void missingPredecessorHaltsInsteadOfChangingTheResult() {
        JarVersion lost = new JarVersion("shop", 1, Digest.of(new byte[1]));
        Action.ChangeJar change = new Action.ChangeJar(install(2, migrating(2)), lost.digest());
        Optional<JarRules> rules = Optional.of(JarRules.newest(WorkLimits.DEFAULT));
        PinnedServices services = PinnedServices.of(
                        Services.of(new KvStateMachine()).withJars(jars))
                .orElseThrow();
        Operation context = Operation.of(Bytes.EMPTY);
        assertThatThrownBy(
                        () -> services.change(List.of(lost), Map.of(), change, rules, context, store.state(), () -> {}))
                .isInstanceOf(MissingJarError.class);
        assertThat(migrations).isEmpty();
    }
}
