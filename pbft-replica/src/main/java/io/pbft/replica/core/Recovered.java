package io.pbft.replica.core;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.RepairFile;
import java.util.List;
import java.util.Optional;

/**
 * The data that a replica recovers from its disk at startup: its promises with their evidence, and its last durable
 * checkpoint.
 *
 * @param stable the last stable checkpoint for which the replica has a proof
 * @param newView the NEW-VIEW of the last view that it entered; empty in view 0
 * @param viewChange its last VIEW-CHANGE; if that is for a higher view than {@code newView}, the replica had left its
 *     view
 * @param prePrepares the PRE-PREPAREs of any primary above the stable checkpoint, with their batches
 * @param prepared the prepared certificates above the stable checkpoint
 * @param prepares its own PREPAREs
 * @param commits its own COMMITs
 * @param checkpoints its own CHECKPOINTs
 * @param reserved the range in which it may have sent votes that are not in the journal
 * @param stateSeq the sequence number of the durable checkpoint that the state was restored from
 * @param stateRoot the root of that checkpoint
 * @param system the system entries of that checkpoint
 * @param rejoining whether the disk was lost, in which case the replica votes only above every sequence number that it
 *     could have voted on before
 * @param holdsStable whether the state at {@link #lastStable} is also available for a rollback
 * @param repair the repair that the replica has accepted, until a checkpoint at or after its end is stable
 * @param outcomes the outcomes that it computed above the stable checkpoint, and the certificates that confirmed them
 */
public record Recovered(
        CheckpointCertificate stable,
        Optional<Signed<NewView>> newView,
        Optional<Signed<ViewChange>> viewChange,
        List<ProposedBatch> prePrepares,
        List<PreparedCertificate> prepared,
        List<Signed<Prepare>> prepares,
        List<Signed<Commit>> commits,
        List<Signed<Checkpoint>> checkpoints,
        Reservation reserved,
        long stateSeq,
        Digest stateRoot,
        List<StateView.Entry> system,
        boolean rejoining,
        boolean holdsStable,
        Optional<RepairFile> repair,
        OutcomeHistory outcomes) {
    public Recovered {
        prePrepares = List.copyOf(prePrepares);
        prepared = List.copyOf(prepared);
        prepares = List.copyOf(prepares);
        commits = List.copyOf(commits);
        checkpoints = List.copyOf(checkpoints);
        system = List.copyOf(system);
    }

    /**
     * Returns the last checkpoint known to be stable. After a crash, the NEW-VIEW may prove a later one than {@code
     * stable}.
     */
    public static CheckpointCertificate lastStable(CheckpointCertificate stable, Optional<Signed<NewView>> newView) {
        CheckpointCertificate newViewStable = newView.map(
                        view -> NewViewPlan.of(view.statement().viewChanges(), NewViewPlan.NULL_DIGEST)
                                .stableCheckpoint())
                .orElse(stable);
        return newViewStable.seq() > stable.seq() ? newViewStable : stable;
    }

    /**
     * Returns a copy with the repair that this replica accepted before it restarted, unless the repair belongs to a
     * different era or a stable checkpoint has reached its end. A rejoining replica ignores the repair too. An accepted
     * repair forbids votes until its end, but a rejoin already forbids them up to a later sequence number.
     */
    public Recovered withRepair(RepairFile file, Era era) {
        boolean pending = !rejoining
                && file.repair().era() == era.number()
                && lastStable(stable, newView).seq() < file.repair().resumeSeq();
        return new Recovered(
                stable,
                newView,
                viewChange,
                prePrepares,
                prepared,
                prepares,
                commits,
                checkpoints,
                reserved,
                stateSeq,
                stateRoot,
                system,
                rejoining,
                holdsStable,
                pending ? Optional.of(file) : Optional.empty(),
                outcomes);
    }

    /** Returns the contents of an empty disk in a new cluster. */
    public static Recovered nothing() {
        return new Recovered(
                CheckpointCertificate.GENESIS,
                Optional.empty(),
                Optional.empty(),
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                Reservation.NONE,
                0,
                Digest.ZERO,
                List.of(),
                false,
                true,
                Optional.empty(),
                OutcomeHistory.EMPTY);
    }
}
