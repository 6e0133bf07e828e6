package io.pbft.replica.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.limits.MeteredState;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.host.timer.StateWithTimers;
import io.pbft.replica.table.DuplicateKeys;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Range;
import io.pbft.replica.table.Table;
import io.pbft.replica.table.TableChanges;
import io.pbft.replica.table.TableProgress;
import io.pbft.replica.table.Tables;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares unique and descending indexes with a map, while versions change the table and interrupt each other's builds. */
class IndexModelTest {
    record Id(String bank, int number) {}

    record Row(Id id, int n, String padding) {}

    private static final JarRules RULES = JarRules.newest(WorkLimits.DEFAULT);
    private static final List<String> BANKS = List.of("east", "west");

    /** Several keys start with a different one, or need an escape. They are sorted. */
    private static final List<String> KEYS =
            List.of("", "\0", " ", "#", "a", "a\0", "a#", "aa", "ab", "b", "~", "\u00e4", "\u20ac", "\ud83d\ude00");

    private final State whole = new MemoryStateStore(new MemoryStateStore.Disk()).state();
    private final State state = ServiceState.ofService(
            (State) new StateWithTimers(whole, 0, SizeLimit.NO_CLIENT, () -> {}), Service.prefix("s"), false);
    private final TreeMap<Id, Row> model =
            new TreeMap<>(Comparator.comparing(Id::bank).thenComparingInt(Id::number));
    private final Set<String> seen = new TreeSet<>();

    private Random random;
    private boolean isJar;
    private int version;
    private int rowVersion = 1;
    private int modulus = KEYS.size();
    private boolean isUnique;
    private boolean isDescending;
    private Index<Row> index;
    private Table<Id, Row> table;

    @ParameterizedTest
    @CsvSource({"1, true", "2, true", "3, true", "4, false"})
    void indexMatchesAModel(int seed, boolean isJar) {
        this.random = new Random(seed);
        this.isJar = isJar;
        activate();
        // An activation leaves a table of this size to the background.
        for (int i = 0; isJar && i < 10; i++) {
            Row filler = new Row(new Id("zoo", i), -1, "x".repeat(120_000));
            run(Rights.ALL, state, own -> table.put(own, filler));
        }
        for (int step = 0; step < 1_500; step++) {
            switch (random.nextInt(60) == 0 ? 0 : 1 + random.nextInt(4)) {
                case 0 -> activate();
                case 1 -> build();
                default -> transact();
            }
            compare();
        }
        assertThat(seen).contains("written", "denied", "DUPLICATE", "not built", "kept a key", "rolled back", "read");
        assertThat(seen.containsAll(List.of("duplicates", "converted", "migrated")))
                .isEqualTo(isJar);
    }

    private static String keyOf(Row row, int modulus) {
        return row == null || row.n() < 0 ? null : KEYS.get(row.n() % modulus);
    }

    private static Row convert(Row row, int versions) {
        return new Row(row.id(), row.n() < 0 ? -1 : row.n() + versions, row.padding());
    }

    private Table<Id, Row> withConversions(Table<Id, Row> declared) {
        Table<Id, Row> result = declared.withRowVersion(rowVersion);
        for (int old = 1; old < rowVersion; old++) {
            int versions = rowVersion - old;
            result = result.withConversion(old, Row.class, row -> convert(row, versions));
        }
        return result;
    }

    private void activate() {
        boolean keepsKeys = version++ > 0;
        switch (version == 1 ? -1 : random.nextInt(5)) {
            case 0 -> isUnique = !isUnique || random.nextBoolean();
            case 1 -> isDescending = !isDescending;
            case 2 -> {
                modulus = random.nextInt(9, KEYS.size() + 1);
                keepsKeys = false;
            }
            case 3 -> {
                if (isJar) {
                    rowVersion++;
                    model.replaceAll((id, row) -> convert(row, 1));
                    keepsKeys = false;
                    seen.add("converted");
                }
            }
            default -> isUnique = true;
        }
        int captured = modulus;
        index = Index.of("key-1", String.class, row -> keyOf(row, captured));
        index = isUnique ? index.unique() : index;
        index = isDescending ? index.descending() : index;
        table = withConversions(Table.of("t", Row.class, Id.class, Row::id, index));
        if (!isJar) {
            table = table.withDeferredIndexBuilds();
            Tables.of(table).migrate(state);
            return;
        }
        table = keepsKeys ? table.withIndexKeysOfVersion(version - 1, index) : table;
        TableChanges changes = new TableChanges(Tables.of(table));
        WorkMeter.runMigration(RULES, () -> {
            if (version > 1 && random.nextBoolean()) {
                TableChanges.beginMigration();
                migrate(MeteredState.of(
                        state,
                        key -> changes.onMigrationPut(state, key),
                        key -> changes.onMigrationDelete(state, key)));
            }
            changes.activate(state, version, true);
            return true;
        });
    }

    /** A migration is either checked or refused, unless it bypasses the index. */
    private void migrate(State own) {
        Row row = randomRow();
        boolean bypasses = random.nextBoolean();
        Table<Id, Row> used = bypasses ? withConversions(Table.of("t", Row.class, Id.class, Row::id)) : table;
        String outcome = outcomeOf(catchThrowable(() -> used.put(own, row)));
        if (!outcome.equals("not built") || bypasses || !changesUniqueKey(row)) {
            assertThat(outcome).isEqualTo(!bypasses && conflicts(row) ? "DUPLICATE" : "written");
        }
        if (outcome.equals("written")) {
            model.put(row.id(), row);
            seen.add("migrated");
        }
    }

    private void build() {
        if (isJar && random.nextInt(3) == 0) {
            WorkMeter.runMigration(RULES, () -> new TableChanges(Tables.of(table)).onTimer(state, ""));
        } else {
            run(Rights.ALL, state, own -> table.buildIndexes(own, random.nextInt(1, 20)));
        }
    }

    private Row randomRow() {
        return new Row(new Id(BANKS.get(random.nextInt(2)), random.nextInt(7)), random.nextInt(-3, 28), "");
    }

    private boolean isBuilding() {
        return state.get(Bytes.utf8("_build#t#key-1#")).isPresent();
    }

    private boolean changesUniqueKey(Row row) {
        String key = keyOf(row, modulus);
        return isUnique && key != null && !key.equals(keyOf(model.get(row.id()), modulus));
    }

    private boolean conflicts(Row row) {
        return changesUniqueKey(row)
                && model.values().stream()
                        .anyMatch(other -> Objects.equals(keyOf(other, modulus), keyOf(row, modulus)));
    }

    private static String outcomeOf(Throwable failure) {
        String text = failure == null ? "written" : String.valueOf(failure.getMessage());
        if (text.equals(
                "[DUPLICATE_KEY_1] a different row of the table t has the same key in the unique index key-1")) {
            return "DUPLICATE";
        }
        return text.contains("is not built yet") ? "not built" : text.contains("may not use") ? "denied" : text;
    }

    /** Makes several writes that catch their failures, in a nested transaction that may be rolled back. */
    private void transact() {
        boolean isRestricted = random.nextBoolean();
        Stream<String> prefixes = isJar ? Stream.of("t#west#") : Stream.of("t#west#", "_");
        Rights rights =
                isRestricted ? new Rights(false, prefixes.map(Bytes::utf8).toList()) : Rights.ALL;
        TreeMap<Id, Row> before = new TreeMap<>(model);
        NestedTransaction nested = new NestedTransaction(state, 0);
        run(rights, nested, own -> {
            for (int i = random.nextInt(3); i >= 0; i--) {
                write(own, isRestricted);
            }
        });
        if (random.nextInt(4) == 0) {
            nested.rollBack();
            model.clear();
            model.putAll(before);
            seen.add("rolled back");
        }
    }

    private void write(State own, boolean isRestricted) {
        Row row = randomRow();
        boolean deletes = random.nextInt(5) == 0;
        String expected = "written";
        if (isRestricted && row.id().bank().equals("east")) {
            expected = "denied";
        } else if (!deletes && changesUniqueKey(row)) {
            expected = isBuilding() ? "not built" : conflicts(row) ? "DUPLICATE" : "written";
        } else if (!deletes && isUnique && isBuilding() && row.n() >= 0) {
            seen.add("kept a key");
        }
        List<StateView.Entry> before = state.scan(Bytes.EMPTY, Bytes.EMPTY, 999);
        Throwable failure = catchThrowable(deletes ? () -> table.delete(own, row.id()) : () -> table.put(own, row));
        assertThat(outcomeOf(failure)).isEqualTo(expected);
        seen.add(expected);
        if (failure == null) {
            model.compute(row.id(), (id, old) -> deletes ? null : row);
        } else {
            assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 999).equals(before)).isTrue();
        }
    }

    private void compare() {
        int from = random.nextInt(KEYS.size());
        int to = random.nextInt(KEYS.size());
        boolean includesEnd = random.nextBoolean();
        Range<Row> rest = table.rowsBy(index).from(KEYS.get(from));
        Range<Row> range = includesEnd ? rest.through(KEYS.get(to)) : rest.until(KEYS.get(to));
        run(Rights.ALL, state, own -> {
            assertThat(table.rows().until("zoo").list(own)).containsExactlyElementsOf(model.values());
            if (isBuilding()) {
                assertThat(outcomeOf(catchThrowable(() -> range.list(own)))).isEqualTo("not built");
                return;
            }
            List<Row> expected = new ArrayList<>();
            int direction = isDescending ? -1 : 1;
            for (int key = from; (to - key) * direction > (includesEnd ? -1 : 0); key += direction) {
                expected.addAll(rowsWith(KEYS.get(key)));
            }
            assertThat(allPages(range, own)).isEqualTo(expected);
            assertThat(table.rowsBy(index, KEYS.get(to)).from("f").list(own))
                    .isEqualTo(rowsWith(KEYS.get(to)).stream()
                            .filter(row -> row.id().bank().equals("west"))
                            .toList());
            seen.add("read");
            // An index that has become unique or plain is readable before its pass has updated the records.
            if (TableProgress.read(whole, "s").isEmpty()) {
                compareDuplicates();
            }
        });
    }

    private void compareDuplicates() {
        Set<List<String>> expected = KEYS.stream()
                .map(key -> rowsWith(key).stream()
                        .map(row -> table.rows(row.id()).prefix().toUtf8())
                        .toList())
                .filter(rows -> isJar && isUnique && rows.size() > 1)
                .collect(Collectors.toSet());
        assertThat(DuplicateKeys.rows(whole, "s", "t", "key-1")).containsExactlyInAnyOrderElementsOf(expected);
        assertThat(DuplicateKeys.count(whole, "s").getOrDefault("t", 0)).isEqualTo(expected.size());
        expected.forEach(rows -> seen.add("duplicates"));
    }

    private List<Row> rowsWith(String key) {
        return model.values().stream()
                .filter(row -> key.equals(keyOf(row, modulus)))
                .toList();
    }

    private List<Row> allPages(Range<Row> range, StateView view) {
        List<Row> rows = new ArrayList<>();
        Optional<String> cursor = Optional.empty();
        do {
            Page<Row> page = range.page(view, cursor, random.nextInt(1, 5));
            rows.addAll(page.rows());
            cursor = page.next();
        } while (cursor.isPresent());
        return rows;
    }

    private void run(Rights rights, State target, Consumer<State> work) {
        StateMachine service = Guard.over(new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State own) {
                work.accept(own);
                return Bytes.EMPTY;
            }

            @Override
            public Bytes query(Operation operation, StateView view) {
                throw new UnsupportedOperationException();
            }
        });
        Operation operation = Operation.of(Bytes.EMPTY).withRights(rights);
        if (isJar) {
            WorkMeter.run(RULES, () -> service.apply(operation, target));
        } else {
            service.apply(operation, target);
        }
    }
}
