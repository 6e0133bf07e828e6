package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.StateLimits;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Era;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.EventLog;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The individual rules for accepting and executing a repair. See spec/repair.md for the argument.
 *
 * <p>A repair starts from a stable checkpoint, its <i>base</i>. After a divergence, it may first replace the state with
 * that of one replica, the <i>kept state</i>. It executes the listed batches up to the first dropped batch, and
 * then null requests up to its <i>end</i>, {@link Repair#resumeSeq}. The cluster resumes once a quorum has signed a
 * CHECKPOINT for the state at the end.
 */
public final class RepairRules {
    /** The reason why a repair has no effect if its signers lack the authority. */
    public static final String NOT_APPROVED =
            "it lacks the approvals of enough current organizations or administrators";

    private RepairRules() {}

    /** Returns whether the state with these system entries authorizes the signers. The caller verifies their signatures. */
    public static boolean isApproved(Config config, List<StateView.Entry> system, ApprovedRepair approved) {
        return loadRegistry(config, system).isApproved(approved);
    }

    /**
     * Checks that {@code repair} may replace the repair that this replica has already accepted, which requires that it
     * ends later. The replica may have announced the accepted repair. Its peers then rely on it to cast no votes up to
     * the end of that repair, and to sign no other state there. A repair that ends earlier would let it vote again too
     * soon, and a repair with the same end would have it sign a different state.
     */
    public static Optional<String> replacementProblem(Repair repair, Repair accepted) {
        return repair.resumeSeq() > accepted.resumeSeq() || repair.equals(accepted)
                ? Optional.empty()
                : Optional.of("this replica has accepted a different repair that ends at " + accepted.resumeSeq()
                        + ". Prepare it again on this replica");
    }

    /**
     * Returns whether a replica with this journal must wait until every member has accepted the repair before it signs
     * the repaired state.
     *
     * <p>That is necessary if the repair discards an outcome that this replica has computed. Any one member may have
     * collected a quorum of votes for that outcome and replied to a client, and its peers cannot detect that. Only that
     * member would reject the repair, so a quorum without it could lose an acknowledged result. The approvers can waive
     * the wait by permitting a loss.
     */
    public static boolean needsEveryMember(
            Repair repair, OutcomeHistory own, List<Checkpoint> signed, Era era, ProtocolParameters parameters) {
        // A repair also discards an outcome if it lists a different batch at that sequence number. This can happen
        // after an earlier repair executed a batch that had prepared but never committed. If this replica signed the
        // end of that repair, a peer may have seen that checkpoint become stable and revealed the batch's results.
        boolean hasSignedEarlierRepair = signed.stream()
                .mapToLong(Checkpoint::seq)
                .anyMatch(seq -> seq > repair.baseSeq() && seq < repair.resumeSeq() && mayEndAt(seq, era, parameters));
        boolean exchangesBatch = own.records().stream()
                .anyMatch(each -> each.seq() > repair.baseSeq()
                        && repair.baseSeq() + 1 + repair.batches().indexOf(each.batch()) != each.seq());
        return repair.permittedLoss() == Repair.Loss.NONE
                && (repair.dropsOutcome(own.lastComputedSeq()) || (hasSignedEarlierRepair && exchangesBatch));
    }

    /**
     * Returns the sequence number of the first journaled outcome that the replica has not confirmed, or
     * {@link Long#MAX_VALUE} if there is none. The replica has held back its replies to that batch and to all later
     * ones.
     */
    public static long firstHeldSeq(
            OutcomeHistory own, long stableSeq, List<Checkpoint> signed, Era era, ProtocolParameters parameters) {
        // The journal has no certificate for the outcomes in a state that the replica fetched, but they count as
        // confirmed too. Such a state is either a stable checkpoint, or a regular checkpoint that the replica then
        // signed. Other signed checkpoints prove nothing, because they may be the end of a repair that failed.
        long confirmed = signed.stream()
                .mapToLong(Checkpoint::seq)
                .filter(seq -> !mayEndAt(seq, era, parameters))
                .reduce(Math.max(stableSeq, own.lastCertifiedSeq()), Math::max);
        return own.records().stream()
                .mapToLong(OutcomeRecord::seq)
                .filter(seq -> seq > confirmed)
                .reduce(Long.MAX_VALUE, Math::min);
    }

    /** Checks the certificates, and that the repair ends within the window and the era of its base. */
    public static Optional<String> fileProblem(
            RepairFile file, Era era, ProtocolParameters parameters, Verifier verifier) {
        return certificateProblem(file, era, verifier).or(() -> rangeProblem(file, era, parameters));
    }

    public static Optional<String> certificateProblem(RepairFile file, Era era, Verifier verifier) {
        if (file.repair().era() != era.number()) {
            return Optional.of("it is for era " + file.repair().era() + ", and this replica is in era " + era.number());
        }
        if (verifier.verify(file.base()).isPresent()
                || file.outcomes().certificates().stream()
                        .anyMatch(each -> verifier.verify(each).isPresent())
                || file.batches().values().stream()
                        .anyMatch(each -> verifier.verify(each.certificate()).isPresent())) {
            return Optional.of("it contains a certificate that the replicas did not sign");
        }
        return Optional.empty();
    }

    private static Optional<String> rangeProblem(RepairFile file, Era era, ProtocolParameters parameters) {
        if (file.repair().resumeSeq() > resumeSeqMax(file.base(), parameters)) {
            return Optional.of("it ends beyond the window or the era of its stable checkpoint");
        }
        if (!mayEndAt(file.repair().resumeSeq(), era, parameters)) {
            return Optional.of("it ends at a regular checkpoint");
        }
        return file.firstGap().stream()
                .mapToObj(seq ->
                        "it lacks the batch at sequence number " + seq + ". Prepare it again on a different replica")
                .findFirst();
    }

    /**
     * Returns whether a repair may end at {@code seq}, which is true unless a regular checkpoint is due there.
     *
     * <p>A lagging replica fetches and signs a regular checkpoint as soon as f + 1 peers have signed it. If a repair
     * ended there, such replicas could complete the quorum without having checked the repair against their own
     * journals. The repair could then omit a committed batch that only those journals contain.
     */
    public static boolean mayEndAt(long seq, Era era, ProtocolParameters parameters) {
        return (seq - era.base().seq()) % parameters.checkpointInterval() != 0;
    }

    /**
     * Returns the highest sequence number at which a repair from {@code base} may end. The end must lie within the
     * window of the base and before the era boundary, so that one set of members decides on the whole repair.
     *
     * <p>Only a boundary that the base names matters. A plan that is adopted after the base takes effect at least one
     * window later, which is beyond this limit anyway.
     */
    public static long resumeSeqMax(CheckpointCertificate base, ProtocolParameters parameters) {
        return Math.min(
                base.seq() + parameters.window(),
                base.boundary()
                        .map(boundary -> boundary.seq() - 1)
                        .filter(last -> last >= base.seq())
                        .orElse(Long.MAX_VALUE));
    }

    /** Checks that the repair accounts for every promise of a replica (rule: repair covers the journal). */
    public static Optional<String> journalProblem(
            RepairFile file, long stableSeq, List<PreparedCertificate> prepared, List<Checkpoint> signed) {
        Repair repair = file.repair();
        if (stableSeq >= (repair.kept().isPresent() ? repair.baseSeq() + 1 : repair.firstDroppedSeq())) {
            return Optional.of("it is outdated, because the later checkpoint " + stableSeq + " has become stable");
        }
        String remedy = ". Prepare it again on this replica";
        if (signed.stream().anyMatch(vote -> vote.seq() >= repair.resumeSeq())) {
            return Optional.of("this replica has already signed a state at or after " + repair.resumeSeq() + remedy);
        }
        return prepared.stream()
                .filter(own -> own.seq() > Math.max(stableSeq, repair.baseSeq()) && !covers(file, own))
                .findFirst()
                .map(own -> "it omits the batch that this replica voted for at sequence number " + own.seq() + remedy);
    }

    private static boolean covers(RepairFile file, PreparedCertificate own) {
        PreparedBatch listed = file.batches().get(own.seq());
        if (listed == null) {
            return own.digest().equals(NewViewPlan.NULL_DIGEST)
                    && own.seq() < file.repair().resumeSeq();
        }
        return listed.certificate().digest().equals(own.digest())
                || listed.certificate().view() > own.view();
    }

    /**
     * Checks a kept state before it replaces the state with the system entries {@code base}.
     *
     * <p>The approvals are checked against the base. The kept state comes from the repair file, so it could name the
     * repair's own signers as administrators. The method then tries to load the kept state, because a replica that had
     * written a malformed state to its disk would fail on it at every start.
     */
    public static Optional<String> keptStateProblem(
            Config config, ApprovedRepair approved, List<StateView.Entry> base) {
        if (!isApproved(config, base, approved)) {
            return Optional.of(NOT_APPROVED);
        }
        KeptState kept = approved.repair().kept().orElseThrow();
        Map<Bytes, Optional<Bytes>> merged = new TreeMap<>();
        base.forEach(entry -> merged.put(entry.key(), Optional.of(entry.value())));
        merged.putAll(kept.system());
        List<StateView.Entry> system = new ArrayList<>();
        merged.forEach((key, value) -> value.ifPresent(present -> system.add(new StateView.Entry(key, present))));
        try {
            kept.system().forEach((key, value) -> StateLimits.requireSystemEntry(key, value.orElse(Bytes.EMPTY)));
            kept.application().keySet().forEach(StateLimits::requireKey);
            kept.application().values().forEach(value -> value.ifPresent(StateLimits::requireValue));
            SystemEntry.requireKnown(system);
            new ClientTable(ExecutionParameters.activeAt(config.terms(), kept.seq() + 1)).load(system);
            new EventLog().load(system);
            kept.system()
                    .getOrDefault(SystemEntry.NEXT_TIMER.key(), Optional.empty())
                    .ifPresent(value -> {
                        var unused = value.getLong(0);
                    });
            loadRegistry(config, system);
            return Optional.empty();
        } catch (RuntimeException e) {
            return Optional.of("its kept state is malformed");
        }
    }

    private static Registry loadRegistry(Config config, List<StateView.Entry> system) {
        Registry registry = new Registry(config);
        if (registry.hasAdministrators()) {
            registry.load(system);
        }
        return registry;
    }
}
