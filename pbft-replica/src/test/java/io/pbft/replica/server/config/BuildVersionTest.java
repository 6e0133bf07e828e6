package io.pbft.replica.server.config;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.replica.server.status.HealthReport;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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

    @ParameterizedTest
    @CsvSource({"0.1.0,0.2.0", "0.3.0-SNAPSHOT,0.3.0-SNAPSHOT"})
    void statusFromTheSecondReleaseShowsItsRealNumber(String reported, String shown) throws IOException {
        HealthReport news = new ObjectMapper().readValue("{\"version\":\"" + reported + "\"}", HealthReport.class);
        assertThat(news.version()).isEqualTo(shown);
    }
}
