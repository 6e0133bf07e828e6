package io.pbft.replica.core.ordering;

import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;

/**
 * Collects evidence against a primary that sends different PRE-PREPAREs to different backups (rule: equivocation is
 * shown). Agreement is safe without it. Not thread-safe.
 */
public final class EquivocationDetector {
    private final ReplicaState state;

    public EquivocationDetector(ReplicaState state) {
        this.state = state;
    }

    /**
     * Sends the accepted PRE-PREPARE, without its batch, to a replica that voted for a different digest. Either that
     * replica is Byzantine or the primary equivocated, in which case the replica now has both PRE-PREPAREs as evidence.
     * The message is no larger than the vote and is sent once per replica, view and sequence number, so it cannot be
     * used for amplification.
     */
    void sendEvidenceIfVoteDiffers(Slot slot, Vote vote, Effects out) {
        Signed<PrePrepare> accepted = slot.prePrepareAcceptedIn(vote.view());
        if (accepted == null) {
            return;
        }
        PrePrepare prePrepare = accepted.statement();
        boolean betweenBackups = vote.replica() != prePrepare.replica()
                && vote.replica() != state.self
                && prePrepare.replica() != state.self;
        if (betweenBackups
                && !vote.digest().equals(prePrepare.digest())
                && slot.markPrePrepareForwarded(vote.replica(), vote.view())) {
            out.add(new Effect.Send(ReplicaState.replicaNode(vote.replica()), accepted));
        }
    }

    /**
     * Checks a PRE-PREPARE that arrived without its batch for evidence of equivocation. It cannot be accepted, so it
     * never creates or changes a slot.
     */
    public void onPrePrepareWithoutBatch(Signed<PrePrepare> received, Effects out) {
        PrePrepare prePrepare = received.statement();
        Slot slot = state.log.find(prePrepare.seq());
        Signed<PrePrepare> logged = slot == null ? null : slot.prePrepareIn(prePrepare.view());
        if (logged != null && !logged.statement().digest().equals(prePrepare.digest())) {
            state.reportEquivocation(logged, received, out);
        } else {
            state.countIgnored(IgnoreReason.PRE_PREPARE_WITHOUT_BATCH);
        }
    }
}
