package io.pbft.cli.released;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.pbft.cli.Main;
import io.pbft.simulator.CampaignOptions;
import io.pbft.simulator.SimOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import picocli.CommandLine.ParseResult;

/** Checks that every command, option and value syntax of the previous release is still accepted. */
class ReleasedCommandsTest {
    @ParameterizedTest
    @EnumSource
    void changelogAnnouncesEveryBreak(ScriptRecord record) throws IOException {
        String newestSection = Files.readString(Path.of("../CHANGELOG.md"))
                .split("(?m)^## ", -1)[1]
                .replaceAll("\\s+", " ");
        assertThat(record.announcements())
                .filteredOn(phrase -> !newestSection.contains(phrase))
                .as("the phrases that the newest section of the changelog lacks")
                .isEmpty();
    }

    @Test
    void releasedCommandLinesStillParse() throws IOException {
        List<String> lines = ScriptRecord.COMMANDS.lines();
        assertThat(lines).hasSizeGreaterThan(300);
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
