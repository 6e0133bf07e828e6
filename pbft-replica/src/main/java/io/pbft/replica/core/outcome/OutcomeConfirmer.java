package io.pbft.replica.core.outcome;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.state.CheckpointVotes;
import io.pbft.replica.core.state.OutcomeLog;
import io.pbft.replica.core.state.ReplicaState;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Votes for this replica's chain of outcomes, and confirms it once a quorum shares it. See spec/outcomes.md. Not thread-safe. */
public final class OutcomeConfirmer {
    private static final int RESENT_VOTES_MAX = 16;

    /** The status intervals without a confirmation after which the replica stops expecting the missing votes. */
    private static final int TIMEOUT_INTERVALS = 5;

    private final ReplicaState state;
    private final Checkpoints checkpoints;
    private final OutcomeVotes votes;
    private final DecisionForwarder forwarder;
    private OutcomeLog.Head seenHead = OutcomeLog.Head.NONE;
    private OutcomeLog.Head votedHead = OutcomeLog.Head.NONE;

    /** The last outcome of the current chain whose certificate was passed to the journal. */
    private long certifiedSeq;

    /** The last outcome that an earlier process left without a certificate, or 0 if a quorum has outvoted it. */
    private long recoveredSeq;

    private long confirmedSeqAtLastInterval;
    private int stalledIntervals;
    private CheckpointVotes.@Nullable Divergence divergence;

    public OutcomeConfirmer(ReplicaState state, Checkpoints checkpoints, Recovered recovered) {
        this.state = state;
        this.checkpoints = checkpoints;
        this.votes = new OutcomeVotes(2 * state.parameters.window());
        this.forwarder = new DecisionForwarder(state, votes);
        long computedSeq = recovered.outcomes().lastComputedSeq();
        this.recoveredSeq = computedSeq > recovered.outcomes().lastCertifiedSeq() ? computedSeq : 0;
        recovered
                .outcomes()
                .certificates()
                .forEach(certificate -> certificate.votes().forEach(votes::add));
    }

    /** Runs after each input, and votes if the chain has changed. */
    public void voteIfDue(Effects out) {
        OutcomeLog.Head head = state.outcomes.head();
        if (!head.equals(seenHead)) {
            seenHead = head;
            certifiedSeq = Math.min(certifiedSeq, head.seq() - 1);
            tryCertify(head.seq(), out);
        }
        // A replica without its journal may have computed a different outcome before (rule: outcome before vote).
        if (!head.equals(votedHead) && head.seq() > 0 && !state.isRejoining() && !state.isTransferringState()) {
            votedHead = head;
            out.add(new Effect.JournalAndSend(new Promise.SendOutcome(
                    new OutcomeVote(state.config.era().number(), head.seq(), head.digest(), state.self))));
        }
    }

    public void onVote(int from, Signed<OutcomeVote> vote, Effects out) {
        // Otherwise a faulty replica could replace a peer's vote with an older one.
        if (from != vote.statement().replica()) {
            state.countIgnored(IgnoreReason.UNEXPECTED_TYPE, vote.type());
            return;
        }
        votes.add(vote);
        tryCertify(vote.statement().seq(), out);
    }

    /** A repair must find the certificate of every revealed outcome, even after a crash (rule: confirm before revealing). */
    private void tryCertify(long seq, Effects out) {
        Digest own = state.outcomes.unconfirmed().get(seq);
        if (own != null && seq > certifiedSeq && !state.isRepairing()) {
            votes.certificate(seq, own, state.quorum.quorum()).ifPresent(certificate -> {
                certifiedSeq = seq;
                out.add(new Effect.JournalConfirmation(certificate));
            });
        }
    }

    public void onConfirmationDurable(OutcomeCertificate certificate, Effects out) {
        if (Objects.equals(certificate.digest(), state.outcomes.unconfirmed().get(certificate.seq()))) {
            checkpoints.signer.onOutcomesConfirmed(certificate.seq(), out);
        }
    }

    public void tick(Effects out) {
        if (!state.isRepairing()) {
            forwarder.tick(Math.max(certifiedSeq, state.outcomes.confirmedSeq()), out);
        }
    }

    public void onStatusInterval(Effects out) {
        boolean isUnchanged = confirmedSeqAtLastInterval == state.outcomes.confirmedSeq();
        stalledIntervals = isStalled() ? stalledIntervals + 1 : 0;
        confirmedSeqAtLastInterval = state.outcomes.confirmedSeq();
        if (state.isRepairing()) {
            return;
        }
        if (isUnchanged) {
            resendVotes(out);
        }
        CheckpointVotes.Divergence found = compareVotes();
        if (found != null && (divergence == null || divergence.seq() != found.seq())) {
            state.reportEvent(out, CoreEvent.STATES_DIFFER, found.seq(), found.describe("outcome"));
        }
        divergence = found;
    }

    /** Returns whether nothing was confirmed in this interval, although a batch is unconfirmed or was rolled back. */
    private boolean isStalled() {
        return confirmedSeqAtLastInterval == state.outcomes.confirmedSeq()
                && (!state.outcomes.unconfirmed().isEmpty() || state.lastExecuted() < state.highestExecuted());
    }

    public boolean isOverdue() {
        return stalledIntervals >= TIMEOUT_INTERVALS && isStalled();
    }

    /** The last vote lets peers confirm the whole chain, and the first ones show them the batch at which it diverges. */
    private void resendVotes(Effects out) {
        NavigableMap<Long, Signed<OutcomeVote>> own = votes.of(state.self);
        Stream.concat(
                        own
                                .subMap(
                                        state.outcomes.confirmedSeq(),
                                        state.outcomes.head().seq())
                                .values()
                                .stream()
                                .limit(RESENT_VOTES_MAX),
                        Stream.ofNullable(own.get(state.outcomes.head().seq())))
                .forEach(vote -> out.add(new Effect.Broadcast(vote)));
    }

    /** Returns the first batch for which no outcome has a quorum. An outvoted replica requests a checkpoint to fetch. */
    private CheckpointVotes.@Nullable Divergence compareVotes() {
        CheckpointVotes.Divergence first = null;
        for (long seq :
                state.outcomes.unconfirmed().tailMap(certifiedSeq, false).keySet()) {
            CheckpointVotes.Divergence signers = votes.signersAt(seq);
            if (signers.largestGroupSize() >= state.quorum.quorum()) {
                checkpoints.awaited.setAwaitedCheckpoint(seq);
                recoveredSeq = seq >= recoveredSeq ? 0 : recoveredSeq;
                first = null;
            } else if (first == null && signers.preventsQuorum(state.quorum, stalledIntervals < TIMEOUT_INTERVALS)) {
                first = signers;
            }
        }
        return first;
    }

    /** Returns whether the replica may have restarted during a divergence (rule: pause survives a restart). */
    public boolean awaitsRecoveredOutcomes() {
        return recoveredSeq > state.lowWaterMark()
                && (state.lastExecuted() < recoveredSeq || state.outcomes.firstUnconfirmedSeq() <= recoveredSeq);
    }

    /** Returns whether a new batch at {@code seq} could make a repair outdated (rule: backups pause too). */
    public boolean isPausedAt(long seq) {
        return (divergence != null || awaitsRecoveredOutcomes()) && seq > Math.max(recoveredSeq, state.lastExecuted());
    }

    /** Returns the votes for the first batch without a quorum, as of the last status interval. */
    public Optional<CheckpointVotes.Divergence> divergence() {
        return Optional.ofNullable(divergence);
    }
}
