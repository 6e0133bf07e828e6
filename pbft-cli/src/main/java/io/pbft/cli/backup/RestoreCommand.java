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
import io.pbft.crypto.NativeProvider;
import io.pbft.gateway.KeyInheritance;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.replica.core.admin.OldCluster;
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
                    + " work. All application data is restored, and clients keep their IDs, permissions, quotas and"
                    + " revocations. The new cluster has the old one's parameters, ledger setting, number of replicas"
                    + " and required signatures, unless you override them.",
            "A charter is dropped. To keep it, found a successor with 'pbft genesis build --backup'."
        },
        footer = {
            "Examples:",
            "  zstd -dc monday.backup.zst |",
            "      pbft restore --dir NEW --config OLD/cluster.json -",
            "  pbft restore --dir NEW --config OLD/cluster.json \\",
            "      0.backup --other-backup 1.backup --other-backup 2.backup \\",
            "      --replica a.example:7000 --public-key KEY_A \\",
            "      --replica b.example:7000 --public-key KEY_B \\",
            "      --replica c.example:7000 --public-key KEY_C \\",
            "      --replica d.example:7000 --public-key KEY_D",
            "",
            LayoutOptions.SEVERAL_MACHINES_HELP
        })
public final class RestoreCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Mixin
    private RestoredLayout layout;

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

    /** A verified backup, and the cluster that its state describes. */
    private record Loaded(BackupCheck.VerifiedBackup backup, OldCluster old) {}

    /** The new cluster, its backup and its first sequence number, and etcd's revision if it advanced. */
    private record RestoreResult(
            ClusterConfig cluster, BackupCheck.VerifiedBackup backup, long startSeq, OptionalLong etcdRevision) {}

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
            layout.check();
            // The state is built outside the cluster, so that nothing is created before the whole backup has been
            // verified.
            try (WorkDirectory work = createWorkDirectory(clusterDir.path());
                    PhaseReporter phases = new PhaseReporter(spec.commandLine().getErr())) {
                Loaded loaded = load(new DataInputStream(in), known, work.path(), phases);
                BackupCheck.VerifiedBackup backup = loaded.backup();
                EraConfig old = loaded.old().lastConfig();
                ClusterConfig trusted = known.map(KnownEras::trustedConfig)
                        .orElse(backup.header().cluster());
                RestoredLayout.Plan planned = layout.plan(loaded.old(), trusted, clients.oldCount(trusted));
                confirmRisks(backup, old, planned.risks());
                phases.start("copying the state to the replicas");
                RestoreResult[] restored = new RestoreResult[1];
                ClusterConfig cluster = clusterDir.create(planned.layout(), created -> {
                    restored[0] = restore(backup, work.path(), clusterDir, created);
                    return restored[0].cluster();
                });
                phases.pause();
                print(clusterDir, restored[0]);
                if (old.charter().exists()) {
                    DurableFile.createMarker(clusterDir.droppedCharterMarker());
                }
                printNotes(old, cluster);
            }
        } catch (BackupFile.InvalidBackupException e) {
            throw CliException.failed("this backup cannot be used: " + e.getMessage());
        } catch (IOException e) {
            throw input.readError(e);
        }
        return Exit.OK;
    }

    /** Verifies the backup, and builds its state without the cancelled timers in {@code work}. */
    private Loaded load(DataInputStream in, Optional<KnownEras> known, Path work, PhaseReporter phases)
            throws IOException {
        NativeProvider.register();
        JournalPlan plan = JournalPlan.verify(BackupFile.readHeader(in), known, journal);
        JournalReplay replay =
                new JournalReplay(plan, journal, spec.commandLine().getErr());
        BackupFile.EntrySummary totals = replay.load(in, work, phases);
        phases.start("checking the clients and their timers");
        try (TemporaryState state = new TemporaryState(work)) {
            List<StateView.Entry> system = state.store().systemEntries();
            system.forEach(entry -> clients.inspect(entry.key(), entry.value()));
            // The header is not signed, so it counts only if the user has no configuration and trusts the backup's.
            ClusterConfig first = known.map(
                            eras -> eras.findConfig(0, List.of()).orElse(eras.trustedConfig()))
                    .orElse(plan.header().cluster());
            timers.decide(state.store(), clients.revokedIds());
            timers.cancel(state);
            phases.pause();
            return new Loaded(
                    new BackupCheck.VerifiedBackup(plan, totals, system, replay.warnings()),
                    new OldCluster(first, system));
        }
    }

    private void confirmRisks(BackupCheck.VerifiedBackup verified, EraConfig old, List<String> layoutRisks) {
        List<String> found = new ArrayList<>(verified.warnings());
        if (verified.journal().coverage().isUpToDate() && !verified.isUpToDate()) {
            found.add("The backup may be from a release before 0.7.0, which did not record whether its replica was"
                    + " stopped or behind, so it could lack acknowledged writes. If the old data directories exist,"
                    + " stop their replicas, back up each one with this release, and use --other-backup.");
        }
        found.addAll(layoutRisks);
        if (old.charter().exists()) {
            found.add("The cluster will be restored without its charter, so one administrator will control the data of"
                    + " all organizations. To keep the charter, found a successor with 'pbft genesis build --backup'.");
        }
        clients.ownerRisk().ifPresent(found::add);
        clients.grantRisk().ifPresent(found::add);
        clients.sharedQuotaRisk().ifPresent(found::add);
        risks.confirm(found);
    }

    private void printNotes(EraConfig old, ClusterConfig cluster) {
        if (old.parameters().hasLedger()) {
            risks.note("The old cluster's ledger is not continued, because the new cluster has its own ID and keys."
                    + " Keep a copy of that ledger and its genesis."
                    + (cluster.parameters().hasLedger()
                            ? " The new ledger starts empty. Replaying it needs a backup of the new cluster."
                            : ""));
        }
        if (old.recovery().isEnabled()) {
            risks.note("Proactive recovery needs new recovery keys, so it is disabled. Run 'pbft recover enable'.");
        }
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
            long startSeq = replicas.finish(backup.journal().lastSeq());
            return new RestoreResult(replicas.cluster(), backup, startSeq, etcdRevision);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot write to " + clusterDir.path() + ": " + Phrases.describeFileError(e)
                            + ". The disk needs space for one copy of the state per replica. Delete the"
                            + " incomplete cluster and retry",
                    e);
        }
    }

    private void print(ClusterDirectory clusterDir, RestoreResult restored) {
        ClusterConfig cluster = restored.cluster();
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
                    + " in " + clusterDir.path() + ". " + clusterDir.describeFirstStart(cluster));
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
