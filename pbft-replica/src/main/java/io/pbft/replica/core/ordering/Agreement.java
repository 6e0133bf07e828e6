package io.pbft.replica.core.ordering;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import io.pbft.replica.core.monitor.PrimaryPace;
import io.pbft.replica.core.state.Clocks;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.RequestQueue;
import io.pbft.replica.core.state.Slot;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Implements the normal case (TOCS'02, sections 2.3.1 and 2.3.2). Requests are queued, the primary proposes them in
 * batches, and the replicas vote with PREPARE and COMMIT. Several sequence numbers can be in flight at once. Not
 * thread-safe.
 */
public final class Agreement {
    private final ReplicaState state;
    private final Clocks clocks;
    private final PrimaryPace pace;
    private final IdleCheckpointTrigger idleCheckpoints;
    private final RequestForwarder forwarder;

    /** The next sequence number that this replica assigns while it is primary. */
    private long nextSeq = 1;

    private final Pipeline pipeline;

    /** The sizes of the batches that this primary has proposed but that are not in its log yet, by sequence number. */
    private final TreeMap<Long, Long> pendingProposals = new TreeMap<>();

    private long pendingProposalBytes;

    /** Deferred proposals of this view, by sequence number. See {@link #isEarly}. */
    private final TreeMap<Long, Proposal> early = new TreeMap<>();

    public Agreement(
            ReplicaState state,
            Clocks clocks,
            PrimaryPace pace,
            IdleCheckpointTrigger idleCheckpoints,
            RequestForwarder forwarder) {
        this.state = state;
        this.clocks = clocks;
        this.pace = pace;
        this.idleCheckpoints = idleCheckpoints;
        this.forwarder = forwarder;
        this.pipeline = new Pipeline(
                state.parameters.pipelineDepth(),
                state.parameters.batchOperationsMax(),
                state.parameters.batchBytesMax(),
                state.ticks(state.parameters.requestTimeoutMillis() / 8));
    }

    /**
     * Handles an unsettled request that came from its client or was forwarded by a peer.
     *
     * @return whether the request was added to the queue
     */
    public boolean onRequest(NodeId from, Signed<Request> request, Effects out) {
        Request statement = request.statement();
        int source = from.isReplica() ? from.index() : RequestQueue.CLIENT;
        RequestQueue.Offer offer = state.queue.offer(request, source, state.tick);
        switch (offer) {
            case KNOWN -> state.ignore("the request waits already");
            case CONTRADICTS -> state.contradicts(statement, out);
            case REFUSED -> refuse(from, statement, Refusal.Reason.OVERLOADED, out);
            case TAKEN -> {
                if (from.isClient()) {
                    forwarder.taken(request, out);
                }
            }
        }
        return offer == RequestQueue.Offer.TAKEN;
    }

    public void refuse(NodeId from, Request request, Refusal.Reason reason, Effects out) {
        state.ignore("request refused: " + reason);
        if (from.isClient()) {
            out.add(new Effect.Send(from, new Refusal(request.epoch(), request.first(), reason)));
        }
    }

    /**
     * Proposes batches while the pipeline has capacity and another batch is worth its cost, then any null requests that
     * are due.
     */
    public void propose(Effects out) {
        pipeline.executed(state.lastExecuted, state.tick);
        while (hasRoom() && !isFull() && state.queue.hasUnproposed() && isWorthABatch()) {
            List<Signed<Request>> requests = state.queue.take(
                    state.parameters.batchOperationsMax(), state.parameters.batchBytesMax(), state.clients);
            if (requests.isEmpty()) {
                break;
            }
            propose(state.registry.batch(nextSeq, clocks.proposalMillis(), requests), out);
        }
        while (hasRoom() && isFull() && !awaitsCheckpoint()) {
            propose(Batch.NULL, out);
        }
        while (isNextOnTheWayToTheBorder()) {
            propose(Batch.NULL, out);
        }
        while (hasRoom() && idleCheckpoints.isDue(nextSeq)) {
            state.note(out, CoreEvent.NULL_REQUEST_PROPOSED, nextSeq, "up to a checkpoint that a replica waits for");
            propose(Batch.NULL, out);
        }
        if (state.statesDiffer
                && mayPropose()
                && state.inWindow(nextSeq)
                && idleCheckpoints.isExtraCheckpoint(nextSeq)) {
            state.note(out, CoreEvent.NULL_REQUEST_PROPOSED, nextSeq, "to find out whether all have one state again");
            propose(Batch.NULL, out);
        }
    }

    private void propose(Batch batch, Effects out) {
        long seq = nextSeq++;
        PrePrepare prePrepare = new PrePrepare(state.view(), seq, Codec.digest(batch), state.self);
        Slot slot = state.slot(seq);
        InvariantViolation.check(slot.agreedView < state.view(), "one PRE-PREPARE for each view and number");
        slot.agreedView = state.view();
        pipeline.proposed(seq, batch, state.tick);
        pendingProposals.put(seq, LogSize.bytes(batch));
        pendingProposalBytes += LogSize.bytes(batch);
        out.add(new Effect.Bind(new Promise.Propose(prePrepare, batch, state.holders.of(batch))));
    }

    private boolean isWorthABatch() {
        RequestQueue.Ready ready = state.queue.ready();
        return pipeline.isWorthABatch(ready.operations(), ready.bytes(), state.tick);
    }

    private boolean isFull() {
        return state.logSize.isFull(pendingProposalBytes);
    }

    /**
     * Returns whether all sequence numbers up to the next checkpoint are proposed. That checkpoint frees the log, and
     * further null requests would not speed it up.
     */
    private boolean awaitsCheckpoint() {
        long next = state.config.checkpointFrom(nextSeq);
        return next - state.parameters.checkpointInterval() > state.stable.seq();
    }

    /** Stops counting one of this primary's proposals as pending once the driver has delivered it back. */
    private void onOwnProposalDelivered(PrePrepare prePrepare) {
        if (prePrepare.replica() == state.self && prePrepare.view() == state.view()) {
            Long bytes = pendingProposals.remove(prePrepare.seq());
            pendingProposalBytes -= bytes == null ? 0 : bytes;
        }
    }

    /** Returns whether a null request is needed to reach the era boundary or the activation of the registry. */
    private boolean isNextOnTheWayToTheBorder() {
        if (DivergenceRecovery.leadsToBorder(state, state.stable.seq())) {
            // Propose the whole last interval at once. No client is served until it is executed, and there is nothing
            // to batch in the meantime.
            return isAbleToPropose() && nextSeq <= state.border();
        }
        return state.awaitsNumber() && hasRoom() && !state.queue.hasUnproposed();
    }

    private boolean hasRoom() {
        // Leave the last checkpoint interval of the window free, so that a backup whose window advances slightly later
        // than the primary's can still accept every proposal.
        return mayPropose() && nextSeq <= DivergenceRecovery.usualEnd(state);
    }

    private boolean mayPropose() {
        return isAbleToPropose() && nextSeq - 1 - state.lastExecuted < state.parameters.pipelineDepth();
    }

    private boolean isAbleToPropose() {
        return state.isPrimary() && state.installing == null && state.wallMillis > 0;
    }

    /** Marks all sequence numbers up to {@code seq} as used. */
    public void numbersTaken(long seq) {
        nextSeq = Math.max(nextSeq, seq + 1);
    }

    public long lastTaken() {
        return nextSeq - 1;
    }

    /** Resets the proposer for a new view, whose last re-proposed sequence number is {@code seq}. */
    public void viewBegins(long seq) {
        nextSeq = seq + 1;
        pipeline.clear();
        pendingProposals.clear();
        pendingProposalBytes = 0;
        early.clear();
    }

    public void onProposal(Proposal proposal, Effects out) {
        PrePrepare prePrepare = proposal.prePrepare().statement();
        onOwnProposalDelivered(prePrepare);
        if (!state.normal() || prePrepare.view() != state.view()) {
            state.ignore("PRE-PREPARE of another view");
        } else if (!state.inWindow(prePrepare.seq())) {
            state.ignore("PRE-PREPARE outside of the window");
        } else {
            Slot slot = state.slot(prePrepare.seq());
            Signed<PrePrepare> accepted = slot.acceptedIn(state.view());
            Signed<PrePrepare> carriedOver = state.carriedOver(prePrepare.seq());
            Signed<PrePrepare> earlier = accepted == null ? carriedOver : accepted;
            if (earlier != null && !earlier.statement().digest().equals(prePrepare.digest())) {
                state.accuse(earlier, proposal.prePrepare(), out);
            } else if (accepted != null) {
                state.ignore("PRE-PREPARE is known");
            } else if (carriedOver == null && !state.logSize.hasRoom(proposal.batch())) {
                state.ignore("PRE-PREPARE beyond what the log may hold");
            } else if (carriedOver == null && isEarly(proposal)) {
                slot.keepSpare(prePrepare.digest(), proposal.batch());
                early.put(prePrepare.seq(), proposal);
                state.ignore("PRE-PREPARE in the last interval of its primary's window");
            } else if (carriedOver != null || timely(proposal)) {
                // The timestamp of a re-proposed batch was checked when the batch was first prepared.
                accept(slot, proposal, out);
            } else {
                slot.keepSpare(prePrepare.digest(), proposal.batch());
                state.ignore("PRE-PREPARE with a time too far from this clock");
            }
        }
    }

    /**
     * Returns whether, judging by the checkpoints known locally, a correct primary cannot have made this proposal yet.
     * The last interval of the window is reserved for {@link DivergenceRecovery}, and a Byzantine primary must not
     * consume it before a divergence is detected. Such a proposal is deferred rather than dropped, because the
     * primary's window may have advanced slightly earlier.
     */
    private boolean isEarly(Proposal proposal) {
        PrePrepare prePrepare = proposal.prePrepare().statement();
        if (prePrepare.replica() == state.self
                || prePrepare.seq() <= DivergenceRecovery.usualEnd(state, state.provenSeq)) {
            return false;
        }
        boolean granted =
                DivergenceRecovery.leadsToBorder(state, state.provenSeq) || idleCheckpoints.isGranted(prePrepare.seq());
        return !(proposal.batch().requests().isEmpty() && granted);
    }

    /** Processes the deferred proposals that are no longer early. */
    public void agreeToEarly(Effects out) {
        for (Proposal proposal : List.copyOf(early.values())) {
            if (!isEarly(proposal)) {
                early.remove(proposal.prePrepare().statement().seq());
                onProposal(proposal, out);
            }
        }
    }

    /** Returns whether the proposed timestamp is acceptable. A primary always accepts its own. */
    private boolean timely(Proposal proposal) {
        long time = proposal.batch().timeMillis();
        return time == 0 || proposal.prePrepare().statement().replica() == state.self || clocks.vouchFor(time);
    }

    /** Accepts a PRE-PREPARE of the current view. A backup also votes for it with a PREPARE. */
    public void accept(Slot slot, Proposal proposal, Effects out) {
        slot.accept(proposal);
        state.held.proposed(proposal.batch());
        if (slot.seq > state.lastExecuted) {
            // A re-proposed batch that is already executed locally is not in flight. One of its requests may have been
            // queued again since, and then needs a new batch.
            pace.proposed(slot.seq, proposal.batch());
        }
        PrePrepare prePrepare = proposal.prePrepare().statement();
        slot.acceptedOnly = prePrepare.replica() != state.self && slot.agreedView >= state.view();
        if (prePrepare.replica() != state.self && slot.agreedView < state.view()) {
            slot.agreedView = state.view();
            Prepare prepare = new Prepare(state.view(), slot.seq, prePrepare.digest(), state.self);
            out.add(new Effect.Bind(new Promise.AgreeTo(prepare, proposal)));
        }
        for (Vote vote : slot.votesIn(prePrepare.view())) {
            showPrePrepare(slot, vote, out);
        }
        checkPrepared(slot, out);
    }

    /**
     * Sends the accepted PRE-PREPARE, without its batch, to a replica that voted for a different digest. Either that
     * replica is Byzantine or the primary equivocated, in which case the replica now has both PRE-PREPAREs as evidence.
     * The message is no larger than the vote and is sent once per replica, view and sequence number, so it cannot be
     * used for amplification.
     */
    private void showPrePrepare(Slot slot, Vote vote, Effects out) {
        Signed<PrePrepare> accepted = slot.acceptedIn(vote.view());
        if (accepted == null) {
            return;
        }
        PrePrepare prePrepare = accepted.statement();
        boolean concerned = vote.replica() != prePrepare.replica()
                && vote.replica() != state.self
                && prePrepare.replica() != state.self;
        if (concerned && !vote.digest().equals(prePrepare.digest()) && slot.showsFirst(vote.replica(), vote.view())) {
            out.add(new Effect.Send(ReplicaState.to(vote.replica()), accepted));
        }
    }

    /**
     * Checks a PRE-PREPARE that arrived without its batch for evidence of equivocation. It is not a proposal, so it
     * never creates or changes a slot.
     */
    public void onShownPrePrepare(Signed<PrePrepare> shown, Effects out) {
        PrePrepare prePrepare = shown.statement();
        Slot slot = state.slots.get(prePrepare.seq());
        Signed<PrePrepare> held = slot == null ? null : slot.prePrepareIn(prePrepare.view());
        if (held != null && !held.statement().digest().equals(prePrepare.digest())) {
            state.accuse(held, shown, out);
        } else {
            state.ignore("PRE-PREPARE without its batch");
        }
    }

    public void onPrepare(Signed<Prepare> vote, Effects out) {
        Prepare prepare = vote.statement();
        if (!state.inWindow(prepare.seq())) {
            state.ignore("PREPARE outside of the window");
        } else if (prepare.view() < state.view()) {
            state.ignore("PREPARE of an earlier view");
        } else {
            Slot slot = state.slot(prepare.seq());
            Signed<Prepare> earlier = slot.prepares.add(vote);
            if (earlier != null) {
                state.accuse(earlier, vote, out);
            } else {
                showPrePrepare(slot, prepare, out);
                checkPrepared(slot, out);
            }
        }
    }

    /**
     * Sends a COMMIT once prepared(m, v, n, i) is true, which requires the PRE-PREPARE and matching PREPAREs from
     * enough backups (TOCS'02, section 2.3.2).
     */
    void checkPrepared(Slot slot, Effects out) {
        Signed<PrePrepare> accepted = slot.acceptedIn(state.view());
        if (!state.normal() || accepted == null || slot.commitView >= state.view()) {
            return;
        }
        Digest digest = accepted.statement().digest();
        List<Signed<Prepare>> prepares = slot.prepares.matching(state.view(), digest, state.quorum.prepares());
        if (prepares.size() < state.quorum.prepares()) {
            return;
        }
        PreparedCertificate certificate = new PreparedCertificate(accepted, prepares);
        slot.prepared(certificate);
        slot.commitView = state.view();
        state.commitPromised = Math.max(state.commitPromised, slot.seq);
        Commit commit = new Commit(state.view(), slot.seq, digest, state.self);
        Optional<Proposal> notKept = slot.acceptedOnly ? Optional.of(slot.proposal(accepted)) : Optional.empty();
        out.add(new Effect.Bind(new Promise.CommitTo(commit, certificate, notKept)));
    }

    /** Handles a COMMIT from any view, because a quorum of matching COMMITs is final regardless of the current view. */
    public void onCommit(Signed<Commit> vote, Effects out) {
        Commit commit = vote.statement();
        if (!state.inWindow(commit.seq())) {
            state.ignore("COMMIT outside of the window");
            return;
        }
        Slot slot = state.slot(commit.seq());
        Signed<Commit> earlier = slot.commits.add(vote);
        if (earlier != null) {
            state.accuse(earlier, vote, out);
            return;
        }
        showPrePrepare(slot, commit, out);
        if (slot.committed() == null && slot.commits.count(commit.view(), commit.digest()) >= state.quorum.quorum()) {
            slot.committed(new CommitCertificate(
                    commit.view(),
                    commit.seq(),
                    commit.digest(),
                    slot.commits.matching(commit.view(), commit.digest(), state.quorum.quorum())));
        }
    }

    /** Resends this replica's votes for the first {@code max} unexecuted slots. Called when execution has stalled. */
    public void repeatOpen(int max, Effects out) {
        int repeated = 0;
        for (Slot slot : state.slots.tailMap(state.lastExecuted, false).values()) {
            if (repeated++ == max) {
                return;
            }
            Signed<PrePrepare> accepted = slot.acceptedIn(state.view());
            if (accepted != null && accepted.statement().replica() == state.self) {
                broadcast(retransmission(slot.proposal(accepted)), out);
            }
            broadcast(slot.prepares.of(state.self, state.view()), out);
            if (slot.commitView != Slot.NEVER) {
                broadcast(slot.commits.of(state.self, slot.commitView), out);
            }
        }
    }

    /**
     * Returns the message with which to resend a proposal. A large proposal may still be in transit, and a second copy
     * would delay everything behind it. Its outline is sent instead, and a backup that still lacks the batch fetches it
     * (rule: slow links).
     */
    private Message retransmission(Proposal proposal) {
        if (!state.isLarge(LogSize.bytes(proposal.batch())) || !state.isPastVersion1()) {
            return proposal;
        }
        Set<Digest> all = new TreeSet<>();
        proposal.batch()
                .requests()
                .forEach(request -> all.add(request.statement().digest()));
        return Outline.of(proposal, all);
    }

    private static void broadcast(@Nullable Message message, Effects out) {
        if (message != null) {
            out.add(new Effect.Broadcast(message));
        }
    }
}
