package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.text.Arguments;
import io.pbft.simulator.SimOptions;
import io.pbft.support.Exit;
import io.pbft.support.text.TerminalText;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SimSpellingTest {
    private static CommandRun run(String line) {
        return CommandRun.of((Object[]) line.split(" "));
    }

    @ParameterizedTest
    @CsvSource({
        "--drop-type pre-prepare=.5, --drop-type pre_prepare=0.5",
        "--drop-type PREPARE=1, --drop-type prepare=1",
        "--crash 1@.5s, --crash 1@500",
        "--byzantine 0=Bad_New_View, --byzantine 0=bad-new-view",
        "--parameters checkpoint-interval=4, --parameters checkpointInterval=4",
    })
    void naturalSpellingSelectsTheSameRun(String natural, String canonical) {
        assertThat(SimOptions.parse(List.of(natural.split(" "))))
                .isEqualTo(SimOptions.parse(List.of(canonical.split(" "))));
    }

    @ParameterizedTest
    @CsvSource({
        "-n 7, -n, --replicas",
        "campaign -n 7, -n, --replicas",
        "--byzantin 0=mute, --byzantin, --byzantine",
        "--servce=a.jar, --servce, --service",
        "campain, campain, campaign",
        "--byzantine 0=equivocation, --byzantine, equivocate",
        "--drop-type comit=1, --drop-type, commit",
    })
    void errorSuggestsTheIntendedName(String options, String quoted, String meant) {
        CommandRun run = run("sim " + options);
        assertThat(run.exit()).isEqualTo(Exit.USAGE);
        assertThat(run.err()).startsWith("pbft: " + quoted).contains("Did you mean " + meant + "?");
    }

    @ParameterizedTest
    @CsvSource({"help sim, sim --help", "help sim campaign, sim campaign --help"})
    void helpIsAlsoACommand(String command, String option) {
        assertThat(run(command).out()).contains("Usage").isEqualTo(run(option).out());
    }

    @Test
    void messagesOfAllCommandsShowADashAsTyped() {
        String escaped = Arguments.escapeDataDashes(new String[] {"-n"})[0];
        assertThat(TerminalText.escapeMultiline("found " + escaped)).isEqualTo("found -n");
    }
}
