package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.cli.Eventually;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.Operation;
import io.pbft.replica.host.PinnedServices;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.support.jar.ServiceFiles;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ref.WeakReference;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.jar.JarFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how pinned jars are read, found and loaded. */
class PinnedJarTest {
    @TempDir
    private Path temp;

    private static String answer(Services services) {
        return services.query(Operation.of(TestJars.CALL), new MemoryStateStore(new MemoryStateStore.Disk()).state())
                .toUtf8();
    }

    @Test
    void namingAJarRunsNoneOfItsCode() throws IOException {
        Path file = TestJars.pinned(temp, 7, "unreviewed");
        ServiceFiles files = ServiceFiles.of(List.of(Path.of(file + ":" + temp)));
        Services services = files.forReplay(Services.of(new KvStateMachine()));
        JarVersion version = files.store().versions().get(0);

        assertThat(version.describe()).isEqualTo("version 7 of the service echo");
        assertThat(version.digest().toHex()).isEqualTo(TestJars.sha256(file));
        assertThat(files.store().find(version.digest())).isPresent();
        assertThat(System.getProperty(PinnedEcho.RAN + "unreviewed")).isNull();

        PinnedServices.of(services).orElseThrow().use(List.of(version), Map.of());
        assertThat(System.getProperty(PinnedEcho.RAN + "unreviewed")).isNotNull();
    }

    @Test
    void fileThatChangesAfterItsDigestWasCheckedNeverRuns() throws IOException {
        Path file = TestJars.pinned(temp, 1, "ab");
        JarStore store = JarStore.of(temp);
        JarVersion version = store.versions().get(0);
        PinnedJar checked = store.find(version.digest()).orElseThrow();
        FileTime modified = Files.getLastModifiedTime(file);
        long size = Files.size(file);

        Files.setLastModifiedTime(TestJars.pinned(temp, 1, "ba"), modified);

        assertThat(Files.size(file)).isEqualTo(size);
        assertThat(store.find(version.digest())).isEmpty();
        assertThat(store.versions()).doesNotContain(version);
        Services services = Services.of(new KvStateMachine()).withJars(store.add(checked));
        PinnedServices.of(services).orElseThrow().use(List.of(version), Map.of());
        assertThat(answer(services)).isEqualTo("ab");
    }

    @Test
    void storeSkipsUnusableFilesAndNoticesWhenACopyIsComplete() throws IOException {
        byte[] whole = Files.readAllBytes(TestJars.pinned(temp.resolve("build"), 1, "one"));
        Path copy = Files.write(temp.resolve("copy.jar"), Arrays.copyOf(whole, whole.length - 30));
        TestJars.of(temp, TestJars.First.class);
        Files.createDirectory(temp.resolve("directory.jar"));
        JarStore store = JarStore.of(temp);
        assertThat(store.versions()).isEmpty();

        Files.write(copy, whole);
        assertThat(store.versions()).hasSize(1);
    }

    @Test
    void invalidJarIsRejectedWithItsCause() throws IOException {
        String manifest = "Pbft-Service: echo\nPbft-Service-Version: 1\n";
        assertRejected(JarFile.MANIFEST_NAME, "Pbft-Service: echo\nPbft-Service-Version: 1.2\n", "whole version");
        assertRejected(JarFile.MANIFEST_NAME, manifest.replace("echo", "etcd"), "belongs to a built-in service");
        assertRejected(JarFile.MANIFEST_NAME, manifest + "Class-Path: a.jar\n", "Class-Path");
        assertRejected(TestJars.PROVIDERS, "com.example.Gone", "exactly one of its classes");
        assertRejected("New.class", "\u00ca\u00fe\u00ba\u00be\0\0\1\0", "newer Java");
        assertRejected("zeros", "\0".repeat((64 << 20) + 1), "more than 64 MiB");
    }

    @Test
    void springBootExecutableIsRejectedAsSuch() throws IOException {
        Map<String, String> entries = new TreeMap<>();
        TestJars.pinnedEntries(1, "one")
                .forEach((name, content) ->
                        entries.put(name.equals(JarFile.MANIFEST_NAME) ? name : "BOOT-INF/classes/" + name, content));
        Path file = TestJars.write(temp.resolve("boot.jar"), entries);
        assertThatThrownBy(() -> PinnedJar.read(file)).hasMessageContainingAll("Spring Boot", "BOOT-INF");

        String content = Files.readString(file, StandardCharsets.ISO_8859_1);
        Files.writeString(file, "#!/bin/bash\n" + content, StandardCharsets.ISO_8859_1);
        assertThatThrownBy(() -> PinnedJar.read(file)).hasMessageContaining("launch script");
    }

    /** Tools such as unzip would show a reviewer the index, while the class loader reads the entries. */
    @Test
    void jarWhoseIndexDiffersFromItsEntriesIsRejected() throws IOException {
        Path file = TestJars.pinned(temp, 1, "one");
        Files.writeString(
                file,
                Files.readString(file, StandardCharsets.ISO_8859_1).replaceFirst("answer", "hidden"),
                StandardCharsets.ISO_8859_1);
        assertThatThrownBy(() -> PinnedJar.read(file)).hasMessageContaining("index does not match");
    }

    public static final class FailingConstructor extends TestJars.First {
        public FailingConstructor() {
            throw new IllegalArgumentException("Open has two handlers");
        }
    }

    public static final class FailingInitializer extends TestJars.First {
        static final Format<Object> FORMAT = Format.exactJson(Object.class);
    }

    @Test
    void failingProviderIsExplainedOnlyIfTheActivationHasLimits() throws IOException {
        PinnedJar jar = PinnedJar.read(TestJars.pinned(temp, FailingConstructor.class));
        assertThatThrownBy(jar::newProvider).hasMessageEndingWith("] Open has two handlers");
        assertThatThrownBy(PinnedJar.read(TestJars.pinned(temp, FailingInitializer.class))::newProvider)
                .hasMessageContaining("has the unsupported type java.lang.Object");

        JarStore store = JarStore.of();
        store.add(jar);
        PinnedServices services = PinnedServices.of(
                        Services.of(new KvStateMachine()).withJars(store))
                .orElseThrow();
        Action.ChangeJar change = new Action.ChangeJar(jar.version(), Digest.ZERO);
        State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();
        assertThatThrownBy(() -> services.change(
                        List.of(), Map.of(), change, Optional.empty(), Operation.of(Bytes.EMPTY), state, () -> {}))
                .hasMessageEndingWith("constructor without parameters");
    }

    @Test
    void classPathSuppliesOnlyPbftAndTheLibrariesOfItsApi() throws Exception {
        ClassLoader loader = PinnedJar.read(TestJars.pinned(temp, 1, "one"))
                .newProvider()
                .getClass()
                .getClassLoader();
        assertThat(loader).isNotSameAs(PinnedEcho.class.getClassLoader());
        assertThat(loader.loadClass(Bytes.class.getName())).isSameAs(Bytes.class);
        assertThatThrownBy(() -> loader.loadClass(Test.class.getName())).isInstanceOf(ClassNotFoundException.class);
    }

    /** Libraries find classes through this loader, for example with ServiceLoader, and hosts differ in their class paths. */
    @Test
    void jarRunsWithItsOwnContextClassLoader() throws IOException {
        Map<String, String> entries = TestJars.pinnedEntries(2, "two");
        entries.put(TestJars.PROVIDERS, ContextProbe.class.getName());
        try (InputStream code = ContextProbe.class.getResourceAsStream("ContextProbe.class")) {
            entries.put(
                    "io/pbft/cli/service/ContextProbe.class",
                    new String(code.readAllBytes(), StandardCharsets.ISO_8859_1));
        }
        PinnedJar jar = PinnedJar.read(TestJars.write(temp.resolve("probe.jar"), entries));
        Services services =
                Services.of(new KvStateMachine()).withJars(JarStore.of().add(jar));
        PinnedServices pinned = PinnedServices.of(services).orElseThrow();
        State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();
        ClassLoader host = Thread.currentThread().getContextClassLoader();

        pinned.use(
                pinned.change(
                        List.of(JarVersion.retired("echo", 1)),
                        Map.of(),
                        new Action.ChangeJar(jar.version(), Digest.ZERO),
                        Optional.empty(),
                        Operation.of(Bytes.EMPTY),
                        state,
                        () -> {}),
                Map.of());

        assertThat(services.apply(Operation.of(TestJars.CALL), state).toUtf8()).isEqualTo("own");
        assertThat(answer(services)).isEqualTo("own");
        assertThat(Thread.currentThread().getContextClassLoader()).isSameAs(host);
    }

    @Test
    void onlyTheActiveOfAHundredVersionsStaysLoaded() throws IOException {
        JarStore store = JarStore.of();
        Services services = Services.of(new KvStateMachine()).withJars(store);
        List<WeakReference<ClassLoader>> loaders = new ArrayList<>();
        for (int version = 1; version <= 100; version++) {
            PinnedJar file = PinnedJar.read(TestJars.pinned(temp, version, "v" + version));
            PinnedJar watched = PinnedJar.of("echo", version, () -> {
                ServiceProvider provider = file.newProvider();
                loaders.add(new WeakReference<>(provider.getClass().getClassLoader()));
                return provider;
            });
            store.add(watched);
            PinnedServices.of(services).orElseThrow().use(List.of(watched.version()), Map.of());
            assertThat(answer(services)).isEqualTo("v" + version);
        }
        Eventually.holds("the old class loaders are collected", () -> {
            System.gc();
            return loaders.stream().filter(loader -> loader.get() != null).count() == 1;
        });
        assertThat(answer(services)).isEqualTo("v100");
    }

    private void assertRejected(String entry, String content, String reason) throws IOException {
        Map<String, String> entries = TestJars.pinnedEntries(1, "one");
        entries.put(entry, content);
        Path file = TestJars.write(temp.resolve("invalid.jar"), entries);
        assertThatThrownBy(() -> ServiceFiles.readPinned(file)).hasMessageContainingAll(file.toString(), reason);
    }
}
