package io.pbft.cli.run;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JavaCommandTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "-Dnothing=more",
                "-Xmx128m",
                "-XX:MaxHeapSize=128m",
                "-Xmx2g",
                "-Xms512m",
                "-XX:+UseG1GC",
                "-XX:+AggressiveHeap"
            })
    void replicaJvmStartsWithUserOptions(String option) throws Exception {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(JavaCommand.replicaJvmOptions(List.of(option)));
        command.add("-version");
        Process jvm = new ProcessBuilder(command).redirectErrorStream(true).start();
        String said = new String(jvm.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(jvm.waitFor()).as(said).isZero();
    }

    @Test
    void userHeapPercentageReplacesTheDefaultSize() {
        assertThat(JavaCommand.replicaJvmOptions(List.of())).anyMatch(option -> option.startsWith("-Xmx"));
        assertThat(JavaCommand.replicaJvmOptions(List.of("-XX:MaxRAMPercentage=10")))
                .noneMatch(option -> option.startsWith("-Xmx"));
    }
}
