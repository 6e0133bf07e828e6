package io.pbft.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class StarterPomTest {
    /** Gradle selects the highest requested version, even if the application has imported an older platform. */
    @Test
    void starterDoesNotImposeItsVersionOfSpring() throws IOException {
        assertThat(Files.readString(Path.of("pom.xml")).split("<dependency>", -1))
                .filteredOn(dependency -> dependency.contains("<groupId>org.springframework"))
                .isNotEmpty()
                .allMatch(dependency -> dependency.contains("<optional>true</optional>"));
    }
}
