package io.pbft.audit.determinism;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.service.ServiceProvider;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Scans jars that the JDK's compiler has built. */
class JarScanTest {
    private static final String IMPORTS =
            "package app; import java.util.*; import java.time.*; import java.nio.file.*; ";
    private static final String CLOCK = " { public long now() { return System.nanoTime(); } }";

    @TempDir
    private Path temp;

    private Path compile(Map<String, String> sources) throws IOException {
        List<Path> files = new ArrayList<>();
        for (Map.Entry<String, String> source : sources.entrySet()) {
            files.add(Files.writeString(temp.resolve(source.getKey() + ".java"), source.getValue()));
        }
        return compile(files);
    }

    private Path compile(List<Path> files) {
        Path classes = temp.resolve("classes");
        ByteArrayOutputStream log = new ByteArrayOutputStream();
        String[] arguments = Stream.concat(
                        Stream.of("-proc:none", "-cp", System.getProperty("java.class.path"), "-d", classes.toString()),
                        files.stream().map(Path::toString))
                .toArray(String[]::new);
        int exit = ToolProvider.getSystemJavaCompiler().run(null, log, log, arguments);
        assertThat(exit).as(log.toString(StandardCharsets.UTF_8)).isZero();
        return classes;
    }

    private List<String> scan(Path classes, String provider, UnaryOperator<byte[]> edit) throws IOException {
        Path jar = Files.createTempFile(temp, "service", ".jar");
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(jar));
                Stream<Path> files = Files.walk(classes)) {
            out.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            out.write(("# A comment\n" + provider + "\n").getBytes(StandardCharsets.UTF_8));
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                out.putNextEntry(new ZipEntry(classes.relativize(file).toString()));
                out.write(edit.apply(Files.readAllBytes(file)));
            }
        }
        return JarScan.warnings(jar);
    }

    private List<String> scan(Map<String, String> sources) throws IOException {
        return scan(compile(sources), "app.Main", code -> code);
    }

    @Test
    void namesTheClassAndLineOfEachHazard() throws IOException {
        List<String> lines = List.of(
                "System.currentTimeMillis(); // System.currentTimeMillis reads the clock",
                "java.util.function.Supplier<Instant> now = Instant::now; // Instant.now reads the clock",
                "new Random(); // new Random is random",
                "UUID.randomUUID(); // UUID.randomUUID is random",
                "new Thread(); // new Thread depends on the scheduling",
                "List.of().parallelStream(); // List.parallelStream depends on the scheduling",
                "Files.exists(Path.of(text)); // Files.exists depends on the machine",
                "System.getenv(text); // System.getenv depends on the machine",
                "text.toUpperCase(); // String.toUpperCase uses the default locale",
                "String.format(text, 1); // String.format uses the default locale",
                "ZoneId.systemDefault(); // ZoneId.systemDefault uses the default time zone",
                "text += new Date(0); // new Date creates a value whose text",
                "java.sql.Timestamp.from(Instant.EPOCH); // Timestamp.from creates a value whose text",
                "new Date(text); // new Date uses the default time zone",
                "new Calendar.Builder(); // new Calendar$Builder uses the default time zone",
                "new GregorianCalendar(null, Locale.ROOT); // new GregorianCalendar reads the clock",
                "TimeZone.setDefault(null); // TimeZone.setDefault uses the default time zone",
                "Locale.setDefault(null); // Locale.setDefault uses the default locale",
                "Integer.getInteger(text); // Integer.getInteger depends on the machine",
                "text.getBytes(); // String.getBytes uses the default charset",
                "Math.cbrt(2); // Math.cbrt can differ between JDKs",
                "Set.of(1, 2); // Set.of has an order",
                "getClass().getDeclaredMethods(); // Class.getDeclaredMethods has an order",
                "count++; // the static field Main.count changes",
                "CACHE.put(text, 1L); // the static field Main.CACHE changes",
                "var alias = CACHE; alias.clear(); // the static field Main.CACHE changes",
                "SUMS[0] += 2; // the static field Main.SUMS changes");
        List<String> warnings = scan(Map.of(
                "Main",
                IMPORTS + "class Main { static int count; static final long[] SUMS = {0};"
                        + " static final Map<String, Long> CACHE = new TreeMap<>(); void run(String text) {\n"
                        + String.join("\n", lines) + "\n}}"));

        assertThat(warnings).hasSameSizeAs(lines);
        for (int i = 0; i < lines.size(); i++) {
            assertThat(warnings.get(i))
                    .startsWith("app.Main.run(Main.java:" + (i + 2) + "): "
                            + lines.get(i).split("// ", -1)[1]);
        }
    }

    @Test
    void deterministicCodeAndCompilerOutputAreQuiet() throws IOException {
        String code = """
                class Main {
                    enum Color { RED, BLUE }
                    record Point(int x, String name) {}
                    static int neverChanged = 3;
                    static final Map<String, Integer> TABLE = new TreeMap<>();
                    static { TABLE.put("a", 1); }

                    Object run(Color color, String text, Clock clock) {
                        assert text != null;
                        switch (color) { case RED: return Color.values(); default: }
                        new ArrayList<>(TABLE.keySet()).add(text.toLowerCase(Locale.ROOT));
                        new ArrayList<Object>().add(TABLE);
                        text.getBytes(java.nio.charset.StandardCharsets.UTF_8);
                        System.out.println(String.format(Locale.ROOT, "%d", new Random(7).nextInt()));
                        return Instant.now(clock) + text + new Point(TABLE.get(text), text);
                    }
                }
                """;
        assertThat(scan(Map.of("Main", IMPORTS + code))).isEmpty();
    }

    @Test
    void followsReferencesButSkipsUnusedClassesAndCommonLibraries() throws IOException {
        String main = "class Main { List<Element> field; com.google.common.base.Guava a; kotlin.Kotlin b;"
                + " app.shaded.org.slf4j.Shaded c; app.kotlin.Own d; String loaded = \"app.Reflected\"; }";
        List<String> warnings = scan(Map.of(
                "Main", IMPORTS + main,
                "Element", IMPORTS + "class Element" + CLOCK,
                "Reflected", IMPORTS + "class Reflected" + CLOCK,
                "Client", IMPORTS + "class Client" + CLOCK,
                "Own", "package app.kotlin; public class Own" + CLOCK,
                "Guava", "package com.google.common.base; public class Guava" + CLOCK,
                "Kotlin", "package kotlin; public class Kotlin" + CLOCK,
                "Shaded", "package app.shaded.org.slf4j; public class Shaded" + CLOCK));

        assertThat(warnings)
                .map(warning -> warning.substring(0, warning.indexOf(".now(")))
                .containsExactly("app.Element", "app.Reflected", "app.kotlin.Own");
    }

    @Test
    void readsClassesOfLaterReleasesAndReportsCorruptOnes() throws IOException {
        Path classes = compile(Map.of("Main", IMPORTS + "class Main" + CLOCK));

        assertThat(scan(classes, "app.Main", code -> withByte(code, 7, 99)))
                .singleElement()
                .asString()
                .contains("reads the clock");
        assertThat(scan(classes, "app.Main", code -> withByte(code, 10, 99)))
                .singleElement()
                .asString()
                .startsWith("cannot scan the class app.Main");
    }

    private static byte[] withByte(byte[] code, int offset, int value) {
        code[offset] = (byte) value;
        return code;
    }

    @Test
    void longReportIsTruncated() throws IOException {
        assertThat(scan(Map.of("Main", IMPORTS + "class Main { void run() {" + "Math.random();\n".repeat(53) + "}}")))
                .hasSize(51)
                .endsWith("the scan has 3 more findings");
    }

    @Test
    void examplesAreClean() throws IOException {
        Path classes;
        try (Stream<Path> files = Files.walk(Path.of("../examples/src/main/java/io"))) {
            classes = compile(files.filter(Files::isRegularFile).toList());
        }
        assertThat(scan(classes, "io.pbft.examples.bank.BankService", code -> code))
                .isEmpty();
        assertThat(scan(classes, "io.pbft.examples.registry.Registry", code -> code))
                .isEmpty();
        assertThat(scan(classes, "io.pbft.examples.sale.SaleService", code -> code))
                .isEmpty();
        assertThat(scan(classes, "io.pbft.examples.bank.BankReplica", code -> code))
                .isNotEmpty();
    }
}
