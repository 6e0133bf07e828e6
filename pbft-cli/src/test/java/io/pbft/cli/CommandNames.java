package io.pbft.cli;

import java.util.List;
import picocli.CommandLine;

/** Lists the top-level commands that are not hidden. */
public final class CommandNames {
    private CommandNames() {}

    public static List<String> all() {
        return Main.commandLine().getSubcommands().values().stream()
                .filter(command -> !command.getCommandSpec().usageMessage().hidden())
                .map(CommandLine::getCommandName)
                .toList();
    }
}
