package io.pbft.replica.recovery;

import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.recovery.ExecutedBatches.UnfinishedCall;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Derives a repair from the {@link RepairEvidence}, or throws a {@link RecoveryException}. The components are the options
 * of {@code pbft repair prepare}.
 *
 * @param service the jar to suspend
 * @param at the first batch to drop
 * @param continues whether the choices of the given repair are the defaults
 */
public record RepairPlanner(
        boolean allowLoss, Optional<String> service, Optional<Long> at, boolean keep, boolean continues) {
    public static final String SERVICE_NAME_PATTERN = "[a-z0-9-]{0,32}";

    /** @param suspects supplies the services that may be the cause */
    private record Plan(long firstDroppedSeq, Optional<RepairState> kept, Supplier<Set<String>> suspects) {}

    /** Returns empty if the caller must let the replicas take a checkpoint, and then call {@link #prepareWithLocalState}. */
    public Optional<RepairFile> prepare(RepairEvidence evidence) {
        return planWithoutNewState(evidence, evidence.earlier.stream().findFirst())
                .map(plan -> complete(plan, evidence));
    }

    public RepairFile prepareWithLocalState(RepairEvidence evidence) {
        return complete(keeping(RepairState.choose(evidence, at.orElse(Long.MAX_VALUE)), evidence), evidence);
    }

    private RepairFile complete(Plan plan, RepairEvidence evidence) {
        RepairFile file = build(plan, evidence, evidence.earlier);
        Repair.Loss permission =
                permission(file, evidence, evidence.earlier.stream().findFirst());
        if (evidence.hasClusterPassed(file.repair(), at.isPresent())) {
            throw new RecoveryException("cannot prepare a repair, because replica " + evidence.latest.id()
                    + " lags behind peers that have continued. Let it catch up. If 'pbft doctor' still advises a"
                    + " repair, retry on the replica that it names. If the peers only claim to be healthy, pass the"
                    + " first batch to drop as --at");
        }
        return file.permitting(permission);
    }

    /** Returns empty if the repair must keep the state of a local replica. */
    private Optional<Plan> planWithoutNewState(RepairEvidence evidence, Optional<RepairFile> previous) {
        Optional<Long> unconfirmed =
                evidence.unconfirmedSeqs().findFirst().filter(any -> evidence.latest.confirmsOutcomes());
        // A kept state discards every outcome after its base, so it is used only for batches without one.
        boolean mayKeep = (unconfirmed.isEmpty() && !evidence.isLastBatchCertified()) || evidence.ranUnchainedBatches();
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
        if (continues && !keep) {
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
                .or(() -> unconfirmed)
                // Peers may lack the last certificate. A repair that drops nothing carries it to them.
                .or(() -> Optional.of(evidence.lastRevealedSeq() + 1)
                        .filter(any -> !mayKeep)
                        .filter(any -> evidence.hasDiverged()
                                || !evidence.latest.signed().isEmpty()));
        if (seq.isEmpty() && evidence.latest.signed().isEmpty()) {
            throw RecoveryException.usage(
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
            throw new RecoveryException("cannot prepare a repair that drops the batches from " + firstDropped
                    + " and ends at " + resume + ", because only the sequence numbers after the checkpoint "
                    + start + " and up to " + last + " are available. Check --at");
        }
        String name = service.orElseGet(() -> chooseService(plan, evidence.latest, earlier));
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
            throw new RecoveryException("cannot keep this state, because its changes exceed " + (Repair.BYTES_MAX >> 20)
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

    private String chooseService(Plan plan, ReplicaHistory replica, List<RepairFile> earlier) {
        List<String> jars = plan.suspects.get().stream()
                .filter(name -> name.matches(SERVICE_NAME_PATTERN) && replica.mayHavePinnedJar(name))
                .toList();
        if (!earlier.isEmpty()
                && (continues
                        || jars.size() != 1
                        || earlier.get(0).repair().firstDroppedSeq() == plan.firstDroppedSeq)) {
            return earlier.get(0).repair().service();
        }
        if (jars.size() > 1) {
            throw RecoveryException.usage("cannot determine which of the services " + jars
                    + " has stopped the cluster. Find it" + " with 'pbft doctor', and pass it as --suspend");
        }
        return jars.isEmpty() ? "" : jars.get(0);
    }

    /** Returns the weakest permission with which the repair can complete, or fails if it needs --allow-loss. */
    private Repair.Loss permission(RepairFile file, RepairEvidence evidence, Optional<RepairFile> previous) {
        Repair repair = file.repair();
        Repair.Loss before = previous.filter(any -> allowLoss || continues)
                .map(each -> each.repair().permittedLoss())
                .orElse(Repair.Loss.NONE);
        Optional<String> loss = evidence.loss(file);
        if (!allowLoss) {
            if (loss.isPresent() && before != Repair.Loss.KNOWN) {
                throw new RecoveryException(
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
        boolean peerWaits = previous.isPresent()
                && evidence.reports.stream()
                        .anyMatch(peer ->
                                !peer.replicasWith(Concern.Kind.REPAIR_AWAITS).isEmpty());
        return peerWaits || evidence.needsEveryMember(repair) ? Repair.Loss.UNKNOWN : before;
    }

    /** Chooses the end of a repair after the sequence number {@code used}. Only a wrong --at puts it after {@code last}. */
    public static long resumeSeq(ClusterConfig cluster, long firstDropped, long used, long last) {
        // The lower half of the last interval is left to extra checkpoints, and the rest to further attempts.
        long preferred = last - cluster.parameters().checkpointInterval() / 2;
        // A replica announces the end of its repair. If that were the next number, its peers would order it.
        long afterGap = Math.min(used + 2, last - 1);
        long resume = Math.max(Math.max(preferred, afterGap), Math.max(firstDropped, used + 1));
        if (!RepairRules.mayEndAt(resume, cluster.era(), cluster.parameters())) {
            resume++;
        }
        if (resume > last && firstDropped <= used + 1) {
            throw new RecoveryException("cannot prepare a repair, because it needs an unused sequence number up to "
                    + last + ". Restarts after a divergence, earlier repairs or a faulty replica have used them all."
                    + " If only some replicas have accepted an earlier repair, try 'pbft repair apply' with that file"
                    + " on the others. Otherwise keep the data directories, back up every replica with 'pbft backup',"
                    + " and restore the backups or found a successor. See docs/how-to/back-up-and-restore.md");
        }
        return resume;
    }
}
