package io.pbft.cli.admin;

import io.pbft.cli.support.CommandGroup;
import io.pbft.cli.support.CommandResult;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Action;
import io.pbft.support.CliException;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code pbft params}. */
@Command(
        name = "params",
        description = "Change the parameters of a cluster.",
        subcommands = ParamsCommand.SetCommand.class)
public final class ParamsCommand extends CommandGroup {
    /** {@code pbft params set}. */
    @Command(
            name = "set",
            description = {
                "Set protocol parameters. New values take effect at a sequence number that no"
                        + " replica has reached, so completed operations keep their results.",
                "The cluster keeps running."
            },
            footer = {
                "Examples:",
                "  pbft params set --dir D sessionWindow=8192 window=512",
                "  pbft params set --dir D preferredPrimary=2",
                "  pbft params set --dir D preferredPrimary=none"
            })
    static final class SetCommand extends AdminCommand {
        @Parameters(
                arity = "1..*",
                paramLabel = "NAME=VALUE",
                description = "A parameter name from cluster.json and its new value.")
        private List<String> assignments;

        @Override
        protected CommandResult run() {
            List<Action> actions = assignments.stream().map(SetCommand::action).toList();
            return authority()
                    .submit(
                            actions,
                            outcome -> results()
                                    .parameters(options.clusterDirectory().configFile(), outcome));
        }

        private static Action action(String assignment) {
            if (assignment.equals("preferredPrimary=none")) {
                return action("preferredPrimary=" + ProtocolParameters.NO_PREFERRED_PRIMARY);
            }
            String[] parts = assignment.split("=", 2);
            if (parts.length < 2 || !parts[1].matches("[0-9]{1,10}") || Long.parseLong(parts[1]) > Integer.MAX_VALUE) {
                throw CliException.usage("expected NAME=NUMBER with a number up to " + Integer.MAX_VALUE + ", found \""
                        + assignment + "\"");
            }
            return new Action.SetParameter(parts[0], Integer.parseInt(parts[1]));
        }
    }
}
