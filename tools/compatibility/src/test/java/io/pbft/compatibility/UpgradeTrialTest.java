package io.pbft.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.spi.ToolProvider;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compiles the rolling-upgrade trial, which Maven does not build because its client must use only released API. */
class UpgradeTrialTest {
    @Test
    void trialCompilesAgainstThePreviousRelease(@TempDir Path classes) throws IOException {
        List<String> words =
                new ArrayList<>(List.of("-proc:none", "-cp", ApiRecord.BASELINE.toString(), "-d", classes.toString()));
        try (Stream<Path> files = Files.walk(Path.of("src/released/java"))) {
            files.map(Path::toString).filter(file -> file.endsWith(".java")).forEach(words::add);
        }
        StringWriter messages = new StringWriter();
        PrintWriter out = new PrintWriter(messages);
        int code = ToolProvider.findFirst("javac").orElseThrow().run(out, out, words.toArray(String[]::new));
        assertThat(code).as(messages.toString()).isZero();
    }
}
