package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Follows the tutorial "Your first attack". */
class FirstAttackTest {
    private static final Pattern LISTING = Pattern.compile("(?s)```(\\w+)\n(.*?)```");

    @TempDir
    Path dir;

    @Test
    void commandsPrintWhatTheTutorialShows() throws IOException {
        String page = Files.readString(Path.of("../docs/tutorial/first-attack.md"));
        List<CommandRun> runs = new ArrayList<>();
        for (MatchResult listing : LISTING.matcher(page).results().toList()) {
            String text = listing.group(2);
            switch (listing.group(1)) {
                case "java" ->
                    Files.writeString(dir.resolve(text.replaceAll("(?s).*public class (\\w+).*", "$1.java")), text);
                case "sh" -> runs.add(run(text.strip().replace("./pbft ", "")));
                default ->
                    assertThat(withoutFigures(runs.get(runs.size() - 1).out().replace(dir + "/", "")))
                            .containsSubsequence(withoutFigures(text).split("\\s*(\n|\\.\\.\\.)\\s*"));
            }
        }
        assertThat(runs).extracting(CommandRun::exit).containsExactly(Exit.OK, Exit.OK, Exit.NEGATIVE_RESULT);
        assertThat(run("sim --byzantine 0=Fork.java --byzantine 1=Fork.java --replicas 7")
                        .out())
                .startsWith("ok");
    }

    @Test
    void exceptionInAnAttackIsAUsageError() throws IOException {
        Files.writeString(dir.resolve("Broken.java"), """
                class Broken implements io.pbft.simulator.adversary.Attack {
                    int share = 1 / Integer.parseInt("0");
                }
                """);
        for (String command : List.of("sim", "sim campaign --seeds 1..9")) {
            CommandRun run = run(command + " --byzantine 0=Broken.java");
            assertThat(run.exit()).as(run.err()).isEqualTo(Exit.USAGE);
            assertThat(run.err()).contains("Broken.java:2: the attack threw").doesNotContain("defect", "broke the");
        }
    }

    @Test
    void campaignReportsInHowManySeedsEachAttackActed() throws IOException {
        Files.writeString(dir.resolve("Idle.java"), "class Idle implements io.pbft.simulator.adversary.Attack {}");
        CommandRun run =
                run("sim campaign --seeds 1..9 --seeds 1..2 --plain --ops 6 --byzantine 0=Idle.java --crash 1@0");
        assertThat(run.out())
                .contains("Idle.java acted in 0 of 2 seeds, so the campaign is inconclusive")
                .contains("--crash 1@0ms acted in 2 of 2 seeds");
        assertThat(run.err()).contains("only the last --seeds");
        assertThat(run.exit()).isEqualTo(Exit.INCONCLUSIVE);
    }

    @ParameterizedTest
    @CsvSource({
        "sim, 0, ok, 0",
        "sim, 1, inconclusive, 3",
        "sim campaign --seeds 1..2 --plain, 0, ok, 0",
        "sim campaign --seeds 1..2 --plain, 1, inconclusive, 3"
    })
    void simulationPassesOnlyIfItsFaultActs(String command, int replica, String verdict, int exit) throws IOException {
        String line = command + " --ops 6 --json --byzantine " + replica + "=equivocate";
        CommandRun run = CommandRun.of((Object[]) line.split(" "));
        assertThat(new ObjectMapper().readTree(run.out()).path("verdict").asText())
                .isEqualTo(verdict);
        assertThat(run.exit()).isEqualTo(exit);
    }

    private CommandRun run(String command) {
        return CommandRun.of(Stream.of(command.split(" "))
                .map(word -> word.replace("=", "=" + dir + "/"))
                .toArray());
    }

    /** Removes the times, counts and digests, which change with the protocol's details. */
    private static String withoutFigures(String text) {
        return text.strip().replaceAll("\\d+ (ms|times)|\\b[0-9a-f]{8,}\\b", "#");
    }
}
