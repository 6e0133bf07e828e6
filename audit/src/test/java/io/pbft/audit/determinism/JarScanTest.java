package io.pbft.audit.determinism;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.admin.internal.review.ScannedJar;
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
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;

/** Scans jars that the JDK's compiler has built. */
class JarScanTest {
    private static final String IMPORTS =
            "package app; import java.util.*; import java.time.*; import java.nio.file.*; ";
    private static final String CLOCK = " { public long now() { return System.nanoTime(); } }";

    private static final String TYPES = """
        enum Role { BUY, SELL { } }
        record Point(int x, String name) {}
        record User(String name, List<Role> roles) {}
        record Blob(byte[] data) {}
        record Tree(List<Tree> children) {}
        record Labelled(byte[] data) { public String toString() { return "a"; } }
        class Plain {}
        class Key { Role role; public int hashCode() { return Objects.hash(1, role); } }
        class Named { public String toString() { return "a"; } public int hashCode() { return 1; } }
        class Buffer extends ByteArrayOutputStream {}
        class Printer extends PrintWriter { Printer() { super(new StringWriter()); } }
        """;

    private static final String MORE_IMPORTS = IMPORTS
            + "import java.io.*; import java.text.*; import java.time.format.*;"
            + " import com.fasterxml.jackson.databind.*; ";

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
        return JarScan.warnings(jar(classes, provider, false, edit));
    }

    private Path jar(Path classes, String provider, boolean pinned, UnaryOperator<byte[]> edit) throws IOException {
        Path jar = Files.createTempFile(temp, "service", ".jar");
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(jar));
                Stream<Path> files = Files.walk(classes)) {
            if (pinned) {
                out.putNextEntry(new ZipEntry("META-INF/MANIFEST.MF"));
                out.write("Pbft-Service: app\nPbft-Service-Version: 1\n".getBytes(StandardCharsets.UTF_8));
            }
            out.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            out.write(("# A comment\n" + provider + "\n").getBytes(StandardCharsets.UTF_8));
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                out.putNextEntry(new ZipEntry(classes.relativize(file).toString()));
                out.write(edit.apply(Files.readAllBytes(file)));
            }
        }
        return jar;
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
                "Thread.ofVirtual(); // Thread.ofVirtual depends on the scheduling",
                "Thread.startVirtualThread(null); // Thread.startVirtualThread depends on the scheduling",
                "java.util.stream.Gatherers.mapConcurrent(2, null); // Gatherers.mapConcurrent depends on the sched",
                "IO.readln(); // IO.readln depends on the machine",
                "java.lang.foreign.Linker.nativeLinker(); // Linker.nativeLinker depends on the machine",
                "WeakHashMap.newWeakHashMap(1); // WeakHashMap.newWeakHashMap has an order",
                "List.of().parallelStream(); // List.parallelStream depends on the scheduling",
                "Files.exists(Path.of(text)); // Files.exists depends on the machine",
                "System.getenv(text); // System.getenv depends on the machine",
                "text.toUpperCase(); // String.toUpperCase uses the default locale",
                "String.format(text, 1); // String.format uses the default locale",
                "ZoneId.systemDefault(); // ZoneId.systemDefault uses the default time zone",
                "new Date(0); // new Date creates a value whose text",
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
                "getClass().getDeclaredMethods(); // Class.getDeclaredMethods has an order");
        List<String> warnings = scan(
                Map.of("Main", IMPORTS + "class Main { void run(String text) {\n" + String.join("\n", lines) + "\n}}"));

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

    /** Compiles one statement per line, starting at line 2. */
    private Path compileStatements(List<String> lines) throws IOException {
        return compile(Map.of(
                "Main",
                MORE_IMPORTS + "class Main { void run(String text, Role role, byte[] bytes, ObjectMapper json,"
                        + " ByteArrayOutputStream stream, Calendar calendar, Object any) throws Exception {\n"
                        + String.join("\n", lines) + "\n}}\n" + TYPES));
    }

    /** Returns the notes for an activation at this level, and checks that none of them stops a command with --strict. */
    private List<String> notes(Path classes, int level) throws IOException {
        ScannedJar found = JarScan.review(jar(classes, "app.Main", true, code -> code), level);
        assertThat(found.risks()).isEmpty();
        return found.notes().stream()
                .map(line -> line.replaceFirst("\\S+ ", ""))
                .filter(line -> !line.contains("batch budget"))
                .toList();
    }

    private List<String> risks(Path classes, int level) throws IOException {
        return JarScan.review(jar(classes, "app.Main", true, code -> code), level).risks().stream()
                .map(risk -> risk.replaceFirst("\\S+ ", ""))
                .toList();
    }

    private void assertOneRiskPerLine(String statements) throws IOException {
        List<String> lines = statements.lines().toList();
        List<String> notes = risks(compileStatements(lines), 7);
        for (int i = 0; i < lines.size(); i++) {
            String location = "app.Main.run(Main.java:" + (i + 2) + "): ";
            assertThat(notes)
                    .as(lines.get(i))
                    .filteredOn(note -> note.startsWith(location))
                    .singleElement()
                    .asString()
                    .startsWith(location + lines.get(i).split("// ", -1)[1]);
        }
        assertThat(notes).hasSameSizeAs(lines);
    }

    @Test
    void hiddenUsesOfThreadsRandomnessAndTheClockAreRisks() throws IOException {
        assertOneRiskPerLine("""
            Arrays.parallelSetAll(new int[1], i -> i); // Arrays.parallelSetAll depends on the scheduling
            ((java.util.concurrent.ForkJoinTask<?>) any).fork(); // ForkJoinTask.fork depends on the scheduling
            new java.util.concurrent.CompletableFuture<>().completeOnTimeout(1, 1, null); // CompletableFuture.comp
            Thread.currentThread().threadId(); // Thread.threadId depends on the scheduling
            Objects.toIdentityString(text); // Objects.toIdentityString is random
            java.util.random.RandomGenerator.SplittableGenerator.of(text); // RandomGenerator$SplittableGenerator.of
            java.security.KeyPairGenerator.getInstance(text).generateKeyPair(); // KeyPairGenerator.generateKeyPair
            javax.crypto.KeyGenerator.getInstance(text).generateKey(); // KeyGenerator.generateKey is random
            ((javax.crypto.KEM.Encapsulator) any).encapsulate(); // KEM$Encapsulator.encapsulate is random
            Currency.availableCurrencies(); // Currency.availableCurrencies reads the clock
            Currency.getInstance(Locale.GERMANY); // Currency.getInstance reads the clock
            """);
    }

    @Test
    void orderOfJacksonIsARisk() throws IOException {
        assertOneRiskPerLine("""
            new HashMap<>(json.convertValue(any, Map.class)); // ObjectMapper.convertValue can order properties
            json.readValue(text, User.class); // ObjectMapper.readValue can order
            json.writer().writeValueAsBytes(any); // ObjectWriter.writeValueAsBytes can order
            new com.fasterxml.jackson.databind.json.JsonMapper().valueToTree(any); // JsonMapper.valueToTree can
            Optional.of(any).map(json::valueToTree); // ObjectMapper.valueToTree can order
            """);
    }

    @Test
    void localeDataThatDiffersBetweenJdksIsARisk() throws IOException {
        assertOneRiskPerLine("""
            DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm z"); // DateTimeFormatter.ofPattern has a pattern whose
            DateTimeFormatter.ofPattern("y G", Locale.ROOT); // DateTimeFormatter.ofPattern has a pattern whose
            new DateTimeFormatterBuilder().appendPattern("'at' v 'h'"); // DateTimeFormatterBuilder.appendPattern has
            String pattern = any == null ? "HH" : "zzzz"; new SimpleDateFormat(pattern); // new SimpleDateFormat has
            String.format("%s %1$tZ", any); // String.format has a pattern whose
            "%tc".formatted(any); // String.formatted has a pattern whose
            MessageFormat.format("{0,time,long}", any); // MessageFormat.format has a pattern whose
            new MessageFormat("{0, date, HH z}"); // new MessageFormat has a pattern whose
            DateTimeFormatter.ofLocalizedTime(FormatStyle.LONG); // DateTimeFormatter.ofLocalizedTime uses names
            DateFormat.getDateTimeInstance(0, 0, Locale.US); // DateFormat.getDateTimeInstance uses names
            ZoneId.of(text).getDisplayName(TextStyle.FULL, Locale.US); // ZoneId.getDisplayName uses names
            """);
    }

    @Test
    void defaultsThatTheSubstitutionsMissAreRisks() throws IOException {
        assertOneRiskPerLine("""
            new Buffer().toString(); // Buffer.toString uses the default charset
            new Printer().printf("%f", 1.5); // Printer.printf uses the default locale
            RuleBasedCollator.getInstance(); // RuleBasedCollator.getInstance uses the default locale
            SimpleTimeZone.getDefault(); // SimpleTimeZone.getDefault uses the default time zone
            text += stream; // the text of ByteArrayOutputStream uses the default charset
            OutputStream out = new Buffer(); out.toString(); // the text of Buffer uses the default charset
            String.valueOf(calendar.getTime()); // the text of Date uses the default time zone
            new Formatter(stream); // new Formatter uses a default
            new Scanner(text).reset(); // Scanner.reset uses a default
            ResourceBundle.getBundle(text, Locale.US); // ResourceBundle.getBundle uses a default
            new Properties().store(stream, text); // Properties.store uses a default
            new java.util.jar.JarEntry(text).setTime(0); // JarEntry.setTime uses a default
            new MessageFormat("{0,choice,0#never|1#{1,date}}"); // new MessageFormat prints a date in a choice
            """);
    }

    @Test
    void patternThatTheScanCannotReadIsOnlyANote() throws IOException {
        assertThat(notes(compileStatements(List.of("DateTimeFormatter.ofPattern(text);")), 7))
                .singleElement()
                .asString()
                .contains("has a pattern that the scan cannot read");
    }

    @Test
    void identityHashCodesAreRisks() throws IOException {
        assertOneRiskPerLine("""
            role.hashCode(); // the hash code of Role differs
            bytes.hashCode(); // the hash code of an array differs
            Objects.hash(text, 1, Role.SELL); // the hash code of Role differs
            Objects.hashCode(DayOfWeek.MONDAY); // the hash code of DayOfWeek differs
            new User(text, null).hashCode(); // the hash code of User with Role differs
            Comparator.<Role>comparingInt(Object::hashCode); // the hash code of Role differs
            new Plain().toString(); // the text of Plain contains an identity hash code
            text = "id " + bytes; // the text of an array contains an identity hash code
            new StringBuilder().append(new Plain()); // the text of Plain contains an identity hash code
            String.format("%s", new Blob(bytes)); // the text of Blob with an array contains
            String both = "id " + new int[1]; System.out.println(both); // the text of an array contains
            """);
    }

    @Test
    void stableCounterpartsOfTheNotesAreQuiet() throws IOException {
        String statements = """
            json.readTree(text).toString();
            DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm XXX VV 'zone, GMT'");
            new SimpleDateFormat("G F Z");
            String.format("%tF %<tz 100%%tc %s %s", calendar.getTime(), role, new Point(1, text));
            new MessageFormat("{0}").format(new Object[] {text});
            MessageFormat.format("{0,date,yyyy} zone {1}", calendar.getTime(), text);
            DateTimeFormatter.ofLocalizedDate(FormatStyle.SHORT);
            new Formatter(stream, "UTF-8", Locale.ROOT).format("%d", 1);
            new PrintWriter(stream).printf("%s", stream.toString());
            new Buffer().toString(java.nio.charset.StandardCharsets.UTF_8);
            new Printer().println(text);
            java.time.ZoneOffset.systemDefault();
            Currency.getInstance("EUR");
            Thread.currentThread().interrupt();
            Objects.hash(text, role.name(), Arrays.hashCode(bytes), new Point(1, text), new Named(), any);
            new Tree(null).hashCode();
            new HashSet<>(List.of(role, new Key()));
            text = role + text + any + new Named() + new User(text, null) + List.of() + Arrays.toString(bytes);
            text = String.valueOf(new char[1]) + Arrays.toString(Role.values());
            System.out.println("received " + bytes);
            org.slf4j.LoggerFactory.getLogger(text).info("received " + bytes);
                org.slf4j.LoggerFactory.getLogger(text).info("received {}", new Plain());
                text += new Labelled(bytes);
            """;
        assertThat(notes(compileStatements(statements.lines().toList()), 6)).isEmpty();
    }

    @Test
    void notesOverridesThatTheSubstitutionsSkip() throws IOException {
        Path classes = compile(Map.of("Main", MORE_IMPORTS + """
            class Main extends Printer { Text text; Main() {}
                public Main printf(String pattern, Object... values) { return this; }
                public PrintWriter format(Locale locale, String pattern, Object... values) { return this; }
                public void println(String line) {}
                public String toString() { return ""; } }
            class Text extends Buffer { public String toString() { return ""; } }
            """ + TYPES));

        assertThat(notes(classes, 6))
                .satisfiesExactly(
                        first -> assertThat(first)
                                .startsWith("app.Main.printf(Main.java:2): a replica skips this override"),
                        second -> assertThat(second)
                                .startsWith("app.Text.toString(Main.java:6): a replica skips this override"));
        assertThat(notes(classes, 5)).isEmpty();
        assertThat(notes(classes, 7)).isEmpty();
    }

    @Test
    void superCallIsARiskIfItKeepsTheDefaultLocale() throws IOException {
        Path classes = compile(Map.of("Main", MORE_IMPORTS + """
            class Main extends PrintWriter { Main() { super(new StringWriter()); }
                void run() { super.printf("%f", 1.5); } }
            """));

        assertThat(notes(classes, 7)).isEmpty();
        assertThat(risks(classes, 6))
                .containsExactly(
                        "app.Main.run(Main.java:2): PrintWriter.printf uses the default locale." + " Pass Locale.ROOT");
    }

    @Test
    void notesCoverOnlyTheServicesOwnCode() throws IOException {
        Path classes = compile(Map.of(
                "Main",
                IMPORTS + "class Main { org.other.Library library; }",
                "Library",
                "package org.other; public class Library { int of(int[] a) { return a.hashCode(); } }"));

        assertThat(notes(classes, 6)).isEmpty();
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
    void notesDoNotPushAClockOutOfALongReport() throws IOException {
        String code =
                "class Main { void run(byte[] data) {" + "data.hashCode();\n".repeat(50) + "System.nanoTime(); }}";

        assertThat(scan(Map.of("Main", IMPORTS + code))).anyMatch(warning -> warning.contains("reads the clock"));
    }

    @Test
    void unusualBootstrapMethodDoesNotHideARisk() throws IOException {
        Path classes = compile(Map.of("Main", IMPORTS + "class Main" + CLOCK));
        Handle method = new Handle(Opcodes.H_INVOKESTATIC, "app/Main", "link", "()V", false);
        Path jar = jar(classes, "app.Main", false, code -> {
            ClassNode type = ClassFiles.parse(code);
            type.methods
                    .get(1)
                    .instructions
                    .insert(new InvokeDynamicInsnNode("run", "()V", method, 1, method, Type.getType(String.class)));
            ClassWriter writer = new ClassWriter(0);
            type.accept(writer);
            return writer.toByteArray();
        });

        assertThat(JarScan.review(jar, 6).risks()).singleElement().asString().contains("reads the clock");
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
