package io.pbft.replica.core.viewchange;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.monitor.LoneViewChanges;
import io.pbft.replica.core.monitor.PreferredPrimary;
import io.pbft.replica.core.monitor.PrimaryMonitor;
import io.pbft.replica.core.ordering.Agreement;
import io.pbft.replica.core.ordering.DeferredPrePrepares;
import io.pbft.replica.core.ordering.Proposer;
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
 * Implements view changes (OSDI'99, section 4.4; TOCS'02, section 4.5). It leaves the current view, collects the
 * peers' VIEW-CHANGEs, computes the initial PRE-PREPAREs of the next view and enters it. Not thread-safe.
 *
 * <p>{@link PrimaryMonitor} decides when to leave a view, and {@link NewViewTimer} decides when to abandon a view that
 * does not start. The request timer does not run during a view change. {@link NewViewBatches} fetches the batches that
 * the next view needs.
 */
public final class ViewChanger {
    private record PendingView(Signed<NewView> newView, NewViewPlan plan) {}

    private final ReplicaState state;
    private final Agreement agreement;
    private final Proposer proposer;
    private final DeferredPrePrepares deferredPrePrepares;
    private final Checkpoints checkpoints;

    /** The VIEW-CHANGE with the highest view from each replica, including this one. */
    private final TreeMap<Integer, Signed<ViewChange>> latestViewChanges = new TreeMap<>();

    /** A NEW-VIEW whose batches are still being fetched, or null. */
    private @Nullable PendingView pendingView;

    private final NewViewBatches newViewBatches;
    private final NewViewTimer newViewTimer;
    private final PrimaryMonitor primaryMonitor;
    private final LoneViewChanges loneViewChanges;
    private final PreferredPrimary preferredPrimary;
    private final RequestForwarder forwarder;
    private boolean newViewSent;

    public ViewChanger(
            ReplicaState state,
            Agreement agreement,
            Proposer proposer,
            DeferredPrePrepares deferredPrePrepares,
            Checkpoints checkpoints,
            PrimaryMonitor primaryMonitor,
            LoneViewChanges loneViewChanges,
            PreferredPrimary preferredPrimary,
            RequestForwarder forwarder) {
        this.state = state;
        this.agreement = agreement;
        this.proposer = proposer;
        this.deferredPrePrepares = deferredPrePrepares;
        this.checkpoints = checkpoints;
        this.primaryMonitor = primaryMonitor;
        this.loneViewChanges = loneViewChanges;
        this.preferredPrimary = preferredPrimary;
        this.forwarder = forwarder;
        this.newViewBatches = new NewViewBatches(state);
        this.newViewTimer = new NewViewTimer(state);
    }

    public void onViewChange(Signed<ViewChange> vote, Effects out) {
        ViewChange viewChange = vote.statement();
        int sender = viewChange.replica();
        boolean current = viewChange.view() == state.view() && !state.isNormal();
        if (viewChange.view() <= state.view() && !current) {
            state.countIgnored(IgnoreReason.VIEW_CHANGE_OUTDATED);
            return;
        }
        Signed<ViewChange> earlier = latestViewChanges.get(sender);
        if (earlier != null && earlier.statement().view() >= viewChange.view()) {
            if (earlier.statement().view() == viewChange.view()
                    && !earlier.statement().equals(viewChange)) {
                state.reportEquivocation(earlier, vote, out);
            } else {
                state.countIgnored(IgnoreReason.VIEW_CHANGE_DUPLICATE);
            }
            return;
        }
        latestViewChanges.put(sender, vote);
        followResigningPrimary(out);
        joinLaterView(out);
        advanceViewChange(viewChange.view(), out);
    }

    /**
     * Follows a primary that has left its own view, since it will order nothing more there. Its VIEW-CHANGE is
     * rebroadcast, so that replicas that did not receive it follow too.
     */
    private void followResigningPrimary(Effects out) {
        Signed<ViewChange> vote = latestViewChanges.get(state.primary());
        if (state.isNormal()
                && !state.isPrimary()
                && vote != null
                && vote.statement().view() == state.view() + 1) {
            // If the primary resigns for a backup that has left the view alone, it relays that backup's VIEW-CHANGE
            // before its own. Record the resignation here too, so that this replica does not soon resign for the same
            // backup when it becomes the primary. See tryResignForLoneBackup.
            backupViewChanges()
                    .forEach(earlier ->
                            loneViewChanges.onResignedFor(earlier.statement().replica()));
            out.add(new Effect.Broadcast(vote));
            leaveView(vote.statement().view(), "the primary left the view", out);
        }
    }

    /** Returns the VIEW-CHANGEs of the backups that have left the current view. */
    private List<Signed<ViewChange>> backupViewChanges() {
        return latestViewChanges.values().stream()
                .filter(vote -> vote.statement().view() > state.view()
                        && vote.statement().replica() != state.primary())
                .toList();
    }

    /**
     * Joins the smallest later view if f + 1 peers request later views, because one of them is correct (OSDI'99,
     * section 4.5.2).
     */
    private void joinLaterView(Effects out) {
        int count = 0;
        long smallest = Long.MAX_VALUE;
        for (Signed<ViewChange> vote : latestViewChanges.values()) {
            if (vote.statement().view() > state.view() && vote.statement().replica() != state.self) {
                count++;
                smallest = Math.min(smallest, vote.statement().view());
            }
        }
        if (count >= state.quorum.weak() && !state.isRejoining()) {
            state.reportEvent(out, CoreEvent.JOINED_VIEW_CHANGE, state.lastExecuted(), "view " + Era.text(smallest));
            leaveView(smallest, "f + 1 replicas requested a later view", out);
        }
    }

    /**
     * Leaves the view if this restarted primary may have proposed batches above {@code last} before it crashed. If it
     * continued, it could propose different batches for the same sequence numbers.
     */
    public void resignIfPrePreparesLost(long last, Effects out) {
        if (state.mayHaveProposedBeyond(last)) {
            leaveView(state.view() + 1, "the primary restarted and may have lost some of its proposals", out);
        }
    }

    /**
     * Hands over the view before the primary shuts down. The backups follow immediately instead of waiting for a
     * timeout.
     */
    public void onShutdownRequested(Effects out) {
        if (state.isNormal() && state.isPrimary()) {
            leaveView(state.view() + 1, "the primary is shutting down", out);
        }
    }

    /** Leaves the current view for {@code target}. The replica never votes in a lower view afterwards. */
    void leaveView(long target, String reason, Effects out) {
        primaryMonitor.onLeavingView();
        state.startViewChange(target, reason, out);
        if (pendingView == null || pendingView.newView().statement().view() < target) {
            pendingView = null;
            newViewBatches.resetRequests();
        }
        newViewTimer.stop();
        newViewSent = false;
        out.add(new Effect.JournalAndSend(buildViewChange(target)));
    }

    private Promise.SendViewChange buildViewChange(long target) {
        List<PreparedCertificate> prepared = new ArrayList<>();
        for (Slot slot : state.log.slots()) {
            PreparedCertificate certificate = slot.preparedCertificate();
            if (certificate != null) {
                prepared.add(certificate);
            }
        }
        return new Promise.SendViewChange(new ViewChange(target, state.stableCheckpoint(), prepared, state.self));
    }

    /**
     * Runs after a VIEW-CHANGE for {@code view}. It starts the timer once there is a quorum, and leads the view if this
     * replica is its primary. A VIEW-CHANGE for a later view adds nothing to V and must not trigger the same batch
     * fetches again.
     */
    private void advanceViewChange(long view, Effects out) {
        if (state.status() != ReplicaReport.Status.VIEW_CHANGE) {
            return;
        }
        // The timer also runs while a NEW-VIEW is waiting for its batches, because they may never arrive.
        if (!newViewTimer.isRunning() && hasViewChangeQuorum()) {
            newViewTimer.start();
        }
        if (pendingView == null && view == state.view()) {
            trySendNewView(out);
        }
    }

    /**
     * Returns whether a quorum has requested this view or a later one. A replica that has timed out on this view
     * resends only its VIEW-CHANGE for the next view. If that did not count, slower replicas could wait without a timer
     * and never follow.
     */
    private boolean hasViewChangeQuorum() {
        int count = 0;
        for (Signed<ViewChange> vote : latestViewChanges.values()) {
            if (vote.statement().view() >= state.view()) {
                count++;
            }
        }
        return count >= state.quorum.quorum();
    }

    /** Returns V for the view that this replica is about to lead, or null if it has no such view or no quorum yet. */
    private @Nullable NewViewQuorum chooseNewViewQuorum() {
        if (state.status() != ReplicaReport.Status.VIEW_CHANGE || state.primary() != state.self || newViewSent) {
            return null;
        }
        List<Signed<ViewChange>> matching = new ArrayList<>();
        for (Signed<ViewChange> vote : latestViewChanges.values()) {
            if (vote.statement().view() == state.view()) {
                matching.add(vote);
            }
        }
        return NewViewQuorum.choose(matching, state, newViewBatches);
    }

    /** Sends the NEW-VIEW if this replica is the new primary, or fetches the batches that it needs first. */
    private void trySendNewView(Effects out) {
        NewViewQuorum choice = chooseNewViewQuorum();
        if (choice == null) {
            return;
        }
        List<Signed<ViewChange>> viewChanges = choice.viewChanges();
        if (!choice.missingBatches().isEmpty()) {
            newViewBatches.fetch(choice.missingBatches(), viewChanges, out);
            return;
        }
        NewViewPlan plan = NewViewPlan.of(viewChanges, NewViewPlan.NULL_DIGEST);
        List<PrePrepare> prePrepares = new ArrayList<>();
        List<Batch> batches = new ArrayList<>();
        for (long seq = plan.minSeq() + 1; seq <= plan.maxSeq(); seq++) {
            Digest digest = plan.digest(seq);
            prePrepares.add(new PrePrepare(state.view(), seq, digest, state.self));
            batches.add(newViewBatches.requireBatch(seq, digest));
            if (digest.equals(NewViewPlan.NULL_DIGEST)) {
                state.reportEvent(
                        out, CoreEvent.NULL_REQUEST_PROPOSED, seq, "no batch was prepared at this sequence number");
            }
        }
        newViewSent = true;
        out.add(new Effect.JournalAndSend(new Promise.SendNewView(state.view(), viewChanges, prePrepares, batches)));
    }

    public void onNewView(Signed<NewView> message, Effects out) {
        NewView newView = message.statement();
        boolean wanted = newView.view() > state.view()
                || (newView.view() == state.view() && state.status() == ReplicaReport.Status.VIEW_CHANGE);
        Signed<NewView> accepted = acceptedNewView(newView.view());
        if (accepted != null && !accepted.statement().equals(newView)) {
            state.reportEquivocation(accepted, message, out);
            return;
        }
        if (!wanted) {
            state.countIgnored(IgnoreReason.NEW_VIEW_OUTDATED);
            return;
        }
        if (pendingView != null && pendingView.newView().statement().view() >= newView.view()) {
            state.countIgnored(IgnoreReason.NEW_VIEW_DUPLICATE);
            return;
        }
        NewViewPlan plan = NewViewPlan.of(newView.viewChanges(), NewViewPlan.NULL_DIGEST);
        if (!matchesPlan(newView, plan)) {
            state.countIgnored(IgnoreReason.NEW_VIEW_INVALID);
            state.reportEvent(
                    out,
                    CoreEvent.PRIMARY_SUSPECTED,
                    state.lastExecuted(),
                    "invalid NEW-VIEW for view " + Era.text(newView.view()));
            if (!state.isRejoining()) {
                leaveView(newView.view() + 1, "the NEW-VIEW does not match its VIEW-CHANGE messages", out);
            }
            return;
        }
        pendingView = new PendingView(message, plan);
        enterViewOrFetchBatches(out);
    }

    /** Returns the NEW-VIEW that started {@code view} locally or will start it once its batches arrive, or null. */
    private @Nullable Signed<NewView> acceptedNewView(long view) {
        if (pendingView != null && pendingView.newView().statement().view() == view) {
            return pendingView.newView();
        }
        Signed<NewView> currentNewView = state.newView();
        return currentNewView != null && currentNewView.statement().view() == view ? currentNewView : null;
    }

    /**
     * Returns whether the set O of a NEW-VIEW follows from its set V. Every replica recomputes it (OSDI'99, section
     * 4.4).
     */
    private static boolean matchesPlan(NewView newView, NewViewPlan plan) {
        if (newView.prePrepares().size() != plan.digests().size()) {
            return false;
        }
        long seq = plan.minSeq();
        for (Signed<PrePrepare> proposed : newView.prePrepares()) {
            PrePrepare prePrepare = proposed.statement();
            seq++;
            if (prePrepare.seq() != seq
                    || prePrepare.view() != newView.view()
                    || !prePrepare.digest().equals(plan.digest(seq))) {
                return false;
            }
        }
        return true;
    }

    private void enterViewOrFetchBatches(Effects out) {
        PendingView candidate = pendingView;
        if (candidate == null) {
            return;
        }
        Map<Digest, Long> missing = newViewBatches.missingBatches(candidate.plan(), state.lowWaterMark());
        if (!missing.isEmpty()) {
            newViewBatches.fetch(missing, candidate.newView().statement().viewChanges(), out);
            return;
        }
        pendingView = null;
        enterView(candidate, out);
    }

    private void enterView(PendingView entered, Effects out) {
        NewView newView = entered.newView().statement();
        NewViewPlan plan = entered.plan();
        TreeMap<Long, Batch> batches = new TreeMap<>();
        // The replica does not vote again at or below its own stable checkpoint.
        for (long seq = Math.max(plan.minSeq(), state.lowWaterMark()) + 1; seq <= plan.maxSeq(); seq++) {
            batches.put(seq, newViewBatches.requireBatch(seq, plan.digest(seq)));
        }
        boolean rejoining = state.isRejoining();
        state.enterView(entered.newView(), out);
        state.reportEvent(out, CoreEvent.VIEW_ENTERED, plan.maxSeq(), "from " + plan.minSeq());
        if (newView.replica() != state.self) {
            out.add(new Effect.JournalAndSend(new Promise.EnterView(entered.newView())));
        }
        checkpoints.adoptNewViewCheckpoint(plan.stableCheckpoint(), out);
        state.queue.onViewStarted(state.currentTick());
        requeueDroppedRequests(plan);
        proposer.startView(Math.max(plan.maxSeq(), state.lowWaterMark()));
        deferredPrePrepares.clear();
        for (Signed<PrePrepare> prePrepare : newView.prePrepares()) {
            long seq = prePrepare.statement().seq();
            Batch batch = batches.get(seq);
            if (batch != null && state.inWindow(seq) && !rejoining) {
                agreement.acceptPrePrepare(state.log.getOrCreateSlot(seq), new ProposedBatch(prePrepare, batch), out);
            }
        }
        state.log.discardEarlierPrePrepares();
        latestViewChanges.values().removeIf(vote -> vote.statement().view() <= state.view());
        newViewBatches.clear();
        newViewSent = false;
        newViewTimer.stop();
        primaryMonitor.onViewStarted();
        preferredPrimary.onViewStarted();
        forwarder.forwardToNewPrimary(out);
        followResigningPrimary(out);
    }

    /** Requeues the requests that an earlier view proposed and the new view does not. */
    private void requeueDroppedRequests(NewViewPlan plan) {
        for (Slot slot : state.log.slots()) {
            Signed<PrePrepare> accepted = slot.acceptedPrePrepare();
            boolean planned = slot.seq > plan.minSeq() && slot.seq <= plan.maxSeq();
            if (accepted == null
                    || (planned
                            && plan.digest(slot.seq).equals(accepted.statement().digest()))) {
                continue;
            }
            Batch batch = slot.proposedBatch(accepted).batch();
            for (int i = 0; i < batch.requests().size(); i++) {
                Signed<Request> request = batch.requests().get(i);
                if (state.registry.isSignedWithCurrentKey(slot.seq, batch, i)
                        && !state.clientTable.isSettled(request.statement())) {
                    // The request shares its memory with the whole message that carried the batch. Queue a copy, or one
                    // waiting request would keep that message in memory.
                    state.queue.offer(
                            new Signed<>(request.statement().compact(), request.signature()), state.currentTick());
                }
            }
        }
    }

    /** Returns the batches that this replica still needs in order to enter or lead the next view. */
    private Map<Digest, Long> missingBatches() {
        if (pendingView != null) {
            return newViewBatches.missingBatches(pendingView.plan(), state.lowWaterMark());
        }
        NewViewQuorum choice = chooseNewViewQuorum();
        return choice == null ? new TreeMap<>() : choice.missingBatches();
    }

    /** Handles a fetched batch and returns whether the pending view needed it. */
    public boolean offerBatch(Digest digest, Batch batch, Effects out) {
        if (!missingBatches().containsKey(digest)) {
            return false;
        }
        state.reportEvent(out, CoreEvent.BATCH_FETCHED, state.lastExecuted(), digest.toString());
        if (newViewBatches.addFetched(digest, batch) || missingBatches().isEmpty()) {
            // Continue with the peers that are responding.
            resumePendingView(out);
        }
        return true;
    }

    /** Enters or leads the pending view, or requests the batches that are still missing. */
    private void resumePendingView(Effects out) {
        if (pendingView != null) {
            enterViewOrFetchBatches(out);
        } else {
            trySendNewView(out);
        }
    }

    public void tick(Effects out) {
        loneViewChanges.tick(out);
        primaryMonitor.tickGrace();
        switch (state.status()) {
            case NORMAL -> checkPrimary(out);
            case VIEW_CHANGE -> checkNewViewTimeout(out);
            case REJOINING, JOINING -> {
                // A replica that cannot vote does not monitor the primary.
            }
        }
    }

    private void checkPrimary(Effects out) {
        String reason = primaryMonitor.tick();
        if (reason != null) {
            state.reportEvent(out, CoreEvent.REQUEST_TIMED_OUT, state.lastExecuted(), reason);
            leaveView(state.view() + 1, reason, out);
        } else if (state.isPrimary() && tryResignForLoneBackup(out)) {
            leaveView(state.view() + 1, "following a replica that left the view alone, so that it can vote again", out);
        } else if (preferredPrimary.tryResign()) {
            leaveView(state.view() + 1, "handing over towards the preferred primary", out);
        }
    }

    /**
     * Returns whether this primary should resign so that a backup that left the view alone can vote again. If so, it
     * relays that backup's VIEW-CHANGE.
     *
     * <p>A faulty backup could leave every view in order to force one resignation after another. Each replica that sees
     * the relayed message therefore refuses for some time to resign for the same backup ({@link LoneViewChanges}). For
     * this reason, a STATUS that reports the view change is not enough. The primary needs a signed message that it can
     * show to the other backups.
     */
    private boolean tryResignForLoneBackup(Effects out) {
        for (Signed<ViewChange> vote : backupViewChanges()) {
            if (loneViewChanges.shouldResignFor(vote.statement().replica())) {
                loneViewChanges.onResignedFor(vote.statement().replica());
                out.add(new Effect.Broadcast(vote));
                return true;
            }
        }
        return false;
    }

    /** Returns the running timer, for monitoring. */
    public Optional<ReplicaReport.Timer> timerReport() {
        return switch (state.status()) {
            case NORMAL -> primaryMonitor.timerReport();
            case VIEW_CHANGE -> newViewTimer.timerReport();
            case REJOINING, JOINING -> Optional.empty();
        };
    }

    private void checkNewViewTimeout(Effects out) {
        String reason = newViewTimer.expiryReason();
        if (reason != null) {
            state.reportEvent(
                    out, CoreEvent.VIEW_CHANGE_TIMED_OUT, state.lastExecuted(), "view " + Era.text(state.view()));
            leaveView(state.view() + 1, reason, out);
        }
    }

    /** Resends the messages that the view change still needs, so that a lost VIEW-CHANGE cannot stall it. */
    public void resendViewChange(Effects out) {
        Signed<ViewChange> ownViewChange = latestViewChanges.get(state.self);
        boolean isDue = state.status() == ReplicaReport.Status.VIEW_CHANGE && !state.isViewMessageInTransit();
        if (ownViewChange != null && isDue) {
            out.add(new Effect.Broadcast(ownViewChange));
            Signed<ViewChange> former = latestViewChanges.get(state.members.primary(state.view() - 1));
            if (former != null
                    && !former.equals(ownViewChange)
                    && former.statement().view() == state.view()) {
                // Relay the old primary's VIEW-CHANGE. A backup that missed it would keep waiting for that primary.
                out.add(new Effect.Broadcast(former));
            }
        }
        newViewBatches.nextRound();
        resumePendingView(out);
    }

    /** Returns a batch that was fetched for a pending view, or null. */
    public @Nullable Batch fetchedBatch(Digest digest) {
        return newViewBatches.fetchedBatch(digest);
    }

    public void recover(Recovered recovered, Effects out) {
        Signed<NewView> newView = recovered.newView().orElse(null);
        if (newView != null) {
            state.restoreView(newView, "restored from the journal", out);
        }
        Signed<ViewChange> viewChange = recovered.viewChange().orElse(null);
        if (viewChange != null && viewChange.statement().view() > state.view()) {
            latestViewChanges.put(state.self, viewChange);
            // If the journal may be incomplete, the replica must not vote, not even in a view change.
            if (!state.isRejoining()) {
                state.startViewChange(viewChange.statement().view(), "restored from the journal", out);
            }
        }
    }

    /**
     * Ends rejoining. The replica resumes voting in its current view, unless its journal shows that it had left that
     * view.
     */
    public void resumeVoting(Effects out) {
        String reason = "caught up past every sequence number that it may have voted on";
        Signed<ViewChange> ownViewChange = latestViewChanges.get(state.self);
        if (ownViewChange != null && ownViewChange.statement().view() > state.view()) {
            long view = ownViewChange.statement().view();
            if (state.members.primary(view) == state.self) {
                // The replica may already have led that view with a NEW-VIEW that it has lost. A second, different
                // NEW-VIEW would be equivocation, so it requests the following view instead. That VIEW-CHANGE must be
                // journaled before the status changes, because the change deletes the file that marks the replica as
                // rejoining. In the opposite order, a crash between the two steps would let the replica restart as a
                // voter and lead the view again.
                view++;
                out.add(new Effect.JournalAndSend(buildViewChange(view)));
            }
            if (pendingView != null && pendingView.newView().statement().view() < view) {
                pendingView = null;
                newViewBatches.resetRequests();
            }
            state.finishRejoining(view, reason, out);
        } else {
            state.finishRejoining(state.view(), reason, out);
            resignIfPrePreparesLost(Math.max(proposer.lastAssignedSeq(), state.lastExecuted()), out);
        }
        // Re-evaluate the VIEW-CHANGEs that arrived while this replica could not vote, because duplicates are ignored.
        followResigningPrimary(out);
        joinLaterView(out);
        advanceViewChange(state.view(), out);
    }
}
