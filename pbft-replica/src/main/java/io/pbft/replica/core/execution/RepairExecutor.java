package io.pbft.replica.core.execution;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import java.util.Optional;

/**
 * Computes the state that an accepted repair defines, in place of executing the log. The result depends only on the stable
 * checkpoint and the repair. Not thread-safe.
 */
final class RepairExecutor {
    private enum Phase {
        /** The state does not descend from a checkpoint at which the repair can start, so the replica executes the log. */
        INAPPLICABLE,
        RUNNING,
        ENDED
    }

    final RepairAnnouncements announcements;
    private final ReplicaState state;
    private final Execution execution;
    private Phase phase = Phase.INAPPLICABLE;
    private List<StateView.Entry> loadedSystem = List.of();

    RepairExecutor(ReplicaState state, Execution execution) {
        this.state = state;
        this.execution = execution;
        this.announcements = new RepairAnnouncements(state);
    }

    /**
     * Decides whether the pending repair can run from the state that was just loaded. A repair with a kept state runs
     * from its base or from that kept state. Any other repair runs from any checkpoint before its first dropped batch.
     * The state needs no further check, because a replica with a pending repair executes only from a stable checkpoint
     * or from the kept state, and never from its own uncertified state.
     */
    void onStateLoaded(long seq, Digest root, List<StateView.Entry> system) {
        RepairFile file = state.pendingRepair();
        if (file != null) {
            Repair repair = file.repair();
            boolean applies = repair.kept()
                    .map(kept -> seq == repair.baseSeq() || (seq == kept.seq() && root.equals(kept.root())))
                    .orElse(seq < repair.firstDroppedSeq());
            phase = applies ? Phase.RUNNING : Phase.INAPPLICABLE;
            loadedSystem = system;
        }
    }

    /**
     * Handles a batch whose outcome in the repair differs from that of its first execution (rule: repair keeps executed
     * batches). Clients may have received the first outcome, and the repaired state would contradict it. The replica
     * therefore abandons the repair without signing, unless the approvers have permitted such a loss.
     */
    void onOutcomeDiffered(long seq, Effects out) {
        RepairFile file = state.pendingRepair();
        if (file != null && phase == Phase.RUNNING && file.repair().permittedLoss() != Repair.Loss.KNOWN) {
            end(
                    file,
                    "cannot execute the repair, because the batch at sequence number " + seq
                            + " now has a different outcome than clients may have received. If you have changed a"
                            + " service's build, restart with the earlier build until the cluster has resumed."
                            + " Otherwise prepare the repair again on this replica, with --allow-loss",
                    out);
        }
    }

    /** Takes the next step of the repair. Returns false if no repair governs the execution. */
    boolean executeNext(Effects out) {
        RepairFile file = state.pendingRepair();
        if (file == null || phase == Phase.INAPPLICABLE) {
            return false;
        }
        if (phase == Phase.RUNNING) {
            step(file, out).ifPresent(problem -> end(file, "cannot execute the repair, because " + problem, out));
        }
        return true;
    }

    private Optional<String> step(RepairFile file, Effects out) {
        Repair repair = file.repair();
        long seq = state.lastExecuted() + 1;
        if (seq <= repair.startSeq()) {
            return RepairRules.keptStateProblem(state.config, file.approved(), loadedSystem)
                    .or(() -> installKeptState(file, out));
        } else if (seq < repair.firstDroppedSeq()) {
            Batch batch = InvariantViolation.checkNotNull(file.batches().get(seq), "a repair lacks a batch")
                    .batch();
            execution.replayNextBatch(batch.digest(), batch, out);
        } else if (seq < repair.resumeSeq()) {
            execution.replayNextBatch(NewViewPlan.NULL_DIGEST, Batch.NULL, out);
        } else if (seq == repair.resumeSeq()) {
            return execution.tryRecordRepair(file.approved(), out)
                    ? Optional.empty()
                    : Optional.of(RepairRules.NOT_APPROVED);
        } else if (announcements.awaitedMembers().isEmpty()) {
            execution.takeExtraSnapshot(out);
            end(file, "executed the repair, and waiting for a quorum with the same repair and approvals", out);
        }
        return Optional.empty();
    }

    private Optional<String> installKeptState(RepairFile file, Effects out) {
        KeptState kept = file.repair().kept().orElseThrow();
        if (!execution.ledger().tryAppendKept(kept, file.keptEntries(), out)) {
            return Optional.of("its ledger entries do not lead to its kept state");
        }
        state.startStateTransfer(new CheckpointCertificate(kept.seq(), kept.root(), List.of()));
        out.add(new Effect.InstallKeptState(kept));
        return Optional.empty();
    }

    private void end(RepairFile file, String report, Effects out) {
        phase = Phase.ENDED;
        state.reportEvent(out, CoreEvent.REPAIR, file.repair().resumeSeq(), report);
    }
}
