package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.governance.StallRisks;
import io.pbft.cli.support.CommandGroup;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Action;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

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
    static final class SetCommand implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Parameters(
                arity = "1..*",
                paramLabel = "NAME=VALUE",
                description = "A parameter name from cluster.json and its new value.")
        private List<String> assignments;

        @Mixin
        private ProposeOptions proposal;

        @Override
        public Integer call() {
            if (proposal.isRequested()) {
                return proposal.writeEvenIfStalled(
                        () -> assignments.stream().map(SetCommand::action).toList());
            }
            change(options.clusterDirectory());
            return Exit.OK;
        }

        private static Action action(String assignment) {
            String[] parts = split(assignment);
            return new Action.SetParameter(parts[0], Integer.parseInt(parts[1]));
        }

        private static String[] split(String assignment) {
            if (assignment.equals("preferredPrimary=none")) {
                return split("preferredPrimary=" + ProtocolParameters.NO_PREFERRED_PRIMARY);
            }
            String[] parts = assignment.split("=", 2);
            if (parts.length < 2 || !parts[1].matches("[0-9]{1,10}")) {
                throw CliException.usage("expected NAME=NUMBER, found \"" + assignment + "\"");
            }
            return parts;
        }

        private void change(ClusterDirectory directory) {
            PrintWriter out = spec.commandLine().getOut();
            long number = 0;
            String summary;
            try (AdminSession session = options.connect()) {
                Reconfiguration change =
                        session.reconfiguration(spec.commandLine().getErr());
                ClusterConfig before = change.currentConfig();
                ClusterConfig next = withAssignments(directory.configFile(), before, () -> session.probe(before));

                if (options.dryRun()) {
                    change.dryRun(before.replicas(), next.parameters());
                    summary = "The new values can be applied. Nothing was changed.";
                } else {
                    number = change.applyAndAwaitEra(before.replicas(), next.parameters());
                    summary = "The new values are active and saved in " + directory.configFile() + ".";
                }
            }
            if (options.json()) {
                ObjectNode document = Json.object();
                document.put("id", number);
                document.put("configuration", number);
                document.put("changed", !options.dryRun());
                Json.print(out, document);
            } else {
                out.println(summary);
            }
        }

        private ClusterConfig withAssignments(Path file, ClusterConfig before, Supplier<List<ProbeResult>> probe) {
            ObjectNode document = Json.parse(before.toJson());
            ObjectNode parameters = (ObjectNode) document.get("parameters");
            for (String assignment : assignments) {
                String[] parts = split(assignment);
                long value = Long.parseLong(parts[1]);
                if (value <= Integer.MAX_VALUE) {
                    parameters.put(parts[0], (int) value);
                } else {
                    parameters.put(parts[0], parts[1]);
                }
            }
            ClusterConfig next = ClusterConfig.parse(
                    file.toString(), document.toString().getBytes(StandardCharsets.UTF_8), new Ed25519());
            List<String> risks = new ArrayList<>(
                    StallRisks.added(StallRisks.of(before.parameters()), StallRisks.of(next.parameters())));
            risks.addAll(StallRisks.ofHeaps(before.parameters(), next.parameters(), probe));
            proposal.risks().confirm(risks);
            return next;
        }
    }
}
