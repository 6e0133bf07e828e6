package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Compares trace hashes with recorded values, because a seed and its options must produce the same history on every
 * machine and JDK. After an intended change to the protocol or the simulator, update the hashes with {@code
 * -Dhashes.rewrite=true}. A pure refactoring must not change them.
 */
class TraceHashTest {
    private static final Path FILE = Path.of("src", "test", "resources", "trace-hashes.txt");

    /** {@code swarm SEED [--replicas N]} selects the options that the seed generates. */
    private static SimOptions options(String line) {
        List<String> words = new ArrayList<>(List.of(line.split(" ")));
        if (words.remove("swarm")) {
            long seed = Long.parseLong(words.remove(0));
            return SwarmGenerator.generate(seed, SimOptions.parse(words));
        }
        return SimOptions.parse(words);
    }

    /** {@code charter SEED} and {@code repair SEED} run scenarios that no options can select. */
    private static String hash(String line) {
        String[] words = line.split(" ", 2);
        return Long.toHexString(
                switch (words[0]) {
                    case "charter" -> CharterScenario.traceHash(Long.parseLong(words[1]));
                    case "repair" -> RepairScenario.traceHash(Long.parseLong(words[1]));
                    default -> Simulation.run(options(line), false).traceHash();
                });
    }

    @Test
    void traceHashesMatchRecordedValues() throws IOException {
        List<String> expected = Files.readAllLines(FILE);
        List<String> found = new ArrayList<>();
        for (String line : expected) {
            String run = line.substring(line.indexOf(' ') + 1);
            found.add(hash(run) + " " + run);
        }
        if (Boolean.getBoolean("hashes.rewrite")) {
            Files.writeString(FILE, String.join("\n", found) + "\n");
        } else {
            assertThat(found)
                    .as("if the change is intended, run with -Dtest=TraceHashTest -Dhashes.rewrite=true")
                    .isEqualTo(expected);
        }
        assertThat(expected).hasSizeGreaterThanOrEqualTo(20);
    }
}
