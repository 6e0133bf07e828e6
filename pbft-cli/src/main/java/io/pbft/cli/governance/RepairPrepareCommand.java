package io.pbft.cli.governance;

import io.pbft.cli.cluster.StatusResult;
import io.pbft.client.admin.internal.review.AsciiText;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.recovery.RecoveryException;
import io.pbft.replica.recovery.RepairEvidence;
import io.pbft.replica.recovery.RepairPlanner;
import io.pbft.replica.recovery.ReplicaHistory;
import io.pbft.replica.recovery.ReportedStatus;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft repair prepare}. */
@Command(
        name = "prepare",
        description = {
            "Find the batch and the service that have stopped the cluster, write a repair, and print its review.",
            "The local replicas may be running, stuck or stopped. Nothing changes until enough organizations or"
                    + " administrators approve the repair with 'pbft proposal approve'."
        },
        footer = {"Example:", "  pbft repair prepare --dir D stuck.repair"})
final class RepairPrepareCommand implements Callable<Integer> {

    @Spec
    private CommandSpec spec;

    @Mixin
    private RepairCommand.ReplicaOptions local;

    @Option(
            names = "--allow-loss",
            description = "Ask the approvers for permission to lose acknowledged results, if the repair cannot"
                    + " complete otherwise.")
    private boolean allowLoss;

    @Option(
            names = "--suspend",
            paramLabel = "SERVICE",
            description = "Suspend this pinned jar until its next version is activated (default: the jar that has"
                    + " stopped the cluster, if any). An empty name suspends nothing.")
    private Optional<String> service = Optional.empty();

    @Option(
            names = "--at",
            paramLabel = "SEQ",
            description = "Drop the batch with this sequence number and all later batches (default: the batch that"
                    + " has stopped the cluster).")
    private Optional<Long> at = Optional.empty();

    @Option(
            names = "--keep",
            description = "Make a local replica's state the state of the cluster, which is the default after a"
                    + " divergence. Ignored if all batches since the stable checkpoint need confirmation.")
    private boolean keep;

    @Option(
            names = "--from",
            paramLabel = "FILE",
            description = "Continue an earlier repair that a replica rejects or that failed. Its batches are added,"
                    + " and its choices are the defaults.")
    private Optional<Path> earlierFile = Optional.empty();

    @Parameters(
            index = "0",
            paramLabel = "FILE",
            description = "The file for the repair, which contains recent operations and data. If it is a pending"
                    + " repair of this cluster, it is updated with the local batches and outcomes.")
    private Path output;

    @Override
    public Integer call() throws InterruptedException {
        try {
            prepare();
            return Exit.OK;
        } catch (RecoveryException e) {
            String message = String.valueOf(e.getMessage());
            throw e.isUsageError() ? CliException.usage(message) : CliException.failed(message);
        }
    }

    private void prepare() throws InterruptedException {
        List<LocalReplica> replicas = local.read();
        ReplicaHistory latest = RepairEvidence.latestOf(histories(replicas));
        if (latest.cluster().parameters().checkpointInterval() == 1) {
            throw CliException.failed(
                    "cannot repair a cluster with a checkpoint" + " interval of 1. Back it up, and restore a new one");
        }
        Optional<RepairFile> given = earlierFile
                .or(() -> Optional.of(output).filter(RepairReview::isRepair))
                .map(path -> readPending(path, latest));
        for (LocalReplica replica : replicas) {
            if (replica.history().id() == latest.id()) {
                service.ifPresent(name -> requireKnownService(name, latest, replica.status()));
            }
        }
        RepairPlanner planner = new RepairPlanner(allowLoss, service, at, keep, earlierFile.isPresent());
        RepairEvidence evidence = collect(replicas, given, latest.cluster());
        RepairFile file = planner.prepare(evidence).orElse(null);
        if (file == null) {
            if (at.isEmpty()) {
                LocalReplica.awaitCheckpoints(local::read, LocalReplica.CHECKPOINT_WAIT)
                        .forEach(problem -> spec.commandLine().getErr().println("pbft: note: " + problem));
                replicas = local.read();
                evidence = collect(replicas, given, latest.cluster());
            }
            file = planner.prepareWithLocalState(evidence);
        }
        PrintWriter out = spec.commandLine().getOut();
        new RepairReview(file, histories(replicas)).printAndCheck(out);
        if (evidence.needsEveryMember(file.repair())
                && !evidence.absentMembers().isEmpty()) {
            out.println("Note: The replicas " + evidence.absentMembers() + " are offline or rejoining. If one of them"
                    + " cannot apply the repair with its journal intact, prepare it again with --allow-loss.");
        }
        if (given.isPresent() && earlierFile.isEmpty()) {
            try {
                DurableFiles.replace(output, file.encode().toByteArray(), DurableFiles.OWNER_ONLY);
            } catch (IOException e) {
                throw CliException.usage("cannot write " + output + ": " + Phrases.describeFileError(e), e);
            }
        } else {
            TextBlock.writeNew(output, file.encode().toByteArray(), DurableFiles.OWNER_ONLY);
        }
        out.println("Wrote " + output + ". Each approver runs: pbft proposal approve --dir D " + output.getFileName()
                + " > NAME.approval");
    }

    private static RepairFile readPending(Path path, ReplicaHistory replica) {
        RepairFile file = RepairReview.read(path, replica.cluster());
        RepairEvidence.whyNotPending(file, replica).ifPresent(problem -> {
            throw CliException.failed(
                    "cannot continue the repair " + path + ", because " + problem + ". Prepare a new file");
        });
        return file;
    }

    private static List<ReplicaHistory> histories(List<LocalReplica> replicas) {
        return replicas.stream().map(LocalReplica::history).toList();
    }

    private RepairEvidence collect(List<LocalReplica> replicas, Optional<RepairFile> given, ClusterConfig cluster) {
        List<ReportedStatus> reports = StatusResult.queryAll(local.dir.clusterDirectory(), cluster).rows().stream()
                .flatMap(result -> Stream.ofNullable(result.status()).filter(status -> status.id() == result.id()))
                .map(LocalReplica::summarize)
                .toList();
        List<RepairFile> received = replicas.stream()
                .flatMap(each -> each.repairs().findReceived().stream())
                .toList();
        return new RepairEvidence(histories(replicas), given, received, reports);
    }

    private static void requireKnownService(String name, ReplicaHistory replica, Optional<ReplicaStatus> running) {
        if (!name.matches(RepairPlanner.SERVICE_NAME_PATTERN)) {
            throw CliException.usage("--suspend: expected the name of a service, found " + AsciiText.escape(name));
        }
        if (name.isEmpty()) {
            return;
        }
        if (running.isEmpty() && !replica.mayHavePinnedJar(name)) {
            throw CliException.usage("--suspend: replica " + replica.id() + " has no pinned jar " + name
                    + ". Check the name. If the service is not a pinned jar, omit --suspend");
        }
        if (running.filter(status -> status.services().active().stream()
                        .noneMatch(each -> each.name().equals(name)))
                .isPresent()) {
            throw CliException.usage("--suspend: replica " + replica.id() + " runs no service " + name
                    + ". List the services with 'pbft status'");
        }
    }
}
