package io.pbft.benchmarks;

import io.pbft.replica.service.ServiceProvider;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/** Packs a benchmark's service into a pinned jar. */
public final class ServiceJar {
    private ServiceJar() {}

    /** Writes all classes of the provider's source file, and returns {@code file}. */
    public static Path write(Path file, String service, int version, Class<? extends ServiceProvider> provider)
            throws IOException {
        try (ZipOutputStream jar = new ZipOutputStream(Files.newOutputStream(file))) {
            jar.putNextEntry(new ZipEntry("META-INF/MANIFEST.MF"));
            jar.write(("Pbft-Service: " + service + "\nPbft-Service-Version: " + version + "\n")
                    .getBytes(StandardCharsets.UTF_8));
            jar.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            jar.write(provider.getName().getBytes(StandardCharsets.UTF_8));
            for (Class<?> type : provider.getNestMembers()) {
                String name = type.getName().replace('.', '/') + ".class";
                jar.putNextEntry(new ZipEntry(name));
                try (InputStream code = type.getResourceAsStream("/" + name)) {
                    code.transferTo(jar);
                }
            }
        }
        return file;
    }
}
