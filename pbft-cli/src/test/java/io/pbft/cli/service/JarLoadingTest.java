package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.audit.determinism.JarScan;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.host.PinnedServices;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;

/** Compares how a jar behaves on a class path, with limits, and without them as in release 0.5.0. */
class JarLoadingTest {
    /** Each expression, its value on a class path and with limits, and its value in release 0.5.0. */
    private static final List<List<String>> OBSERVATIONS = List.of(
            List.of(
                    "Format.strictJson(Order.class).decode(Bytes.utf8(\"{}\"))",
                    "Order[note=null]",
                    "IllegalArgumentException"),
            List.of(
                    "Order.class.isAnnotationPresent(org.jspecify.annotations.NullMarked.class)",
                    "true",
                    "NoClassDefFoundError"),
            List.of("Class.forName(\"lib.Versioned\").getSuperclass().getSimpleName()", "Number", "Object"),
            List.of("read(url(\"/data/version\"))", "17", "base"),
            List.of("read(url(\"/META-INF/unversioned\"))", "base", "base"),
            List.of("read(new URL(url(\"/data/sibling\"), \"../answer\"))", "top", "sibling"),
            List.of("read(new URL(url(\"/data/sibling\"), \"absent\"))", "FileNotFoundException", "sibling"),
            List.of("read(url(\"/a b+100%\"))", "odd", "odd"),
            List.of("url(\"/a b+100%\").toURI().getScheme()", "jar", "URISyntaxException"),
            List.of("url(\"/answer\").openConnection().getContentLength()", "3", "-1"),
            List.of(
                    "((JarURLConnection) url(\"/answer\").openConnection()).getEntryName()",
                    "answer",
                    "ClassCastException"),
            List.of("url(\"/data\") != null", "true", "false"),
            List.of("Main.class.getClassLoader().resources(\"data/sibling\").count()", "1", "1"),
            List.of("ServiceLoader.load(Runnable.class, Main.class.getClassLoader()).stream().count()", "1", "1"),
            List.of("Main.class.getPackage().getImplementationVersion()", "2.1", "null"),
            List.of("Class.forName(\"lib.Versioned\").getPackage().getImplementationVersion()", "7", "null"),
            List.of("Class.forName(\"lib.Versioned\").getPackage().isSealed()", "true", "false"),
            List.of(
                    "Main.class.getProtectionDomain().getCodeSource().getLocation().getProtocol()",
                    "file",
                    "NullPointerException"),
            List.of("Class.forName(\"org.w3c.dom.Node\").isInterface()", "true", "false"));

    /** Observations that would depend on the host or its JDK, so that a class path is no reference for them. */
    private static final List<List<String>> HOST_INDEPENDENT = List.of(
            List.of(
                    "Format.strictJson(Other.class).decode(Bytes.utf8(\"{}\"))",
                    "Other[note=null]",
                    "IllegalArgumentException"),
            List.of("read(url(\"/later\"))", "base", "base"),
            List.of(
                    "Class.forName(\"org.junit.jupiter.api.Test\")",
                    "ClassNotFoundException",
                    "ClassNotFoundException"));

    private static final String SOURCE = """
            package app;
            import io.pbft.checkpoint.*;
            import io.pbft.crypto.Bytes;
            import io.pbft.protocol.service.Format;
            import io.pbft.replica.*;
            import java.net.*;
            import java.util.ServiceLoader;

            public class Main implements io.pbft.replica.service.ServiceProvider, StateMachine, Runnable {
                @org.jspecify.annotations.NullMarked
                public record Order(@org.jspecify.annotations.Nullable String note) {}
                public record Other(@io.micrometer.common.lang.Nullable String note) {}

                public void run() {}
                public String name() { return "echo"; }
                public StateMachine create() { return this; }
                public Bytes apply(Operation operation, State state) { return query(operation, state); }
                public Bytes query(Operation operation, StateView state) {
                    try {
                        return Bytes.utf8(String.valueOf(observe(Integer.parseInt(operation.payload().toUtf8()))));
                    } catch (Exception | LinkageError e) {
                        return Bytes.utf8(e.getClass().getSimpleName());
                    }
                }
                static URL url(String name) { return Main.class.getResource(name); }
                static String read(URL url) throws Exception {
                    try (var in = url.openStream()) { return new String(in.readAllBytes(), "UTF-8"); }
                }
                Object hidden() { return new picocli.CommandLine(ClassLoader.getSystemResource("answer")); }
                static Object observe(int number) throws Exception {
                    switch (number) { CASES default: return null; }
                }
            }
            """;

    private static final List<List<String>> ALL =
            Stream.concat(OBSERVATIONS.stream(), HOST_INDEPENDENT.stream()).toList();
    private static final Map<String, String> ENTRIES = new TreeMap<>();

    @TempDir
    private static Path temp;

    private static Path jar;

    @BeforeAll
    static void buildJar() throws IOException {
        StringBuilder cases = new StringBuilder();
        ALL.forEach(row -> cases.append("case " + ALL.indexOf(row) + ": return " + row.get(0) + ";\n"));
        Path source = Files.writeString(temp.resolve("Main.java"), SOURCE.replace("CASES", cases));
        String[] arguments = {"-proc:none", "-cp", System.getProperty("java.class.path"), source.toString()};
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, arguments))
                .isZero();
        for (String name : List.of("Main.class", "Main$Order.class", "Main$Other.class")) {
            ENTRIES.put("app/" + name, Files.readString(temp.resolve(name), StandardCharsets.ISO_8859_1));
        }
        ENTRIES.put(JarFile.MANIFEST_NAME, """
                Pbft-Service: echo
                Pbft-Service-Version: 1
                Multi-Release: true
                Implementation-Version: 2.1

                Name: lib/
                Implementation-Version: 7
                Sealed: true
                """);
        ENTRIES.put(TestJars.PROVIDERS, "app.Main");
        ENTRIES.put("META-INF/services/java.lang.Runnable", "app.Main");
        ENTRIES.putAll(Map.of("answer", "top", "a b+100%", "odd", "data/", "", "data/sibling", "sibling"));
        Stream.of("data/version", "later", "META-INF/unversioned").forEach(name -> ENTRIES.put(name, "base"));
        ENTRIES.put("META-INF/versions/9/data/version", "9");
        ENTRIES.put("META-INF/versions/17/data/version", "17");
        ENTRIES.put("META-INF/versions/17/META-INF/unversioned", "17");
        ENTRIES.put("META-INF/versions/21/later", "21");
        ENTRIES.put("lib/Versioned.class", emptyClass(Opcodes.V1_8, "lib/Versioned", "Object"));
        ENTRIES.put("META-INF/versions/11/lib/Versioned.class", emptyClass(Opcodes.V11, "lib/Versioned", "Number"));
        ENTRIES.put("META-INF/versions/21/lib/Later.class", emptyClass(Opcodes.V21, "lib/Later", "Object"));
        ENTRIES.put("org/w3c/dom/Node.class", emptyClass(Opcodes.V1_8, "org/w3c/dom/Node", "Object"));
        jar = TestJars.write(temp.resolve("probe.jar"), ENTRIES);
    }

    private static String emptyClass(int version, String name, String superclass) {
        ClassWriter writer = new ClassWriter(0);
        writer.visit(version, Opcodes.ACC_PUBLIC | Opcodes.ACC_ABSTRACT, name, null, "java/lang/" + superclass, null);
        return new String(writer.toByteArray(), StandardCharsets.ISO_8859_1);
    }

    private static Path jarWith(Map<String, String> more) throws IOException {
        Map<String, String> entries = new TreeMap<>(ENTRIES);
        entries.putAll(more);
        return TestJars.write(Files.createTempFile(temp, "probe", ".jar"), entries);
    }

    private static Services activate(Path file, Map<String, JarRules> limits) throws IOException {
        PinnedJar pinned = PinnedJar.read(file);
        Services services =
                Services.of(new KvStateMachine()).withJars(JarStore.of().add(pinned));
        PinnedServices.of(services).orElseThrow().use(List.of(pinned.version()), limits);
        return services;
    }

    private static String observe(StateMachine services, int number) {
        Operation operation = Operation.of(Service.prefix("echo").concat(Bytes.utf8(Integer.toString(number))));
        return services.query(operation, new MemoryStateStore(new MemoryStateStore.Disk()).state())
                .toUtf8();
    }

    private static void assertObservations(StateMachine services, List<List<String>> rows, int column) {
        assertThat(rows.stream().map(row -> row.get(0) + " = " + observe(services, ALL.indexOf(row))))
                .containsExactlyElementsOf(rows.stream()
                        .map(row -> row.get(0) + " = " + row.get(column))
                        .toList());
    }

    @Test
    void jarWithLimitsBehavesAsOnAClassPath() throws Exception {
        try (URLClassLoader loader =
                new URLClassLoader(new URL[] {jar.toUri().toURL()}, getClass().getClassLoader())) {
            StateMachine machine =
                    (StateMachine) loader.loadClass("app.Main").getConstructor().newInstance();
            assertObservations(Services.of(new KvStateMachine()).with("echo", machine), OBSERVATIONS, 1);
        }
        assertObservations(activate(jar, Map.of("echo", JarRules.atLevel(4, WorkLimits.DEFAULT))), ALL, 1);
    }

    @Test
    void jarWithoutLimitsBehavesAsInRelease050() throws IOException {
        assertObservations(activate(jar, Map.of()), ALL, 2);
    }

    @Test
    void versionsNeedTheManifestAttribute() throws IOException {
        Path file = jarWith(Map.of(JarFile.MANIFEST_NAME, "Pbft-Service: echo\nPbft-Service-Version: 1\n"));
        assertObservations(
                activate(file, Map.of("echo", JarRules.atLevel(4, WorkLimits.DEFAULT))), ALL.subList(2, 4), 2);
    }

    @Test
    void versionedClassThatJava17CannotLoadFailsOnEveryJdk() throws IOException {
        Path file = jarWith(Map.of("META-INF/versions/17/lib/New.class", emptyClass(Opcodes.V21, "lib/New", "Object")));

        assertThatThrownBy(() -> activate(file, Map.of("echo", JarRules.atLevel(4, WorkLimits.DEFAULT))))
                .hasMessageContaining("needs a newer Java");
        assertObservations(activate(file, Map.of()), ALL, 2);
    }

    @Test
    void hostSuppliesNoOptionalModuleOfASharedLibrary() {
        assertThat(List.of(
                        "com.fasterxml.jackson.databind.node.ObjectNode", "org.slf4j.Logger", "org.slf4j.event.Level"))
                .allMatch(HostedJar::isSupplied);
        assertThat(List.of(
                        "com.fasterxml.jackson.datatype.jsr310.JavaTimeModule", "org.slf4j.bridge.SLF4JBridgeHandler"))
                .noneMatch(HostedJar::isSupplied);
    }

    @Test
    void scanNamesTheRemainingDifferences() throws IOException {
        List<String> warnings = JarScan.warnings(jarWith(Map.of("native/libfast.so", "", "META-INF/VENDOR.SF", "")));

        assertThat(warnings)
                .filteredOn(warning -> !warning.contains("URL.open"))
                .map(warning -> warning.replaceFirst("\\(Main.java:\\d+\\)", ""))
                .zipSatisfy(
                        List.of(
                                "org/w3c/dom/Node.class: replicas use the JDK's or pbft's version",
                                "META-INF/versions/21/lib/Later.class: replicas run the classes for Java 17",
                                "native/libfast.so: native code",
                                "META-INF/VENDOR.SF: replicas check the jar's digest",
                                "app.Main: the class picocli.CommandLine is missing",
                                "app.Main.hidden: ClassLoader.getSystemResource cannot find a pinned jar",
                                "app.Main.observe: CodeSource.getLocation cannot find a pinned jar",
                                "the batch budget cannot count"),
                        (warning, start) -> assertThat(warning).startsWith(start));
    }
}
