package io.pbft.replica.core.viewchange;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.monitor.LoneVotes;
import io.pbft.replica.core.monitor.PrimaryWatch;
import io.pbft.replica.core.ordering.Agreement;
import io.pbft.replica.core.ordering.RequestForwarder;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Changing views (OSDI'99, section 4.4; TOCS'02, section 2.3.5): leaving one, collecting what others show, computing what the
 * next begins with, and entering it. NOT thread-safe.
 *
 * <p>{@link PrimaryWatch} decides when a view is left, {@link NewViewTimer} when the one that is to follow is given up.
 * During a view change no request timer runs. {@link NewViewBatches} fetches what the next view lacks.
 */
public final class ViewChanger {
    private record Waiting(Signed<NewView> newView, NewViewPlan plan) {}

    private final ReplicaState state;
    private final Agreement agreement;
    private final Checkpoints checkpoints;

    /** The VIEW-CHANGE for the highest view of each sender, oneself included. */
    private final TreeMap<Integer, Signed<ViewChange>> latest = new TreeMap<>();

    /** A NEW-VIEW that waits for batches, or null. */
    private @Nullable Waiting waiting;

    private final NewViewBatches newViewBatches;
    private final NewViewTimer newViewTimer;
    private final PrimaryWatch watch;
    private final LoneVotes loneVotes;
    private final RequestForwarder passingOn;
    private boolean leading;

    public ViewChanger(
            ReplicaState state,
            Agreement agreement,
            Checkpoints checkpoints,
            PrimaryWatch watch,
            LoneVotes loneVotes,
            RequestForwarder passingOn) {
        this.state = state;
        this.agreement = agreement;
        this.checkpoints = checkpoints;
        this.watch = watch;
        this.loneVotes = loneVotes;
        this.passingOn = passingOn;
        this.newViewBatches = new NewViewBatches(state);
        this.newViewTimer = new NewViewTimer(state);
    }

    public void onViewChange(Signed<ViewChange> vote, Effects out) {
        ViewChange viewChange = vote.statement();
        int sender = viewChange.replica();
        boolean current = viewChange.view() == state.view() && !state.normal();
        if (viewChange.view() <= state.view() && !current) {
            state.ignore("VIEW-CHANGE for a view that is past");
            return;
        }
        Signed<ViewChange> earlier = latest.get(sender);
        if (earlier != null && earlier.statement().view() >= viewChange.view()) {
            if (earlier.statement().view() == viewChange.view()
                    && !earlier.statement().equals(viewChange)) {
                state.accuse(earlier, vote, out);
            } else {
                state.ignore("VIEW-CHANGE is known");
            }
            return;
        }
        latest.put(sender, vote);
        followPrimary(out);
        joinOthers(out);
        advance(viewChange.view(), out);
    }

    /**
     * A primary that leaves its own view orders nothing there any more: all replicas follow it, also those that it did
     * not tell.
     */
    private void followPrimary(Effects out) {
        Signed<ViewChange> vote = latest.get(state.primary());
        if (state.normal()
                && !state.isPrimary()
                && vote != null
                && vote.statement().view() == state.view() + 1) {
            out.add(new Effect.Broadcast(vote));
            leaveView(vote.statement().view(), "its primary leaves it", out);
        }
    }

    /** f + 1 replicas want later views: one of them is correct, so go with the smallest (OSDI'99, section 4.5.2). */
    private void joinOthers(Effects out) {
        int count = 0;
        long smallest = Long.MAX_VALUE;
        for (Signed<ViewChange> vote : latest.values()) {
            if (vote.statement().view() > state.view() && vote.statement().replica() != state.self) {
                count++;
                smallest = Math.min(smallest, vote.statement().view());
            }
        }
        if (count >= state.quorum.weak() && state.status() != ReplicaReport.Status.REJOINING) {
            state.note(out, CoreEvent.JOINED_VIEW_CHANGE, state.lastExecuted, "view " + Era.text(smallest));
            leaveView(smallest, "f + 1 replicas want a later view", out);
        }
    }

    /**
     * A primary that started again, and may have proposed more in its view than up to {@code last}, cannot go on there: it would
     * propose other batches for the same numbers.
     */
    public void resign(long last, Effects out) {
        if (state.mayHaveProposedBeyond(last)) {
            leaveView(state.view() + 1, "it started again, and may not know all that it proposed", out);
        }
    }

    /** A primary that is about to end hands over its view: all follow it, and nobody has to find out that it is gone. */
    public void stopping(Effects out) {
        if (state.normal() && state.isPrimary()) {
            leaveView(state.view() + 1, "it is told to stop", out);
        }
    }

    /** Leaves the current view for {@code target}: from here on no vote in a lower one. */
    void leaveView(long target, String reason, Effects out) {
        InvariantViolation.check(target > state.view(), "a view is left for a higher one");
        state.enter(ReplicaReport.Status.VIEW_CHANGE, target, reason, out);
        if (waiting == null || waiting.newView().statement().view() < target) {
            waiting = null;
            newViewBatches.forgetQuestions();
        }
        newViewTimer.stop();
        leading = false;
        out.add(new Effect.Bind(leaving(target)));
    }

    private Promise.LeaveView leaving(long target) {
        List<PreparedCertificate> prepared = new ArrayList<>();
        for (Slot slot : state.slots.values()) {
            PreparedCertificate certificate = slot.prepared();
            if (certificate != null) {
                prepared.add(certificate);
            }
        }
        return new Promise.LeaveView(new ViewChange(target, state.stable, prepared, state.self));
    }

    /**
     * After a VIEW-CHANGE for {@code view}: starts the timer at a quorum, and leads the view where it is one's turn.
     * One for a later view adds nothing to V, and must not cause the same questions for batches again.
     */
    private void advance(long view, Effects out) {
        if (state.status() != ReplicaReport.Status.VIEW_CHANGE) {
            return;
        }
        // Also while a NEW-VIEW waits for its batches: they may never come.
        if (!newViewTimer.isRunning() && quorumLeft()) {
            newViewTimer.start();
        }
        if (waiting == null && view == state.view()) {
            lead(out);
        }
    }

    /**
     * Whether a quorum wants this view or a later one. A replica whose wait for this view has ended shows only its
     * VIEW-CHANGE for the next one. If it did not count, those behind it could wait without a timer, and never follow.
     */
    private boolean quorumLeft() {
        int count = 0;
        for (Signed<ViewChange> vote : latest.values()) {
            if (vote.statement().view() >= state.view()) {
                count++;
            }
        }
        return count >= state.quorum.quorum();
    }

    /** V for the view that is one's own to lead, or null where there is none yet. */
    private @Nullable NewViewChoice choice() {
        if (state.status() != ReplicaReport.Status.VIEW_CHANGE || state.primary() != state.self || leading) {
            return null;
        }
        List<Signed<ViewChange>> matching = new ArrayList<>();
        for (Signed<ViewChange> vote : latest.values()) {
            if (vote.statement().view() == state.view()) {
                matching.add(vote);
            }
        }
        return NewViewChoice.among(matching, state, newViewBatches);
    }

    /** Leads the view where it is one's turn, or asks for the batches that this needs. */
    private void lead(Effects out) {
        NewViewChoice choice = choice();
        if (choice == null) {
            return;
        }
        List<Signed<ViewChange>> viewChanges = choice.viewChanges();
        if (!choice.missing().isEmpty()) {
            newViewBatches.fetch(choice.missing(), viewChanges, out);
            return;
        }
        NewViewPlan plan = NewViewPlan.of(viewChanges, NewViewPlan.NULL_DIGEST);
        List<PrePrepare> proposals = new ArrayList<>();
        List<Batch> batches = new ArrayList<>();
        for (long seq = plan.minSeq() + 1; seq <= plan.maxSeq(); seq++) {
            Digest digest = plan.digest(seq);
            proposals.add(new PrePrepare(state.view(), seq, digest, state.self));
            batches.add(newViewBatches.held(seq, digest));
            if (digest.equals(NewViewPlan.NULL_DIGEST)) {
                state.note(out, CoreEvent.NULL_REQUEST_PROPOSED, seq, "nothing prepared here");
            }
        }
        leading = true;
        out.add(new Effect.Bind(new Promise.LeadView(state.view(), viewChanges, proposals, batches)));
    }

    public void onNewView(Signed<NewView> message, Effects out) {
        NewView newView = message.statement();
        boolean wanted = newView.view() > state.view()
                || (newView.view() == state.view() && state.status() == ReplicaReport.Status.VIEW_CHANGE);
        Signed<NewView> accepted = accepted(newView.view());
        if (accepted != null && !accepted.statement().equals(newView)) {
            state.accuse(accepted, message, out);
            return;
        }
        if (!wanted) {
            state.ignore("NEW-VIEW for a view that is past");
            return;
        }
        if (waiting != null && waiting.newView().statement().view() >= newView.view()) {
            state.ignore("NEW-VIEW is known");
            return;
        }
        NewViewPlan plan = NewViewPlan.of(newView.viewChanges(), NewViewPlan.NULL_DIGEST);
        if (!proposes(newView, plan)) {
            state.ignore("NEW-VIEW that does not follow from its VIEW-CHANGEs");
            state.note(
                    out,
                    CoreEvent.PRIMARY_SUSPECTED,
                    state.lastExecuted,
                    "wrong NEW-VIEW for view " + Era.text(newView.view()));
            if (state.status() != ReplicaReport.Status.REJOINING) {
                leaveView(newView.view() + 1, "the NEW-VIEW does not follow from its VIEW-CHANGEs", out);
            }
            return;
        }
        waiting = new Waiting(message, plan);
        enterWhenComplete(out);
    }

    /** The NEW-VIEW that began {@code view} here, or will once its batches are here. */
    private @Nullable Signed<NewView> accepted(long view) {
        if (waiting != null && waiting.newView().statement().view() == view) {
            return waiting.newView();
        }
        Signed<NewView> begun = state.newView;
        return begun != null && begun.statement().view() == view ? begun : null;
    }

    /** Whether O is what V demands: everyone computes it anew (OSDI'99, section 4.4). */
    private static boolean proposes(NewView newView, NewViewPlan plan) {
        if (newView.proposals().size() != plan.digests().size()) {
            return false;
        }
        long seq = plan.minSeq();
        for (Signed<PrePrepare> proposal : newView.proposals()) {
            PrePrepare prePrepare = proposal.statement();
            seq++;
            if (prePrepare.seq() != seq
                    || prePrepare.view() != newView.view()
                    || !prePrepare.digest().equals(plan.digest(seq))) {
                return false;
            }
        }
        return true;
    }

    private void enterWhenComplete(Effects out) {
        Waiting candidate = waiting;
        if (candidate == null) {
            return;
        }
        Map<Digest, Long> missing = newViewBatches.missing(candidate.plan(), state.stable.seq());
        if (!missing.isEmpty()) {
            newViewBatches.fetch(missing, candidate.newView().statement().viewChanges(), out);
            return;
        }
        waiting = null;
        enterView(candidate, out);
    }

    private void enterView(Waiting entered, Effects out) {
        NewView newView = entered.newView().statement();
        NewViewPlan plan = entered.plan();
        TreeMap<Long, Batch> batches = new TreeMap<>();
        // No vote is cast again behind the own stable checkpoint.
        for (long seq = Math.max(plan.minSeq(), state.stable.seq()) + 1; seq <= plan.maxSeq(); seq++) {
            batches.put(seq, newViewBatches.held(seq, plan.digest(seq)));
        }
        boolean rejoining = state.status() == ReplicaReport.Status.REJOINING;
        state.enter(
                rejoining ? ReplicaReport.Status.REJOINING : ReplicaReport.Status.NORMAL,
                newView.view(),
                "NEW-VIEW",
                out);
        state.newView = entered.newView();
        state.viewChanges++;
        state.note(out, CoreEvent.VIEW_ENTERED, plan.maxSeq(), "from " + plan.minSeq());
        if (newView.replica() != state.self) {
            out.add(new Effect.Bind(new Promise.EnterView(entered.newView())));
        }
        checkpoints.adopt(plan.stable(), out);
        state.queue.viewBegins(state.tick);
        requeueDropped(plan);
        agreement.viewBegins(Math.max(plan.maxSeq(), state.stable.seq()));
        for (Signed<PrePrepare> prePrepare : newView.proposals()) {
            long seq = prePrepare.statement().seq();
            Batch batch = batches.get(seq);
            if (batch != null && state.inWindow(seq) && !rejoining) {
                agreement.accept(state.slot(seq), new Proposal(prePrepare, batch), out);
            }
        }
        state.slots.values().forEach(slot -> slot.viewBegan(newView.view()));
        latest.values().removeIf(vote -> vote.statement().view() <= state.view());
        newViewBatches.clear();
        leading = false;
        newViewTimer.stop();
        watch.viewBegins();
        passingOn.handOver(out);
        followPrimary(out);
    }

    /** Queues again what an earlier view proposed and this one does not. */
    private void requeueDropped(NewViewPlan plan) {
        for (Slot slot : state.slots.values()) {
            Signed<PrePrepare> accepted = slot.accepted();
            boolean planned = slot.seq > plan.minSeq() && slot.seq <= plan.maxSeq();
            if (accepted == null
                    || (planned
                            && plan.digest(slot.seq).equals(accepted.statement().digest()))) {
                continue;
            }
            Batch batch = slot.proposal(accepted).batch();
            for (int i = 0; i < batch.requests().size(); i++) {
                Signed<Request> request = batch.requests().get(i);
                if (state.registry.admits(slot.seq, batch, i) && !state.clients.settled(request.statement())) {
                    // It may outlive the others of its batch by far.
                    state.queue.offer(new Signed<>(request.statement().compact(), request.signature()), state.tick);
                }
            }
        }
    }

    /** What the view that is to be entered, or led, still lacks. */
    private Map<Digest, Long> missing() {
        if (waiting != null) {
            return newViewBatches.missing(waiting.plan(), state.stable.seq());
        }
        NewViewChoice choice = choice();
        return choice == null ? new TreeMap<>() : choice.missing();
    }

    /** A batch came that may be one that a view waits for. */
    public boolean offer(Digest digest, Batch batch, Effects out) {
        if (!missing().containsKey(digest)) {
            return false;
        }
        state.note(out, CoreEvent.BATCH_FETCHED, state.lastExecuted, digest.toString());
        if (newViewBatches.keep(digest, batch) || missing().isEmpty()) {
            // Goes on asking those that answer.
            goOn(out);
        }
        return true;
    }

    /** Enters the view, or leads it; where batches are missing still, asks for them. */
    private void goOn(Effects out) {
        if (waiting != null) {
            enterWhenComplete(out);
        } else {
            lead(out);
        }
    }

    public void tick(Effects out) {
        loneVotes.tick(out);
        switch (state.status()) {
            case NORMAL -> watchPrimary(out);
            case VIEW_CHANGE -> watchViewChange(out);
            case REJOINING, JOINING -> {
                // A replica without a vote accuses nobody.
            }
        }
    }

    private void watchPrimary(Effects out) {
        String reason = watch.tick();
        if (reason != null) {
            state.note(out, CoreEvent.REQUEST_TIMED_OUT, state.lastExecuted, reason);
            leaveView(state.view() + 1, reason, out);
        } else if (loneVotes.isFollowed()) {
            leaveView(state.view() + 1, "a replica that left it alone gets its vote back", out);
        }
    }

    /** The timer that runs, for observers. */
    public Optional<ReplicaReport.Timer> timer() {
        return switch (state.status()) {
            case NORMAL -> watch.timer();
            case VIEW_CHANGE -> newViewTimer.timer();
            case REJOINING, JOINING -> Optional.empty();
        };
    }

    private void watchViewChange(Effects out) {
        String reason = newViewTimer.expired();
        if (reason != null) {
            state.note(out, CoreEvent.VIEW_CHANGE_TIMED_OUT, state.lastExecuted, "view " + Era.text(state.view()));
            leaveView(state.view() + 1, reason, out);
        }
    }

    /** Resends what the view change still needs: a lost VIEW-CHANGE must not stall it. */
    public void repeatOpen(Effects out) {
        Signed<ViewChange> own = latest.get(state.self);
        if (own != null && state.status() == ReplicaReport.Status.VIEW_CHANGE) {
            out.add(new Effect.Broadcast(own));
            Signed<ViewChange> former = latest.get(state.members.primary(state.view() - 1));
            if (former != null && !former.equals(own) && former.statement().view() == state.view()) {
                // Whom it did not tell itself would wait for it.
                out.add(new Effect.Broadcast(former));
            }
        }
        newViewBatches.nextRound();
        goOn(out);
    }

    /** Batches held for a view that is not entered yet, by digest. */
    public @Nullable Batch fetched(Digest digest) {
        return newViewBatches.fetched(digest);
    }

    public void recover(Recovered recovered, Effects out) {
        Signed<NewView> newView = recovered.newView().orElse(null);
        if (newView != null) {
            state.enter(state.status(), newView.statement().view(), "as the journal says", out);
            state.newView = newView;
        }
        Signed<ViewChange> viewChange = recovered.viewChange().orElse(null);
        if (viewChange != null && viewChange.statement().view() > state.view()) {
            latest.put(state.self, viewChange);
            // A journal that may lack promises gives no vote, not even in a view change.
            if (state.status() != ReplicaReport.Status.REJOINING) {
                state.enter(
                        ReplicaReport.Status.VIEW_CHANGE, viewChange.statement().view(), "as the journal says", out);
            }
        }
    }

    /** One that lost its disk may vote again: in the view that it knows of, unless it is known to have left that one. */
    public void voteAgain(Effects out) {
        String reason = "beyond every number voted for before";
        Signed<ViewChange> own = latest.get(state.self);
        if (own != null && own.statement().view() > state.view()) {
            long view = own.statement().view();
            if (state.members.primary(view) == state.self) {
                // It may have led that view already, and does not know with what. Said before its status changes:
                // once the mark of the lost disk is gone, the journal alone keeps it from leading that view again.
                view++;
                out.add(new Effect.Bind(leaving(view)));
            }
            if (waiting != null && waiting.newView().statement().view() < view) {
                waiting = null;
                newViewBatches.forgetQuestions();
            }
            state.enter(ReplicaReport.Status.VIEW_CHANGE, view, reason, out);
        } else {
            state.enter(ReplicaReport.Status.NORMAL, state.view(), reason, out);
            resign(Math.max(agreement.lastTaken(), state.lastExecuted), out);
        }
        // The others sent their VIEW-CHANGEs while this one had no vote, and will not be handled again by themselves.
        followPrimary(out);
        joinOthers(out);
        advance(state.view(), out);
    }
}
