package io.pbft.cli.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.jar.JarFile;
import java.util.random.RandomGenerator;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/** Providers for tests, and jars that declare them. The providers' classes are on the test's class path. */
public final class TestJars {
    static final String PROVIDERS = "META-INF/services/" + ServiceProvider.class.getName();
    static final Bytes CALL = Service.prefix("echo").concat(Bytes.utf8("call"));

    private TestJars() {}

    public static Path of(Path directory, Class<?> provider) throws IOException {
        return write(directory.resolve(provider.getSimpleName() + ".jar"), Map.of(PROVIDERS, provider.getName()));
    }

    /** Writes the pinned jar {@code echo-VERSION.jar}, whose service returns {@code answer}. */
    public static Path pinned(Path directory, int version, String answer) throws IOException {
        return write(
                Files.createDirectories(directory).resolve("echo-" + version + ".jar"), pinnedEntries(version, answer));
    }

    /** Writes a pinned jar that only names a provider on the class path. */
    public static Path pinned(Path directory, Class<?> provider) throws IOException {
        String manifest = "Pbft-Service: test\r\nPbft-Service-Version: 1\r\n";
        return write(
                directory.resolve("test.jar"), Map.of(JarFile.MANIFEST_NAME, manifest, PROVIDERS, provider.getName()));
    }

    /** Writes a pinned jar with {@link BuggyEcho}. */
    static Path buggy(Path directory) throws IOException {
        return write(directory.resolve("buggy.jar"), pinnedEntries(BuggyEcho.class, 1, ""));
    }

    /** Writes a pinned jar with a provider and its nested classes. */
    public static Path withNestedClasses(Path directory, Class<?> provider, int version) throws IOException {
        return withNestedClasses(directory, provider, "echo", version);
    }

    public static Path withNestedClasses(Path directory, Class<?> provider, String service, int version)
            throws IOException {
        Map<String, String> entries = pinnedEntries(provider, version, "");
        entries.put(JarFile.MANIFEST_NAME, manifest(service, version));
        for (Class<?> nested : provider.getDeclaredClasses()) {
            addClass(entries, nested);
        }
        return write(directory.resolve(provider.getSimpleName() + version + ".jar"), entries);
    }

    /** Writes a pinned jar with {@link First} or a direct subclass, and the classes that it needs. */
    static Path pinnedFirst(Path file, Class<?> provider, int version) throws IOException {
        Map<String, String> entries =
                new TreeMap<>(Map.of(JarFile.MANIFEST_NAME, manifest("echo", version), PROVIDERS, provider.getName()));
        for (Class<?> type : List.of(provider, First.class, Echo.class, TestJars.class)) {
            addClass(entries, type);
        }
        return write(file, entries);
    }

    private static void addClass(Map<String, String> entries, Class<?> type) throws IOException {
        String name = type.getName().replace('.', '/') + ".class";
        try (InputStream code = type.getResourceAsStream("/" + name)) {
            entries.put(name, new String(code.readAllBytes(), StandardCharsets.ISO_8859_1));
        }
    }

    static Map<String, String> pinnedEntries(int version, String answer) throws IOException {
        return pinnedEntries(PinnedEcho.class, version, answer);
    }

    static Map<String, String> pinnedEntries(Class<?> provider, int version, String answer) throws IOException {
        try (InputStream code = TestJars.class.getResourceAsStream(provider.getSimpleName() + ".class")) {
            return new TreeMap<>(Map.of(
                    JarFile.MANIFEST_NAME,
                    manifest("echo", version),
                    PROVIDERS,
                    "# The provider\r\n" + provider.getName() + "\r\n",
                    provider.getName().replace('.', '/') + ".class",
                    new String(code.readAllBytes(), StandardCharsets.ISO_8859_1),
                    "answer",
                    answer));
        }
    }

    private static String manifest(String service, int version) {
        return "Pbft-Service: " + service + "\r\nPbft-Service-Version: " + version + "\r\n";
    }

    static String sha256(Path file) throws IOException {
        return Digest.of(Files.readAllBytes(file)).toHex();
    }

    /** Writes a jar. Each character of an entry becomes one byte, and equal entries give an equal file. */
    static Path write(Path file, Map<String, String> entries) throws IOException {
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(file))) {
            for (Map.Entry<String, String> entry : entries.entrySet()) {
                ZipEntry next = new ZipEntry(entry.getKey());
                next.setTimeLocal(LocalDateTime.of(2020, 1, 1, 0, 0));
                out.putNextEntry(next);
                out.write(entry.getValue().getBytes(StandardCharsets.ISO_8859_1));
            }
        }
        return file;
    }

    /** Stores and returns a text. */
    private record Echo(Supplier<String> text) implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            Bytes value = Bytes.utf8(text.get());
            state.put(Bytes.utf8("last"), value);
            return value;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(text.get());
        }
    }

    public static class First implements ServiceProvider {
        @Override
        public String name() {
            return "echo";
        }

        @Override
        public StateMachine create() {
            return new Echo(() -> "one");
        }

        @Override
        public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
            return Optional.of(CALL);
        }
    }

    /** Behaves differently from {@link First} under the same version. */
    public static final class Patched extends First {
        @Override
        public StateMachine create() {
            return new Echo(() -> "patched");
        }
    }

    public static final class Both extends First {
        @Override
        public StateMachine create() {
            return Releases.of("echo", 1, new Echo(() -> "one")).with(2, new Echo(() -> "two"), state -> {});
        }
    }

    /** Changes a result of version 1, as a new operation in a shared type does. */
    public static final class BothWithAChangedFirst extends First {
        @Override
        public StateMachine create() {
            return Releases.of("echo", 1, new Echo(() -> "changed")).with(2, new Echo(() -> "two"), state -> {});
        }
    }

    public static final class Second extends First {
        @Override
        public StateMachine create() {
            return Releases.of("echo", 2, new Echo(() -> "two"));
        }
    }

    public static final class ReadsTheClock extends First {
        @Override
        public StateMachine create() {
            return new Echo(() -> Long.toString(System.nanoTime()));
        }
    }

    public static final class Throws extends First {
        @Override
        public StateMachine create() {
            throw new IllegalStateException("no licence file");
        }
    }

    public static final class LacksADependency extends First {
        public LacksADependency() {
            throw new NoClassDefFoundError("com/example/Library");
        }
    }

    public static final class MisnamedReleases extends First {
        @Override
        public StateMachine create() {
            return Releases.of("other", 1, super.create());
        }
    }

    public static final class InvalidName extends First {
        @Override
        public String name() {
            return "My Echo";
        }
    }

    public static final class NoWorkload extends First {
        @Override
        public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
            return Optional.empty();
        }
    }

    public static final class UnaddressedWorkload extends First {
        @Override
        public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
            return Optional.of(Bytes.utf8("call"));
        }
    }
}
