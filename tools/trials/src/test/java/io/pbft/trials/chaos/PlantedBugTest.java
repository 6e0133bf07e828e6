package io.pbft.trials.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PlantedBugTest {
    @Test
    void everyPatchAppliesAndCompiles(@TempDir Path temp) throws IOException {
        for (PlantedBug bug : PlantedBug.values()) {
            Path target = Files.createDirectory(temp.resolve(bug.name()));
            assertThat(bug.compile(Path.of("../.."), System.getProperty("java.class.path"), target))
                    .isNotEmptyDirectory();
        }
    }
}
