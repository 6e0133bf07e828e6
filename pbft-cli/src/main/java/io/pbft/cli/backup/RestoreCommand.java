package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.durable.TemporaryState;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.InitCommand;
import io.pbft.cli.cluster.LayoutOptions;
import io.pbft.cli.support.InputFile;
import io.pbft.cli.support.RiskOptions;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.NativeProvider;
import io.pbft.gateway.KeyInheritance;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.replica.core.admin.ReconfigurationState;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.service.Services;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Json;
import io.pbft.support.text.PhaseReporter;
import io.pbft.support.text.Phrases;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.RestoredTree;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft restore}. */
@Command(
        name = "restore",
        description = {
            "Create a new cluster from a backup.",
            "All replicas, clients and administrators get new keys, so the old cluster's keys do not"
                    + " work. All application data is restored, clients keep their IDs, permissions and revocations,"
                    + " and the agreed time continues from the backup.",
            "A charter is dropped. To keep it, found a successor with 'pbft genesis build --backup'."
        },
        footer = {
            "Examples:",
            "  zstd -dc monday.backup.zst |",
            "      pbft restore --dir NEW --config OLD/cluster.json -",
            "  pbft restore --dir NEW --config OLD/cluster.json \\",
            "      0.backup --other-backup 1.backup --other-backup 2.backup \\",
            "      --replica a.example:7000 --replica b.example:7000 \\",
            "      --replica c.example:7000 --replica d.example:7000",
            "",
            "For several machines, copy NEW/cluster.json and move NEW/replica-I to the machine of replica I."
        })
public final class RestoreCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Mixin
    private LayoutOptions layoutOptions;

    @Mixin
    private JournalOptions journal;

    @Mixin
    private RestoredTimers timers;

    private final RestoredClients clients = new RestoredClients();

    @Mixin
    private RiskOptions risks;

    @Mixin
    private TrustOptions trust;

    @Option(
            names = "--keep-etcd-revision",
            description = "Keep the revision and history of the etcd service. Clients of the old cluster may then miss"
                    + " changes. By default, the revision advances and the history is compacted.")
    private boolean keepEtcdRevision;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Parameters(index = "0", paramLabel = "FILE", description = "The backup: a file, a pipe, or - for standard input.")
    private Path file;

    /** The header is not signed, so only the state proves an adopted charter. A founding one follows from the ID. */
    private boolean hasCharter;

    /** The restored backup and the sequence number at which the new cluster starts, and etcd's revision if it advanced. */
    private record RestoreResult(BackupCheck.VerifiedBackup backup, long startSeq, OptionalLong etcdRevision) {}

    @Override
    public Integer call() {
        InputFile input = new InputFile(file);
        try (BufferedInputStream in = input.open()) {
            if (!BackupCheck.isBackup(input, in)) {
                throw CliException.usage(input + " is not a backup. Create one with 'pbft backup'");
            }
            Optional<KnownEras> known = trust.forBackup();
            ClusterDirectory clusterDir = dir.clusterDirectory();
            clusterDir.requireNoCluster();
            ClusterDirectory.Layout planned = layoutOptions.layout();
            // The state is built outside the cluster, so that nothing is created before the whole backup has been
            // verified.
            try (WorkDirectory work = createWorkDirectory(clusterDir.path());
                    PhaseReporter phases = new PhaseReporter(spec.commandLine().getErr())) {
                BackupCheck.VerifiedBackup backup = load(new DataInputStream(in), known, work.path(), phases);
                ClusterConfig source = backup.header().cluster();
                confirmRisks(backup, planned);
                phases.start("copying the state to the replicas");
                RestoreResult[] restored = new RestoreResult[1];
                ClusterConfig cluster = clusterDir.create(
                        clients.addTo(planned, source).withServices(ClusterIds.initialServices(source.clusterId())),
                        created -> restored[0] = restore(backup, work.path(), clusterDir, created));
                phases.pause();
                print(clusterDir, cluster, restored[0]);
                if (hasCharter) {
                    DurableFile.createMarker(clusterDir.droppedCharterMarker());
                }
                if (source.parameters().hasLedger()) {
                    spec.commandLine()
                            .getErr()
                            .println("pbft: the old cluster's ledger is not continued, because the new cluster"
                                    + " has its own ID and keys. Keep a copy of that ledger and its genesis. "
                                    + (cluster.parameters().hasLedger()
                                            ? "The new ledger starts empty. Replaying it needs a "
                                                    + "backup of the new cluster."
                                            : "The new cluster has no ledger. To start one, run: pbft"
                                                    + " params set --dir "
                                                    + clusterDir.path() + " ledger=1"));
                }
            }
        } catch (BackupFile.InvalidBackupException e) {
            throw CliException.failed("this backup cannot be used: " + e.getMessage());
        } catch (IOException e) {
            throw input.readError(e);
        }
        return Exit.OK;
    }

    /** Verifies the backup, and builds its state without the cancelled timers in {@code work}. */
    private BackupCheck.VerifiedBackup load(
            DataInputStream in, Optional<KnownEras> known, Path work, PhaseReporter phases) throws IOException {
        NativeProvider.register();
        JournalPlan plan = JournalPlan.verify(BackupFile.readHeader(in), known, journal);
        JournalReplay replay =
                new JournalReplay(plan, journal, spec.commandLine().getErr());
        BackupFile.EntrySummary totals = replay.load(in, work, phases);
        phases.start("checking the clients and their timers");
        hasCharter = plan.header().cluster().charter().exists();
        try (TemporaryState state = new TemporaryState(work)) {
            state.store().scanDurable(true, Bytes.EMPTY, (key, value) -> {
                StateView.Entry entry = new StateView.Entry(key, value.get());
                clients.inspect(key, entry.value());
                hasCharter |= ReconfigurationState.storedPlans(List.of(entry), 1).stream()
                        .anyMatch(adopted -> adopted.plan().charter().exists());
                return true;
            });
            timers.decide(state.store(), clients.revokedIds());
            timers.cancel(state);
            List<StateView.Entry> settings = state.store().systemEntry(StoredSettings.KEY).stream()
                    .map(value -> new StateView.Entry(StoredSettings.KEY, value))
                    .toList();
            phases.pause();
            return new BackupCheck.VerifiedBackup(plan, totals, settings, replay.warnings());
        }
    }

    private void confirmRisks(BackupCheck.VerifiedBackup verified, ClusterDirectory.Layout planned) {
        List<String> found = new ArrayList<>(verified.warnings());
        if (verified.journal().coverage().isUpToDate() && !verified.isUpToDate()) {
            found.add("The backup may be from a release before 0.7.0, which did not record whether its replica was"
                    + " stopped or behind, so it could lack acknowledged writes. If the old data directories exist,"
                    + " stop their replicas, back up each one with this release, and use --other-backup.");
        }
        found.addAll(RiskOptions.wildcardRisks(planned.replicaAddresses()));
        if (hasCharter) {
            found.add("The cluster will be restored without its charter, so one administrator will control the data of"
                    + " all organizations. To keep the charter, found a successor with 'pbft genesis build --backup'.");
        }
        clients.ownerRisk().ifPresent(found::add);
        clients.grantRisk().ifPresent(found::add);
        clients.quotaNote().ifPresent(risks::note);
        risks.confirm(found);
    }

    /** Uses the target's file system, so that the first replica receives the state without a copy. */
    private static WorkDirectory createWorkDirectory(Path target) {
        Path parent = target.toAbsolutePath();
        while (!Files.isDirectory(parent)) {
            parent = parent.resolveSibling("");
        }
        try {
            return new WorkDirectory(parent, "pbft-restore-");
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot create a cluster in " + target + ": " + Phrases.describeFileError(e) + ". The directory "
                            + parent + " must be writable",
                    e);
        }
    }

    private RestoreResult restore(
            BackupCheck.VerifiedBackup backup, Path loaded, ClusterDirectory clusterDir, ClusterConfig cluster) {
        try (ClusterRestorer replicas = ClusterRestorer.ofLoadedState(loaded, clusterDir.path(), cluster)) {
            clients.write(cluster, replicas::putSystemEntry);
            long now = System.currentTimeMillis();
            OptionalLong etcdRevision =
                    EtcdRestoreMigration.apply(replicas.state(), cluster.clusterId(), !keepEtcdRevision, now);
            Services.migration(TreeRequest.SERVICE, tree -> RestoredTree.advance(tree, now))
                    .accept(replicas.state());
            for (ClusterConfig.ClientInfo client : cluster.clients()) {
                KeyInheritance.markRestored(clusterDir.clientDirectory(client.id()), now);
            }
            return new RestoreResult(backup, replicas.finish(backup.journal().lastSeq()), etcdRevision);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot write to " + clusterDir.path() + ": " + Phrases.describeFileError(e)
                            + ". The disk needs space for one copy of the state per replica. Delete the"
                            + " incomplete cluster and retry",
                    e);
        }
    }

    private void print(ClusterDirectory clusterDir, ClusterConfig cluster, RestoreResult restored) {
        PrintWriter out = spec.commandLine().getOut();
        RecoveredBatches batches = restored.backup().journal().summarize(List.of());
        if (json) {
            ObjectNode document = Json.object();
            document.put("dir", clusterDir.path().toString());
            document.put("clusterId", cluster.clusterId().toHex());
            document.put("begins", restored.startSeq());
            restored.etcdRevision().ifPresent(revision -> document.put("etcdRevision", revision));
            document.set("backup", backupToJson(restored.backup()));
            BackupCheck.addBatchesToJson(document, "recovered", batches.executed());
            BackupCheck.addBatchesToJson(document, "omitted", batches.omitted());
            Json.print(out, document);
        } else {
            out.println("Restored the backup to a new cluster of " + InitCommand.describeQuorum(cluster.quorum())
                    + " in " + clusterDir.path() + ". Start it with: pbft up --dir " + clusterDir.path());
            out.println("Give each directory client-J only to the earlier holder of ID J. A gateway must keep its old"
                    + " data directory and start once with --earlier-keys adopt.");
            if (!batches.executed().isEmpty()) {
                out.println("It includes " + RecoveredBatches.describe(batches.executed()) + " from the journal.");
            }
            if (!timers.cancelledClients().isEmpty()) {
                out.println("The timers of the old clients " + timers.cancelledClients() + " are cancelled.");
            }
            restored.etcdRevision()
                    .ifPresent(revision -> out.println(
                            "The etcd service continues at revision " + revision + ", and its history is compacted."));
            out.flush();
        }
    }

    private static ObjectNode backupToJson(BackupCheck.VerifiedBackup backup) {
        ObjectNode document = Json.object();
        BackupCheck.addSummaryToJson(document, backup.header(), backup.totals());
        return document;
    }
}
