package io.pbft.cli.released;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.pbft.cli.Main;
import io.pbft.simulator.CampaignOptions;
import io.pbft.simulator.SimOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import picocli.CommandLine.ParseResult;

/** Checks that every command, option and value syntax of each release is still accepted. */
class ReleasedCommandsTest {
    @ParameterizedTest
    @MethodSource("io.pbft.cli.released.ReleasedArchive#releases")
    void releasedCommandLinesStillParse(String release) throws IOException {
        List<String> lines;
        try (var released = ReleasedArchive.open("commands-" + release + ".txt")) {
            assertThat(released).isNotNull();
            lines = new String(released.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .toList();
        }
        assertThat(lines).hasSizeGreaterThan(30);
        assertThat(lines).allSatisfy(line -> assertThatCode(() -> parse(line)).doesNotThrowAnyException());
    }

    private static void parse(String line) {
        String[] args = line.split(" ");
        ParseResult parsed = Main.commandLine(args).parseArgs(args);
        while (parsed.hasSubcommand()) {
            parsed = parsed.subcommand();
        }
        // The simulator reads its options itself.
        switch (parsed.commandSpec().name()) {
            case "sim" -> SimOptions.parse(parsed.unmatched());
            case "campaign" -> CampaignOptions.parse(parsed.unmatched());
            default -> assertThat(parsed.unmatched()).isEmpty();
        }
    }
}
