package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.support.CommandGroup;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft upgrade}: shows and activates feature levels and service versions. */
@Command(
        name = "upgrade",
        description = "Show the replicas' versions, or activate a new one.",
        subcommands = {UpgradeCommand.Status.class, UpgradeCommand.Activate.class})
public final class UpgradeCommand extends CommandGroup {
    /** {@code pbft upgrade status}. */
    @Command(
            name = "status",
            description = {
                "Show each replica's build and jars, and the active version of each service.",
                "Exits with 3 if no replica responds."
            },
            footer = {"Examples:", "  pbft upgrade status --dir D", "  pbft upgrade status --dir D --json"})
    static final class Status implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private ClusterDirOption dir;

        @Option(names = "--json", description = "Print one JSON document.")
        private boolean json;

        @Override
        public Integer call() {
            ClusterDirectory directory = dir.clusterDirectory();
            UpgradeReadiness readiness = UpgradeReadiness.of(directory, StatusCollector.currentConfig(directory));
            PrintWriter out = spec.commandLine().getOut();
            if (json) {
                Json.print(out, readiness.toJson());
            } else {
                readiness.print(out);
            }
            out.flush();
            return readiness.isAnyReplicaRunning() ? Exit.OK : Exit.UNREACHABLE;
        }
    }

    /** {@code pbft upgrade activate}. */
    @Command(
            name = "activate",
            description = {
                "Activate new features or a new service version, after all replicas are upgraded. This cannot be"
                        + " undone. Under a charter, add --propose.",
                "A replica refuses to start if its cluster still uses protocol version 1, that of release 0.1.0."
                        + " Without --service, this command migrates such a cluster and creates its administrator."
                        + " Stop all replicas first. Data and clients are preserved."
            },
            footer = {
                "Examples:",
                "  pbft upgrade activate --dir D --latest --dry-run",
                "  pbft upgrade activate --dir D --latest",
                "  pbft upgrade activate --dir D --service etcd=3",
                "  pbft upgrade activate --dir D                only migrate, all stopped",
                "  pbft upgrade activate --dir D --after 640    on each of several machines",
                "",
                "To migrate replicas on several machines, run the command with --dry-run on each, and pass the greatest"
                        + " number to --after everywhere. The first machine creates the administrator's key. Copy"
                        + " its cluster.json to each other machine before you run the command there."
            })
    static final class Activate implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

        @Option(
                names = "--latest",
                description = "List and activate the latest feature level, versions of the built-in services and"
                        + " settings. It adds no service, and changes none of your own.")
        private boolean latest;

        @Option(
                names = "--service",
                paramLabel = "NAME=VERSION",
                description = "Activate this feature level, or this version of a built-in or unpinned service."
                        + " For a pinned jar, see 'pbft service activate'.")
        private @Nullable String service;

        @Option(
                names = "--after",
                paramLabel = "NUMBER",
                description = "Migrate after this sequence number. Required if the stopped replicas are on several"
                        + " machines.")
        private long afterSeq;

        @Override
        public Integer call() {
            ClusterDirectory directory = options.clusterDirectory();
            if (service != null) {
                if (latest) {
                    throw CliException.usage("expected --latest or --service, found both");
                }
                ServiceUpgrade upgrade = new ServiceUpgrade(service);
                return proposal.isRequested()
                        ? proposal.write(admin -> List.of(admin.activation(upgrade.service(), upgrade.version())))
                        : activateServiceVersion(directory, upgrade);
            }
            ProtocolMigration migration = new ProtocolMigration(directory);
            if (latest && afterSeq == 0 && !migration.isNeeded()) {
                try (AdminSession session = options.connect()) {
                    return new LatestUpgrade(session, proposal, spec.commandLine())
                            .run(options.dryRun(), options.json());
                }
            }
            if (spec.commandLine().getParseResult().hasMatchedOption("--propose")) {
                throw CliException.usage("--propose needs --latest or --service, and a cluster with a charter");
            }
            if (latest && migration.isNeeded()) {
                PrintWriter err = spec.commandLine().getErr();
                err.println("The first change migrates the stopped replicas from protocol version 1 to 2, and cannot be"
                        + " undone. Start them afterwards, and run 'pbft upgrade activate --latest' again for the"
                        + " remaining changes.");
                err.flush();
            }
            printMigration(directory, migration.run(afterSeq, options.dryRun()));
            return Exit.OK;
        }

        private Integer activateServiceVersion(ClusterDirectory directory, ServiceUpgrade upgrade) {
            int before = upgrade.run(directory, options.keyFiles(), options.dryRun(), proposal.risks());
            PrintWriter out = spec.commandLine().getOut();
            if (options.json()) {
                ObjectNode document = Json.object();
                document.put("id", upgrade.version());
                document.put("before", before);
                document.put("changed", !options.dryRun());
                Json.print(out, document);
            } else {
                out.println(upgrade.successMessage(before, options.dryRun()));
            }
            return Exit.OK;
        }

        private void printMigration(ClusterDirectory directory, long after) {
            PrintWriter out = spec.commandLine().getOut();
            if (options.json()) {
                ObjectNode document = Json.object();
                document.put("id", after);
                document.put("after", after);
                document.put("changed", !options.dryRun());
                document.put("upToDate", false);
                Json.print(out, document);
            } else if (options.dryRun()) {
                out.println("Version 2 can be activated after sequence number " + after + ". Nothing was changed.");
            } else {
                out.println("Version 2 becomes active after sequence number " + after + ". The administrator's key is "
                        + directory.adminDirectory(0).resolve("key.pem") + ".");
                out.println("If replicas run on other machines, copy " + directory.configFile()
                        + " there and run this command with --after " + after + "."
                        + " Then start all replicas again, and run 'pbft upgrade activate --latest'.");
            }
        }
    }
}
