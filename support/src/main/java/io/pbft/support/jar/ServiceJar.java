package io.pbft.support.jar;

import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.ServiceConfigurationError;
import java.util.ServiceLoader;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;
import java.util.zip.ZipException;

/**
 * A jar from {@code --service} that is not pinned, and the providers in it. Each instance has its own class loader,
 * which stays open for the life of the process. The classes of pbft and its libraries take precedence over copies
 * in the jar.
 */
public final class ServiceJar {
    private final Path file;
    private final List<ServiceProvider> providers;
    private final List<ServiceBuild> builds;

    private ServiceJar(Path file, List<ServiceProvider> providers, String digest) {
        this.file = file;
        this.providers = providers;
        this.builds = providers.stream()
                .map(provider -> new ServiceBuild(
                        provider.name(),
                        digest,
                        createStateMachine(provider).versionedServices().get(0).versions()))
                .toList();
    }

    /**
     * Loads a jar and creates each of its state machines once, so that errors appear before a replica starts.
     *
     * @throws CliException if the jar is missing, corrupt or has no working provider
     */
    public static ServiceJar load(Path file) {
        try {
            requireIntact(file);
            ClassLoader loader =
                    new URLClassLoader(new URL[] {file.toUri().toURL()}, ServiceJar.class.getClassLoader());
            List<ServiceProvider> providers = new ArrayList<>();
            ServiceLoader.load(ServiceProvider.class, loader).forEach(providers::add);
            if (providers.isEmpty()) {
                throw loadError(
                        file,
                        "it declares no service. List your ServiceProvider class in the jar's file META-INF/services/"
                                + ServiceProvider.class.getName());
            }
            return new ServiceJar(file, List.copyOf(providers), digest(file));
        } catch (ZipException e) {
            throw loadError(file, "it is not an intact jar (" + e.getMessage() + "). Build or copy it again", e);
        } catch (IOException e) {
            throw loadError(file, Phrases.describeFileError(e), e);
        } catch (CliException e) {
            throw e;
        } catch (ServiceConfigurationError | LinkageError | RuntimeException e) {
            throw loadError(file, describeLoadError(e), e);
        }
    }

    /** Verifies every entry, because the class loader checks no checksums and reads a class only on first use. */
    private static void requireIntact(Path file) throws IOException {
        if (Files.isDirectory(file)) {
            throw loadError(file, "it is a directory. Specify the jar itself");
        }
        try (JarFile jar = new JarFile(file.toFile(), false)) {
            for (JarEntry entry : jar.stream().toList()) {
                try (CheckedInputStream in = new CheckedInputStream(jar.getInputStream(entry), new CRC32())) {
                    in.transferTo(OutputStream.nullOutputStream());
                    if (in.getChecksum().getValue() != entry.getCrc()) {
                        throw new ZipException("invalid checksum of " + entry.getName());
                    }
                }
            }
            Manifest manifest = jar.getManifest();
            if (manifest != null && manifest.getMainAttributes().containsKey(Attributes.Name.CLASS_PATH)) {
                throw loadError(
                        file,
                        "its manifest has a Class-Path, and replicas cannot compare the files on that path. Remove"
                                + " the attribute and bundle the dependencies into the jar");
            }
        }
    }

    private static String digest(Path file) throws IOException {
        try {
            MessageDigest sha256 = MessageDigest.getInstance("SHA-256");
            try (InputStream in = new DigestInputStream(Files.newInputStream(file), sha256)) {
                in.transferTo(OutputStream.nullOutputStream());
            }
            return HexFormat.of().formatHex(sha256.digest());
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("Every JDK supports SHA-256", e);
        }
    }

    private static String describeLoadError(Throwable error) {
        Throwable cause = error.getCause();
        if (error instanceof UnsupportedClassVersionError) {
            return "it was compiled for a newer Java than " + Runtime.version().feature()
                    + ". Compile it with --release " + Runtime.version().feature();
        } else if (error instanceof NoClassDefFoundError) {
            return "the class " + error.getMessage() + " is missing. Bundle all dependencies except pbft into the jar";
        } else if (error instanceof IncompatibleClassChangeError) {
            return error + ". Compile it against this release of pbft";
        } else if (cause != null
                && (error instanceof ServiceConfigurationError || error instanceof ExceptionInInitializerError)
                && !(cause instanceof NoSuchMethodException)) {
            return describeLoadError(cause);
        }
        return error instanceof ServiceConfigurationError ? String.valueOf(error.getMessage()) : error.toString();
    }

    /**
     * Creates a provider's state machine with exactly one {@link Releases}. An unversioned state machine becomes
     * version 1, so that it halts instead of running on the state of a later version.
     */
    StateMachine createStateMachine(ServiceProvider provider) {
        String name = provider.name();
        StateMachine machine = Objects.requireNonNull(provider.create(), "create() returned null");
        List<String> versioned =
                machine.versionedServices().stream().map(VersionedService::name).toList();
        if (versioned.isEmpty()) {
            return Releases.of(name, 1, machine);
        }
        if (!versioned.equals(List.of(name))) {
            throw loadError(file, "the service " + name + " needs one Releases with that name, but has " + versioned);
        }
        return machine;
    }

    /**
     * Returns {@code services} with a new state machine for each service of this jar.
     *
     * @throws CliException if a name is already in use
     */
    public Services addTo(Services services) {
        Services all = services;
        for (ServiceProvider provider : providers) {
            StateMachine machine = createStateMachine(provider);
            try {
                all = all.with(provider.name(), machine);
            } catch (IllegalArgumentException e) {
                throw loadError(file, "a built-in service or another provider is also named " + provider.name(), e);
            }
        }
        return all;
    }

    public List<ServiceProvider> providers() {
        return providers;
    }

    public List<ServiceBuild> builds() {
        return builds;
    }

    private static CliException loadError(Path file, String reason) {
        return CliException.usage("--service: cannot load " + file + ": " + reason);
    }

    private static CliException loadError(Path file, String reason, Throwable cause) {
        return CliException.usage("--service: cannot load " + file + ": " + reason, cause);
    }
}
