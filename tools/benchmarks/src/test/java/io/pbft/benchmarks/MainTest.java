package io.pbft.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the argument parsing of {@code tools/benchmarks/run}. */
class MainTest {
    @Test
    void microForwardsUnknownOptionsToJmh() {
        List<String> forJmh = Main.commandLine()
                .parseArgs("micro", "--brief", "CoreBench", "-prof", "gc")
                .subcommand()
                .matchedPositionalValue(0, List.of());

        assertThat(forJmh).containsExactly("CoreBench", "-prof", "gc");
    }
}
