package io.pbft.cli;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.UsageMessageSpec;

/**
 * Groups the commands by task, starting with the tasks that the README shows. Renders both the full list of {@code pbft
 * --help} and the overview of {@code pbft help}.
 */
final class HelpGroups {
    private static final List<Group> GROUPS = List.of(
            group("Run a cluster", "demo", "up", "status", "service"),
            group("Call a service", "call", "put", "get", "delete", "cas", "incr", "scan", "watch", "gateway"),
            group("Inject faults and measure", "sim", "trace", "failover", "bench"),
            group("Deploy replicas", "init", "replica", "pack", "provision"),
            group("Govern a cluster with other organizations", "org", "genesis", "proposal"),
            group("Audit the history", "ledger", "observer", "verify"),
            group("Administer a cluster", "config", "client", "member", "key", "params", "limit", "timer", "upgrade"),
            group("Diagnose and maintain replicas", "doctor", "ok-to-stop", "inspect", "compact", "recover", "repair"),
            group("Back up and move data", "backup", "restore", "export", "import", "confirm-move"),
            group("Run existing applications", "etcd", "zookeeper", "import-zookeeper", "guest"));

    /** The commands that the overview describes. It only names the other commands of their groups. */
    private static final Set<String> FIRST_COMMANDS =
            Set.of("demo", "up", "status", "service", "call", "put", "get", "sim");

    private static final String QUICK_START = """

            Quick start:
              pbft up --dir my-cluster                     runs four replicas until Ctrl-C
              pbft put --dir my-cluster greeting hello     writes from a second terminal
              pbft sim --seed 7 --byzantine 0=equivocate   simulates a Byzantine primary

            Run 'pbft help COMMAND' for the options and examples of a command.
            """;

    private record Group(String heading, List<String> commands) {}

    private HelpGroups() {}

    private static Group group(String heading, String... commands) {
        return new Group(heading, List.of(commands));
    }

    /** Replaces the flat command list of {@code root}. Its subcommands keep their lists. */
    static void install(CommandLine root) {
        var sections = new LinkedHashMap<>(root.getHelpSectionMap());
        sections.remove(UsageMessageSpec.SECTION_KEY_COMMAND_LIST_HEADING);
        sections.put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, HelpGroups::render);
        root.getCommandSpec().usageMessage().sectionMap(sections);
    }

    private static String render(Help help) {
        StringBuilder text = new StringBuilder();
        for (Group group : GROUPS) {
            text.append(help.createHeading("%n%s:%n", group.heading())).append(describe(help, group.commands()));
        }
        return text.toString();
    }

    /** Returns a help text that fits on one screen. It has no colors, because it may go to standard error. */
    static String overview(CommandLine root) {
        Help help = new Help(root.getCommandSpec(), Help.defaultColorScheme(Help.Ansi.OFF));
        StringBuilder text = new StringBuilder("Usage: pbft COMMAND [OPTIONS]\n\n");
        List<String> otherGroups = new ArrayList<>();
        for (Group group : GROUPS) {
            List<String> described =
                    group.commands().stream().filter(FIRST_COMMANDS::contains).toList();
            if (described.isEmpty()) {
                otherGroups.add(group.heading());
                continue;
            }
            text.append(group.heading()).append(":\n").append(describe(help, described));
            List<String> named = new ArrayList<>(group.commands());
            named.removeAll(described);
            if (!named.isEmpty()) {
                text.append("  See also: ").append(String.join(", ", named)).append('\n');
            }
        }
        text.append("\nRun 'pbft --help' for all commands, including these groups:\n");
        for (int i = 0; i < otherGroups.size(); i += 2) {
            String right = i + 1 < otherGroups.size() ? otherGroups.get(i + 1) : "";
            String row = String.format(Locale.ROOT, "  %-32s %s", otherGroups.get(i), right);
            text.append(row.stripTrailing()).append('\n');
        }
        return text.append(QUICK_START).toString();
    }

    private static String describe(Help help, List<String> names) {
        Map<String, Help> commands = new LinkedHashMap<>();
        for (String name : names) {
            commands.put(name, Objects.requireNonNull(help.subcommands().get(name), name));
        }
        return help.commandList(commands);
    }
}
