package io.pbft.audit.determinism;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.admin.internal.review.ScannedJar;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.service.ServiceProvider;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

class FieldScanTest {
    /** Each line has the members of a service, a statement of its handler, and the subject of the risk. */
    private static final List<String> CHANGING = """
        long last; | ++last; | the field S.last
        static long last; | last++; | the static field S.last
        long last; long next() { return ++last; } | next(); | the field S.last
        Table<?, ?> lazy; | if (lazy == null) lazy = ROWS; | the field S.lazy
        final AtomicLong ids = new AtomicLong(); | ids.incrementAndGet(); | the field S.ids
        final LongAdder sum = new LongAdder(); | sum.add(1); | the field S.sum
        final Random dice = new Random(1); | dice.nextInt(); | the field S.dice
        static final long[][] SUMS = {{0}}; | SUMS[0][0] += 2; | the static field S.SUMS
        final byte[] last = {0}; | System.arraycopy(new byte[1], 0, last, 0, 1); | the field S.last
        final int[] last = {0}; | Arrays.fill(last, 1); | the field S.last
        final StringBuilder log = new StringBuilder(); | log.append(c); | the field S.log
        static final Map<String, Long> M = new TreeMap<>(); | var alias = M; alias.clear(); | the static field S.M
        final Map<String, List<String>> m = new TreeMap<>(); | m.get("a").add("b"); | the field S.m
        final Map<String, Long> m = new TreeMap<>(); | for (var e : m.entrySet()) e.setValue(1L); | the field S.m
        final Map<String, Counter> m = new TreeMap<>(); | m.get("a").count++; | the field S.m
        final List<String> all = new ArrayList<>(); | Collections.sort(all); | the field S.all
        final List<String> all = new ArrayList<>(); | c.items().forEach(all::add); | the field S.all
        final List<String> all = new ArrayList<>(); | c.items().forEach(it -> all.add(it)); | the field S.all
        final List<String> all = new ArrayList<>(); | Lists.append(1, all); | the field S.all
        final List<Long> all = new ArrayList<>(); List<?> all() { return all; } | all().clear(); | the field S.all
        final Counter ids = new Counter(); | ids.next(); | the field S.ids
        final Ids ids = new Counter(); | ids.next(); | the field S.ids
        | Counter.SHARED.next(); | the static field Counter.SHARED
        final Cache cache = new Cache(); | cache.put("a", "b"); | the field S.cache
        long last; final LongSupplier ids = () -> ++last; | ids.getAsLong(); | the field S.last
        long last; | new Runnable() { public void run() { last++; } }.run(); | the field S.last
        enum Kind { A; int uses; } | Kind.valueOf("A").uses++; | the field S$Kind.uses
        long last; { onTimer(Row.class, this::fire); } void fire(Row r, Transaction t) { last++; } | | the field S.last
        long last; { onMigration(2, t -> last = 1); } | | the field S.last
        static long n; static final Object I = Index.of("i", Long.class, (Row r) -> ++n); | | the static field S.n
        { long[] last = {0}; onTimer(Row.class, (r, t) -> last[0]++); } | | a field of an object that this lambda
        { onTimer(Row.class, new Counter()::fire); } | | a field of an object that this lambda
        { onTimer(Row.class, new Firing()); } | | a field of this handler
        { onMigration(2, new Consumer<>() { int n; public void accept(Transaction t) { n++; } }); } | | a field of this
        final TreeMap<Long, Counter> m = new TreeMap<>(); | m.firstEntry().getValue().next(); | the field S.m
        final Map<Long, Counter> m = Map.of(); | Optional.ofNullable(m.get(1L)).orElseThrow().next(); | the field S.m
        final BitSet used = new BitSet(); | used.or(new BitSet()); | the field S.used
        final Counter ids = new Counter(); | var it = ids; LONG_CHAIN it.next(); | the field S.ids
        """.lines().toList();

    private static final String SERVICE = """
        package app%s;
        import io.pbft.checkpoint.*; import io.pbft.crypto.*; import io.pbft.protocol.service.*;
        import io.pbft.replica.*; import io.pbft.replica.service.*; import io.pbft.replica.table.*;
        import java.math.*; import java.util.*; import java.util.concurrent.atomic.*; import java.util.function.*;
        public class S extends TypedService {
            record Row(long id) {}
            record Place(List<String> items) implements Command<Long> {}
            static final Table<Long, Row> ROWS = Table.of("rows", Row.class, Long.class, Row::id);
            %s
            public S() { super("app", ROWS); onCommand(Place.class, (c, tx) -> { %s return 0L; }); }
        }
        interface Ids { long next(); }
        class Counter implements Ids {
            static final Counter SHARED = new Counter();
            long count;
            public long next() { return ++count; }
            Counter self() { return this; }
            void fire(S.Row row, Transaction tx) { next(); }
        }
        class Firing implements BiConsumer<S.Row, Transaction> {
            final List<S.Row> fired = new ArrayList<>();
            public void accept(S.Row row, Transaction tx) { fired.add(row); }
        }
        class Cache extends LinkedHashMap<String, String> {}
        class Lists {
            static void append(long id, List<String> target) { target.add("" + id); }
            static void copy(List<String> target, List<String> source) { target.addAll(source); }
            static <T> T checked(T value) { return Objects.requireNonNull(value); }
        }
        """;

    private static final String ORDINARY_MEMBERS = """
        enum Kind {
            RETAIL(1), TRADE(2) { int rate() { return 3; } };
            private static final Map<Integer, Kind> BY_CODE = new TreeMap<>();
            static { Arrays.stream(values()).forEach(kind -> BY_CODE.put(kind.code, kind)); }
            private final int code;
            Kind(int code) { this.code = code; }
            int rate() { return code; }
        }
        static final class Basket {
            private final List<String> lines = new ArrayList<>();
            private long total;
            Basket(List<String> first) { lines.addAll(first); }
            Basket add(String line) { lines.add(line); total++; return this; }
            Basket copy() { return new Basket(lines); }
            void save(Transaction tx) { total = ROWS.put(tx, new Row(total)).id(); }
        }
        static final class Steps implements Iterator<String> {
            int done;
            public boolean hasNext() { return done < 2; }
            public String next() { return "" + done++; }
        }
        private static final org.slf4j.Logger LOG = org.slf4j.LoggerFactory.getLogger(S.class);
        private static final java.util.regex.Pattern NAME = java.util.regex.Pattern.compile("a+");
        private static final Index<Row> BY_ID = Index.of("id", Long.class, Row::id);
        private static final List<String> DEFAULTS = List.of("a");
        private static final Basket EMPTY = new Basket(DEFAULTS);
        private static final int[] WEIGHTS = {3, 1};
        private static final BitSet DIGITS = new BitSet();
        private static final Supplier<List<String>> LISTS = ArrayList::new;
        private static final Map<String, BigDecimal> RATES = new TreeMap<>();
        static { rate("a"); DIGITS.set('0', '9'); Arrays.setAll(WEIGHTS, i -> WEIGHTS[i]++); }
        private static void rate(String name) { RATES.put(name, BigDecimal.ONE); }
        private final Map<String, UnaryOperator<Basket>> rules = new TreeMap<>();
        static { Consumer<String> define = name -> rate(name); define.accept("b"); }
        static { List<String> all = new ArrayList<>(); Consumer<String> add = all::add; add.accept("b"); }
        { onMigration(2, new Consumer<>() { public void accept(Transaction t) { new Firing().accept(null, t); } }); }
        private int limit;
        private int drawn;
        { configure(); }
        private void configure() { limit = 3; rules.put("gift", basket -> basket.add("gift")); }
        void setLimitForTests(int value) { limit = value; }
        protected List<TypedOperation<?>> samples(java.util.random.RandomGenerator random, List<String> names) {
            drawn++;
            return List.of();
        }
        public static void main(String[] args) {
            Consumer<String> remove = RATES::remove;
            Runnable clear = () -> RATES.clear();
            remove.accept("a");
        }
        """;

    private static final String ORDINARY_HANDLER = """
        assert limit > 0;
        switch (Kind.BY_CODE.get(limit)) { case RETAIL -> LOG.info("retail"); default -> Kind.TRADE.rate(); }
        Arrays.sort(Kind.values());
        NAME.matcher("a").replaceAll("b");
        RATES.get("a").add(BigDecimal.TEN).setScale(2);
        for (String name : RATES.keySet()) new StringBuilder(name).append(DEFAULTS).insert(0, DIGITS.nextSetBit(0));
        for (String name : DEFAULTS) new Steps().next();
        int[] weights = WEIGHTS.clone();
        weights[0] = WEIGHTS[1];
        System.arraycopy(WEIGHTS, 0, weights, 0, 1);
        List<String> local = new ArrayList<>(DEFAULTS);
        DEFAULTS.forEach(local::add);
        DEFAULTS.forEach(name -> local.add(name));
        Consumer<String> collect = name -> local.add(name);
        collect.accept("a");
        Consumer<Transaction> later = t -> local.clear();
        later.accept(tx);
        Lists.checked(DEFAULTS);
        Lists.copy(Lists.checked(local), DEFAULTS);
        Collections.addAll(local, DEFAULTS.toArray(String[]::new));
        DEFAULTS.stream().sorted().collect(java.util.stream.Collectors.toCollection(ArrayList::new)).add("a");
        LISTS.get().add("a");
        rules.get("gift").apply(EMPTY.copy().add("a")).save(tx);
        Runnable count = new Counter()::next;
        count.run();
        ROWS.put(tx, new Row(local.size()));
        """;

    private static final String MACHINE = """
        package machine;
        import io.pbft.checkpoint.*; import io.pbft.crypto.*; import io.pbft.replica.*;
        import io.pbft.replica.service.*;
        public class S implements ServiceProvider {
            public String name() { return "app"; }
            public StateMachine create() {
                return new StateMachine() {
                    long last;
                    public Bytes apply(Operation op, State state) { last++; org.other.Cache.fill(); return null; }
                    public Bytes query(Operation operation, StateView state) { new Typed(); return null; }
                };
            }
        }
        class Base { long count; void count() { count++; } }
        class Typed extends Base implements StateMachine {
            public Bytes apply(Operation operation, State state) { count(); return null; }
            public Bytes query(Operation operation, StateView state) { return null; }
        }
        """;

    @TempDir
    private static Path temp;

    @BeforeAll
    static void compile() throws IOException {
        List<String> arguments = new ArrayList<>(
                List.of("-proc:none", "-d", temp.resolve("classes").toString()));
        for (int i = 0; i < CHANGING.size(); i++) {
            String[] parts = CHANGING.get(i)
                    .replace("LONG_CHAIN", "it = it.self();".repeat(4_000))
                    .split("\\|", -1);
            arguments.add(write("app" + i + "/S.java", SERVICE.formatted(String.valueOf(i), parts[0], parts[1])));
        }
        arguments.add(write("app/S.java", SERVICE.formatted("", ORDINARY_MEMBERS, ORDINARY_HANDLER)));
        arguments.add(write("machine/S.java", MACHINE));
        arguments.add(write(
                "Cache.java",
                "package org.other; public class Cache { static int n; public static void fill() { n++; } }"));
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, arguments.toArray(String[]::new)))
                .isZero();
    }

    private static String write(String name, String source) throws IOException {
        Files.createDirectories(temp.resolve(name).getParent());
        return Files.writeString(temp.resolve(name), source).toString();
    }

    private static Path jar(String... packages) throws IOException {
        Path classes = temp.resolve("classes");
        Path jar = temp.resolve("service.jar");
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(jar))) {
            out.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            out.write((packages[0] + ".S").getBytes(StandardCharsets.UTF_8));
            for (String name : packages) {
                try (Stream<Path> files = Files.list(classes.resolve(name))) {
                    for (Path file : files.toList()) {
                        out.putNextEntry(new ZipEntry(name + "/" + file.getFileName()));
                        Files.copy(file, out);
                    }
                }
            }
        }
        return jar;
    }

    @ParameterizedTest
    @FieldSource("CHANGING")
    void changeByAHandlerIsARisk(String line) throws IOException {
        assertThat(JarScan.review(jar("app" + CHANGING.indexOf(line)), FeatureLevel.BASE)
                        .risks())
                .singleElement()
                .asString()
                .containsPattern("\\(S.java:(9|10)\\): ")
                .contains("): " + line.substring(line.lastIndexOf('|') + 2))
                .endsWith(" changes, but a restart resets it. Store the data in the State");
    }

    @Test
    void constantsSetupAndLocalObjectsAreQuiet() throws IOException {
        assertThat(JarScan.warnings(jar("app"))).isEmpty();
    }

    @Test
    void fieldOfAStateMachineIsARiskAndThatOfALibraryIsANote() throws IOException {
        ScannedJar found = JarScan.review(jar("machine", "org/other"), FeatureLevel.NEWEST);

        assertThat(found.risks())
                .satisfiesExactlyInAnyOrder(
                        risk -> assertThat(risk).contains("machine.S$1.apply(S.java:9): the field S$1.last changes"),
                        risk -> assertThat(risk).contains("machine.Typed.apply(S.java:16): a field of Typed changes"));
        assertThat(found.notes()).singleElement().asString().contains("the static field Cache.n changes");
    }
}
