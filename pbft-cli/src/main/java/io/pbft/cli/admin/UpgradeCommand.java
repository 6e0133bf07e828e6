package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.governance.Authority;
import io.pbft.cli.support.CommandGroup;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.ServiceActivation;
import io.pbft.protocol.governance.Action;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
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
    static final class Activate extends AdminCommand {
        private static final Pattern NAME_AND_VERSION = Pattern.compile("([^=]+)=0*([1-9][0-9]{0,9})");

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
        Authority withoutVote() {
            // A dry run only lists and reviews the changes, so it needs no proposal.
            return latest && options.dryRun() ? new AdministratorAuthority(proposal, options) : super.withoutVote();
        }

        @Override
        protected CommandResult run() {
            if (service != null) {
                if (latest) {
                    throw CliException.usage("expected --latest or --service, found both");
                }
                return activateVersion(service);
            }
            ClusterDirectory directory = options.clusterDirectory();
            ProtocolMigration migration = new ProtocolMigration(directory);
            if (latest && afterSeq == 0 && !migration.isNeeded()) {
                LatestUpgrade upgrade;
                try (AdminSession session = options.connect()) {
                    upgrade = new LatestUpgrade(session, proposal.err());
                }
                PrintWriter progress =
                        options.json() ? proposal.err() : spec.commandLine().getOut();
                return upgrade.run(this::authority, options.dryRun(), progress);
            }
            if (proposal.file().isPresent()) {
                throw CliException.usage("--propose needs --latest or --service, and a cluster with a charter");
            }
            if (latest && migration.isNeeded()) {
                PrintWriter err = spec.commandLine().getErr();
                err.println("The first change migrates the stopped replicas from protocol version 1 to 2, and cannot be"
                        + " undone. Start them afterwards, and run 'pbft upgrade activate --latest' again for the"
                        + " remaining changes.");
                err.flush();
            }
            return results()
                    .migration(
                            migration.run(afterSeq, options.dryRun()),
                            directory.adminDirectory(0).resolve("key.pem"),
                            directory.configFile());
        }

        private CommandResult activateVersion(String wanted) {
            Matcher parts = NAME_AND_VERSION.matcher(wanted);
            if (!parts.matches() || Long.parseLong(parts.group(2)) > Integer.MAX_VALUE) {
                throw CliException.usage("--service: expected NAME=VERSION, such as bank=2, found " + wanted);
            }
            String name = parts.group(1);
            int version = Integer.parseInt(parts.group(2));
            int before = new ServiceActivation(authority().connection(), name).activate(version, true);
            Action activation = authority().withText(name, text -> new Action.ActivateService(text, before, version));
            return authority().submit(List.of(activation), _ -> results().version(name, before, version));
        }
    }
}
