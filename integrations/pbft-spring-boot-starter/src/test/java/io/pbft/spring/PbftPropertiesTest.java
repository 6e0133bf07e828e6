package io.pbft.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;

class PbftPropertiesTest {
    /** Both "." and "io" also name directories on the class path. */
    @ParameterizedTest
    @CsvSource({"., .", "io, io", "cluster, cluster", "/srv/my cluster, /srv/my cluster", "file:/srv/pbft, /srv/pbft"})
    void directoryIsAPathInTheFileSystem(String property, String path) {
        try (ConfigurableApplicationContext context = SpringApplication.run(
                PbftAutoConfiguration.class,
                "--pbft.directory=" + property,
                "--pbft.deadline=5s",
                "--spring.main.banner-mode=off")) {
            assertThat(context.getBean(PbftProperties.class))
                    .isEqualTo(new PbftProperties(Path.of(path), 0, Duration.ofSeconds(5), null, null));
        }
    }
}
