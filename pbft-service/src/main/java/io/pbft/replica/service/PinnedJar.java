package io.pbft.replica.service;

import io.pbft.protocol.service.JarVersion;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Supplier;
import org.jetbrains.annotations.ApiStatus;

/**
 * A jar with one version of one service, which a cluster identifies by its digest. The manifest names both, so reading the
 * jar runs none of its code:
 *
 * <pre>
 * Pbft-Service: bank
 * Pbft-Service-Version: 2
 * </pre>
 *
 * <p>An instance keeps the content in memory, so later changes to the file have no effect on it. Immutable.
 * The static methods need {@code pbft-replica} at run time.
 */
public abstract class PinnedJar {
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    protected PinnedJar() {}

    /**
     * Returns a substitute for tests, which needs no file. Its digest covers only the name and the version. Only its accesses to
     * the state count towards its limits; see {@link #ofClass}.
     */
    public static PinnedJar of(String service, int version, Supplier<? extends ServiceProvider> providers) {
        return JarHost.get().of(service, version, providers);
    }

    /**
     * Returns a substitute for tests, to which all {@linkplain io.pbft.protocol.service.WorkLimits limits} apply. It loads the
     * provider and its dependencies from the class path again, so they share no objects or static fields with the test.
     * They also have a jar's fixed locale, time zone, charset and order of collections.
     */
    public static PinnedJar ofClass(String service, int version, Class<? extends ServiceProvider> provider) {
        return JarHost.get().ofClass(service, version, provider);
    }

    /** Returns whether the file is a readable jar whose manifest has one of the two attributes. */
    public static boolean isPinned(Path file) {
        return JarHost.get().isPinned(file);
    }

    /**
     * Reads and checks a jar without running its code.
     *
     * @throws IOException if the file is unreadable or not a valid pinned jar. The message has the cause and the remedy
     */
    public static PinnedJar read(Path file) throws IOException {
        return JarHost.get().read(file);
    }

    public abstract JarVersion version();

    /** Runs the jar's code to create its provider. Each call uses a new class loader, so providers share no static fields. */
    public abstract ServiceProvider newProvider();
}
