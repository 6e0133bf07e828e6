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

/**
 * Votes for the outcomes that this replica computes, and confirms them once a quorum has voted for the same ones. See
 * spec/outcomes.md. Not thread-safe.
 *
 * <p>A service with a bug may compute different results on different replicas, so a replica holds its replies until
 * their outcomes are confirmed. The digest of each outcome covers that of the previous one. The outcomes thus form a
 * <i>chain</i>, and a vote for the latest outcome, the <i>head</i>, also counts for all earlier ones. A quorum of
 * matching votes is a <i>certificate</i>.
 */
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

    /**
     * The sequence number of the last outcome that this replica computed before its restart, if the journal has no
     * certificate for it, and otherwise 0. It also becomes 0 once a quorum has agreed on a different outcome at or
     * after it. See {@link #awaitsRecoveredOutcomes}.
     */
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
        // A rejoining replica does not vote (rule: outcome before vote). It has lost its journal, so it may already
        // have voted for a different outcome of the same batch. With a second vote, two conflicting outcomes could both
        // reach a quorum.
        if (!head.equals(votedHead) && head.seq() > 0 && !state.isRejoining() && !state.isTransferringState()) {
            votedHead = head;
            out.add(new Effect.JournalAndSend(new Promise.SendOutcome(
                    new OutcomeVote(state.config.era().number(), head.seq(), head.digest(), state.self))));
        }
    }

    public void onVote(int from, Signed<OutcomeVote> vote, Effects out) {
        // Accept a vote only from its signer. The vote that arrives last replaces the stored one, and a correct replica
        // votes differently after it has fetched a state. A faulty replica could otherwise relay a peer's outdated vote
        // to displace the current one, and so keep a certificate from forming.
        if (from != vote.statement().replica()) {
            state.countIgnored(IgnoreReason.UNEXPECTED_TYPE, vote.type());
            return;
        }
        votes.add(vote);
        tryCertify(vote.statement().seq(), out);
    }

    /**
     * Writes a certificate to the journal if a quorum has voted for this replica's outcome at {@code seq}
     * (rule: confirm before revealing).
     *
     * <p>The outcome counts as confirmed, and its replies are sent, only once that certificate is durable. A replica
     * rejects a repair that drops an outcome for which its journal has a certificate. If it replied first and then
     * crashed, it could lose the certificate and accept a repair that drops an acknowledged result.
     */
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

    /**
     * Resends this replica's latest vote and its oldest ones since the last confirmation, in case they were lost. The
     * latest vote covers the whole chain, so it is enough for a peer with the same outcomes. A peer with different
     * outcomes needs the oldest votes to find the first batch at which the two replicas differ.
     */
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

    /**
     * Returns the votes for the first unconfirmed batch at which no outcome can reach a quorum any longer, or null.
     *
     * <p>If a quorum does agree on a batch that this replica could not certify, the replica has been outvoted and its
     * own state is wrong. The cluster can continue, so neither that batch nor an earlier one counts as a divergence.
     * The replica requests a checkpoint instead, so that it can fetch the quorum's state.
     */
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

    /**
     * Returns whether the outcomes that were unconfirmed before a restart are still unconfirmed (rule: pause survives a
     * restart).
     *
     * <p>The primary stops proposing when outcomes diverge, but a restart discards the votes that showed the
     * divergence. A restarted primary would propose new batches before it had received those votes again. Replicas
     * reject a repair that omits a batch for which they have voted, so the operators would have to prepare and approve
     * a new repair. While this method returns true, the primary therefore proposes only null requests.
     */
    public boolean awaitsRecoveredOutcomes() {
        return recoveredSeq > state.lowWaterMark()
                && (state.lastExecuted() < recoveredSeq || state.outcomes.firstUnconfirmedSeq() <= recoveredSeq);
    }

    /**
     * Returns whether a backup must defer the PRE-PREPARE of a new batch at {@code seq}, because outcomes have diverged
     * or may have (rule: backups pause too). A primary that has missed the diverged batch does not know that it should
     * pause. If its next batch prepared, a repair that was already approved would omit that batch, and replicas would
     * reject the repair.
     */
    public boolean isPausedAt(long seq) {
        return (divergence != null || awaitsRecoveredOutcomes()) && seq > Math.max(recoveredSeq, state.lastExecuted());
    }

    /** Returns the votes for the first batch without a quorum, as of the last status interval. */
    public Optional<CheckpointVotes.Divergence> divergence() {
        return Optional.ofNullable(divergence);
    }
}
