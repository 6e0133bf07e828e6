package io.pbft.cli.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.cli.PbftProcess;
import io.pbft.support.text.TerminalText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs a JVM on the pseudo-terminal of util-linux's {@code script}. */
@EnabledOnOs(OS.LINUX)
class TerminalDetectionTest {
    static final class Probe {
        private Probe() {}

        public static void main(String[] args) throws IOException {
            Files.writeString(Path.of("result"), TerminalText.isTerminal() + " " + TerminalText.isInteractive());
        }
    }

    @ParameterizedTest
    @CsvSource({
        "probe, true, true",
        "echo | probe, true, false",
        "probe </dev/null, true, false",
        "probe >file, false, true",
        "probe | cat, false, true",
        "probe 2>/dev/null, true, false",
        "probe </dev/zero >/dev/zero, false, false",
        "probe --illegal-native-access=deny, true, true",
        "echo | probe --illegal-native-access=deny >/dev/null, false, false"
    })
    void eachStreamIsCheckedSeparately(String command, boolean terminal, boolean asks, @TempDir Path dir)
            throws Exception {
        assumeTrue(Files.isExecutable(Path.of("/usr/bin/script")));
        Files.writeString(
                dir.resolve("run.sh"),
                "probe() { '%s/bin/java' \"$@\" -cp '%s' '%s'; }; %s"
                        .formatted(
                                System.getProperty("java.home"),
                                System.getProperty("java.class.path"),
                                Probe.class.getName(),
                                command));
        try (PbftProcess process =
                PbftProcess.shell("cd '" + dir + "' && script -qec 'sh run.sh' /dev/null </dev/null")) {
            assertThat(process.result().exit()).isZero();
        }
        assertThat(dir.resolve("result")).hasContent(terminal + " " + asks);
    }
}
