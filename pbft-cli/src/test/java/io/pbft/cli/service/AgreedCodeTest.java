package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.audit.determinism.JarScan;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.host.JarMachine;
import io.pbft.replica.host.limits.WorkBudget;
import io.pbft.replica.service.ServiceProvider;
import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.ClassNode;

/** Tests whose computation uses up the batch budget. The numbers of calls are replicated, so they must never change. */
class AgreedCodeTest {
    private static final int ALL_CALLS = 40;
    private static final String SOURCE = """
        import io.pbft.replica.service.*; import java.util.*;
        import java.util.function.*; import java.util.stream.*;
        public class Sums extends TypedService {
            public record Sum() implements io.pbft.protocol.service.Query<Integer> {}
            enum Side { BUY, SELL }
            static final List<String> NAMES = List.of("b", "a");
            static int work(Object unused) {
                int sum = 0;
                for (int i = 0; i < 300_000; i++) sum += i;
                return sum;
            }
            public Sums() {
                super("sums");
                int[] captured = {0};
                onQuery(Sum.class, (sum, view) -> { BODY; return 0; });
            }
            MEMBERS
        }\
        """;

    private static final String SHAPES = """
        sealed interface Shape {}
        record Dot() implements Shape {}
        record Line(Side side, long length) implements Shape {}
        enum Mark implements Shape { CROSS }
        static Shape shape() { return new Line(Side.BUY, 2); }
        """;

    @TempDir
    Path directory;

    /** Builds a jar as the starter of release 0.9.0 did. */
    private Path build(String members, String body) throws IOException {
        return build(17, members, body);
    }

    private Path build(int release, String members, String body) throws IOException {
        Path source = Files.writeString(
                directory.resolve("Sums.java"),
                SOURCE.replace("MEMBERS", members).replace("BODY", body));
        assertThat(ToolProvider.getSystemJavaCompiler()
                        .run(null, null, null, "--release=" + release, "-proc:none", source.toString()))
                .isZero();
        Path jar = directory.resolve("sums.jar");
        try (Stream<Path> files = Files.list(directory);
                FileSystem zip = FileSystems.newFileSystem(jar, Map.of("create", true))) {
            for (Path file :
                    files.filter(any -> any.toString().endsWith(".class")).toList()) {
                Files.copy(file, zip.getPath(file.getFileName().toString()));
            }
            Files.writeString(
                    Files.createDirectories(zip.getPath("META-INF/services")).resolve(ServiceProvider.class.getName()),
                    "Sums");
            Files.writeString(zip.getPath("META-INF/MANIFEST.MF"), "Pbft-Service: sums\nPbft-Service-Version: 1\n");
        }
        return jar;
    }

    private static int callsPerTurn(Path jar, int level) throws IOException {
        StateMachine machine = new JarMachine(
                HostedJar.load(jar).newProvider(level).create(), JarRules.atLevel(level, WorkLimits.DEFAULT));
        WorkBudget budget = new WorkBudget(() -> 1, Long.MAX_VALUE);
        int calls = 0;
        while (calls < ALL_CALLS && budget.tryBegin(0)) {
            machine.query(
                    Operation.of(Bytes.utf8("{\"type\":\"Sum\"}")),
                    new MemoryStateStore(new MemoryStateStore.Disk()).state());
            budget.end(0);
            calls++;
        }
        return calls;
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "switch (Side.valueOf(\"BUY\")) { case BUY -> work(0); default -> {} }",
                "NAMES.stream().sorted(Comparator.comparing(String::length)).map(Sums::work).toList()",
                "NAMES.stream().flatMap(Stream::of)"
                        + ".collect(Collectors.toMap(n -> n, Sums::work, Math::max, TreeMap::new))",
                "IntStream.range(0, 2_000).forEach(i -> view.get(io.pbft.crypto.Bytes.utf8(\"key\")))",
                "switch (NAMES.get(0)) { case \"b\" -> work(0); default -> {} }",
                "byte[] buffer = new byte[3_000_000]"
            })
    void computationEndsATurnFromLevelFive(String body) throws IOException {
        Path jar = build("", body);
        assertThat(JarScan.warnings(jar)).isEmpty();
        assertThat(callsPerTurn(jar, 5)).isEqualTo(8);
        assertThat(callsPerTurn(jar, 4)).isEqualTo(ALL_CALLS);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        5 | '' | switch (shape()) { case Line l when l.length() > 1 -> work(0); case Line _, Dot _, Mark _ -> {} }
        5 | '' | switch (shape()) { case Mark.CROSS -> {} case null, default -> work(0); }
        5 | '' | switch (Side.BUY) { case SELL -> {} case Side _ -> work(0); }
        5 | '' | work(NAMES.reversed().getFirst() + Math.clamp(7L, 0, 5) + LinkedHashMap.newLinkedHashMap(2))
        7 | '' | if (shape() instanceof Line(Side _, long length) && length > 1) work(0)
        7 | '' | switch (shape()) { case Line(var side, _) -> work(side); case Dot(), Mark _ -> {} }
        7 | '' | work(new LinkedHashSet<>(NAMES).reversed().getFirst())
        7 | '' | work(new LinkedHashMap<>().reversed().sequencedValues().isEmpty())
        7 | '' | NAMES.stream().gather(Gatherers.windowFixed(2)).forEach(Sums::work)
        7 | '' | work(NAMES.stream().gather(Gatherers.scan(() -> "", String::concat)).toList())
        7 | void main() { IO.println(1); } | work(0)
        """)
    void java25CodeIsCountedFromItsLevel(int firstLevel, String members, String body) throws IOException {
        Path jar = build(25, SHAPES + members, body);
        assertThat(JarScan.warnings(jar)).isEmpty();
        assertThat(callsPerTurn(jar, 7)).isEqualTo(8);
        assertThat(JarScan.warnings(jar, 6)).hasSize(firstLevel == 7 ? 1 : 0);
        assertThat(callsPerTurn(jar, 6)).isEqualTo(firstLevel == 7 ? ALL_CALLS : 8);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        HashMap.newHashMap(2) | uses java.util.HashMap.newHashMap
        Thread.ofVirtual() | uses java.lang.Thread.ofVirtual
        Gatherers.mapConcurrent(2, name -> name) | uses java.util.stream.Gatherers.mapConcurrent
        Gatherer.of((state, name, next) -> next.push(name)) | uses java.util.stream.Gatherer
        NAMES.stream().gather(Gatherers.windowSliding(2)).findFirst() | may stop early
        new LinkedHashSet<>(NAMES).reversed().parallelStream() | parallelStream
        Throwable failure = new Error(); failure.toString().chars() | uses java.lang.Throwable.toString
        """)
    void java25CodeWhoseStepsMayVaryIsNotCounted(String body, String reason) throws IOException {
        Path jar = build(25, "", body + "; work(0)");
        assertThat(JarScan.warnings(jar))
                .anySatisfy(warning -> assertThat(warning).contains("cannot count", reason));
        assertThat(callsPerTurn(jar, 7)).isEqualTo(ALL_CALLS);
    }

    @ParameterizedTest
    @CsvSource({"$SWITCH_TABLE$Side, 0", "$cache, 1"})
    void cacheThatACompilerGeneratesIsNeverCounted(String name, int warnings) throws IOException {
        String members = "static int @; static int @() { return new int[3_000_000].length; }";
        Path jar = build(members.replace("@", name), name + "()");
        try (FileSystem zip = FileSystems.newFileSystem(jar)) {
            Path file = zip.getPath("Sums.class");
            ClassNode type = new ClassNode();
            new ClassReader(Files.readAllBytes(file)).accept(type, 0);
            type.fields.forEach(field -> field.access |= field.name.equals(name) ? Opcodes.ACC_SYNTHETIC : 0);
            ClassWriter writer = new ClassWriter(0);
            type.accept(writer);
            Files.write(file, writer.toByteArray());
        }

        assertThat(callsPerTurn(jar, 5)).isEqualTo(ALL_CALLS);
        assertThat(JarScan.warnings(jar).stream().filter(text -> text.contains("cannot count")))
                .hasSize(warnings);
    }

    @Test
    void comparatorDoesNotExemptAHandlerWithTheSameName() throws IOException {
        Path jar = build("static class Other { Comparator<String> order = (a, b) -> 0; }", "work(0)");
        assertThat(callsPerTurn(jar, 5)).isEqualTo(8);
    }

    @Test
    void comparisonsHashesInitializersAndLogsAreNeverCounted() throws IOException {
        Path jar = build("""
            record Key(int id) implements Comparable<Key> {
                static final int ONCE = work(0);
                public int compareTo(Key other) { return work(0); }
                public int hashCode() { return work(0); }
                public boolean equals(Object other) { return work(0) == 0; }
                public String toString() { return "" + work(0); }
            }\
            """, """
            NAMES.stream().sorted((a, b) -> work(a))
                    .sorted(Comparator.comparingInt(name -> work(name))).toList();
            ("" + Stream.of(new Key(1), new Key(2)).distinct().sorted().toList()).length()\
            """);
        assertThat(JarScan.warnings(jar)).isEmpty();
        assertThat(callsPerTurn(jar, 5)).isEqualTo(ALL_CALLS);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        '' | Set.of(1, 2).size() | uses java.util.Set.of
        '' | NAMES.stream().collect(Collectors.toCollection(HashSet::new)) | uses java.util.HashSet
        '' | NAMES.stream().collect(Collectors.groupingBy(name -> Side.BUY)) | Collectors.groupingBy
        '' | Side.BUY.hashCode() | Sums$Side.hashCode
        '' | NAMES.stream().flatMap(Stream::of).findFirst() | may stop early
        '' | org.slf4j.LoggerFactory.getLogger("a").isDebugEnabled() | isDebugEnabled
        '' | view.operation().revokedClients() | revokedClients
        '' | captured[0]++ | a lambda in Sums.<init> may hold mutable data
        '' | Function<String, Integer> key = Sums::work; Comparator.comparing(key) | builds a comparator
        '' | new RuntimeException("a").getMessage().chars() | examines the message
        static Set<Integer> samples() { return Set.of(1, 2); } | samples() | uses Sums.samples
        static IntSupplier cached(int[] all) { return () -> all[0]; } | '' | a lambda in Sums.cached
        int last; | '' | Sums.last is not final
        final Map<String, String> cache = new TreeMap<>(); | '' | Sums.cache may hold mutable data
        record Cache(int[] all) {} static final Cache CACHE = null; | '' | Sums$Cache.all may hold mutable data
        static final List<int[]> ALL = List.of(); | '' | Sums.ALL may hold mutable data
        enum Lazy { ONE; int value; } | '' | Sums$Lazy.value is not final
        static class Own extends TreeMap<String, String> {} | '' | is a java.util.TreeMap
        """)
    void jarWhoseStepsMayVaryIsReportedAndNotCounted(String members, String body, String reason) throws IOException {
        Path jar = build(members, body + "; work(0)");
        assertThat(JarScan.warnings(jar))
                .filteredOn(warning -> !warning.matches(".*(the hash code of Sums.Side|this lambda captures).*"))
                .singleElement()
                .asString()
                .contains("cannot count", reason);
        assertThat(callsPerTurn(jar, 5)).isEqualTo(ALL_CALLS);
    }
}
