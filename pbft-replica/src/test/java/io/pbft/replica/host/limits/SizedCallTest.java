package io.pbft.replica.host.limits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.host.bytecode.JarClasses;
import io.pbft.replica.host.environment.JarEnvironment;
import io.pbft.replica.limits.LimitExceededException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** Runs statements whose size is the variable {@code n}. Most of them would exhaust the heap or never return if they ran. */
class SizedCallTest {
    private static final List<String> GROWING = """
        "ab".repeat(n);
        "a\\nb".indent(n);
        new StringBuilder(n);
        new StringBuilder().repeat('-', n);
        new StringBuilder().repeat("ab", n);
        new StringBuffer().repeat("ab", n);
        new StringBuilder().repeat(null, n);
        new StringBuilder().setLength(n);
        new StringBuilder().ensureCapacity(n);
        Arrays.copyOf(new byte[1], n);
        Arrays.copyOf(new long[1], n);
        Arrays.copyOf(new String[1], n, Object[].class);
        Arrays.copyOfRange(new int[2], 1, n);
        ByteBuffer.allocate(n);
        ByteBuffer.allocateDirect(n);
        new ArrayList<>(n);
        new ArrayList<>().ensureCapacity(n);
        new ArrayDeque<>(n);
        new PriorityQueue<>(n);
        new HashSet<>(n).add(1);
        new LinkedHashMap<>(n, 0.5f, true).put(1, 1);
        LinkedHashSet.newLinkedHashSet(n).add(1);
        Collections.nCopies(n, "").toArray();
        IntStream.range(0, n).toArray();
        LongStream.rangeClosed(-n, n).boxed().toList();
        Stream.of(1).gather(Gatherers.windowFixed(n)).toList();
        new Random(1).longs(n, 0, 5).toArray();
        Operation.of(Bytes.EMPTY).newRandom().nextBytes(n);
        Bytes.utf8("ab").slice(0, n);
        Bytes.copyOf(new byte[1], 0, n);
        LocalDate.EPOCH.datesUntil(LocalDate.ofEpochDay(n)).toList();
        new DateTimeFormatterBuilder().padNext(n).appendLiteral('a').toFormatter().format(LocalDate.EPOCH);
        new BitSet(n);
        new BitSet().set(n);
        new BitSet().flip(1, n);
        BigInteger.ONE.shiftLeft(n);
        BigInteger.ONE.shiftRight(-n);
        BigInteger.ONE.setBit(n);
        BigInteger.TEN.pow(n / 100);
        new BigInteger(n, new Random(1));
        BigInteger.probablePrime(n / 100, new Random(1));
        new BigDecimal("1.05").pow(n / 100);
        BigDecimal.ONE.setScale(n / 100);
        new BigDecimal("1e-" + n / 100).setScale(2, RoundingMode.UP);
        BigDecimal.ONE.movePointRight(n / 100);
        BigDecimal.valueOf(1, n / 100).add(BigDecimal.ONE);
        BigDecimal.ONE.divide(BigDecimal.valueOf(3), n / 100, RoundingMode.UP);
        BigDecimal.TWO.sqrt(new MathContext(n / 100));
        IntStream.of(n).mapToObj("ab"::repeat).toList();
        IntStream.of(n).mapToObj(ArrayList::new).toList();
        IntStream.of(n).mapToObj(ByteBuffer::allocate).toList();
        Map.of("ab", n).forEach(new StringBuilder()::repeat);
        new Rows(n);
        new Rows(0).ensureCapacity(n);
        new Rows(0).reserve(n);
        IntStream.of(n).forEach(new Rows(0)::ensureCapacity);
        Cache.newLinkedHashMap(n).put(1, 1);
        new Flags().set(n);
        """.lines().toList();

    /** Each statement costs a step for every 8 of its 8,000 elements, or more. */
    private static final List<String> COPYING = """
        text.subSequence(0, n);
        ((CharSequence) text).subSequence(0, n);
        ((Appendable) new StringBuilder()).append(text);
        ((Appendable) new StringBuilder()).append(text, 0, n);
        new StringBuilder().append(chars, 0, n);
        new StringBuilder().append(chars);
        new StringBuilder().insert(0, text);
        new StringBuilder().insert(0, chars, 0, n);
        new StringBuilder().replace(0, 0, text);
        List.of(text).forEach(new StringBuilder()::append);
        Optional.of(1).map(text::substring);
        new String(chars, 0, n);
        new String(chars);
        HexFormat.of().parseHex(chars, 0, n);
        System.arraycopy(chars, 0, chars, 0, n);
        Arrays.fill(chars, 0, n, 'a');
        new LinkedList<>().addAll(0, list);
        new Rows(0).addAll(list);
        """.lines().toList();

    private static final List<String> ENDLESS = """
        Stream.generate(ArrayList::new).limit(n).toList();
        Stream.generate(Own::new).limit(n).toList();
        LongStream.generate(new Random(1)::nextLong).limit(n).toArray();
        IntStream.iterate(0, Math::incrementExact).limit(n).toArray();
        Stream.iterate(LocalDate.EPOCH, LocalDate::from).limit(n).toList();
        """.lines().toList();

    private static final List<String> UNCHANGED = """
        Bytes.wrap(new byte[n]).slice(1, n);
        "ab".repeat(n);
        text.substring(1, n);
        text.substring(1);
        Arrays.copyOf(new byte[1], n);
        Arrays.copyOfRange(new long[2], 1, n);
        new StringBuilder().append(text);
        new ArrayList<>(list);
        new StringBuilder().insert(0, (Object) n);
        IntStream.of(1).limit(Long.MAX_VALUE).skip(n).sum();
        BigInteger.TEN.shiftRight(n);
        new BigDecimal("19.995").setScale(2, RoundingMode.HALF_EVEN);
        new Own().set(n);
        new Unsized().ensureCapacity(n);
        """.lines().toList();

    private static final String TRUNCATES = "var b = new StringBuilder().append(text); while (n > 0) b.setLength(--n);";
    private static final String FILLS = "var b = new Flags(); for (int i = 0; i < n; i++) b.set(i);";

    private static final List<String> ALL = Stream.of(GROWING, COPYING, ENDLESS, UNCHANGED, List.of(TRUNCATES, FILLS))
            .flatMap(List::stream)
            .distinct()
            .toList();

    private static final String SOURCE = """
        import java.math.*; import java.nio.*; import java.time.*; import java.time.format.*;
        import java.util.*; import java.util.stream.*; import io.pbft.crypto.*; import io.pbft.replica.*;
        public class Calls {
            static final String text = "a".repeat(8_000);
            static final char[] chars = text.toCharArray();
            static final List<String> list = Collections.nCopies(8_000, "");
            %s
            public static class Batch {
                public static void allocate(int n) { IntStream.of(n).mapToObj(ByteBuffer::allocate).toList(); }
                public static void repeat(int n) { "a".repeat(n); }
            }
            public static class Sorting {
                public static void sort(int n) {
                    new ArrayList<>(List.of(n, n)).sort(Comparator.comparing(ByteBuffer::allocate));
                }
            }
        }
        class Base extends ArrayList<String> { Base(int n) { super(n); } }
        class Rows extends Base { Rows(int n) { super(n); } void reserve(int n) { super.ensureCapacity(n); } }
        class Unsized extends ArrayList<String> { public void ensureCapacity(int n) {} }
        class Cache extends LinkedHashMap<String, String> {}
        class Flags extends BitSet {}
        class Own { void set(int n) {} }
        """;

    private static final Map<String, byte[]> CLASSES = new HashMap<>();
    private static final Map<Integer, Loader> LOADERS = new HashMap<>();

    private static final class Loader extends ClassLoader {
        private final String provider;
        private final int level;

        Loader(String provider, int level) {
            super(SizedCallTest.class.getClassLoader());
            this.provider = provider;
            this.level = level;
        }

        @Override
        protected Class<?> findClass(String name) {
            // The outer class of a provider would be an obstacle to the batch budget.
            Function<String, byte[]> counted = type -> type.equals(provider) ? CLASSES.get(type) : null;
            AgreedCode agreed = new AgreedCode(provider, counted, level);
            byte[] code = Instrumenter.instrument(
                    CLASSES.get(name), this, CLASSES::containsKey, new JarClasses(CLASSES::get), agreed, level);
            code = new JarEnvironment(provider, level).apply(code, this);
            return defineClass(name, code, 0, code.length);
        }

        /** Returns the steps for the batch budget. */
        long call(String method, int n) {
            return WorkMeter.run(JarRules.atLevel(level, WorkLimits.DEFAULT), () -> {
                try {
                    loadClass(provider).getMethod(method, int.class).invoke(null, n);
                } catch (ReflectiveOperationException e) {
                    throw new IllegalStateException(e);
                }
                return WorkMeter.current().agreedSteps;
            });
        }
    }

    @BeforeAll
    static void compile(@TempDir Path temp) throws IOException {
        String methods = ALL.stream()
                .map(code -> "public static void run" + ALL.indexOf(code) + "(int n) throws Exception {" + code + "}")
                .collect(Collectors.joining("\n"));
        Path source = Files.writeString(temp.resolve("Calls.java"), SOURCE.replace("%s", methods));
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none", source.toString()))
                .isZero();
        try (Stream<Path> files = Files.list(temp)) {
            for (Path file : files.toList()) {
                CLASSES.put(file.getFileName().toString().replace(".class", ""), Files.readAllBytes(file));
            }
        }
    }

    private static long steps(String statement, int n, int level) {
        Loader loader = LOADERS.computeIfAbsent(level, _ -> new Loader("Calls", level));
        // The first call initializes the class.
        loader.call("run0", 0);
        return WorkMeter.measure(() -> loader.call("run" + ALL.indexOf(statement), n))
                .steps();
    }

    @ParameterizedTest
    @FieldSource("GROWING")
    void hugeSizeExceedsTheLimitBeforeTheCallRuns(String statement) {
        assertThat(steps(statement, 1_000, 8)).isLessThan(10_000);
        assertThatThrownBy(() -> steps(statement, Integer.MAX_VALUE - 1, 8)).isInstanceOf(LimitExceededException.class);
    }

    @ParameterizedTest
    @FieldSource("COPYING")
    void copyIsPricedFromLevel8(String statement) {
        assertThat(steps(statement, 8_000, 7)).isLessThan(100);
        assertThat(steps(statement, 8_000, 8)).isBetween(1_000L, 33_000L);
    }

    @ParameterizedTest
    @FieldSource("ENDLESS")
    void eachElementOfAMethodReferenceIsPricedFromLevel8(String statement) {
        assertThat(steps(statement, 8_000, 7)).isLessThan(1_000);
        assertThat(steps(statement, 8_000, 8)).isGreaterThan(8_000);
    }

    @ParameterizedTest
    @FieldSource("UNCHANGED")
    void pricedOrHarmlessCallKeepsItsSteps(String statement) {
        assertThat(steps(statement, 8_000, 8)).isEqualTo(steps(statement, 8_000, 7));
    }

    /** The steps decide replicated results, so these numbers must never change. */
    @Test
    void repeatOfABuilderCostsAsMuchAsAppendFromLevel8() {
        assertThat(steps("new StringBuilder().repeat('-', n);", 8_000, 7)).isEqualTo(25);
        assertThat(steps("new StringBuilder().repeat('-', n);", 8_000, 8)).isEqualTo(25 + 4_000);
        assertThat(steps("new StringBuilder().append(text);", 8_000, 8)).isEqualTo(25 + 4_000);
    }

    @Test
    void onlyTheGrowthOfABufferIsPriced() {
        assertThat(steps(TRUNCATES, 8_000, 8)).isEqualTo(steps(TRUNCATES, 8_000, 7));
        assertThat(steps(FILLS, 8_000, 8)).isEqualTo(steps(FILLS, 8_000, 7));
    }

    @Test
    void batchBudgetCountsSizesExceptForTextsAndComparators() {
        Loader batch = new Loader("Calls$Batch", 8);
        assertThat(batch.call("allocate", 8_000) - batch.call("allocate", 0)).isEqualTo(1_000);
        assertThat(batch.call("repeat", 8_000)).isPositive().isEqualTo(batch.call("repeat", 0));
        Loader sorting = new Loader("Calls$Sorting", 8);
        assertThat(sorting.call("sort", 8_000)).isPositive().isEqualTo(sorting.call("sort", 0));
    }
}
