package io.pbft.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** What {@code benchmarks/run} makes of its arguments. */
class MainTest {
    @Test
    void optionsThatMicroDoesNotKnowAreLeftForJmh() {
        List<String> forJmh = Main.commandLine()
                .parseArgs("micro", "--brief", "CoreBench", "-prof", "gc")
                .subcommand()
                .matchedPositionalValue(0, List.of());

        assertThat(forJmh).containsExactly("CoreBench", "-prof", "gc");
    }
}
