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
 * The normal case (TOCS'02, sections 2.3.1 and 2.3.2): requests are queued, the primary proposes batches, replicas PREPARE and
 * COMMIT, several sequence numbers at a time. NOT thread-safe.
 */
public final class Agreement {
    private final ReplicaState state;
    private final Clocks clocks;
    private final PrimaryPace pace;
    private final IdleCheckpointTrigger padding;
    private final RequestForwarder passingOn;

    /** The next sequence number that this replica assigns while it is primary. */
    private long nextSeq = 1;

    private final Pipeline pipeline;

    /** Bytes of operations that this primary has proposed and that are not durable here yet, by sequence number. */
    private final TreeMap<Long, Long> onTheWay = new TreeMap<>();

    private long bytesOnTheWay;

    /** Proposals of this view that a correct primary cannot have made yet, by sequence number: see {@link #isEarly}. */
    private final TreeMap<Long, Proposal> early = new TreeMap<>();

    public Agreement(
            ReplicaState state,
            Clocks clocks,
            PrimaryPace pace,
            IdleCheckpointTrigger padding,
            RequestForwarder passingOn) {
        this.state = state;
        this.clocks = clocks;
        this.pace = pace;
        this.padding = padding;
        this.passingOn = passingOn;
        this.pipeline = new Pipeline(
                state.parameters.pipelineDepth(),
                state.parameters.batchOperationsMax(),
                state.parameters.batchBytesMax(),
                state.ticks(state.parameters.requestTimeoutMillis() / 8));
    }

    /**
     * Handles a request that is not settled, from its client or passed on by another replica.
     *
     * @return whether it waits from now on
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
                    passingOn.taken(request, out);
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

    /** Proposes while the pipeline has room and another batch is worth its cost. */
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
        while (hasRoom() && padding.isDue(nextSeq)) {
            state.note(out, CoreEvent.NULL_REQUEST_PROPOSED, nextSeq, "up to a checkpoint that a replica waits for");
            propose(Batch.NULL, out);
        }
        if (state.statesDiffer && mayPropose() && state.inWindow(nextSeq) && padding.isTry(nextSeq)) {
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
        onTheWay.put(seq, LogSize.bytes(batch));
        bytesOnTheWay += LogSize.bytes(batch);
        out.add(new Effect.Bind(new Promise.Propose(prePrepare, batch, state.holders.of(batch))));
    }

    private boolean isWorthABatch() {
        RequestQueue.Ready ready = state.queue.ready();
        return pipeline.isWorthABatch(ready.operations(), ready.bytes(), state.tick);
    }

    private boolean isFull() {
        return state.logSize.isFull(bytesOnTheWay);
    }

    /**
     * Whether everything up to a checkpoint is proposed. The checkpoint makes room; null requests beyond it would not
     * speed it up.
     */
    private boolean awaitsCheckpoint() {
        long next = state.config.checkpointFrom(nextSeq);
        return next - state.parameters.checkpointInterval() > state.stable.seq();
    }

    /** Removes what this primary proposed once it is in the log, or behind it. */
    private void cameBack(PrePrepare prePrepare) {
        if (prePrepare.replica() == state.self && prePrepare.view() == state.view()) {
            Long bytes = onTheWay.remove(prePrepare.seq());
            bytesOnTheWay -= bytes == null ? 0 : bytes;
        }
    }

    /**
     * Whether a null request is to be ordered since all wait for the border, or for administrators to begin, and nothing
     * else leads there.
     */
    private boolean isNextOnTheWayToTheBorder() {
        if (DivergenceRecovery.leadsToBorder(state, state.stable.seq())) {
            // All of them at once: nobody is served before they have passed, and nothing else is to be gathered
            // meanwhile.
            return isAbleToPropose() && nextSeq <= state.border();
        }
        return state.awaitsNumber() && hasRoom() && !state.queue.hasUnproposed();
    }

    private boolean hasRoom() {
        // The last checkpoint interval of the window is left free, so that a backup whose window moves a little later
        // than the primary's still has room for everything that is proposed.
        return mayPropose() && nextSeq <= DivergenceRecovery.usualEnd(state);
    }

    private boolean mayPropose() {
        return isAbleToPropose() && nextSeq - 1 - state.lastExecuted < state.parameters.pipelineDepth();
    }

    private boolean isAbleToPropose() {
        return state.isPrimary() && state.installing == null && state.wallMillis > 0;
    }

    /** The numbers up to {@code seq} are used. */
    public void numbersTaken(long seq) {
        nextSeq = Math.max(nextSeq, seq + 1);
    }

    public long lastTaken() {
        return nextSeq - 1;
    }

    /** A view begins, and {@code seq} is the last number that it proposes again. */
    public void viewBegins(long seq) {
        nextSeq = seq + 1;
        pipeline.clear();
        onTheWay.clear();
        bytesOnTheWay = 0;
        early.clear();
    }

    public void onProposal(Proposal proposal, Effects out) {
        PrePrepare prePrepare = proposal.prePrepare().statement();
        cameBack(prePrepare);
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
                // The time of carried-over batches was checked when they prepared.
                accept(slot, proposal, out);
            } else {
                slot.keepSpare(prePrepare.digest(), proposal.batch());
                state.ignore("PRE-PREPARE with a time too far from this clock");
            }
        }
    }

    /**
     * Whether a correct primary cannot have proposed this yet, as far as is known here: the last interval of its window is kept
     * to find out whether all have one state, where states differ ({@link DivergenceRecovery}). A faulty one must not use it up before
     * anybody knows that they do. The primary's window may have moved a moment earlier than this one's.
     */
    private boolean isEarly(Proposal proposal) {
        PrePrepare prePrepare = proposal.prePrepare().statement();
        if (prePrepare.replica() == state.self
                || prePrepare.seq() <= DivergenceRecovery.usualEnd(state, state.provenSeq)) {
            return false;
        }
        boolean granted =
                DivergenceRecovery.leadsToBorder(state, state.provenSeq) || padding.isGranted(prePrepare.seq());
        return !(proposal.batch().requests().isEmpty() && granted);
    }

    /** Agrees to what came early, once its time has come. */
    public void agreeToEarly(Effects out) {
        for (Proposal proposal : List.copyOf(early.values())) {
            if (!isEarly(proposal)) {
                early.remove(proposal.prePrepare().statement().seq());
                onProposal(proposal, out);
            }
        }
    }

    /** Whether this replica may agree to the proposed time; it always may to its own. */
    private boolean timely(Proposal proposal) {
        long time = proposal.batch().timeMillis();
        return time == 0 || proposal.prePrepare().statement().replica() == state.self || clocks.vouchFor(time);
    }

    /** Accepts a PRE-PREPARE of this view, and agrees to it where this replica is a backup. */
    public void accept(Slot slot, Proposal proposal, Effects out) {
        slot.accept(proposal);
        state.held.proposed(proposal.batch());
        if (slot.seq > state.lastExecuted) {
            // What a new view carries over and was executed here is not on its way: a request in it may have come again
            // since, and wait for a batch of its own.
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
     * A replica that votes for another digest than that of the PRE-PREPARE accepted here lies, or the primary told it
     * of another batch. So it is shown the PRE-PREPARE, without the batch: if the primary lied, it then has both. Once
     * for each view and number, and no longer than the vote: a liar gets no more out than it puts in.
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
     * A PRE-PREPARE without its batch is no proposal. It may be evidence against the primary of its view; it opens no
     * slot and changes none.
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

    /** prepared(m, v, n, i): the PRE-PREPARE and matching PREPAREs of enough backups (TOCS'02, section 2.3.2). */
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

    /** A COMMIT counts whatever its view: a quorum of equal ones is final. */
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

    /** Resends own votes for the first open numbers, when nothing has moved for a while. */
    public void repeatOpen(int max, Effects out) {
        int repeated = 0;
        for (Slot slot : state.slots.tailMap(state.lastExecuted, false).values()) {
            if (repeated++ == max) {
                return;
            }
            Signed<PrePrepare> accepted = slot.acceptedIn(state.view());
            if (accepted != null && accepted.statement().replica() == state.self) {
                broadcast(again(slot.proposal(accepted)), out);
            }
            broadcast(slot.prepares.of(state.self, state.view()), out);
            if (slot.commitView != Slot.NEVER) {
                broadcast(slot.commits.of(state.self, slot.commitView), out);
            }
        }
    }

    /**
     * A large proposal may still be on its way, and a copy would delay all that follows it. Its outline comes behind it, and who
     * lacks the batch then asks for it (rule: slow links).
     */
    private Message again(Proposal proposal) {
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
