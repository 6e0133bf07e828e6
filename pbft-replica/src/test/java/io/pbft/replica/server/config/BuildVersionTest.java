package io.pbft.replica.server.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BuildVersionTest {
    @Test
    void mavenDescriptorTakesPrecedenceOverTheManifest(@TempDir Path jar) throws IOException {
        try (URLClassLoader loader = new URLClassLoader(new URL[] {jar.toUri().toURL()}, null)) {
            assertThat(BuildVersion.of(loader, null)).isEqualTo("development");
            assertThat(BuildVersion.of(loader, "0.4.0")).isEqualTo("0.4.0");

            Path directory = Files.createDirectories(jar.resolve("META-INF/maven/io.pbft/pbft-replica"));
            Files.writeString(directory.resolve("pom.properties"), "version=0.5.0\n");
            assertThat(BuildVersion.of(loader, null)).isEqualTo("0.5.0");
            assertThat(BuildVersion.of(loader, "7.1")).isEqualTo("0.5.0");
        }
    }
}
