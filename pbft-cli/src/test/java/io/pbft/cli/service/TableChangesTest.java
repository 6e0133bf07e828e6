package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.audit.determinism.JarScan;
import io.pbft.audit.trial.IndexReport;
import io.pbft.audit.trial.TrialReport;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.driver.ActivationTrial.Call;
import io.pbft.replica.host.limits.WorkBudget;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.replica.table.IndexChange;
import io.pbft.replica.table.TableProgress;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Changes the table of an instrumented jar. Each operation has its own batch, which starts with one background step. */
class TableChangesTest {
    private static final int LARGE = 5_000;

    @TempDir
    Path temp;

    private final JarStore jars = JarStore.of();
    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
    private final ActivationTrial replica = new ActivationTrial(
            Digest.ZERO,
            List.of(),
            List.of(),
            store,
            Services.of(new KvStateMachine()).withJars(jars));
    private final TreeMap<Integer, Integer> model = new TreeMap<>();
    private Optional<WorkLimits> limits = Optional.empty();
    private int version;

    private void start(int level, int rows, String... edits) throws IOException {
        replica.activate("pbft-features", 3, level);
        activate(edits);
        fill(rows);
    }

    private void fill(int rows) {
        for (int from = model.size(); from < rows; from += 100) {
            apply("fill " + from + " " + (from + 100));
            IntStream.range(from, from + 100).forEach(id -> model.put(id, id));
        }
    }

    private Call tryActivate(String... edits) throws IOException {
        PinnedJar jar = TableJars.of(temp, version + 1, edits);
        jars.add(jar);
        Call call = replica.activate(jar.version(), limits);
        version += call.failure().isEmpty() ? 1 : 0;
        return call;
    }

    private long activate(String... edits) throws IOException {
        Call call = tryActivate(edits);
        assertThat(call.failure()).isEmpty();
        return call.usage().steps();
    }

    private long apply(String operation) {
        Call call = replica.apply(Service.prefix("shop").concat(Bytes.utf8(operation)));
        assertThat(call.failure()).isEmpty();
        return call.usage().steps();
    }

    private void put(int id, int n) {
        apply("put " + id + " " + n);
        model.put(id, n);
    }

    private void delete(int id) {
        apply("delete " + id);
        model.remove(id);
    }

    private String query(String query) {
        return replica.query(Service.prefix("shop").concat(Bytes.utf8(query)))
                .result()
                .content()
                .toUtf8();
    }

    private List<TableProgress> progress() {
        return TableProgress.read(store.state(), "shop");
    }

    /** Returns the most work among the remaining steps. The service tries to cancel the timer after each. */
    private long finish() {
        long most = 0;
        for (int batch = 0; progress().stream().anyMatch(table -> !table.phase().equals("done")); batch++) {
            assertThat(batch).as("%s", progress()).isLessThan(100);
            most = Math.max(most, apply("cancel"));
        }
        return most;
    }

    private String expected(int modulus, int group) {
        return model.entrySet().stream()
                .filter(row -> row.getValue() % modulus == group)
                .toList()
                .toString();
    }

    private void assertComplete(int modulus) {
        assertThat(progress()).isEmpty();
        for (int group = 0; group < modulus; group++) {
            assertThat(query("a " + group)).isEqualTo(expected(modulus, group));
        }
    }

    private int count(String prefix) {
        return store.state()
                .scan(Service.prefix("shop").concat(Bytes.utf8(prefix)), Bytes.EMPTY, 99_999)
                .size();
    }

    /** Returns the edits for a row version that converts version i + 1 with expression i. */
    private static String[] converting(String... expressions) {
        String table = IntStream.range(0, expressions.length)
                .mapToObj(i -> ".withConversion(" + (i + 1) + ", Old.class, o -> row(o.id(), " + expressions[i] + "))")
                .collect(Collectors.joining());
        return new String[] {"/*table*/", ".withRowVersion(" + (expressions.length + 1) + ")" + table};
    }

    private void writeAndCompare(Random random, int operations, int modulus) {
        for (int i = 0; i < operations; i++) {
            int id = random.nextInt(LARGE + 500);
            assertThat(query("row " + id))
                    .isEqualTo(model.subMap(id, id + 1).entrySet().toString());
            switch (random.nextInt(4)) {
                case 0 -> delete(id);
                case 1 -> apply("build 3");
                default -> put(id, random.nextInt(100));
            }
            String answer = query("a " + id % modulus);
            if (!answer.startsWith("[INDEX_BUILDING]")) {
                assertThat(answer).isEqualTo(expected(modulus, id % modulus));
            }
        }
    }

    @Test
    void onlyTheFirstActivationAtLevel6RebuildsUnchangedIndexes() throws IOException {
        start(5, LARGE);
        replica.activate("pbft-features", 5, 6);
        activate();
        assertThat(progress().get(0).unavailableIndexes()).containsExactly("a", "b");
        finish();
        assertComplete(7);
        activate();
        assertThat(progress().get(0).unavailableIndexes()).isEmpty();
    }

    @Test
    void tableMatchesAModelWhileVersionsInterruptEachOther() throws IOException {
        Random random = new Random(1);
        start(5, LARGE);
        activate("% 7", "% 11");
        assertThat(query("b 4999")).isEqualTo("[4999=4999]");
        writeAndCompare(random, 9, 11);
        assertThat(progress().get(0).unavailableIndexes()).containsExactly("a");
        activate("% 7", "% 11");
        writeAndCompare(random, 14, 11);
        assertComplete(11);

        activate(converting("o.n() * 2"));
        model.replaceAll((id, n) -> n * 2);
        writeAndCompare(random, 14, 7);
        assertThat(progress().get(0).phase()).isEqualTo("converting");
        assertThat(tryActivate("/*table*/", ".withRowVersion(2)").failure().orElseThrow())
                .hasMessageContaining("rows of version 1");
        activate(converting("o.n() * 6", "o.n() * 3"));
        model.replaceAll((id, n) -> n * 3);
        writeAndCompare(random, 24, 7);
        assertComplete(7);
        assertThat(count("_index")).isEqualTo(2 * model.size());

        assertThat(tryActivate().failure().orElseThrow()).hasMessageContaining("rows of version 3");
        activate("/*table*/", ".withRowVersion(3)", "A, B)", "A)");
        assertThat(finish()).isLessThan(WorkBudget.STEPS / 4);
        assertComplete(7);
        assertThat(count("_index")).isEqualTo(model.size());
    }

    /** Returns the edits for an index function with a statement about its keys, and for a conversion. */
    private static String[] stating(int version, String function, String conversion) {
        return new String[] {
            "group(r.n())",
            function,
            "/*table*/",
            ".withIndexKeysOfVersion(" + version + ", A)" + converting(conversion)[1]
        };
    }

    /** Finishes the background work, and returns the findings of {@code pbft service try} about the indexes. */
    private String finishAndReport() {
        PinnedJar jar =
                jars.find(replica.activeJar("shop").orElseThrow().digest()).orElseThrow();
        List<IndexChange> changes =
                IndexChange.read(store.state(), "shop", jar.newProvider().tables());
        finish();
        TrialReport report = new TrialReport();
        new IndexReport(jar.version(), changes).addTo(report, report.json().putArray("indexes"), store.state());
        return report.json().toString();
    }

    @ParameterizedTest
    @CsvSource({"5", "6"})
    void statementKeepsAnIndexReadableForOneActivation(int level) throws IOException {
        start(level, 2_100);
        String[] edits = stating(1, "r.n() % 7", "o.n() + 7");
        if (level == 5) {
            assertThat(tryActivate(edits).failure()).isPresent();
            replica.activate("pbft-features", 5, 6);
        }
        assertThat(tryActivate(stating(2, "r.n() % 7", "o.n()")).failure().orElseThrow())
                .hasMessageContaining("names version 2");
        activate(edits);
        model.replaceAll((id, n) -> n + 7);
        for (int id = 0; id < 2_100; id += 400) {
            assertThat(query("a 3")).isEqualTo(expected(7, 3));
            put(id, 3);
        }
        assertThat(finishAndReport())
                .contains(
                        "a of the table t (2100 rows) stays readable",
                        "version 1, and no row contradicts",
                        "b of the table t (2100 rows) is unavailable")
                .doesNotContain("INDEX_KEYS");
        assertComplete(7);

        activate(stating(1, "r.n() % 11", "o.n()"));
        assertThat(query("a 3")).startsWith("[INDEX_BUILDING]");
        assertThat(finishAndReport()).contains("version 1, which has no effect");
        assertComplete(11);
    }

    @ParameterizedTest
    @CsvSource({"r.n() % 7, 2100", "r.n() > 2099 ? null : r.n() % 7, 2099"})
    void falseStatementAboutTheLastRowIsReportedAndCorrected(String function, int entries) throws IOException {
        start(6, 2_100);
        activate(stating(1, function, "o.n() + o.id() / 2099"));
        assertThat(finishAndReport()).contains("which is false", "INDEX_KEYS", "t#0000000000000002099#");
        model.put(2_099, 2_100);
        model.remove(entries);
        assertComplete(7);
        assertThat(count("_index#t#a#")).isEqualTo(entries);

        activate(stating(2, function, "o.n()"));
        assertThat(finishAndReport()).doesNotContain("INDEX_KEYS");
        assertThat(count("_check")).isZero();
    }

    @Test
    void uncheckedStatementDoesNotOutlastItsVersion() throws IOException {
        String function = "n == 2099 ? 3 : n % 7";
        start(6, 2_100);
        activate("n % 7", function, "/*table*/", ".withIndexKeysOfVersion(1, A)");
        Call reading = tryActivate("n % 7", function, "/*migration*/", "T.rowsBy(A, 3).list(state);");
        assertThat(reading.result().content().toUtf8()).startsWith("[INDEX_BUILDING]");
        activate("n % 7", function);
        assertThat(query("a 3")).startsWith("[INDEX_BUILDING]");
    }

    @ParameterizedTest
    @CsvSource({"-1, [INDEX_BUILDING]", "0, [3=3"})
    void statementCountsAsCheckedOnlyIfNoRowFailed(int last, String answer) throws IOException {
        start(6, 2_100);
        put(2_099, last);
        activate(stating(1, "r.n() % 7", "trap(o.n())"));
        finish();
        activate(stating(1, "r.n() % 7", "o.n() + 4"));
        assertThat(query("a 3")).startsWith(answer);
    }

    @Test
    void trialWarnsThatAnUnfinishedBuildLeavesAStatementUnchecked() throws IOException {
        start(6, 2_100, "A, B)", "B)");
        activate();
        activate(stating(2, "r.n() % 7", "o.n() + 1"));
        assertThat(finishAndReport()).contains("cannot check the statement about the index a");
    }

    @Test
    void rowsThatPrecedeTheirTableAreIndexedAlthoughTheMigrationCreatesIt() throws IOException {
        String raw = "state.put(T.rows(i).prefix(),"
                + " io.pbft.protocol.service.Format.exactJson(Row.class).encode(row(i, i)))";
        start(6, 2_100, "T.insert(state, row(i, i))", raw, "Tables.of(T)", "Tables.of()");
        activate("/*migration*/", "T.put(state, row(0, 0));");
        assertThat(query("a 3")).startsWith("[INDEX_BUILDING]");
        finish();
        assertComplete(7);
    }

    @Test
    void buildEndsAlthoughEachBatchAppendsMoreRowsThanAStepVisits() throws IOException {
        start(6, 2_100, "A, B)", "B)");
        activate();
        for (int from = 2_100; from < 12_000 && !progress().isEmpty(); from += 1_000) {
            apply("fill " + from + " " + (from + 1_000));
            IntStream.range(from, from + 1_000).forEach(id -> model.put(id, id));
        }
        assertComplete(7);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "state.delete(T.rowsBy(A, 6, 2099).prefix());",
                "T.delete(state, 2099); Table.of(\"t\", Row.class, Integer.class, Row::id, B,"
                        + " Index.of(\"a\".trim(), Integer.class, Row::n)).put(state, row(2099, 2099));"
            })
    void migrationThatBypassesAnIndexRebuildsOnlyThatIndex(String migration) throws IOException {
        start(6, 2_100);
        activate("/*migration*/", migration);
        assertThat(progress().get(0).unavailableIndexes()).containsExactly("a");
        finish();
        assertComplete(7);
    }

    @Test
    void entryOfAnUnreadableRowWhoseReplacementIsOmittedFailsNothingAndIsDeleted() throws IOException {
        String[] edits = {
            "group(r.n())", "r.n() < 0 ? null : group(r.n())",
            "default ->", "case 'x' -> state.put(T.rows(n[0]).prefix(), Bytes.utf8(\"?\")); default ->",
            "/*migration*/", "T.rowsBy(A, 3).list(state);",
            "/*table*/", ".withIndexKeysOfVersion(1, A)"
        };
        start(6, 2_100, Arrays.copyOf(edits, 6));
        apply("x 3");
        put(3, -1);
        activate(edits);
        assertThat(query("a 3")).isEqualTo(expected(7, 3));
        assertThat(finishAndReport()).doesNotContain("INDEX_KEYS");
        assertThat(count("_index#t#a#")).isEqualTo(2_099);

        activate("/*migration*/", "T.drop(state);", "Tables.of(T)", "Tables.of()");
        finish();
        assertThat(count("")).isZero();
    }

    @Test
    void timerThatNeedsAnUnfinishedIndexFiresAfterTheBuild() throws IOException {
        start(5, LARGE);
        activate("% 7", "% 11");
        apply("timer");
        apply("cancel");
        assertThat(query("row 3")).isEqualTo("[3=3]");
        finish();
        apply("cancel");
        assertThat(query("row 3")).isEqualTo("[]");
    }

    /** The digest is replicated, so this value must never change. */
    @Test
    void digestOfAnIndexFunctionIsFixed() throws IOException {
        start(5, 100);
        assertThat(store.state()
                        .get(Service.prefix("shop").concat(Bytes.utf8("_code#t#a#")))
                        .map(Bytes::toUtf8))
                .contains("1:d124438418c3fa76e6eb5728a7d376040dd356f89b9ac50659dcea027d07634d");
    }

    @Test
    void workOfActivationsAndStepsDoesNotGrowWithTheTable() throws IOException {
        start(5, LARGE);
        long steps = activate();
        fill(2 * LARGE);
        assertThat(activate()).isEqualTo(steps);
        assertThat(activate(converting("o.n() * 2"))).isLessThan(WorkBudget.STEPS);
        assertThat(finish()).isLessThan(WorkBudget.STEPS / 4);
        assertThat(activate("/*migration*/", "T.withRowVersion(2).drop(state);", "Tables.of(T)", "Tables.of()"))
                .isLessThan(WorkBudget.STEPS / 4);
        assertThat(query("row 9999")).startsWith("[TABLE_DROPPED]");
        assertThat(finish()).isLessThan(WorkBudget.STEPS / 4);
        assertThat(count("")).isZero();
    }

    @Test
    void unrelatedChangesKeepALargeIndexAvailable() throws IOException {
        start(5, LARGE);
        activate(
                "/*members*/", "\nstatic Runnable first = () -> {};",
                "record Row(int id, int n)", "record Row(int id, int n, Optional<String> note)",
                "new Row(id, n)", "new Row(id, n, Optional.empty())");
        assertThat(progress().get(0).phase()).isEqualTo("checking");
        assertThat(query("a 3")).isEqualTo(expected(7, 3));
    }

    /** Each change affects only the last row, which the activation does not reach. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "group(r.n()) | r.id() == LAST ? 9 : null",
                "group(r.n()) | switch (r) { case Row(int id, _) when id == LAST -> 9; case Row _ -> 0; }",
                "n % 7; } | S.contains(n) ? 9 : 0; } static final List<Integer> S = List.of(LAST);",
                "n % 7; | new Object() { public int hashCode() { return n == LAST ? 9 : 0; } }.hashCode();",
                "Row(int id, int n) {} | Row(int id, int n) { Row { n = id == LAST ? 0 : n; } }",
                "r -> group(r.n())); | f(LAST)); static java.util.function.Function<Row, Integer> f(int last)"
                        + " { return r -> r.id() == last ? 9 : 0; }"
            })
    void changedFunctionIsDetectedWithoutReadingTheAffectedRow(String text, String replacement) throws IOException {
        start(5, LARGE, text, replacement.replace("LAST", "9999"));
        activate(text, replacement.replace("LAST", "4999"));
        assertThat(query("a 9")).startsWith("[INDEX_BUILDING]");
    }

    @ParameterizedTest
    @CsvSource({"6, false, []", "7, false, [INDEX_BUILDING]", "7, true, []"})
    void indexThatReadsAMapOfADifferentClassIsRebuiltUnlessItsKeysAreStated(int level, boolean states, String answer)
            throws IOException {
        String members = "static class Groups { static final Map<Integer, Integer> OF = new TreeMap<>(); }"
                + " static { Groups.OF.put(2099, 8); }";
        String[] edits = {"/*members*/", members, "n % 7", "Groups.OF.getOrDefault(n, 0)", "/*table*/", ""};
        start(level, 2_100, edits);
        edits[1] = members.replace("8", "9");
        edits[5] = states ? ".withIndexKeysOfVersion(1, A)" : "";
        activate(edits);
        assertThat(query("a 9")).startsWith(answer);
        assertThat(query("b 9")).isEqualTo("[9=9]");
        finish();
        assertThat(query("a 9")).isEqualTo("[2099=2099]");
    }

    /** An empty digest makes every activation rebuild the index. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "false | static int x; | x",
                "false | static final int[] X = {1}; | X[0]",
                "false | static final List<int[]> X = List.of(new int[1]); | X.get(0)[0]",
                "false | static final List<Integer> X = B2.b ? new ArrayList<>() : List.of();"
                        + " interface B2 { boolean b = \"\".isEmpty(); } | X.size()",
                "false | static class P { static int x; } static class C extends P {} | C.x",
                "false | static class P { static int x; } static class C { static final int X = P.x; } | C.X",
                "false | static final class Box { int x; } record R(Box b) {} static final R X = new R(new Box());"
                        + " | X.b().x",
                "false | enum E { X; final List<Integer> all = new ArrayList<>(); } | E.valueOf(\"X\").all.size()",
                "false | enum E { X; private static final Set<E> S = new TreeSet<>();"
                        + " static int f() { return S.size(); } }"
                        + " | Optional.of(n).map(each -> E.f()).get()",
                "false | enum E { X; private static final int[] A = {1}; int f() { return A[0]; } } | E.X.f()",
                "false | enum E implements java.util.function.IntSupplier { X; private static final int[] A = {1};"
                        + " public int getAsInt() { return A[0]; } } | OptionalInt.empty().orElseGet(E.X)",
                "false | enum E { X; private static int x; public String toString() { return \"\" + x; } }"
                        + " | String.valueOf(E.X).length()",
                "false | static int x; static final int X = OptionalInt.empty().orElseGet(() -> x); | X",
                "true | enum E { X, Y; private static final E[] ALL = values(); E next() { return ALL[0]; } }"
                        + " | switch (E.values()[n % 2]) { case X -> 1; case Y -> 0; }",
                "true | static int x; static final Index<Row> C = Index.of(\"c\", Integer.class, r -> x);"
                        + " static final List<Integer> X = List.of(1); | X.get(0)",
                "true | static final Map<String, Integer> X = Map.of(\"a\", 1); static int unrelated; | X.get(\"a\")",
                "true | record R(int x, String s) {} static final List<R> X = List.of(new R(1, \"\")); | X.get(0).x()",
                "true | sealed interface S {} record P(int x) implements S {} enum E implements S { X }"
                        + " | switch ((S) new P(n)) { case P(int x) -> Math.clamp(x, 0, 6); case E _ -> 0; }",
                "true | static final List<Integer> X = List.of(1); | X.reversed().getFirst()",
                "false | static int x; record P() { static int f() { return x; } }"
                        + " | switch ((Object) new P()) { case P() when P.f() > 0 -> 1; default -> 0; }",
                "true | static final java.math.BigDecimal X = java.math.BigDecimal.TEN; | X.intValue()",
                "true | enum E { X(1), Y(2); final int c; E(int c) { this.c = c; }"
                        + " private static final Map<Integer, E> M = new TreeMap<>();"
                        + " static { for (E e : values()) M.put(e.c, e); } static E of(int c) { return M.get(c); } }"
                        + " | switch (E.values()[n % 2]) { case X -> E.Y.c; case Y -> 0; }"
            })
    void onlyAFunctionOfConstantsHasADigestAtLevel7(boolean isConstant, String members, String function)
            throws IOException {
        start(7, 100, "/*members*/", members, "n % 7", function);
        Bytes digest = store.state()
                .get(Service.prefix("shop").concat(Bytes.utf8("_code#t#a#")))
                .orElseThrow();
        assertThat(digest.isEmpty()).isNotEqualTo(isConstant);
    }

    /** Returns the edits that make the index a unique. The operation x overwrites a row with an unreadable one. */
    private static String[] unique(String function) {
        return new String[] {
            "r -> group(r.n()))",
            "(Row r) -> " + function + ").unique()",
            "default ->",
            "case 'x' -> state.put(T.rows(n[0]).prefix(), Bytes.utf8(\"?\")); default ->"
        };
    }

    private String tryPut(int id, int n) {
        return replica.apply(Service.prefix("shop").concat(Bytes.utf8("put " + id + " " + n)))
                .result()
                .content()
                .toUtf8();
    }

    @Test
    void uniqueIndexNeedsLevel7() throws IOException {
        start(6, 100);
        assertThat(tryActivate(unique("r.n()")).failure()).isPresent();
        replica.activate("pbft-features", 6, 7);
        activate(unique("r.n()"));
        assertThat(tryPut(100, 1)).startsWith("[DUPLICATE_A]");
    }

    @Test
    void existingDuplicatesAreListedAndDoNotDisableAUniqueIndex() throws IOException {
        start(7, 2_100, "group(r.n())", "r.n()");
        put(2_099, 5);
        activate(unique("r.n()"));
        assertThat(tryPut(3_000, 3_000)).startsWith("[INDEX_BUILDING]");
        put(5, 5);
        assertThat(finishAndReport())
                .contains("already share 1 of its keys", "[[\"t#0000000000000000005#\",\"t#0000000000000002099#\"]]");
        assertThat(query("a 5")).isEqualTo("[5=5, 2099=5]");
        assertThat(tryPut(6, 5)).startsWith("[DUPLICATE_A]");

        activate(unique("r.n()"));
        put(3_000, 3_000);
        assertThat(finishAndReport()).contains("already share 1 of its keys");
        activate("/*migration*/", "T.drop(state);", "Tables.of(T)", "Tables.of()");
        finish();
        assertThat(count("")).isZero();
    }

    @Test
    void buildListsADuplicateWhoseRowWasRewrittenAfterItFailedInADifferentIndex() throws IOException {
        start(7, 2_100, "group(r.n())", "r.n()");
        put(2_099, 5);
        activate("group(r.n())", "r.n()", "Integer.class, Row::id)", "Integer.class, r -> 1 / (2099 - r.id()))");
        finish();
        activate(unique("r.n()"));
        while (count("_index#t#a#0000000000000000005#") != 1) {
            apply("cancel");
        }
        put(2_099, 5);
        assertThat(finishAndReport()).contains("already share 1 of its keys");
    }

    @Test
    void migrationThatBuildsAUniqueIndexItselfUpdatesTheDuplicates() throws IOException {
        start(7, 100);
        activate(
                "r -> group(r.n()))", "(Row r) -> group(r.n())).unique()", "/*migration*/", "tables().migrate(state);");
        assertThat(finishAndReport()).contains("already share 7 of its keys");
        activate("/*migration*/", "tables().migrate(state);");
        assertThat(count("_duplicate")).isZero();
    }

    @Test
    void unreadableRowKeepsItsUniqueKeyButItsLeftoverEntryDoesNot() throws IOException {
        start(7, 100, unique("r.n()"));
        apply("x 1");
        apply("x 2");
        assertThat(tryPut(100, 1)).startsWith("[DUPLICATE_A]");
        put(1, 1_001);
        delete(2);
        assertThat(count("_index#t#a#")).isEqualTo(101);
        put(100, 1);
        put(101, 2);
        assertThat(tryPut(1, 1)).startsWith("[DUPLICATE_A]");
    }

    @Test
    void uniqueIndexThatLacksFailedRowsAcceptsOnlyTheirKeys() throws IOException {
        start(7, 100);
        IntStream.range(0, 3).forEach(id -> put(id, -1));
        activate(unique("trap(r.n())"));
        assertThat(tryPut(100, 100)).startsWith("[INDEX_INCOMPLETE]");
        assertThat(tryPut(0, 5)).startsWith("[DUPLICATE_A]");
        put(0, 0);

        activate(unique("r.n()"));
        assertThat(finishAndReport()).contains("already share 1 of its keys");
        put(1, 1);
        assertThat(count("_duplicate")).isZero();
    }

    private static final String[] PLAIN = {"group(r.n())", "r.n()"};

    @Test
    void completeIndexBecomesUniqueWithoutRefusingAValidWrite() throws IOException {
        start(8, 2_100, PLAIN);
        put(2_099, 5);
        activate("r -> group(r.n()))", "(Row r) -> r.n()).unique()", "/*migration*/", "T.put(state, row(4000, 4000));");
        assertThat(progress().get(0).unavailableIndexes()).isEmpty();
        assertThat(query("a 4000")).isEqualTo("[4000=4000]");
        assertThat(tryPut(3_000, 2_098)).startsWith("[DUPLICATE_A]");
        put(3_000, 3_000);

        assertThat(finishAndReport())
                .contains("already share 1 of its keys", "[[\"t#0000000000000000005#\",\"t#0000000000000002099#\"]]")
                .doesNotContain("unavailable until", "plain index");
        delete(5);
        assertThat(count("_duplicate")).isZero();
    }

    @Test
    void uniqueIndexBecomesPlainWithoutARebuildAndLosesItsRecords() throws IOException {
        start(8, 2_100, PLAIN);
        put(2_099, 5);
        activate(unique("r.n()"));
        finish();
        assertThat(count("_duplicate")).isOne();

        activate(PLAIN);
        assertThat(progress().get(0).unavailableIndexes()).isEmpty();
        put(6, 5);
        assertThat(query("a 5")).isEqualTo("[5=5, 6=5, 2099=5]");
        finish();
        assertThat(count("_duplicate")).isZero();
    }

    @Test
    void indexIsRebuiltIfItBecomesUniqueAgainBeforeItsOldRecordsAreDeleted() throws IOException {
        start(8, 2_100, PLAIN);
        put(2_099, 5);
        activate(unique("r.n()"));
        finish();
        activate(PLAIN);
        delete(5);
        activate(unique("r.n()"));

        assertThat(progress().get(0).unavailableIndexes()).containsExactly("a");
        finish();
        assertThat(count("_duplicate")).isZero();
    }

    @Test
    void indexThatBecomesUniqueDuringItsBuildRefusesNewKeysAndRecordsDuplicates() throws IOException {
        start(8, 2_100, "A, B)", "B)");
        put(1, 5);
        activate(PLAIN);
        put(3_000, 3_000);
        put(3_001, 3_001);
        activate(unique("r.n()"));

        assertThat(tryPut(3_002, 2_099)).startsWith("[INDEX_BUILDING]");
        assertThat(finishAndReport())
                .contains("already share 1 of its keys", "\"refusesWrites\":true", "as a plain index in one version");
    }

    @Test
    void scanFindsAUniqueIndexWithoutRunningTheJar() throws IOException {
        assertThat(JarScan.review(TableJars.write(temp, 2, unique("r.n()")), 8).hasUniqueIndex())
                .isTrue();
        assertThat(JarScan.review(TableJars.write(temp, 2, PLAIN), 8).hasUniqueIndex())
                .isFalse();
    }

    @Test
    void checkOfAKeptIndexTakesNoLeftoverEntryForADuplicate() throws IOException {
        start(8, 100, unique("r.n()"));
        apply("x 1");
        put(1, 1_001);
        put(100, 1);
        activate(unique("r.n()"));

        assertThat(count("_index#t#a#")).isEqualTo(102);
        assertThat(count("_duplicate")).isZero();
    }

    @Test
    void progressShowsTheTotalOfRowsAndOldEntries() throws IOException {
        start(8, LARGE);
        activate("% 7", "% 11");
        TableProgress last = progress().get(0);
        assertThat(last.total()).isZero();
        for (; !progress().isEmpty(); apply("cancel")) {
            last = progress().get(0);
            assertThat(last.total()).isIn(last.processed() == 0 ? 0L : 2L * LARGE, 2L * LARGE);
        }
        assertThat(last.processed()).isBetween(2L * LARGE - 512, 2L * LARGE);
        assertComplete(11);
    }

    @Test
    void sweepEndsAlthoughAnUnreadableKeyFollowsAllRows() throws IOException {
        String[] omitting = {"group(r.n())", "r.n() == 3 ? null : r.n()"};
        start(8, 300, omitting);
        activate(
                omitting[0],
                omitting[1],
                "default ->",
                "case 'x' -> state.put(T.rows().prefix().concat(Bytes.fromHex(\"ffff\")), Bytes.EMPTY); default ->");
        apply("x");
        activate(omitting);

        finish();
        assertThat(progress().get(0).failedRows()).isOne();
    }

    @Test
    void passRebuildsAnIndexThatLacksAnEntryDespiteItsDigest() throws IOException {
        start(5, 100);
        activate("/*migration*/", "state.delete(state.scan(T.rowsBy(A, 3).prefix(), Bytes.EMPTY, 1).get(0).key());");
        assertComplete(7);
    }

    @Test
    void rawWriteOfAMigrationRebuildsTheIndexes() throws IOException {
        start(5, 2_100);
        String write = "T.put(state, row(2099, 1));"
                + " state.put(T.rows(2099).prefix(), Bytes.utf8(\"{\\\"id\\\":2099,\\\"n\\\":3}\"));";
        activate("/*migration*/", write);
        model.put(2_099, 3);
        assertThat(query("a 3")).startsWith("[INDEX_BUILDING]");
        finish();
        assertComplete(7);
        Call reading = tryActivate("/*migration*/", write + "T.rowsBy(A, 3).list(state);");
        assertThat(reading.result().content().toUtf8()).startsWith("[INDEX_BUILDING]");
    }

    @Test
    void entryOfAReplacedUnreadableRowFailsNoMigrationOrQuery() throws IOException {
        String[] edits = {
            "default ->", "case 'x' -> state.put(T.rows(n[0]).prefix(), Bytes.utf8(\"?\")); default ->",
            "/*migration*/", "T.rowsBy(A, 3).list(state);"
        };
        start(5, 2_100, edits);
        apply("x 3");
        put(3, 4);
        activate(edits);
        assertThat(progress().get(0).phase()).isEqualTo("checking");
        assertThat(query("a 3")).isEqualTo(expected(7, 3));

        // If the row lacks its current entry, the old entry still reveals that the index is outdated.
        edits[3] = "state.delete(T.rowsBy(A, 4, 3).prefix());" + edits[3];
        assertThat(tryActivate(edits).result().content().toUtf8()).startsWith("[INDEX_BUILDING]");
    }

    @Test
    void smallTableOfLevel4IsCompleteAtItsNextActivation() throws IOException {
        start(4, 1_000);
        replica.activate("pbft-features", 4, 5);
        put(1, 2);
        assertThat(count("_")).isEqualTo(2_001);
        activate(converting("o.n() * 2"));
        model.replaceAll((id, n) -> n * 2);
        assertComplete(7);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "group(r.n()) | group(trap(r.n()))",
                "/*table*/ | .withRowVersion(2).withConversion(1, Old.class, o -> row(o.id(), trap(o.n())))",
                "Row(int id, int n) {} | Row(int id, int n) { Row { trap(n); } }"
            })
    void rowsThatThrowOrLoopBlockNoBuildAndCanBeReplacedOrDeleted(String text, String replacement) throws IOException {
        limits = Optional.of(new WorkLimits(1_000_000, 500));
        start(5, 600);
        IntStream.range(0, 6).forEach(i -> put(300 + i, -1 - i % 3));
        activate(text, replacement);
        finish();
        assertThat(progress().get(0).failedRows()).isEqualTo(6);
        assertThat(progress().get(0).firstFailure()).startsWith("t#0000000000000000300#: ");
        assertThat(query("row 300")).startsWith(text.startsWith("group") ? "[300=-1]" : "[ROW_UNREADABLE]");
        assertThat(query("b 5")).startsWith(text.startsWith("group") ? "[5=5]" : "[INDEX_INCOMPLETE]");
        for (int i = 0; i < 3; i++) {
            put(300 + i, i);
            assertThat(query("a 0")).startsWith("[INDEX_INCOMPLETE]");
            delete(303 + i);
            assertThat(query("b " + (303 + i))).doesNotContain("=");
        }
        assertComplete(7);
        assertThat(query("b 305")).isEqualTo("[]");
        assertThat(count("_failed")).isZero();
    }

    @Test
    void correctedConversionRetriesTheFailedRows() throws IOException {
        start(5, 100);
        put(0, -1);
        assertThat(tryActivate(converting("trap(-1)")).failure()).isPresent();
        activate(converting("trap(o.n())"));
        assertThat(tryActivate("/*table*/", ".withRowVersion(2)").failure()).isPresent();
        activate(converting("o.n() + 2"));
        model.put(0, 1);
        assertComplete(7);
    }

    /** A mutable field keeps the replicas from agreeing on the steps of the jar's code. */
    @ParameterizedTest
    @CsvSource({"1000000, static int mutable;", "1000000000, ;"})
    void slowFunctionShortensTheSteps(long steps, String member) throws IOException {
        limits = Optional.of(new WorkLimits(steps, 500));
        start(5, 100);
        IntStream.range(0, 100).forEach(id -> put(id, -4));
        activate("group(r.n())", "group(trap(r.n()))", "/*members*/", member);
        assertThat(finish()).isBetween(1L, 2_000_000L);
        assertThat(count("_index#t#a#")).isEqualTo(100);
    }

    /** At level 5, the agreed steps would end the step of the first jar, and the shared limit that of the second. */
    @ParameterizedTest
    @CsvSource({";", "static int mutable;"})
    void stepEndsByRowsOrAtTheFirstRowThatExceedsItsLimit(String member) throws IOException {
        limits = Optional.of(new WorkLimits(1_000_000, 500));
        start(6, 2_100, "A, B)", "B)");
        IntStream.range(0, 30).forEach(id -> put(id, -4));
        put(600, -3);
        put(601, -3);
        activate("group(r.n())", "group(trap(r.n()))", "/*members*/", member);
        for (int processed : List.of(512, 601, 602, 602 + 512)) {
            apply("cancel");
            assertThat(progress().get(0).processed()).isEqualTo(processed);
        }
        assertThat(progress().get(0).failedRows()).isEqualTo(2);
    }

    @Test
    void activationLeavesTheRowsAfterALoopingOneToTheTimer() throws IOException {
        limits = Optional.of(new WorkLimits(1_000_000, 500));
        start(6, 0, "A, B)", "B)");
        IntStream.range(0, 5).forEach(id -> put(id, -3));
        activate("group(r.n())", "group(trap(r.n()))");
        assertThat(progress().get(0).failedRows()).isEqualTo(1);
    }

    @Test
    void migrationCanUseTheNameOfADroppedTableAgain() throws IOException {
        start(5, 2_000);
        activate("/*migration*/", "T.drop(state); T.insert(state, row(1999, 0));");
        model.clear();
        model.put(1999, 0);
        apply("cancel");
        assertComplete(7);
    }

    @Test
    void dropRefusesToDeleteRowsThatTheMigrationHasCopiedIntoTheSameName() throws IOException {
        start(5, 300);
        String copy = "Table.of(\"t\", Row.class, Integer.class, Row::n).put(state, row(1, 999)); T.drop(state);";
        assertThat(tryActivate("/*migration*/", copy).failure().orElseThrow()).hasMessageContaining("different key");
    }

    /** The function's own bytecode stays the same. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "record P(int x, int y) {} | record P(int y, int x) {} | P.class, r -> r.p().orElse(null)",
                "enum P {X, Y} | enum P {Y, X} | Integer.class, r -> r.p().map(Enum::ordinal).orElse(0)",
                "record P(int x) {} | record P(int x, Optional<String> y) {} | String.class, r -> \"\" + r.p()"
            })
    void changedTypeRebuildsAnIndexThatDependsOnIt(String before, String after, String function) throws IOException {
        String[] edits = {
            "/*members*/", before,
            "record Row(int id, int n)", "record Row(int id, int n, Optional<P> p)",
            "new Row(id, n)", "new Row(id, n, Optional.empty())",
            "Integer.class, r -> group(r.n())", function,
            "Integer.class, Row::id);", "Integer.class, r -> r.p().map(p -> 1).orElse(null));"
        };
        start(5, 2_100, edits);
        edits[1] = after;
        activate(edits);
        assertThat(progress().get(0).unavailableIndexes()).containsExactly("a");
    }

    @ParameterizedTest
    @CsvSource({"4, \"a\"", "5, \"a\".trim()"})
    void migrationReadsAnIndexWithoutADigestOnlyIfItIsComplete(int level, String name) throws IOException {
        String[] edits = {"% 7", "% 7", "of(\"a\"", "of(" + name, "/*migration*/", "T.rowsBy(A, 9).list(state);"};
        start(level, 100, edits);
        replica.activate("pbft-features", 4, 5);
        edits[1] = "% 11";
        assertThat(tryActivate(edits).result().content().toUtf8()).startsWith("[INDEX_BUILDING]");
        edits[1] = "% 7";
        activate(edits);
        assertComplete(7);
    }

    @Test
    void versionWithoutAnyTablesCannotAbandonRows() throws IOException {
        start(5, 100);
        assertThat(tryActivate("Tables.of(T)", "Tables.of()", "% 7", "% 11")
                        .failure()
                        .orElseThrow())
                .hasMessageContaining("the new version omits it");
    }

    @Test
    void fillingACacheEndsNoStepOrPage() throws IOException {
        String cache = "static boolean warm; static int cached(int n) { for (int i = 0; !warm && i < 20; i++)"
                + " io.pbft.protocol.service.Format.exactJson(String.class).encode(\"x\".repeat(99_999));"
                + " warm = true; return n; }";
        String[] edits = {"/*members*/", cache, "/*table*/", converting("cached(o.n())")[1], ", A, B)", ")"};
        start(5, 2_100, ", A, B)", ")");
        activate(edits);
        String cold = query("row 0 first");
        assertThat(query("row 0 first")).isEqualTo(cold);
        // The old jar converts the first rows before the next activation, so only a new conversion fills the cache.
        edits[3] = converting("o.n()", "cached(o.n())")[1];
        activate(edits);
        apply("cancel");
        assertThat(progress().get(0).processed()).isGreaterThan(100);
    }

    @ParameterizedTest
    @CsvSource({
        "state.delete(e.key())",
        "'state.put(e.key(), Bytes.utf8(e.value().toUtf8().replace(\"n\\\":\", \"n\\\":-\")))'"
    })
    void pagesAdvanceThroughLeftoverIndexEntries(String change) throws IOException {
        limits = Optional.of(new WorkLimits(1_000_000, 500));
        String raw = "state.scan(T.rows().prefix(), T.rows(n[0]).prefix(), 102).forEach(e -> " + change + ");";
        start(5, LARGE, "group(r.n())", "r.n() > 0 ? 0 : null", "default ->", "case 'x' -> " + raw + "default ->");
        IntStream.range(0, 49).forEach(chunk -> apply("x " + (1 + 102 * chunk)));
        String page = "first";
        for (int pages = 0; pages < 20 && !page.startsWith("["); pages++) {
            page = query("a 0 " + page);
        }
        assertThat(page).isEqualTo("[Row[id=4999, n=4999]]");
    }

    @Test
    void conversionCannotStoreAnOversizedRow() throws IOException {
        start(5, 100);
        activate(
                "/*table*/", converting("o.n()")[1],
                "record Row(int id, int n)", "record Row(int id, int n, String text)",
                "new Row(id, n)", "new Row(id, n, Character.toString(0x20ac).repeat(n == 50 ? 130_000 : 0))");
        assertThat(query("row 50")).startsWith("[ROW_UNREADABLE]");
        put(50, 1);
        assertComplete(7);
    }
}
