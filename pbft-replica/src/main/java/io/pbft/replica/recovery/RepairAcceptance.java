package io.pbft.replica.recovery;

import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Era;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.admin.RepairRules;
import java.util.List;
import java.util.Optional;

/**
 * Decides whether one replica may accept a repair. The commands predict the replica's decision with the same checks. See
 * spec/repair.md for the argument.
 *
 * @param signed the replica's CHECKPOINTs
 * @param accepted the repair that the replica has accepted last
 */
public record RepairAcceptance(
        Era era,
        ProtocolParameters parameters,
        Verifier verifier,
        long stableSeq,
        List<PreparedCertificate> prepared,
        List<Checkpoint> signed,
        OutcomeHistory outcomes,
        Optional<Repair> accepted,
        ExecutedBatches executed) {
    static final String DROPS_EXECUTED_BATCHES =
            "it would drop batches that were executed, and that may have been acknowledged";

    public static RepairAcceptance of(
            Config config,
            Recovered recovered,
            Verifier verifier,
            Optional<Repair> accepted,
            ExecutedBatches executed) {
        return new RepairAcceptance(
                config.era(),
                config.parameters(),
                verifier,
                Recovered.lastStable(recovered.stable(), recovered.newView()).seq(),
                recovered.prepared(),
                recovered.checkpoints().stream().map(Signed::statement).toList(),
                recovered.outcomes(),
                accepted,
                executed);
    }

    /** Returns why a replica that is starting must not accept the repair. */
    public Optional<String> refusalAtStartup(
            RepairFile file, Config config, Recovered recovered, Digest clusterId, SignatureScheme scheme) {
        if (!file.approved().isSigned(clusterId, scheme)) {
            return Optional.of("it is for a different cluster or has an invalid signature");
        }
        if (recovered.rejoining() || !era.members().has(config.self())) {
            return Optional.of("this replica does not vote. It will fetch the repaired state from its peers");
        }
        return RepairRules.isApproved(config, recovered.system(), file.approved())
                ? refusal(file, loss(file))
                : Optional.of(RepairRules.NOT_APPROVED);
    }

    Optional<String> refusal(RepairFile file, Optional<String> loss) {
        return problem(file)
                .or(() -> loss.filter(any -> file.repair().permittedLoss() != Repair.Loss.KNOWN)
                        .map(text ->
                                text + ". If the cluster is still stopped, prepare the repair again on this replica"));
    }

    /** Returns why the replica would reject the repair, apart from its approvals and any loss. */
    public Optional<String> problem(RepairFile file) {
        return RepairRules.fileProblem(file, era, parameters, verifier)
                .or(() -> RepairRules.journalProblem(file, stableSeq, prepared, signed))
                .or(() -> accepted.flatMap(earlier -> RepairRules.replacementProblem(file.repair(), earlier)));
    }

    /** Returns how the repair loses results that clients may have received (rule: repair keeps confirmed outcomes). */
    Optional<String> loss(RepairFile file) {
        if (file.repair().dropsOutcome(outcomes.lastCertifiedSeq()) || dropsExecutedBatch(file)) {
            return Optional.of(DROPS_EXECUTED_BATCHES);
        }
        return file.repair()
                .kept()
                .filter(kept -> signed.stream().anyMatch(vote -> vote.state().equals(kept.root())))
                .filter(kept -> executed.firstRecomputedCheckpoint(file.base().seq(), kept.seq()) <= kept.seq())
                .map(kept -> "it would keep results that changed when a restart executed their batches again");
    }

    /** Checks the batches that are not chained (rule: repair keeps executed batches). */
    private boolean dropsExecutedBatch(RepairFile file) {
        long heldSeq = firstHeldSeq(file.outcomes());
        boolean isOutvoted = isOutvoted(file.outcomes());
        // If the repair drops the held outcome too, any peer that has confirmed it rejects the repair.
        return file.dropped().stream()
                .map(PreparedBatch::certificate)
                .takeWhile(each -> isOutvoted ? each.seq() < heldSeq : each.seq() != heldSeq)
                .anyMatch(each ->
                        each.seq() <= executed.seqBeforeUpgrade() || executed.contains(each.seq(), each.digest()));
    }

    /** Returns whether a certificate contradicts the first held outcome, which voids all later results of this replica. */
    boolean isOutvoted(OutcomeHistory known) {
        long heldSeq = firstHeldSeq(known);
        return known.certifiedRecords().stream().anyMatch(each -> each.seq() == heldSeq && !hasComputed(each));
    }

    /** Returns the first outcome that this replica would still hold if it had received the known certificates. */
    long firstHeldSeq(OutcomeHistory known) {
        long heldSeq = firstHeldSeq();
        long confirmedSeq = known.certifiedRecords().stream()
                .takeWhile(each -> each.seq() < heldSeq || hasComputed(each))
                .map(OutcomeRecord::seq)
                .reduce(stableSeq, Math::max);
        return RepairRules.firstHeldSeq(outcomes, confirmedSeq, signed, era, parameters);
    }

    private boolean hasComputed(OutcomeRecord outcome) {
        return outcomes.records().stream().anyMatch(own -> own.digest().equals(outcome.digest()));
    }

    long firstHeldSeq() {
        return RepairRules.firstHeldSeq(outcomes, stableSeq, signed, era, parameters);
    }

    public boolean needsEveryMember(Repair repair) {
        return RepairRules.needsEveryMember(repair, outcomes, signed, era, parameters);
    }
}
