package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.support.CommandGroup;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft upgrade}: shows and activates protocol and service versions. */
@Command(
        name = "upgrade",
        description = "Show the replicas' versions, or activate a new one.",
        subcommands = {UpgradeCommand.Status.class, UpgradeCommand.Activate.class})
public final class UpgradeCommand extends CommandGroup {
    /** {@code pbft upgrade status}. */
    @Command(
            name = "status",
            description = {
                "Show each replica's protocol versions and jars, the active version of each service,"
                        + " and whether the next protocol version can be activated.",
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
                "Activate a new service or protocol version after a rolling upgrade.",
                "With --service, all replicas switch to that version at the same operation. This cannot be undone."
                        + " Under a charter, add --propose.",
                "Without --service, move a cluster from protocol version 1 to 2 and create its administrator."
                        + " Data and clients are preserved. The replicas must be all running or all stopped, and the"
                        + " command fails if one is missing or runs an older build."
            },
            footer = {
                "Examples:",
                "  pbft upgrade activate --dir D --service etcd=3",
                "  pbft upgrade activate --dir D                protocol version 2",
                "  pbft upgrade activate --dir D --after 640    on each machine, all stopped",
                "",
                "For protocol version 2 on several machines, run the command on the operator's machine, which"
                        + " creates the administrator's key. Copy its cluster.json to each replica's machine and run"
                        + " the command there. Then run it on the operator's machine again to activate.",
                "If all replicas are stopped, run it with --dry-run on each machine first, and pass the greatest number"
                        + " to --after everywhere."
            })
    static final class Activate implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private ClusterDirOption dir;

        @Mixin
        private OfflineChangeOptions offlineOptions;

        @Mixin
        private ProposeOptions proposal;

        @Option(
                names = "--service",
                paramLabel = "NAME=VERSION",
                description = "Activate this feature level, or this version of a built-in or unpinned service."
                        + " For a pinned jar, see 'pbft service activate'.")
        private @Nullable String service;

        @Option(names = "--admin", paramLabel = "FILE", description = AdminOptions.ADMIN_KEY_HELP)
        private List<Path> adminKeyFiles = new ArrayList<>();

        @Override
        public Integer call() {
            ClusterDirectory directory = dir.clusterDirectory();
            ClusterConfig found = directory.readNewestConfig();
            if (service == null && found.charter().exists()) {
                throw CliException.usage(
                        "a cluster with a charter already runs the latest protocol version. Specify --service");
            }
            if (proposal.isRequested()) {
                ServiceUpgrade upgrade = new ServiceUpgrade(Objects.requireNonNullElse(service, ""));
                return proposal.write(admin -> List.of(admin.activation(upgrade.service(), upgrade.version())));
            }
            if (service != null) {
                return activateServiceVersion(directory, new ServiceUpgrade(service));
            }
            Optional<UpgradeReadiness> running = onlineReadiness(directory, found);
            if (running.isPresent()) {
                return activateOnline(directory, found, running.get());
            }
            if (found.administrators().configuration() > 1) {
                throw CliException.usage(directory.configFile()
                        + " shows that administrators have already changed this cluster. If a local replica"
                        + " missed the upgrade, copy the files 'cluster.first.json' and 'terms' into its"
                        + " directory from an upgraded replica");
            }
            ClusterConfig before = new ClusterConfig(
                    found.clusterId(), found.replicas(), found.clients(), found.parameters(), Administrators.NONE);
            List<ReplicaFolder> local = OfflineChangeOptions.localReplicas(directory, before);
            if (found.administrators().exist()
                    && !local.isEmpty()
                    && local.stream().allMatch(replica -> Files.exists(replica.firstCluster()))) {
                throw CliException.usage(
                        "this cluster has administrators already. They are listed in " + directory.configFile());
            }
            ClusterConfig next = found;
            if (!found.administrators().exist()) {
                next = before.with(new Administrators(1, List.of(ClusterDirectory.placeholderKey())));
                if (!offlineOptions.dryRun()) {
                    offlineOptions.checkLocalReplicas(directory, before, next);
                    next = withAdministrator(directory, before);
                }
            }
            long after = offlineOptions.applyToLocalReplicas(directory, before, next);
            if (!offlineOptions.dryRun()) {
                for (ReplicaFolder replica : local) {
                    replica.keepFirstCluster(next);
                }
                directory.replaceConfig(next);
            }
            print(directory, after);
            return Exit.OK;
        }

        private Integer activateServiceVersion(ClusterDirectory directory, ServiceUpgrade upgrade) {
            int before = upgrade.run(directory, adminKeyFiles, offlineOptions.dryRun());
            PrintWriter out = spec.commandLine().getOut();
            if (offlineOptions.json()) {
                ObjectNode document = Json.object();
                document.put("id", upgrade.version());
                document.put("before", before);
                document.put("changed", !offlineOptions.dryRun());
                Json.print(out, document);
            } else {
                out.println(upgrade.successMessage(before, offlineOptions.dryRun()));
            }
            return Exit.OK;
        }

        /** Returns the replicas' version reports, or empty if no replica appears to be running. */
        private static Optional<UpgradeReadiness> onlineReadiness(ClusterDirectory directory, ClusterConfig cluster) {
            boolean local = StatusResult.queryLocal(directory, cluster).stream().anyMatch(row -> row.status() != null);
            boolean elsewhere = cluster.replicas().stream()
                    .anyMatch(replica -> !Files.isDirectory(directory.replicaDirectory(replica.id())));
            return local || elsewhere
                    ? Optional.of(UpgradeReadiness.of(directory, cluster)).filter(UpgradeReadiness::isAnyReplicaRunning)
                    : Optional.empty();
        }

        private Integer activateOnline(ClusterDirectory directory, ClusterConfig found, UpgradeReadiness readiness) {
            if (readiness.isLatestVersionActive()) {
                throw CliException.usage("version " + readiness.activeVersion()
                        + " is already active, and this cluster has administrators");
            }
            if (offlineOptions.afterSeq() != 0) {
                throw CliException.usage("--after applies only to a stopped cluster, but this cluster is running");
            }
            if (!readiness.mayActivate()) {
                throw CliException.failed(
                        "version 2 cannot be activated: " + readiness.describeObstacles() + ". Nothing was changed");
            }
            requireSameAdministrator(directory, found, readiness);
            PrintWriter out = spec.commandLine().getOut();
            OnlineUpgrade.Outcome done = new OnlineUpgrade.Outcome(0, List.of());
            if (!offlineOptions.dryRun()) {
                ClusterConfig next = found.administrators().exist() ? found : withAdministrator(directory, found);
                done = new OnlineUpgrade(directory, next).run(adminKeyFiles);
            }
            if (offlineOptions.json()) {
                ObjectNode document = Json.object();
                document.put("id", done.activeAfterSeq());
                document.put("after", done.activeAfterSeq());
                document.put("changed", done.activeAfterSeq() > 0);
                done.unpreparedReplicas().forEach(document.putArray("waitsFor")::add);
                Json.print(out, document);
            } else if (offlineOptions.dryRun()) {
                out.println("Version 2 can be activated. Nothing was changed.");
            } else if (done.activeAfterSeq() > 0) {
                out.println("Version 2 is active after sequence number " + done.activeAfterSeq()
                        + ". The administrator's key is "
                        + AdminOptions.keyFiles(directory, adminKeyFiles).get(0) + ".");
            } else if (done.unpreparedReplicas().isEmpty()) {
                out.println("All replicas are prepared, but version 2 is not active yet. To activate it, run this"
                        + " command again on the machine where you ran it first, which has the administrator's key.");
            } else {
                out.println("Replicas " + done.unpreparedReplicas() + " are not prepared yet. Copy "
                        + directory.configFile()
                        + " to their machines and run this command on each."
                        + " Then run it again on the machine that has"
                        + " the administrator's key.");
            }
            return Exit.OK;
        }

        /** Replicas that were prepared with different administrators would diverge after the activation. */
        private static void requireSameAdministrator(
                ClusterDirectory directory, ClusterConfig found, UpgradeReadiness readiness) {
            boolean started = readiness.unpreparedReplicas().size()
                    < readiness.probeResults().size();
            if (started
                    && !found.administrators().exist()
                    && !Files.exists(directory.adminDirectory(0).resolve("key.pem"))) {
                throw CliException.usage("the upgrade was started on another machine, and " + directory.configFile()
                        + " does not list its administrator. Copy cluster.json from that machine and retry."
                        + " Nothing was changed");
            }
        }

        /** Adds an administrator to the configuration. Reuses the key of an interrupted attempt if there is one. */
        private static ClusterConfig withAdministrator(ClusterDirectory directory, ClusterConfig before) {
            Path adminDirectory = directory.adminDirectory(0);
            PublicKey key;
            try {
                key = Files.exists(adminDirectory.resolve("key.pem"))
                        ? new Ed25519()
                                .signer(KeyFiles.readPrivate(adminDirectory.resolve("key.pem")))
                                .publicKey()
                        : ClusterDirectory.createKeyDirectory(adminDirectory, new SecureRandom());
            } catch (IOException e) {
                throw CliException.usage("cannot create " + adminDirectory + " for the administrator's key: " + e, e);
            }
            return new ClusterConfig(
                    before.clusterId(),
                    before.replicas(),
                    before.clients(),
                    before.parameters(),
                    new Administrators(1, List.of(key)));
        }

        private void print(ClusterDirectory directory, long after) {
            PrintWriter out = spec.commandLine().getOut();
            if (offlineOptions.json()) {
                ObjectNode document = Json.object();
                document.put("id", after);
                document.put("after", after);
                document.put("changed", !offlineOptions.dryRun());
                Json.print(out, document);
            } else if (offlineOptions.dryRun()) {
                out.println("Version 2 can be activated after sequence number " + after + ". Nothing was changed.");
            } else {
                out.println("Version 2 becomes active after sequence number " + after + ". The administrator's key is "
                        + directory.adminDirectory(0).resolve("key.pem") + ".");
                out.println("If replicas run on other machines, copy " + directory.configFile()
                        + " there and run this command with --after " + after + ". Then start all replicas again.");
            }
        }
    }
}
