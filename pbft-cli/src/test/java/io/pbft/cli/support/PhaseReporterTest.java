package io.pbft.cli.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.Eventually;
import io.pbft.support.text.PhaseReporter;
import java.io.BufferedWriter;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;

class PhaseReporterTest {
    private final StringWriter log = new StringWriter();

    @Test
    void phaseIsRepeatedInWholeLinesUntilItIsPaused() {
        try (PhaseReporter phases = new PhaseReporter(new PrintWriter(new BufferedWriter(log)), 1)) {
            phases.start("indexing");
            Eventually.holds(
                    "the phase is repeated", () -> log.toString().lines().count() > 1);
            phases.pause();
            String paused = log.toString();
            assertThat(paused.lines()).allMatch(line -> line.matches("indexing \\([0-9]+ s in total\\)"));

            phases.start("copying");

            Eventually.holds("the next phase is printed", () -> log.toString().length() > paused.length());
            assertThat(log.toString()).startsWith(paused + "copying (");
        }
    }
}
