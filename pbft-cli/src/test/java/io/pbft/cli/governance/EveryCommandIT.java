package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.pbft.cli.PbftProcess;
import io.pbft.cli.governance.ChangedConsortium.LocalFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the cases of {@code every-command.txt} under a charter, with current files and with only the genesis. To select cases
 * by name, pass a regular expression such as {@code -Dcommands.only='put|ledger.*'}.
 */
@Tag("long")
class EveryCommandIT {
    @TempDir
    private Path temp;

    private ChangedConsortium cluster;

    @TestFactory
    @Timeout(PbftProcess.TIMEOUT_SECONDS)
    List<DynamicTest> commandsWorkAfterAnExpulsionAndAKeyRenewal() throws Exception {
        cluster = new ChangedConsortium(temp);
        List<DynamicTest> tests = new ArrayList<>();
        for (CommandScript script : CommandScript.readAll()) {
            if (script.name().matches(System.getProperty("commands.only", ".*"))) {
                for (LocalFiles files : LocalFiles.values()) {
                    tests.add(dynamicTest(script.name() + ", " + files, () -> run(script, files)));
                }
            }
        }
        assertThat(tests).as("the selected cases").isNotEmpty();
        cluster.create();
        return tests;
    }

    private void run(CommandScript script, LocalFiles files) throws IOException {
        try (ScriptRunner runner = new ScriptRunner(cluster, files, Files.createTempDirectory(temp, "case"))) {
            // The annotation does not apply to dynamic tests.
            Assertions.assertTimeoutPreemptively(
                    Duration.ofSeconds(PbftProcess.TIMEOUT_SECONDS), () -> runner.run(script));
        }
    }

    @AfterEach
    void stopCluster() {
        cluster.close();
    }
}
