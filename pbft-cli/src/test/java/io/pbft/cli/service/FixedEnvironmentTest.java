package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.SoftAssertions.assertSoftly;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.pbft.audit.determinism.JarScan;
import io.pbft.audit.determinism.JvmComparison;
import io.pbft.audit.determinism.Workload;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.StateMachine;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.host.Activation;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.host.environment.JarEnvironment;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.TypedService;
import io.pbft.testing.InMemoryState;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TimeZone;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Evaluates expressions in a pinned jar, on a machine whose defaults are unusual. */
class FixedEnvironmentTest {
    /** Each line has an expression and its text at level 6. The jar's query has the number of the line. */
    private static final List<String[]> CASES =
            """
            String.format("%.2f%n%%n", 1.5).replace((char) 10, '/') => 1.50/%n
            logged() => 2 true false
            decode(Names.class, "{'ids':[2,1],'names':{'2':0,'1':0}}") => Names[ids=[2, 1], names={2=0, 1=0}]
            "I".toLowerCase() + "%,d".formatted(1000) => i1,000
            Optional.of("i").map(String::toUpperCase).get() + Optional.empty().orElseGet("I"::toLowerCase) => Ii
            new DecimalFormat("0.0").format(2) + DecimalFormat.getInstance().format(.5) => 2.00.5
            MessageFormat.format("{0} ", 1.5) + new Scanner("2.5").nextDouble() => 1.5 2.5
            new SimpleDateFormat("HH:mm").format(0) + new SimpleDateFormat(" HH") {}.format(0) => 00:00 00
            Optional.of("HH").map(SimpleDateFormat::new).get().format(0) => 00
            java.time.ZoneOffset.systemDefault() + Calendar.getInstance().getTimeZone().getID() => UTCUTC
            DateTimeFormatter.ofLocalizedDate(FormatStyle.LONG).getLocale().toLanguageTag() => und
            IntStream.range(1, 999).allMatch(i -> Math.pow(i, .37) == StrictMath.pow(i, .37)) => true
            Set.of(5, 3, 9, 1, 7) + "" + Set.copyOf(List.of(5, 3, 5, 9, 1)) => [5, 3, 9, 1, 7][5, 3, 9, 1]
            Map.copyOf(Map.of(5, 0, 3, 0, 9, 0, 1, 0)) => {5=0, 3=0, 9=0, 1=0}
            Set.of(1, 1) => java.lang.IllegalArgumentException
            Set.of(1, null) => java.lang.NullPointerException
            Set.of(1, 2).remove(1) => java.lang.UnsupportedOperationException
            Map.of(1, 2, 1, 3) => java.lang.IllegalArgumentException
            Map.copyOf(Collections.singletonMap(1, null)) => java.lang.NullPointerException
            Stream.of(2, 1).collect(toCollection(HashSet::new)) + "" + Stream.of(2, 1).collect(toSet()) => [2, 1][2, 1]
            Stream.of(2, 1, 2).collect(groupingBy(n -> n)) => {2=[2, 2], 1=[1]}
            Stream.of(2, 1, 3).collect(toUnmodifiableMap(n -> n, n -> 0)) => {2=0, 1=0, 3=0}
            Stream.of(1, 1).collect(toMap(n -> n, n -> n)) => java.lang.IllegalStateException
            new HashMap<Integer, Integer>() {{ put(3, 0); super.clear(); super.put(2, 0); put(1, 0); }} => {2=0, 1=0}
            io.pbft.protocol.service.Format.json(Tags.class).encode(new Tags(Set.of(2, 1))).toUtf8() => {"ids":[1,2]}
            decode(Role.class, "{'rights':['F','A','E','B','D','C']}") => Role[rights=[F, A, E, B, D, C]]
            stored(decode(Role.class, "{'rights':['F','A','E']}").rights()) => {"rights":["A","E","F"]}
            stored(new HashSet<>(List.of(Right.F, Right.A))) => {"rights":["A","F"]}
            stored(Stream.of(Right.F, Right.A).collect(toSet())) => {"rights":["A","F"]}
            stored(new LinkedHashSet<>(List.of(Right.F, Right.A))) => {"rights":["F","A"]}
            MessageFormat.format("{0,date,HH:mm} {0,time,HH}", 60_000L) => 00:01 00
            Stream.of(new MessageFormat("{0,time,HH}")).map(f -> f.format(new Long[] {0L})).toList() => [00]
            withPattern("{0,time,HH}").format(new Long[] {0L}) => 00
            new HashSet<Integer>(4, 1) {{ add(2); super.add(1); }} + "" + new HashSet<>(4) => [2, 1][]
            new MessageFormat("{0,date,HH}", Locale.US).format(new Long[] {0L}) => 00
            String.format("%s%%t %tR %<d %2$-3TH|%tH", "$", 60_000L, new Date(0)) => $%t 00:01 60000 00 |00
            new Formatter().format((Locale) null, "%tH %tH %tH", 0L, java.time.LocalTime.NOON, null) => 00 12 null
            String.format("%tH %tH", 0L) => java.util.MissingFormatArgumentException
            Stream.of(HashSet.newHashSet(2)).peek(s -> s.addAll(List.of(2, 1))).toList() => [[2, 1]]
            Optional.of(2).map(HashMap::newHashMap).get().getClass().getSimpleName() => LinkedHashMap
            switch ((Object) new Tags(Set.of(2, 1))) { case Tags(var ids) -> ids; default -> 0; } => [2, 1]
            ownLineEnding() => ;
            DECODED_AT_START => Tags[ids=[2, 1]]
            new ArrayList<>(new HashSet<>(IntStream.range(0, 999).boxed().toList())).size() => 999
            new ArrayList<>(Set.copyOf(IntStream.range(0, 999).boxed().toList())).size() => 999
            """.lines().map(line -> line.split(" => ", 2)).toList();

    private static final String IMPORTS = """
        import static java.util.stream.Collectors.*;
        import java.text.*; import java.time.format.*; import java.util.*; import java.util.stream.*;
        """;

    private static final String MEMBERS = """
        public record Tags(Set<Integer> ids) {}
        public record Names(Set<Integer> ids, HashMap<Integer, Integer> names) {}
        public record Role(Set<Right> rights) {}
        public enum Right { A, B, C, D, E, F }
        static final String DECODED_AT_START = decode(Tags.class, "{'ids':[2,1]}").toString();
        static <T> T decode(Class<T> type, String json) {
            return io.pbft.protocol.service.Format.json(type).decode(Bytes.utf8(json.replace((char) 39, '"')));
        }
        static String stored(Set<Right> rights) {
            return io.pbft.protocol.service.Format.json(Role.class).encode(new Role(rights)).toUtf8();
        }
        static java.text.MessageFormat withPattern(String pattern) {
            var format = new java.text.MessageFormat("");
            format.applyPattern(pattern);
            return format;
        }
        static Object ownLineEnding() {
            var text = new java.io.StringWriter();
            try (java.io.BufferedWriter out = new java.io.BufferedWriter(text) {
                public void newLine() { text.write(";"); }
            }) { out.newLine(); } catch (java.io.IOException e) { return e; }
            return text;
        }
        static String logged() {
            var log = org.slf4j.LoggerFactory.getLogger("shop");
            int[] calls = {0};
            Object argument = new Object() { public String toString() { return "call " + ++calls[0]; } };
            log.info("{}", argument);
            log.atInfo().addArgument(() -> argument).setCause(new Exception("why")).log("{}");
            log.debug("{}", argument);
            return calls[0] + " " + log.isInfoEnabled() + " " + log.isDebugEnabled();
        }
        public Optional<Bytes> sampleOperation(long number, java.util.random.RandomGenerator random) {
            return Optional.of(io.pbft.protocol.service.Service.prefix("shop").concat(Bytes.utf8("put 1 1")));
        }
        public Optional<Bytes> sampleQuery(long number, java.util.random.RandomGenerator random) {
            return Optional.of(io.pbft.protocol.service.Service.prefix("shop").concat(Bytes.utf8("case 1")));
        }
        """;

    private static final int FORMAT = 0;
    private static final int LOGGING = 1;
    private static final int DECODING = 2;

    private static Path file;

    private final Locale locale = Locale.getDefault();
    private final TimeZone zone = TimeZone.getDefault();
    private final ch.qos.logback.classic.Logger logger =
            (ch.qos.logback.classic.Logger) LoggerFactory.getLogger("shop");

    @BeforeAll
    static void compile(@TempDir Path temp) throws IOException {
        String cases = IntStream.range(0, CASES.size())
                .mapToObj(i -> "if (key == " + i + ") return Bytes.utf8(\"\" + (" + CASES.get(i)[0] + "));\n")
                .collect(Collectors.joining());
        file = TableJars.write(
                temp, 1, "import java.util.*;", IMPORTS, "/*members*/", MEMBERS, "var range", cases + "var range");
    }

    @BeforeEach
    void changeDefaults() {
        Locale.setDefault(Locale.forLanguageTag("tr-TR"));
        TimeZone.setDefault(TimeZone.getTimeZone("Pacific/Chatham"));
        System.clearProperty(JarEnvironment.LOG_LEVEL_PROPERTY);
        logger.setLevel(ch.qos.logback.classic.Level.OFF);
    }

    @AfterEach
    void restoreDefaults() {
        Locale.setDefault(locale);
        TimeZone.setDefault(zone);
        logger.setLevel(null);
        logger.detachAndStopAllAppenders();
    }

    private static Digest clusterAt(int level) {
        return ClusterIds.withGeneration(Digest.ZERO, level);
    }

    private static ActivationTrial activatedAt(int level) throws IOException {
        return activatedAt(level, PinnedJar.read(file), new MemoryStateStore(new MemoryStateStore.Disk()));
    }

    private static ActivationTrial activatedAt(int level, PinnedJar jar, MemoryStateStore store) {
        ActivationTrial replica = new ActivationTrial(
                clusterAt(level),
                List.of(),
                List.of(),
                store,
                Services.of(new KvStateMachine()).withJars(JarStore.of().add(jar)));
        assertThat(replica.activate(jar.version(), Optional.empty()).failure()).isEmpty();
        replica.activate("pbft-features", level, 6);
        return replica;
    }

    private static ActivationTrial.Call call(ActivationTrial replica, int line) {
        return replica.query(Service.prefix("shop").concat(Bytes.utf8("case " + line)));
    }

    private static String text(ActivationTrial replica, int line) {
        return call(replica, line).result().content().toUtf8();
    }

    @Test
    void resultsIgnoreTheMachine() throws IOException {
        ActivationTrial replica = activatedAt(6);
        assertSoftly(softly -> IntStream.range(0, CASES.size())
                .forEach(i ->
                        softly.assertThat(text(replica, i)).as(CASES.get(i)[0]).isEqualTo(CASES.get(i)[1])));
    }

    @Test
    void overridesAndTheirSuperCallsIgnoreTheMachineAtLevel7(@TempDir Path temp) throws IOException {
        String members = """
            static String print() {
                var bytes = new ByteArrayOutputStream() { public String toString() { return super.toString() + "!"; } };
                PrintStream stream = new PrintStream(bytes) {
                    public PrintStream printf(String p, Object... v) { return super.printf("a" + p, v); }
                    public PrintStream format(String p, Object... v) { return super.format("b" + p, v); }
                };
                PrintWriter writer = new PrintWriter(bytes, true) {
                    public PrintWriter printf(Locale l, String p, Object... v) { return super.printf(l, "c" + p, v); }
                    public PrintWriter format(Locale l, String p, Object... v) { return super.format(l, "d" + p, v); }
                };
                stream.printf("%.1f ", 1.5).format("%tR ", 0L);
                writer.printf(Locale.GERMANY, "%.1f %tR ", 1.5, 0L);
                new PrintWriter(bytes, true) {}.append("").printf("%.1f", 2.5);
                return Optional.<ByteArrayOutputStream>of(bytes).map(ByteArrayOutputStream::toString).get();
            }
            """;
        PinnedJar jar = TableJars.of(
                temp,
                1,
                "import java.util.*;",
                "import java.util.*; import java.io.*;",
                "/*members*/",
                members,
                "var range",
                "if (key == 0) return Bytes.utf8(print()); var range");

        assertThat(text(activatedAt(7, jar, new MemoryStateStore(new MemoryStateStore.Disk())), 0))
                .isEqualTo("ba1.5 b00:00 dc1,5 00:00 2.5!");
    }

    @Test
    void releasedJarKeepsTheDefaultsOfItsReplica() throws IOException {
        ActivationTrial replica = activatedAt(5);
        assertThat(text(replica, FORMAT)).startsWith("1,50");
        assertThat(text(replica, LOGGING)).isEqualTo("0 false false");
        assertThat(text(replica, DECODING)).isEqualTo("Names[ids=[1, 2], names={1=0, 2=0}]");
    }

    @Test
    void substitutesCostAsMuchAsTheOriginals() throws IOException {
        for (int line : List.of(FORMAT, CASES.size() - 2, CASES.size() - 1)) {
            assertThat(call(activatedAt(6), line).usage())
                    .isEqualTo(call(activatedAt(5), line).usage());
        }
    }

    @Test
    void realLoggerReceivesOnlyFinishedText() throws IOException {
        ListAppender<ILoggingEvent> events = new ListAppender<>();
        events.start();
        logger.addAppender(events);
        logger.setLevel(ch.qos.logback.classic.Level.TRACE);

        assertThat(text(activatedAt(6), LOGGING)).isEqualTo("2 true false");
        assertThat(events.list).map(ILoggingEvent::getMessage).containsExactly("call 1", "call 2");
        assertThat(events.list.get(1).getThrowableProxy().getMessage()).isEqualTo("java.lang.Exception: why");
    }

    @Test
    void commandsEvaluateTheLogArgumentsOfAReleasedJarLikeADefaultReplica() throws IOException {
        CommandRun.of("version");
        assertThat(logger.isInfoEnabled()).isFalse();
        assertThat(text(activatedAt(5), LOGGING)).isEqualTo("2 true false");
    }

    @Test
    @Tag("slow")
    void comparisonOfJvmsVariesTheLogLevelOfAReleasedJar(@TempDir Path temp) throws Exception {
        PinnedJar jar = PinnedJar.read(file);
        Workload workload = new Workload(clusterAt(5), List.of(), List.of(), List.of(file), List.of());
        workload.activate(jar.version(), Optional.empty());
        workload.addSamples(jar.newProvider(), 1, 0, 1);
        assertThat(JvmComparison.run(workload, temp, JvmComparison.STEP_TIMEOUT)
                        .difference()
                        .orElseThrow())
                .contains("0 false false", "3 true true");
    }

    @Test
    @Tag("slow")
    void simulationScansAndComparesAtItsFeatureLevel() {
        CommandRun run = CommandRun.of("sim", "--service", file, "--feature-level", 5, "--ops", 4, "--json");
        assertThat(run.out()).as(run.err()).contains("Set.of has", "0 false false", "3 true true");
    }

    @Test
    void scanOmitsTheCallsThatTheLoaderReplaces() {
        assertThat(JarScan.warnings(file, 5).toString()).contains("String.format", "Math.pow", "Set.of has");
        assertThat(JarScan.warnings(file, 6))
                .filteredOn(warning -> !warning.contains("batch budget") && !warning.contains("overrides migrate"))
                .filteredOn(warning -> !warning.contains("a pattern that the scan cannot read"))
                .satisfiesExactly(
                        first -> assertThat(first).contains("Calendar.getInstance reads the clock"),
                        second -> assertThat(second).contains("new Date creates a value"));
    }

    @Test
    void trialComputesTheSameKeysAsAReplica(@TempDir Path temp) throws IOException {
        String key = "r -> decode(Tags.class, \"{'ids':[2,1]}\").ids().iterator().next(), A, B";
        PinnedJar jar = TableJars.of(temp, 1, "/*members*/", MEMBERS, "Row::id, A, B", key);
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
        activatedAt(6, jar, store).apply(Service.prefix("shop").concat(Bytes.utf8("put 2 0")));
        assertThat(Activation.decodeAll(((HostedJar) jar).newProvider(6), 6, store.state()))
                .isOne();
    }

    @Test
    void localClusterWarnsAtItsInitialLevel() {
        ServiceOptions services = new ServiceOptions();
        services.add(file);
        for (int level : List.of(5, 6)) {
            StringWriter err = new StringWriter();
            services.printWarnings(clusterAt(level), new PrintWriter(err));
            assertThat(err.toString().contains("Set.of has")).as(err.toString()).isEqualTo(level == 5);
        }
    }

    @Test
    void localClusterWarnsOnceAboutCopiesOfAJar(@TempDir Path jars) throws IOException {
        Files.copy(file, jars.resolve("copy.jar"));
        ServiceOptions services = new ServiceOptions();
        services.add(file);
        services.add(jars);
        StringWriter err = new StringWriter();
        services.printWarnings(clusterAt(5), new PrintWriter(err));
        assertThat(err.toString()).contains("Set.of has").doesNotContain("copy.jar");
    }

    public record Price() implements Query<String> {}

    public record Tags(Set<Integer> ids) {}

    public static final class Prices extends TypedService {
        @SuppressWarnings({"deprecation", "DefaultLocale"})
        public Prices() {
            super("prices");
            Tags tags = Format.json(Tags.class).decode(Bytes.utf8("{\"ids\":[2,1]}"));
            onQuery(Price.class, (price, view) -> String.format("%.1f %s", 1.5, tags.ids()));
        }
    }

    @Test
    void unitTestOfTheStarterHasTheSameEnvironment() {
        TypedService service =
                (TypedService) PinnedJar.ofClass("prices", 1, Prices.class).newProvider();
        assertThat(new InMemoryState().call(service, new Price())).isEqualTo("1.5 [2, 1]");
    }

    public static final class Keys implements ServiceProvider {
        @Override
        public String name() {
            return "keys";
        }

        @Override
        public StateMachine create() {
            new Ed25519().signer(Bytes.wrap(new byte[32]));
            return new KvStateMachine();
        }
    }

    private static long signatureSteps(int level) {
        ServiceProvider provider = ((HostedJar) PinnedJar.ofClass("keys", 1, Keys.class)).newProvider(level);
        return WorkMeter.measure(() -> WorkMeter.run(JarRules.atLevel(level, WorkLimits.DEFAULT), provider::create))
                .steps();
    }

    @Test
    void classFromATestPaysThePricesOfItsActivation() {
        assertThat(signatureSteps(6) - signatureSteps(5)).isEqualTo(10_000 - 8);
    }
}
