package io.pbft.replica.host;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.host.bytecode.JarClasses;
import io.pbft.replica.host.legacy.NewApi;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.service.JarHost;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.jar.Attributes;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;
import java.util.zip.ZipFile;
import java.util.zip.ZipInputStream;

/** Reads and checks a pinned jar, and creates the class loaders that run it. Immutable. */
public final class HostedJar extends PinnedJar {
    private static final String NAME_ATTRIBUTE = "Pbft-Service";
    private static final String VERSION_ATTRIBUTE = "Pbft-Service-Version";
    private static final String PROVIDER_FILE = "META-INF/services/" + ServiceProvider.class.getName();

    /** Limits the size of both the file and its unpacked content. */
    public static final int BYTES_MAX = 64 << 20;

    /** The major version of a class file minus the Java release that introduced it. */
    private static final int CLASS_VERSION_OFFSET = 44;

    /** The minor version of a class file that uses preview features. */
    private static final int PREVIEW_MINOR_VERSION = 0xFFFF;

    private final JarVersion version;

    /** Creates a provider, given the feature level of the jar's activation. */
    private final IntFunction<ServiceProvider> providers;

    private final Map<String, byte[]> entries;

    private HostedJar(JarVersion version, Map<String, byte[]> entries, IntFunction<ServiceProvider> providers) {
        this.entries = entries;
        this.version = version;
        this.providers = providers;
    }

    /** The replica's side of the service API. */
    public static final class Host implements JarHost {
        @Override
        public PinnedJar of(String service, int version, Supplier<? extends ServiceProvider> providers) {
            return withoutFile(service, version, level -> providers.get());
        }

        @Override
        public PinnedJar ofClass(String service, int version, Class<? extends ServiceProvider> provider) {
            return withoutFile(
                    service,
                    version,
                    level -> instantiate(provider.getName(), new ClassPathLoader(provider, level), true));
        }

        @Override
        public boolean isPinned(Path file) {
            try (JarFile jar = new JarFile(file.toFile(), false)) {
                Manifest manifest = jar.getManifest();
                return manifest != null
                        && (manifest.getMainAttributes().getValue(NAME_ATTRIBUTE) != null
                                || manifest.getMainAttributes().getValue(VERSION_ATTRIBUTE) != null);
            } catch (IOException e) {
                return false;
            }
        }

        @Override
        public PinnedJar read(Path file) throws IOException {
            return load(file);
        }

        @Override
        public JarStore newStore(List<Path> locations) {
            return new HostedJarStore(locations);
        }

        @Override
        public ActiveJars newActiveJars(JarStore store) {
            return new PinnedServices((HostedJarStore) store);
        }
    }

    private static HostedJar withoutFile(String service, int version, IntFunction<ServiceProvider> providers) {
        Digest digest = Digest.of(Bytes.utf8("pbft.test-jar " + service + " " + version));
        return new HostedJar(new JarVersion(service, version, digest), Map.of(), providers);
    }

    public static HostedJar load(Path file) throws IOException {
        if (Files.size(file) > BYTES_MAX) {
            throw tooLarge();
        }
        if (!Files.isRegularFile(file)) {
            throw new IOException("it is not a regular file. Specify the jar itself");
        }
        byte[] content = Files.readAllBytes(file);
        if (content.length > 0 && content[0] == '#') {
            throw new IOException("it starts with a launch script, like a Spring Boot executable. Use the plain jar");
        }
        Map<String, byte[]> entries;
        try {
            requireSmallUnpacked(content);
            entries = unpack(content);
            requireSameIndex(file, entries);
        } catch (ZipException | EOFException | IllegalArgumentException e) {
            throw new IOException("it is not an intact jar (" + e.getMessage() + "). Build or copy it again", e);
        }
        JarVersion version = declaredVersion(entries, Digest.of(content));
        requireSupportedClasses(entries);
        String provider = providerClass(entries);
        return new HostedJar(
                version,
                entries,
                level -> instantiate(
                        provider, new JarClassLoader(entries, provider, level), level >= JarRules.FIRST_LEVEL));
    }

    private static IOException tooLarge() {
        return new IOException(
                "it has more than " + (BYTES_MAX >> 20) + " MiB, packed or unpacked. Bundle less into it");
    }

    /** Retains nothing, so that a small heap suffices to reject a jar. The sizes that a jar declares may be false. */
    private static void requireSmallUnpacked(byte[] content) throws IOException {
        try (ZipInputStream in = new ZipInputStream(new ByteArrayInputStream(content))) {
            for (long left = BYTES_MAX; in.getNextEntry() != null; ) {
                left -= in.skip(left + 1);
                if (left < 0) {
                    throw tooLarge();
                }
            }
        }
    }

    private static Map<String, byte[]> unpack(byte[] content) throws IOException {
        Map<String, byte[]> entries = new HashMap<>();
        try (ZipInputStream in = new ZipInputStream(new ByteArrayInputStream(content))) {
            for (ZipEntry entry = in.getNextEntry(); entry != null; entry = in.getNextEntry()) {
                if (entries.put(entry.getName(), in.readAllBytes()) != null) {
                    throw new ZipException("two entries have the same name");
                }
            }
        }
        return entries;
    }

    /** A reviewer's tools follow the index at the end of the file, which could hide entries or point to different ones. */
    private static void requireSameIndex(Path file, Map<String, byte[]> entries) throws IOException {
        try (ZipFile zip = new ZipFile(file.toFile())) {
            boolean same = zip.size() == entries.size();
            for (Map.Entry<String, byte[]> entry : entries.entrySet()) {
                ZipEntry indexed = zip.getEntry(entry.getKey());
                try (InputStream in = indexed == null ? null : zip.getInputStream(indexed)) {
                    same &= in != null && Arrays.equals(in.readNBytes(entry.getValue().length + 1), entry.getValue());
                }
            }
            if (!same) {
                throw new ZipException("its index does not match its entries");
            }
        }
    }

    private static JarVersion declaredVersion(Map<String, byte[]> entries, Digest digest) throws IOException {
        byte[] manifest = entries.getOrDefault(JarFile.MANIFEST_NAME, new byte[0]);
        Attributes attributes = new Manifest(new ByteArrayInputStream(manifest)).getMainAttributes();
        String name = attributes.getValue(NAME_ATTRIBUTE);
        String version = attributes.getValue(VERSION_ATTRIBUTE);
        if (name == null || version == null || !version.strip().matches("[0-9]{1,9}")) {
            throw new IOException(
                    "its manifest must name the service and a whole version number, for example with the lines \""
                            + NAME_ATTRIBUTE + ": bank\" and \"" + VERSION_ATTRIBUTE
                            + ": 1\", each followed by a line break");
        }
        if (attributes.containsKey(Attributes.Name.CLASS_PATH)) {
            throw new IOException("its manifest has a Class-Path, which its digest does not cover. Remove the attribute"
                    + " and bundle the dependencies into the jar");
        }
        try {
            return new JarVersion(name.strip(), Integer.parseInt(version.strip()), digest);
        } catch (IllegalArgumentException e) {
            throw new IOException("its manifest is invalid: " + e.getMessage(), e);
        }
    }

    /** A class that only this machine cannot load would give its replica different results. */
    private static void requireSupportedClasses(Map<String, byte[]> entries) throws IOException {
        int release = Runtime.version().feature();
        for (Map.Entry<String, byte[]> entry : entries.entrySet()) {
            boolean isClass = entry.getKey().endsWith(".class")
                    && !entry.getKey().startsWith("META-INF/")
                    && entry.getValue().length >= Long.BYTES;
            if (isClass && needsNewerJavaThan(release, entry.getValue())) {
                throw new IOException("it was compiled for a newer Java than " + release
                        + ". Upgrade Java, or compile it with --release " + release);
            }
            if (isClass && ByteBuffer.wrap(entry.getValue()).getChar(4) == PREVIEW_MINOR_VERSION) {
                throw new IOException("it uses preview features, which only one Java release can run."
                        + " Compile it without --enable-preview");
            }
        }
    }

    static boolean needsNewerJavaThan(int release, byte[] classFile) {
        return classFile.length >= Long.BYTES && ByteBuffer.wrap(classFile).getChar(6) > release + CLASS_VERSION_OFFSET;
    }

    /** Returns whether a replica supplies this class of the JDK or pbft, and ignores a copy in the jar. */
    public static boolean isSupplied(String className) {
        return JarClassLoader.isSupplied(className);
    }

    private static List<String> providerNames(Map<String, byte[]> entries) {
        return new String(entries.getOrDefault(PROVIDER_FILE, new byte[0]), StandardCharsets.UTF_8)
                .lines()
                .map(line -> line.replaceAll("^\uFEFF|#.*", "").strip())
                .filter(line -> !line.isEmpty())
                .toList();
    }

    private static String providerClass(Map<String, byte[]> entries) throws IOException {
        List<String> names = providerNames(entries);
        if (names.size() != 1
                || !(entries.containsKey(JarClassLoader.entryName(names.get(0)))
                        || JarClassLoader.mayBelongToPbft(names.get(0)))) {
            if (entries.keySet().stream().anyMatch(name -> name.startsWith("BOOT-INF/"))) {
                throw new IOException(
                        "it is a Spring Boot executable, whose classes in BOOT-INF only Spring Boot's launcher"
                                + " can load. Use the plain jar, and bundle its dependencies with a shade plugin");
            }
            throw new IOException("its file " + PROVIDER_FILE + " must name exactly one of its classes");
        }
        return names.get(0);
    }

    private static ServiceProvider instantiate(String name, ClassLoader loader, boolean limited) {
        Thread thread = Thread.currentThread();
        ClassLoader host = thread.getContextClassLoader();
        thread.setContextClassLoader(loader);
        try {
            return loader.loadClass(name)
                    .asSubclass(ServiceProvider.class)
                    .getConstructor()
                    .newInstance();
        } catch (ReflectiveOperationException | ClassCastException | ExceptionInInitializerError e) {
            MachineErrors.rethrow(e);
            // Replicas of release 0.5.0 may execute an activation without limits, and report no cause.
            Optional<Rejection> cause = limited ? Rejection.find(e, Rejection.REJECTED) : Optional.empty();
            if (cause.isPresent()) {
                // This message becomes a replicated result, so it must not change.
                throw new IllegalStateException(
                        "cannot create the jar's provider: " + cause.get().getMessage(), cause.get());
            } else if (e instanceof Error error) {
                throw error;
            }
            // This message becomes a replicated result, so it must not change.
            throw new IllegalStateException(
                    "the jar's provider must be a public ServiceProvider with a working constructor without parameters",
                    e);
        } finally {
            thread.setContextClassLoader(host);
        }
    }

    @Override
    public JarVersion version() {
        return version;
    }

    /** Returns a type or member that the jar uses and release 0.5.0 lacks. */
    public Optional<String> firstUseOfNewApi() {
        return firstUseOfNewApi(NewApi.LEVEL_4);
    }

    /** Returns a type or member of this API that the jar uses. */
    public Optional<String> firstUseOfNewApi(NewApi api) {
        return entries.entrySet().stream()
                .filter(entry -> entry.getKey().endsWith(".class")
                        && !isSupplied(entry.getKey().replace('/', '.')))
                .flatMap(entry -> api.firstUse(entry.getValue(), new JarClasses(entries)).stream())
                .min(Comparator.naturalOrder());
    }

    /** Returns the reason why an activation at this feature level refuses the classes that the jar links to, if it does. */
    public Optional<String> forbiddenLink(int level) {
        if (!JarBehavior.CHECKED_LINKS.appliesAt(level)) {
            return Optional.empty();
        }
        Map<String, byte[]> loaded;
        try {
            loaded = new JarContent(entries).entries();
        } catch (IllegalStateException unloadable) {
            return Optional.ofNullable(unloadable.getMessage());
        }
        return providerNames(entries).stream()
                .findFirst()
                .flatMap(provider -> JarLinks.findViolation(
                        provider,
                        name -> JarClassLoader.isShared(name) ? null : loaded.get(JarClassLoader.entryName(name))));
    }

    /** Returns whether the provider overrides {@link ServiceProvider#migrate}, without running the jar's code. */
    public boolean hasUnversionedMigration() {
        String method = "migrate (Lio/pbft/checkpoint/State;)V";
        JarClasses classes = new JarClasses(entries);
        return providerNames(entries).stream()
                .flatMap(name -> classes.findDeclaration(name.replace('.', '/'), method, type -> false).stream())
                .anyMatch(owner -> !isSupplied(owner.replace('/', '.')));
    }

    @Override
    public ServiceProvider newProvider() {
        return newProvider(FeatureLevel.NEWEST);
    }

    /** Creates the provider as for an activation at this feature level. */
    public ServiceProvider newProvider(int level) {
        return WorkMeter.runStart(level, () -> providers.apply(level));
    }
}
