package io.pbft.cli.governance;

import io.pbft.cli.cluster.StatusResult;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.replicated.RepairRules;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.disk.ExecutedBatches.UnfinishedCall;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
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

    /** @param suspects supplies the services that may be the cause */
    private record Plan(long firstDroppedSeq, Optional<RepairState> kept, Supplier<Set<String>> suspects) {}

    @Override
    public Integer call() throws InterruptedException {
        List<LocalHistory> replicas = local.read();
        LocalHistory latest = RepairEvidence.latestOf(replicas);
        if (!latest.cluster().administrators().exist()
                || latest.cluster().parameters().checkpointInterval() == 1) {
            throw CliException.failed("cannot repair a cluster without administrators, or with a checkpoint"
                    + " interval of 1. Back it up, and restore a new one");
        }
        Optional<RepairFile> given = earlierFile
                .or(() -> Optional.of(output).filter(RepairReview::isRepair))
                .map(path -> readPending(path, latest));
        List<RepairFile> earlier = Stream.concat(
                        given.stream(),
                        replicas.stream()
                                .flatMap(each -> each.repairs().findReceived().stream())
                                .filter(file -> problem(file, latest).isEmpty())
                                .sorted(Comparator.comparingLong(
                                        file -> -file.repair().resumeSeq())))
                .toList();
        RepairEvidence evidence = collect(replicas, earlier);
        Optional<RepairFile> previous = earlier.stream().findFirst();
        Plan plan = planWithoutNewState(evidence, previous).orElse(null);
        if (plan == null) {
            if (at.isEmpty()) {
                RepairState.awaitCheckpoints(local, spec.commandLine().getErr());
                evidence = collect(local.read(), earlier);
            }
            plan = keeping(RepairState.choose(evidence, at.orElse(Long.MAX_VALUE)), evidence);
        }
        RepairFile file = build(plan, evidence, earlier);
        file = file.permitting(permission(file, evidence, previous));
        PrintWriter out = spec.commandLine().getOut();
        new RepairReview(file, evidence.replicas).printAndCheck(out);
        if (RepairRules.needsEveryMember(file.repair(), evidence.outcomes)
                && !evidence.absentMembers().isEmpty()) {
            out.println(
                    "Warning: The replicas " + evidence.absentMembers() + " are offline or rejoining. If one of them"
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
        return Exit.OK;
    }

    private static RepairFile readPending(Path path, LocalHistory replica) {
        RepairFile file = RepairReview.read(path, replica.cluster());
        problem(file, replica).ifPresent(problem -> {
            throw CliException.failed(
                    "cannot continue the repair " + path + ", because " + problem + ". Prepare a new file");
        });
        return file;
    }

    private static Optional<String> problem(RepairFile file, LocalHistory replica) {
        ClusterConfig cluster = replica.cluster();
        return file.repair().resumeSeq() <= replica.stable().seq()
                ? Optional.of("the cluster has passed its end")
                : RepairRules.certificateProblem(file, cluster.era(), new Verifier(cluster, new Ed25519(), 0));
    }

    private RepairEvidence collect(List<LocalHistory> replicas, List<RepairFile> earlier) {
        ClusterConfig cluster = RepairEvidence.latestOf(replicas).cluster();
        List<ReplicaStatus> reports = StatusResult.queryAll(local.dir.clusterDirectory(), cluster).rows().stream()
                .flatMap(result -> Stream.ofNullable(result.status()).filter(status -> status.id() == result.id()))
                .toList();
        return new RepairEvidence(replicas, earlier, reports);
    }

    /** Returns empty if the repair must keep the state of a local replica. */
    private Optional<Plan> planWithoutNewState(RepairEvidence evidence, Optional<RepairFile> previous) {
        Optional<Long> unconfirmed =
                evidence.unconfirmedSeqs().findFirst().filter(any -> evidence.latest.confirmsOutcomes());
        boolean mayKeep = unconfirmed.isEmpty() || evidence.ranUnchainedBatches();
        if (keep && mayKeep) {
            return Optional.empty();
        }
        Optional<RepairState> keptBefore = previous.flatMap(RepairState::of);
        Optional<Long> diverged = unconfirmed.filter(any -> keptBefore.isEmpty() && evidence.hasDiverged());
        Optional<Long> seqBefore =
                previous.map(file -> Math.min(file.repair().firstDroppedSeq(), diverged.orElse(Long.MAX_VALUE)));
        // A replica may have been killed in a harmless call, so the proof of a divergence takes precedence.
        Optional<UnfinishedCall> call = evidence.unfinishedCall().filter(any -> !evidence.hasDiverged());
        Supplier<Set<String>> suspects =
                () -> call.map(found -> Set.of(found.service())).orElseGet(evidence::unconfirmedSuspects);
        if (earlierFile.isPresent() && !keep) {
            return Optional.of(new Plan(seqBefore.orElseThrow(), keptBefore, suspects));
        }
        if (keptBefore.isPresent() && mayKeep) {
            return keptBefore
                    .filter(kept -> kept.base().seq() == evidence.stable.seq()
                            && evidence.isHeldAfter(kept.state().seq()))
                    .map(kept -> keeping(kept, evidence));
        }
        if (at.isEmpty() && unconfirmed.isPresent() && mayKeep && evidence.checkpointsDiffer()) {
            return Optional.empty();
        }
        // A slow call may have returned after some replicas accepted the previous repair.
        long keptSeq = allowLoss ? evidence.certifiedSeq() : evidence.lastRevealedSeq();
        Optional<Long> seq = at.or(() -> call.map(UnfinishedCall::seq))
                .or(() -> seqBefore
                        .filter(any -> diverged.isPresent() || !evidence.hasDiverged())
                        .map(before -> Math.max(before, keptSeq + 1)))
                .or(() -> unconfirmed);
        if (seq.isEmpty() && evidence.latest.signed().isEmpty()) {
            throw CliException.usage(
                    "replica " + evidence.latest.id() + " does not report a stuck call or a divergence."
                            + " If 'pbft doctor' names a stuck or halted replica, run this command on its machine");
        }
        return seq.map(first -> new Plan(first, Optional.empty(), suspects));
    }

    private static Plan keeping(RepairState kept, RepairEvidence evidence) {
        return new Plan(kept.state().seq() + 1, Optional.of(kept), () -> kept.suspects(evidence));
    }

    private RepairFile build(Plan plan, RepairEvidence evidence, List<RepairFile> earlier) {
        ClusterConfig cluster = evidence.latest.cluster();
        CheckpointCertificate base = plan.kept.map(RepairState::base).orElse(evidence.stable);
        Map<Long, PreparedBatch> batches = evidence.batches.tailMap(base.seq(), false);
        List<Digest> digests = RepairFile.digests(base.seq(), batches);
        long firstDropped = at.orElse(plan.firstDroppedSeq);
        long last = RepairRules.resumeSeqMax(base, cluster.parameters());
        long used = Stream.concat(
                        earlier.stream().map(file -> file.repair().resumeSeq()),
                        evidence.replicas.stream()
                                .flatMap(each -> each.signed().stream())
                                .map(Checkpoint::seq))
                .reduce(base.seq() + digests.size(), Math::max);
        long resume = resumeSeq(cluster, firstDropped, used, last);
        long start = plan.kept.map(kept -> kept.state().seq()).orElse(base.seq());
        if (firstDropped <= start || resume > last) {
            throw CliException.failed("cannot prepare a repair that drops the batches from " + firstDropped
                    + " and ends at " + resume + ", because only the sequence numbers after the checkpoint "
                    + start + " and up to " + last + " are available. Check --at");
        }
        String name = service.orElseGet(() -> chooseService(plan, evidence.latest, earlier));
        requireKnownService(name, evidence.latest);
        Repair repair = new Repair(
                cluster.clusterId(),
                cluster.era().number(),
                base.seq(),
                firstDropped,
                resume,
                name,
                digests,
                plan.kept.map(RepairState::state));
        ApprovedRepair unsigned = new ApprovedRepair(repair, List.of());
        if (unsigned.encode().size() > Repair.BYTES_MAX - (1 << 20)) {
            throw CliException.failed("cannot keep this state, because its changes exceed " + (Repair.BYTES_MAX >> 20)
                    + " MiB. Keep an earlier checkpoint with --keep, --at and --allow-loss,"
                    + " which drops the later batches");
        }
        return new RepairFile(
                unsigned,
                base,
                batches,
                plan.kept.map(RepairState::entries).orElse(List.of()),
                new OutcomeHistory(evidence.outcomes.certifiedRecords(), evidence.outcomes.certificates()));
    }

    private String chooseService(Plan plan, LocalHistory replica, List<RepairFile> earlier) {
        List<String> jars =
                plan.suspects.get().stream().filter(replica::mayHavePinnedJar).toList();
        if (!earlier.isEmpty()
                && (earlierFile.isPresent()
                        || jars.size() != 1
                        || earlier.get(0).repair().firstDroppedSeq() == plan.firstDroppedSeq)) {
            return earlier.get(0).repair().service();
        }
        if (jars.size() > 1) {
            throw CliException.usage("cannot determine which of the services " + jars
                    + " has stopped the cluster. Find it" + " with 'pbft doctor', and pass it as --suspend");
        }
        return jars.isEmpty() ? "" : jars.get(0);
    }

    /** Returns the weakest permission with which the repair can complete, or fails if it needs --allow-loss. */
    private Repair.Loss permission(RepairFile file, RepairEvidence evidence, Optional<RepairFile> previous) {
        Repair repair = file.repair();
        Repair.Loss before = previous.filter(any -> allowLoss || earlierFile.isPresent())
                .map(each -> each.repair().permittedLoss())
                .orElse(Repair.Loss.NONE);
        Optional<String> loss = evidence.loss(file);
        if (!allowLoss) {
            if (loss.isPresent() && before != Repair.Loss.KNOWN) {
                throw CliException.failed(
                        "cannot prepare the repair, because " + loss.get() + ". If the cluster has continued,"
                                + " it needs no repair. Otherwise start the replicas, and retry without options"
                                + " or on a different replica. As a last resort, accept the loss with --allow-loss");
            }
            return before;
        }
        if (loss.isPresent()
                || before == Repair.Loss.KNOWN
                || evidence.replicas.stream().anyMatch(each -> each.repeatsChangedBatch(repair))) {
            return Repair.Loss.KNOWN;
        }
        // Even a member that responds may refuse to apply the repair.
        // Replicas also wait for every member if this repair may exchange a batch that the previous one executed.
        boolean mayExchangeBatch = previous.isPresent() && evidence.outcomes.lastComputedSeq() > repair.baseSeq();
        return mayExchangeBatch || RepairRules.needsEveryMember(repair, evidence.outcomes)
                ? Repair.Loss.UNKNOWN
                : before;
    }

    /** Chooses the end of a repair after the sequence number {@code used}. Only a wrong --at puts it after {@code last}. */
    static long resumeSeq(ClusterConfig cluster, long firstDropped, long used, long last) {
        // The lower half of the last interval is left to extra checkpoints, and the rest to further attempts.
        long preferred = last - cluster.parameters().checkpointInterval() / 2;
        // A replica announces the end of its repair. If that were the next number, its peers would order it.
        long afterGap = Math.min(used + 2, last - 1);
        long resume = Math.max(Math.max(preferred, afterGap), Math.max(firstDropped, used + 1));
        if (!RepairRules.mayEndAt(resume, cluster.era(), cluster.parameters())) {
            resume++;
        }
        if (resume > last && firstDropped <= used + 1) {
            throw CliException.failed("cannot prepare a repair, because it needs an unused sequence number up to "
                    + last + ". Restarts after a divergence, earlier repairs or a faulty replica have used them all."
                    + " Keep the data directories, back up every replica with 'pbft backup', and restore the backups"
                    + " or found a successor. See docs/how-to/back-up-and-restore.md");
        }
        return resume;
    }

    private void requireKnownService(String name, LocalHistory replica) {
        if (!name.matches("[a-z0-9-]{0,32}")) {
            throw CliException.usage("--suspend: expected the name of a service, found " + ReviewText.escape(name));
        }
        if (service.isEmpty() || name.isEmpty()) {
            return;
        }
        if (replica.status().isEmpty() && !replica.mayHavePinnedJar(name)) {
            throw CliException.usage("--suspend: replica " + replica.id() + " has no pinned jar " + name
                    + ". Check the name. If the service is not a pinned jar, omit --suspend");
        }
        if (replica.status()
                .filter(status -> status.services().active().stream()
                        .noneMatch(each -> each.name().equals(name)))
                .isPresent()) {
            throw CliException.usage("--suspend: replica " + replica.id() + " runs no service " + name
                    + ". List the services with 'pbft status'");
        }
    }
}
