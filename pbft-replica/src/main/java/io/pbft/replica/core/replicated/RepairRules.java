package io.pbft.replica.core.replicated;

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
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The individual rules for accepting and executing a repair. See spec/repair.md for the argument. */
public final class RepairRules {
    /** The reason why a repair has no effect if its signers lack the authority. */
    public static final String NOT_APPROVED =
            "it lacks the approvals of enough current organizations or administrators";

    private RepairRules() {}

    /** Returns whether the state with these system entries authorizes the signers. The caller verifies their signatures. */
    public static boolean isApproved(Config config, List<StateView.Entry> system, ApprovedRepair approved) {
        return loadRegistry(config, system).isApproved(approved);
    }

    /** Peers rely on a replica to abstain up to the end of an announced repair, and to sign no other state there. */
    public static Optional<String> replacementProblem(Repair repair, Repair accepted) {
        return repair.resumeSeq() > accepted.resumeSeq() || repair.equals(accepted)
                ? Optional.empty()
                : Optional.of("this replica has accepted a different repair that ends at " + accepted.resumeSeq()
                        + ". Prepare it again on this replica");
    }

    /** Returns whether a replica with this journal signs the repaired state only after every member has accepted the repair. */
    public static boolean needsEveryMember(
            Repair repair, OutcomeHistory own, List<Checkpoint> signed, Era era, ProtocolParameters parameters) {
        // An earlier repair may have executed a batch that never committed, and a peer may know that its end is stable.
        boolean hasSignedEarlierRepair = signed.stream()
                .mapToLong(Checkpoint::seq)
                .anyMatch(seq -> seq > repair.baseSeq() && seq < repair.resumeSeq() && mayEndAt(seq, era, parameters));
        boolean exchangesBatch = own.records().stream()
                .anyMatch(each -> each.seq() > repair.baseSeq()
                        && repair.baseSeq() + 1 + repair.batches().indexOf(each.batch()) != each.seq());
        return repair.permittedLoss() == Repair.Loss.NONE
                && (repair.dropsOutcome(own.lastComputedSeq()) || (hasSignedEarlierRepair && exchangesBatch));
    }

    /** Returns the first outcome from which a replica has held all its replies, or {@link Long#MAX_VALUE}. */
    public static long firstHeldSeq(
            OutcomeHistory own, long stableSeq, List<Checkpoint> signed, Era era, ProtocolParameters parameters) {
        // A fetched state is confirmed without a certificate. It is stable, or regular and signed by the replica.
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

    /** Replicas copy and sign a regular checkpoint that only f + 1 peers have signed, so no repair may end at one. */
    public static boolean mayEndAt(long seq, Era era, ProtocolParameters parameters) {
        return (seq - era.base().seq()) % parameters.checkpointInterval() != 0;
    }

    /** A plan that is adopted after {@code base} ends the era only after the window. */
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
     * Checks a kept state before it replaces the state with the system entries {@code base}. Only the base can authorize it,
     * because the kept state could contain any keys. A state that a replica cannot load must never reach the disk.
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
