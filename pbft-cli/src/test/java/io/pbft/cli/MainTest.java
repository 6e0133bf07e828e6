package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.SimOptions;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class MainTest {
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    private int run(String... args) {
        return Main.commandLine(args)
                .setOut(new PrintWriter(out))
                .setErr(new PrintWriter(err))
                .execute(args);
    }

    @Test
    void helpGoesToStandardOutput() {
        assertThat(run("--help")).isZero();
        assertThat(out.toString()).startsWith("Usage: pbft");
        assertThat(err.toString()).isEmpty();
    }

    @Test
    void helpListsEveryCommandInExactlyOneGroup() {
        CommandLine root = Main.commandLine();
        String help = root.getUsageMessage(CommandLine.Help.Ansi.OFF);
        List<String> visible = root.getSubcommands().values().stream()
                .filter(command -> !command.getCommandSpec().usageMessage().hidden())
                .map(CommandLine::getCommandName)
                .toList();

        assertThat(help.lines().filter(line -> line.matches("\\S.*:")))
                .startsWith("Run a cluster:", "Call a service:", "Inject faults and measure:");
        assertThat(help.lines()
                        .filter(line -> line.matches("  [a-z].*"))
                        .map(line -> line.substring(2, line.indexOf(' ', 2))))
                .as("commands in HelpGroups")
                .containsExactlyInAnyOrderElementsOf(visible);
    }

    @Test
    void helpWithoutACommandPrintsAnOverviewThatNamesEveryGroup() {
        assertThat(Main.run(new PrintWriter(out), new PrintWriter(err), "help")).isZero();

        List<String> groups = Main.commandLine()
                .getUsageMessage(CommandLine.Help.Ansi.OFF)
                .lines()
                .filter(line -> line.matches("\\S.*:"))
                .map(line -> line.replace(":", ""))
                .toList();
        assertThat(out.toString().lines()).hasSizeLessThanOrEqualTo(30).allMatch(line -> line.length() <= 80);
        assertThat(out.toString())
                .startsWith("Usage: pbft")
                .contains(groups)
                .contains("\n  up ", "\n  put ", "\n  sim ", "gateway", "Quick start:", "pbft --help");
        assertThat(err.toString()).isEmpty();
    }

    @Test
    void missingCommandPrintsTheOverviewAsAUsageError() {
        assertThat(run()).isEqualTo(2);

        assertThat(err.toString()).startsWith("pbft: missing command").contains("Quick start:");
        assertThat(err.toString().lines()).hasSizeLessThanOrEqualTo(30);
        assertThat(out.toString()).isEmpty();
    }

    @Test
    void onlyTheNamedCommandIsBuilt() {
        assertThat(Main.commandLine("put", "get", "x").getSubcommands()).containsOnlyKeys("put");
        for (String name : Main.commandLine().getSubcommands().keySet()) {
            if (!name.equals("warm-up")) {
                assertThat(Main.commandLine(name).getSubcommands()).containsOnlyKeys(name);
            }
        }
        for (String first : List.of("--verbose", "stauts", "warm-up")) {
            assertThat(Main.commandLine(first, "put").getSubcommands()).containsKeys("put", "status", "guest");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"--version", "version"})
    void versionNamesTheProgram(String word) {
        assertThat(Main.run(new PrintWriter(out), new PrintWriter(err), word)).isZero();
        assertThat(out.toString()).startsWith("pbft ");
    }

    @Test
    void usageErrorExitsWithTwoAndPrintsTheReason() {
        assertThat(run("no-such-command")).isEqualTo(2);
        assertThat(err.toString()).contains("no-such-command");
        assertThat(run()).isEqualTo(2);
        assertThat(out.toString()).isEmpty();
    }

    @Test
    void everyCommandHasHelp() {
        List<String> helped = new ArrayList<>();
        for (CommandLine command : Main.commandLine().getSubcommands().values()) {
            assertThat(run(command.getCommandName(), "--help"))
                    .as(command.getCommandName())
                    .isZero();
            helped.add(command.getCommandName());
        }
        assertThat(helped).isNotEmpty();
        assertThat(err.toString()).isEmpty();
    }

    @Test
    void simulatorHelpListsEveryOptionAndBehaviour() {
        assertThat(run("sim", "--help")).isZero();
        assertThat(out.toString())
                .contains(SimOptions.optionNames())
                .contains(BehaviourSpec.REPLICA_BEHAVIOURS)
                .contains(BehaviourSpec.CLIENT_BEHAVIOURS);
    }

    @Test
    void warmUpPrintsNothing() {
        assertThat(run("warm-up", "--help-only")).isZero();
        assertThat(out.toString() + err).isEmpty();
    }
}
