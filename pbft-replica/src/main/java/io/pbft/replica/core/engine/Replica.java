package io.pbft.replica.core.engine;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Verified;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.WrappedCore;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import io.pbft.replica.core.execution.EventSubscriptions;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.execution.ReadHandler;
import io.pbft.replica.core.execution.Replies;
import io.pbft.replica.core.monitor.Complaints;
import io.pbft.replica.core.monitor.LoneViewChanges;
import io.pbft.replica.core.monitor.PreferredPrimary;
import io.pbft.replica.core.monitor.PrimaryMonitor;
import io.pbft.replica.core.monitor.SlowPrimaryDetector;
import io.pbft.replica.core.ordering.Agreement;
import io.pbft.replica.core.ordering.DeferredPrePrepares;
import io.pbft.replica.core.ordering.EquivocationDetector;
import io.pbft.replica.core.ordering.PendingPrePrepares;
import io.pbft.replica.core.ordering.Proposer;
import io.pbft.replica.core.ordering.RedundantRequestMeter;
import io.pbft.replica.core.ordering.RequestForwarder;
import io.pbft.replica.core.ordering.SpreadWaiter;
import io.pbft.replica.core.outcome.OutcomeConfirmer;
import io.pbft.replica.core.state.ClockEstimator;
import io.pbft.replica.core.state.Invariants;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.viewchange.ViewChanger;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The protocol of one replica: PBFT with signatures (Castro and Liskov, OSDI'99 and TOCS'02), as a deterministic
 * function of its inputs. Not thread-safe.
 *
 * <p>Each step passes one input to a handler, which validates it, updates the state and emits effects. An input that
 * does not apply is ignored and counted by reason. The step then performs any work that the input unblocked: it answers
 * reads, executes the next batch and, on the primary, proposes. The components are:
 *
 * <ul>
 *   <li>{@link Agreement}: the normal case (PRE-PREPARE, PREPARE and COMMIT)
 *   <li>{@link Proposer}: batching and null requests on the primary
 *   <li>{@link SpreadWaiter}, {@link OutlineAssembler}: requests that clients spread to all replicas
 *   <li>{@link Execution}: execution of committed batches and the client table
 *   <li>{@link Replies}, {@link ReadHandler}: replies to ordered operations and to unordered reads
 *   <li>{@link Checkpoints}: checkpoints, the window and state transfer
 *   <li>{@link OutcomeConfirmer}: the comparison of outcomes before clients see them
 *   <li>{@link PrimaryMonitor}: the decision to leave a view
 *   <li>{@link ViewChanger}: VIEW-CHANGE and NEW-VIEW
 *   <li>{@link CatchUp}: STATUS, decisions for lagging replicas and retransmission
 *   <li>{@link SlowPrimaryDetector}, {@link Complaints}: detection of a slow primary
 *   <li>{@link IdleCheckpointTrigger}: null requests that lead to an awaited checkpoint
 *   <li>{@link EventSubscriptions}: subscriptions to the {@link io.pbft.replica.core.replicated.EventLog}
 * </ul>
 */
public final class Replica implements Core {
    private final ReplicaState state;
    private final Agreement agreement;
    private final Proposer proposer;
    private final DeferredPrePrepares deferredPrePrepares;
    private final EquivocationDetector equivocationDetector;
    private final Execution execution;
    private final Replies replies;
    private final ReadHandler readHandler;
    private final Checkpoints checkpoints;
    private final OutcomeConfirmer confirmer;
    private final ViewChanger viewChanger;
    private final CatchUp catchUp;
    private final EventSubscriptions subscriptions;
    private final ClockEstimator clockEstimator;
    private final LoneViewChanges loneViewChanges;
    private final Complaints complaints;
    private final PrimaryMonitor primaryMonitor;
    private final RedundantRequestMeter redundantRequests;
    private final SpreadWaiter spreadWaiter;
    private final OutlineAssembler outlineAssembler;
    private final RequestForwarder forwarder;

    /** The effects of recovery, which are emitted with the first step. */
    private final Effects recoveryEffects = new Effects();

    /** See {@link Input.Burst}. */
    private boolean inBurst;

    public Replica(Config config, Recovered recovered) {
        Registry registry = new Registry(config);
        state = new ReplicaState(config, recovered, registry);
        PeerProgress peers = new PeerProgress(state);
        replies = new Replies(state);
        execution = new Execution(state, registry, replies);
        checkpoints = new Checkpoints(state, execution);
        confirmer = new OutcomeConfirmer(state, checkpoints, recovered);
        SlowPrimaryDetector slowPrimaryDetector = new SlowPrimaryDetector(state, peers, checkpoints);
        complaints = new Complaints(state, peers, slowPrimaryDetector);
        clockEstimator = new ClockEstimator(state);
        primaryMonitor = new PrimaryMonitor(state, peers, slowPrimaryDetector, complaints, clockEstimator);
        IdleCheckpointTrigger idleCheckpoints = new IdleCheckpointTrigger(state);
        loneViewChanges = new LoneViewChanges(state, peers, slowPrimaryDetector);
        redundantRequests = new RedundantRequestMeter(state);
        forwarder = new RequestForwarder(state, slowPrimaryDetector);
        PendingPrePrepares pendingPrePrepares = new PendingPrePrepares(state);
        deferredPrePrepares = new DeferredPrePrepares(state, idleCheckpoints, confirmer);
        equivocationDetector = new EquivocationDetector(state);
        agreement = new Agreement(
                state,
                clockEstimator,
                slowPrimaryDetector,
                forwarder,
                pendingPrePrepares,
                deferredPrePrepares,
                equivocationDetector);
        proposer = new Proposer(state, agreement, clockEstimator, idleCheckpoints, pendingPrePrepares);
        spreadWaiter = new SpreadWaiter(state, this::onRequest);
        outlineAssembler = new OutlineAssembler(state, agreement, equivocationDetector);
        readHandler = new ReadHandler(state, registry, execution);
        subscriptions = new EventSubscriptions(state, registry);
        PreferredPrimary preferredPrimary = new PreferredPrimary(state, complaints, slowPrimaryDetector);
        viewChanger = new ViewChanger(
                state,
                agreement,
                proposer,
                deferredPrePrepares,
                checkpoints,
                primaryMonitor,
                loneViewChanges,
                preferredPrimary,
                forwarder);
        catchUp = new CatchUp(
                state,
                peers,
                clockEstimator,
                checkpoints,
                viewChanger,
                forwarder,
                complaints,
                preferredPrimary,
                idleCheckpoints);
        recover(recovered);
    }

    /** Creates a replica for a test or simulation, which checks the {@link Invariants} after each step. */
    public static Core withInvariantChecks(Config config, Recovered recovered) {
        Replica replica = new Replica(config, recovered);
        Invariants invariants = new Invariants(replica.state);
        return new WrappedCore() {
            @Override
            public void step(Input input, Effects out) {
                replica.step(input, out);
                invariants.check(replica.execution.isExecutingBatch());
            }

            @Override
            public Core delegate() {
                return replica;
            }
        };
    }

    /** Restores the view, the promises and the execution state from the journal and the last checkpoint. */
    private void recover(Recovered recovered) {
        execution.resetToCheckpoint(recovered.stateSeq(), recovered.stateRoot(), recovered.system());
        execution.repairAnnouncements().recover(recovered);
        viewChanger.recover(recovered, recoveryEffects);
        checkpoints.recovery.recover(recovered, recoveryEffects);
        state.log.restore(recovered);
        proposer.markAssignedUpTo(Math.max(state.lowWaterMark(), state.lastExecuted()));
        for (ProposedBatch proposed : recovered.prePrepares()) {
            PrePrepare prePrepare = proposed.prePrepare().statement();
            if (prePrepare.view() == state.view() && state.inWindow(prePrepare.seq())) {
                proposer.markAssignedUpTo(prePrepare.seq());
            }
        }
        viewChanger.resignIfPrePreparesLost(proposer.lastAssignedSeq(), recoveryEffects);
    }

    @Override
    public void step(Input input, Effects out) {
        for (Effect effect : recoveryEffects.drain()) {
            out.add(effect);
        }
        switch (input) {
            case Input.Received received -> onReceived(received.message(), out);
            case Input.Tick tick -> onTick(tick, out);
            case Input.WallTime clock -> state.setWallClock(clock.wallMillis());
            case Input.Burst burst -> inBurst = burst.active();
            case Input.WorkMeasured measured -> {
                if (!proposer.isExecutingEarlierViews()) {
                    measured.stepsByClient().forEach(state.pacing::onWork);
                }
            }
            case Input.LongExecution timed -> primaryMonitor.onLongExecution(timed.seq(), timed.millis());
            case Input.Executed executed -> execution.onExecuted(executed, out);
            case Input.OutcomeChained chained -> state.outcomes.append(chained.outcome());
            case Input.UnconfirmedState unconfirmed ->
                state.jarBarrier.enableAfter(unconfirmed.seq(), unconfirmed.settings());
            case Input.OutcomeDiffered differed -> execution.onOutcomeDiffered(differed.seq(), out);
            case Input.ConfirmationDurable durable -> confirmer.onConfirmationDurable(durable.certificate(), out);
            case Input.SnapshotTaken taken -> checkpoints.onSnapshotTaken(taken, out);
            case Input.StateInstalled installed -> checkpoints.replacement.onStateInstalled(installed, out);
            case Input.DecisionsWanted wanted -> catchUp.requestDecisionsForTransfer(wanted, out);
            case Input.TransferFinishing _ -> checkpoints.replacement.onTransferFinishing(out);
            case Input.ConnectionChanged connection ->
                catchUp.onConnectionChanged(connection.replica(), connection.up(), out);
            case Input.PeerHeard heard -> state.connections.markHeard(heard.replica(), heard.roundTripMillis());
            case Input.PeerNotConnected absent -> {
                state.connections.markNeverOpened(absent.replica());
                state.arrivals.markAbsent(absent.replica());
            }
            case Input.CheckpointAwaited awaited -> checkpoints.awaited.setAwaitedCheckpoint(awaited.seq());
            case Input.ShutdownRequested _ -> viewChanger.onShutdownRequested(out);
        }
        runUnblockedWork(out);
    }

    /** Performs the work that the last input unblocked. */
    private void runUnblockedWork(Effects out) {
        checkpoints.replacement.startPendingTransfer(out);
        confirmer.voteIfDue(out);
        // Answer reads first, so that they see the state after the last executed batch, before the next batch starts.
        readHandler.serveReadyReads(out);
        subscriptions.sendResponses(out);
        execution.executeNextBatch(out);
        catchUp.requestMoreDecisionsIfDue(out);
        finishRejoinIfReady(out);
        proposer.markAssignedUpTo(Math.max(state.lowWaterMark(), state.lastExecuted()));
        deferredPrePrepares.releaseReady(proposed -> agreement.onPrePrepare(proposed, out));
        // The primary stops proposing if the replicas have computed different outcomes for a batch and none has a
        // quorum. Each outcome builds on the previous one, so no later batch could be confirmed either, and its clients
        // would get no reply. The cluster needs a repair, which must list every batch that replicas have voted for, so
        // each new batch would also invalidate a repair that operators have already approved. Committed batches are
        // still executed above, because replicas can compare their votes only if they reach the same sequence number.
        if (!inBurst && confirmer.divergence().isEmpty()) {
            if (confirmer.awaitsRecoveredOutcomes()) {
                // This replica restarted with unconfirmed outcomes, and does not know yet whether they have diverged.
                // It proposes no client requests, for the reason above. Null requests do no harm, because a repair need
                // not list them. They may also be necessary, because the confirmation can depend on a rejoining peer,
                // which votes only after the log has reached a later checkpoint.
                proposer.proposeNullRequests(out);
            } else {
                proposer.propose(out);
            }
        }
    }

    private void onTick(Input.Tick tick, Effects out) {
        state.advanceTick();
        state.setWallClock(tick.wallMillis());
        state.pacing.tick(state.currentTick(), tick.wallMillis());
        viewChanger.tick(out);
        checkpoints.replacement.tick(out);
        catchUp.tick(out);
        confirmer.tick(out);
        if (state.currentTick() % state.toTicks(state.parameters.statusIntervalMillis()) == 0) {
            confirmer.onStatusInterval(out);
            execution.repairAnnouncements().onStatusInterval(out);
        }
        subscriptions.tick();
        spreadWaiter.tick(out);
        outlineAssembler.tick(out);
        forwarder.tick(out);
    }

    private void onReceived(Verified<?> message, Effects out) {
        int from = message.from().index();
        MessageType type = message.type();
        if (message.from().isReplica() && !state.members.has(from)) {
            onLearnerMessage(message, out);
            return;
        }
        long era = Era.of(message.message());
        if (era != Era.ANY && era != state.config.era().number()) {
            catchUp.onOtherEraMessage(from, era, out);
            return;
        }
        if (message.from().isReplica() && state.config.era().number() > 0) {
            state.arrivals.onArrival(from, state.currentTick());
        }
        if (state.isRepairing()
                && (message.from().isClient() || type == MessageType.REQUEST || type == MessageType.SPREAD)) {
            // Serve no clients during a repair. Even a cached reply or an event would reveal the repaired state, which
            // is discarded if no quorum signs it.
            state.countIgnored(IgnoreReason.REPAIR_PENDING);
            return;
        }
        switch (message.message()) {
            case Signed<?> signed -> onStatement(message, signed, out);
            case ProposedBatch proposed -> {
                catchUp.onPrePrepare(from, proposed);
                agreement.onPrePrepare(proposed, out);
            }
            case ReadRequest read -> readHandler.onRead(message.from(), read, out);
            case SpreadRequest _ -> onSpreadRequest(message, out);
            case Held held -> spreadWaiter.onHeld(from, held.request(), out);
            case Outline outline -> outlineAssembler.onOutline(outline, out);
            case RequestNotice notice -> forwarder.onNotice(from, notice, out);
            case FollowRequest follow -> subscriptions.onSubscribe(message.from(), follow);
            case Status status -> catchUp.onStatus(from, status, out);
            case ReplyFetch(long epoch, long number) -> replies.onReplyFetch(message.from(), epoch, number, out);
            case Decision decision -> catchUp.onDecision(from, decision, out);
            case StableProof proof -> catchUp.onStableProof(from, proof.certificate(), out);
            case BatchFetch fetch -> catchUp.onBatchFetch(from, fetch, out);
            case BatchBody(Batch batch) -> onBatch(batch, out);
            case Link proof -> checkpoints.boundary.onTransitionProof(proof, out);
            case Reply _, ReadReply _, Refusal _, StateFetch _, StateNodes _, Events _ ->
                state.countIgnored(IgnoreReason.UNEXPECTED_TYPE, type);
        }
    }

    private void onStatement(Verified<?> message, Signed<?> signed, Effects out) {
        switch (signed.statement()) {
            case Request _ -> onRequest(message, out);
            case Prepare _ -> agreement.onPrepare(signed.as(Prepare.class), out);
            case Commit _ -> agreement.onCommit(signed.as(Commit.class), out);
            case OutcomeVote vote -> {
                execution.repairAnnouncements().onVote(vote);
                confirmer.onVote(message.from().index(), signed.as(OutcomeVote.class), out);
            }
            case Checkpoint _ -> checkpoints.onCheckpoint(signed.as(Checkpoint.class), out);
            case ViewChange _ -> viewChanger.onViewChange(signed.as(ViewChange.class), out);
            case NewView _ -> viewChanger.onNewView(signed.as(NewView.class), out);
            case PrePrepare _ -> equivocationDetector.onPrePrepareWithoutBatch(signed.as(PrePrepare.class), out);
            case ReplyRoot _ -> state.countIgnored(IgnoreReason.UNEXPECTED_TYPE, signed.type());
        }
    }

    /** Handles a message from a learner. The verifier rejects messages from all other non-members. */
    private void onLearnerMessage(Verified<?> message, Effects out) {
        if (message.message() instanceof Status status) {
            catchUp.onLearnerStatus(message.from().index(), status, out);
        } else if (message.type() == MessageType.REQUEST) {
            onRequest(message, out);
        } else {
            state.countIgnored(IgnoreReason.SENDER_NOT_MEMBER, message.type());
        }
    }

    private void onBatch(Batch batch, Effects out) {
        if (!outlineAssembler.onBatch(batch, out)) {
            catchUp.onBatchBody(batch, out);
        }
    }

    private void onSpreadRequest(Verified<?> message, Effects out) {
        Request request = unwrapRequest(message).statement();
        if (state.supportsProtocolVersion2()
                && !state.clientTable.isSettled(request)
                && state.spreadRequests.add(message)) {
            spreadWaiter.onRequestStored(request.digest(), out);
        } else if (state.isPrimary()) {
            onRequest(message, out);
        } else {
            state.countIgnored(IgnoreReason.SPREAD_NOT_STORED);
            redundantRequests.add(request.client());
        }
    }

    private static Signed<Request> unwrapRequest(Verified<?> message) {
        return message.message() instanceof SpreadRequest spread ? spread.request() : message.signed(Request.class);
    }

    private void onRequest(Verified<?> message, Effects out) {
        if (!tryEnqueue(message, out) && message.from().isClient()) {
            redundantRequests.add(message.from().index());
        }
    }

    /** Handles a request and returns whether it was added to the queue. */
    private boolean tryEnqueue(Verified<?> message, Effects out) {
        Signed<Request> request = unwrapRequest(message);
        if (!state.registry.isCurrentKey(request.statement().client(), message.signingKey())) {
            state.countIgnored(IgnoreReason.REQUEST_KEY_NOT_CURRENT);
        } else if (request.statement().client() >= Administrators.FIRST_ID
                && !state.registry.acceptsAdminRequests(state.lastExecuted())) {
            state.countIgnored(IgnoreReason.REQUEST_ADMINISTRATORS_INACTIVE);
        } else if (state.clientTable.isSessionExpired(request.statement())) {
            agreement.rejectRequest(message.from(), request.statement(), Refusal.Reason.SESSION_EXPIRED, out);
        } else if (state.clientTable.isSettled(request.statement())) {
            replies.resendCachedReplies(message.from(), request.statement(), out);
        } else if (message.from().isClient()
                && state.registry.isLedgerBudgetExhausted(message.from().index(), state.nextBatchMillis())) {
            // The client's organization has used up its ledger budget, so execution would skip this request. Refuse it
            // now instead of ordering it. A request that a backup forwards is still accepted, because that backup runs
            // a timer for it and would suspect a primary that never orders it.
            state.countIgnored(IgnoreReason.REQUEST_LEDGER_BUDGET_EXHAUSTED);
            Request deferred = request.statement();
            out.add(new Effect.Send(
                    message.from(), new Refusal(deferred.epoch(), deferred.firstNumber(), Refusal.Reason.OVERLOADED)));
        } else {
            return agreement.onRequest(message.from(), request, out);
        }
        return false;
    }

    /** Lets a rejoining replica vote again once it has passed every sequence number that it could have voted on. */
    private void finishRejoinIfReady(Effects out) {
        if (!state.isRejoining()) {
            return;
        }
        if (state.rejoinBound() < 0) {
            state.setRejoinBound(catchUp.computeRejoinBound());
        }
        if (state.hasReachedRejoinBound()) {
            viewChanger.resumeVoting(out);
            checkpoints.signer.signUnstableCheckpoints(out);
        }
    }

    @Override
    public List<Signed<Request>> waiting() {
        return state.queue.all();
    }

    @Override
    public int waitingOf(int client) {
        return state.queue.directRequestCount(client) + redundantRequests.count(client);
    }

    @Override
    public Optional<Rights> mayRead(int client) {
        return readHandler.readPermissions(client);
    }

    @Override
    public boolean isConfirmationOverdue() {
        return checkpoints.divergenceRecovery.isProven() || confirmer.isOverdue();
    }

    @Override
    public long oldestReadableSeq() {
        return state.oldestReadableSeq();
    }

    @Override
    public long firstHeldSeq() {
        return checkpoints.divergenceRecovery.isProven() ? 0 : state.outcomes.firstUnconfirmedSeq();
    }

    @Override
    public Optional<OutcomeRecord> divergentOutcome() {
        return confirmer.divergence().flatMap(found -> state.outcomes.unconfirmedAt(found.seq()));
    }

    @Override
    public Ownership ownership() {
        return state.registry.ownership();
    }

    @Override
    public List<Registration> registrationsAt(long configuration) {
        return state.registry.registrationsAt(configuration);
    }

    @Override
    public List<LedgerBudget> ledgerBudgetsAt(long timeMillis) {
        return state.registry.ledgerBudgetsAt(timeMillis);
    }

    @Override
    public long highestCommitSentSeq() {
        return state.log.highestCommitSentSeq();
    }

    @Override
    public ReplicaReport report() {
        List<Concern> concerns = new ArrayList<>(loneViewChanges.concerns());
        concerns.addAll(clockEstimator.clockSkewConcerns());
        concerns.addAll(complaints.slowPrimaryConcerns());
        concerns.addAll(checkpoints.divergenceRecovery.concerns());
        confirmer.divergence().ifPresent(found -> concerns.addAll(found.concerns(state.self)));
        if (checkpoints.divergenceRecovery.isProven()) {
            concerns.add(new Concern(Concern.Kind.REPLIES_HELD, state.self, 0));
        } else {
            confirmer
                    .divergence()
                    .ifPresent(at -> concerns.add(new Concern(Concern.Kind.REPLIES_HELD, state.self, at.seq())));
        }
        concerns.addAll(execution.repairAnnouncements().concerns());
        concerns.addAll(state.registry.unreadyLearnerConcerns());
        return new ReplicaReport(
                state.self,
                state.status(),
                state.view(),
                state.isPrimary(),
                state.lastExecuted(),
                state.lowWaterMark(),
                state.localCheckpoints.latestRoot(),
                execution.executedOperations(),
                state.log.slots().size(),
                state.queue.size(),
                state.clientTable.replyCount(),
                state.clientTable.resultBytes(),
                state.viewsEntered(),
                state.ignoredMessages(),
                viewChanger.timerReport(),
                concerns);
    }
}
