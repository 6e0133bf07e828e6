package io.pbft.replica.server.config;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Objects;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/** Determines the pbft version that this replica reports to its peers and in its metrics. */
public final class BuildVersion {
    private static final String POM_PROPERTIES_PATH = "META-INF/maven/io.pbft/pbft-replica/pom.properties";

    public static final String CURRENT = of(
            BuildVersion.class.getClassLoader(), BuildVersion.class.getPackage().getImplementationVersion());

    private BuildVersion() {}

    /**
     * Prefers Maven's descriptor to the manifest. The manifest's version is unavailable on the module path, and it is
     * the application's own version if the application bundles pbft into its jar.
     */
    static String of(ClassLoader loader, @Nullable String manifestVersion) {
        Properties descriptor = new Properties();
        try (InputStream in = loader.getResourceAsStream(POM_PROPERTIES_PATH)) {
            if (in != null) {
                descriptor.load(in);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read " + POM_PROPERTIES_PATH + " from the class path.", e);
        }
        return descriptor.getProperty("version", Objects.requireNonNullElse(manifestVersion, "development"));
    }
}
