package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterFolder;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Json;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft params}. */
@Command(
        name = "params",
        description = "Changes the parameters of a cluster.",
        subcommands = ParamsCommand.SetCommand.class)
public final class ParamsCommand implements Runnable {
    @Spec
    private CommandSpec spec;

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "a command is needed: set");
    }

    /** {@code pbft params set}. */
    @Command(
            name = "set",
            description = {
                "Changes parameters. The new values hold from a sequence number on that no replica has reached,"
                        + " so that no operation that was answered changes its result.",
                "The cluster goes on. In one without administrators all replicas have to be stopped."
            },
            footer = {
                "Examples:",
                "  pbft params set --dir D sessionWindow=8192 window=512",
                "  pbft params set --dir D sessionWindow=8192 --after 640",
                "",
                "Without administrators, and with replicas on several machines, first ask each with --dry-run, and give"
                        + " the greatest number to all."
            })
    static final class SetCommand implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private ClusterDirOption dir;

        @Parameters(arity = "1..*", paramLabel = "NAME=VALUE", description = "A parameter, as in cluster.json.")
        private List<String> assignments;

        @Option(names = "--admin", paramLabel = "FILE", description = AdminOptions.KEYS)
        private List<Path> admins = new ArrayList<>();

        @Mixin
        private TermsOptions terms;

        @Override
        public Integer call() {
            ClusterFolder folder = dir.folder();
            ClusterConfig before = folder.read();
            if (before.administrators().exist()) {
                changeWhileItRuns(folder);
                return Exit.OK;
            }
            ClusterConfig next = changed(folder.configFile(), before);
            if (next.parameters().checkpointInterval() != before.parameters().checkpointInterval()
                    || next.parameters().window() < before.parameters().window()) {
                throw CliException.usage(
                        "checkpointInterval cannot change in a cluster without administrators, and window"
                                + " cannot become smaller, since the replicas' promises depend on them;"
                                + " nothing was changed");
            }
            long from = terms.change(folder, before, next);
            if (!terms.dryRun()) {
                folder.replaceConfig(next);
            }
            print(folder, from);
            return Exit.OK;
        }

        private void changeWhileItRuns(ClusterFolder folder) {
            if (terms.after() != 0) {
                throw CliException.usage(
                        "--after: the replicas of this cluster agree themselves from when on it holds");
            }
            PrintWriter out = spec.commandLine().getOut();
            long number = 0;
            String said;
            try (AdminSession session = AdminOptions.connect(folder, admins)) {
                EraChange change =
                        new EraChange(folder, session, spec.commandLine().getErr());
                ClusterConfig before = change.before();
                ClusterConfig next = changed(folder.configFile(), before);
                if (terms.dryRun()) {
                    change.look(before.replicas(), next.parameters());
                    said = "They could hold as soon as the replicas agree. Nothing was changed.";
                } else {
                    number = change.make(before.replicas(), next.parameters());
                    said = "Changed: they hold now, and stand in " + folder.configFile() + ".";
                }
            }
            if (terms.json()) {
                ObjectNode document = Json.object();
                document.put("id", number);
                document.put("configuration", number);
                document.put("changed", !terms.dryRun());
                Json.print(out, document);
            } else {
                out.println(said);
            }
        }

        private ClusterConfig changed(Path file, ClusterConfig before) {
            ObjectNode document = Json.parse(before.toJson());
            ObjectNode parameters = (ObjectNode) document.get("parameters");
            for (String assignment : assignments) {
                String[] parts = assignment.split("=", 2);
                if (parts.length < 2 || !parts[1].matches("[0-9]{1,10}")) {
                    throw CliException.usage("expected NAME=NUMBER, found \"" + assignment + "\"");
                }
                long value = Long.parseLong(parts[1]);
                if (value <= Integer.MAX_VALUE) {
                    parameters.put(parts[0], (int) value);
                } else {
                    parameters.put(parts[0], parts[1]);
                }
            }
            return ClusterConfig.parse(
                    file.toString(), document.toString().getBytes(StandardCharsets.UTF_8), new Ed25519());
        }

        private void print(ClusterFolder folder, long from) {
            PrintWriter out = spec.commandLine().getOut();
            if (terms.json()) {
                ObjectNode document = Json.object();
                document.put("id", from);
                document.put("after", from);
                document.put("changed", !terms.dryRun());
                Json.print(out, document);
            } else if (terms.dryRun()) {
                out.println("They could hold after sequence number " + from + ". Nothing was changed.");
            } else {
                out.println("Changed in " + folder.configFile() + ". The new values hold after sequence number " + from
                        + ". Start the replicas again.");
            }
        }
    }
}
