package io.pbft.replica.core.engine;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Notice;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Follow;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.Spread;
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
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import io.pbft.replica.core.execution.EventSubscriptions;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.execution.ReadHandler;
import io.pbft.replica.core.execution.Replies;
import io.pbft.replica.core.monitor.Complaints;
import io.pbft.replica.core.monitor.LoneVotes;
import io.pbft.replica.core.monitor.PrimaryPace;
import io.pbft.replica.core.monitor.PrimaryWatch;
import io.pbft.replica.core.monitor.Turnaround;
import io.pbft.replica.core.ordering.Agreement;
import io.pbft.replica.core.ordering.DeferredProposals;
import io.pbft.replica.core.ordering.EquivocationDetector;
import io.pbft.replica.core.ordering.PendingProposals;
import io.pbft.replica.core.ordering.Proposer;
import io.pbft.replica.core.ordering.RedundantRequestMeter;
import io.pbft.replica.core.ordering.RequestForwarder;
import io.pbft.replica.core.ordering.Spreading;
import io.pbft.replica.core.state.Clocks;
import io.pbft.replica.core.state.Invariants;
import io.pbft.replica.core.state.Peers;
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
 *   <li>{@link Spreading}, {@link Outlines}: requests that clients broadcast to all replicas
 *   <li>{@link Execution}: execution of committed batches and the client table
 *   <li>{@link Replies}, {@link ReadHandler}: replies to ordered operations and to unordered reads
 *   <li>{@link Checkpoints}: checkpoints, the window and state transfer
 *   <li>{@link PrimaryWatch}: the decision to leave a view
 *   <li>{@link ViewChanger}: VIEW-CHANGE and NEW-VIEW
 *   <li>{@link CatchUp}: STATUS, decisions for lagging replicas and retransmission
 *   <li>{@link PrimaryPace}, {@link Turnaround}, {@link Complaints}: detection of a slow primary
 *   <li>{@link IdleCheckpointTrigger}: null requests that lead to an awaited checkpoint
 *   <li>{@link EventSubscriptions}: subscriptions to the {@link io.pbft.replica.core.replicated.EventLog}
 * </ul>
 */
public final class Replica implements Core {
    private final ReplicaState state;
    private final Agreement agreement;
    private final Proposer proposer;
    private final DeferredProposals deferred;
    private final EquivocationDetector equivocation;
    private final Execution execution;
    private final Replies replies;
    private final ReadHandler reads;
    private final Checkpoints checkpoints;
    private final ViewChanger viewChanger;
    private final CatchUp catchUp;
    private final EventSubscriptions subscriptions;
    private final Clocks clocks;
    private final LoneVotes loneVotes;
    private final Complaints complaints;
    private final RedundantRequestMeter redundantRequests;
    private final Spreading spreading;
    private final Outlines outlines;
    private final RequestForwarder forwarder;

    /** The effects of recovery, which are emitted with the first step. */
    private final Effects pending = new Effects();

    public Replica(Config config, Recovered recovered) {
        state = new ReplicaState(config, recovered);
        Peers peers = new Peers(state);
        Turnaround turnaround = new Turnaround(state);
        complaints = new Complaints(state, peers, turnaround);
        PrimaryPace pace = new PrimaryPace(state, peers, turnaround);
        PrimaryWatch watch = new PrimaryWatch(state, peers, pace, complaints);
        IdleCheckpointTrigger idleCheckpoints = new IdleCheckpointTrigger(state);
        clocks = new Clocks(state);
        loneVotes = new LoneVotes(state, peers);
        redundantRequests = new RedundantRequestMeter(state);
        forwarder = new RequestForwarder(state, pace);
        PendingProposals pendingProposals = new PendingProposals(state);
        deferred = new DeferredProposals(state, idleCheckpoints);
        equivocation = new EquivocationDetector(state);
        agreement = new Agreement(state, clocks, pace, forwarder, pendingProposals, deferred, equivocation);
        proposer = new Proposer(state, agreement, clocks, idleCheckpoints, pendingProposals);
        spreading = new Spreading(state, this::onRequest);
        outlines = new Outlines(state, agreement, equivocation);
        replies = new Replies(state);
        execution = new Execution(state, replies);
        reads = new ReadHandler(state, execution);
        subscriptions = new EventSubscriptions(state);
        checkpoints = new Checkpoints(state, execution);
        viewChanger = new ViewChanger(state, agreement, proposer, deferred, checkpoints, watch, loneVotes, forwarder);
        catchUp = new CatchUp(state, peers, clocks, checkpoints, viewChanger, forwarder, complaints, idleCheckpoints);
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
                invariants.check(replica.execution.isRunning());
            }

            @Override
            public Core core() {
                return replica;
            }
        };
    }

    /** Restores the view, the promises and the execution state from the journal and the last checkpoint. */
    private void recover(Recovered recovered) {
        execution.restart(recovered.stateSeq(), recovered.stateRoot(), recovered.system());
        viewChanger.recover(recovered, pending);
        checkpoints.recover(recovered, pending);
        state.log.restore(recovered);
        proposer.markAssignedUpTo(Math.max(state.lowWaterMark(), state.lastExecuted()));
        for (Proposal proposal : recovered.proposals()) {
            PrePrepare prePrepare = proposal.prePrepare().statement();
            if (prePrepare.view() == state.view() && state.inWindow(prePrepare.seq())) {
                proposer.markAssignedUpTo(prePrepare.seq());
            }
        }
        viewChanger.resign(proposer.lastAssigned(), pending);
    }

    @Override
    public void step(Input input, Effects out) {
        for (Effect effect : pending.drain()) {
            out.add(effect);
        }
        if (input instanceof Input.Received received) {
            onReceived(received.message(), out);
        } else if (input instanceof Input.Tick tick) {
            onTick(tick, out);
        } else if (input instanceof Input.WallTime clock) {
            state.setWallClock(clock.wallMillis());
        } else if (input instanceof Input.Executed executed) {
            execution.onExecuted(executed, out);
        } else if (input instanceof Input.SnapshotTaken taken) {
            checkpoints.onSnapshotTaken(taken, out);
        } else if (input instanceof Input.StateInstalled installed) {
            checkpoints.onStateInstalled(installed, out);
        } else if (input instanceof Input.Connection connection) {
            catchUp.onConnection(connection.replica(), connection.up(), out);
        } else if (input instanceof Input.Absent absent) {
            state.connections.markAbsent(absent.replica());
            state.arrivals.awaits(absent.replica());
        } else if (input instanceof Input.CheckpointAwaited asked) {
            checkpoints.await(asked.seq());
        } else if (input instanceof Input.Stopping) {
            viewChanger.stopping(out);
        }
        settle(out);
    }

    /** Performs the work that the last input unblocked. */
    private void settle(Effects out) {
        checkpoints.beginInstall(out);
        // Answer reads first, so that they see the state after the last executed batch, before the next batch starts.
        reads.answerReads(out);
        subscriptions.answer(out);
        execution.runNext(out);
        catchUp.afterStep(out);
        rejoin(out);
        proposer.markAssignedUpTo(Math.max(state.lowWaterMark(), state.lastExecuted()));
        deferred.release(proposal -> agreement.onPrePrepare(proposal, out));
        proposer.propose(out);
    }

    private void onTick(Input.Tick tick, Effects out) {
        state.advanceTick();
        state.setWallClock(tick.wallMillis());
        viewChanger.tick(out);
        checkpoints.tick(out);
        catchUp.tick(out);
        subscriptions.tick();
        spreading.tick(out);
        outlines.tick(out);
        forwarder.tick(out);
    }

    private void onReceived(Verified<?> message, Effects out) {
        int from = message.from().index();
        MessageType type = message.type();
        if (message.from().isReplica() && !state.members.has(from)) {
            onLearner(message, out);
            return;
        }
        long era = Era.of(message.message());
        if (era != Era.ANY && era != state.config.era().number()) {
            catchUp.onOtherEra(from, era, out);
            return;
        }
        if (message.from().isReplica() && state.config.era().number() > 0) {
            state.arrivals.onArrival(from, state.tick());
        }
        switch (type) {
            case REQUEST -> onRequest(message, out);
            case PROPOSAL -> agreement.onPrePrepare(message.message(Proposal.class), out);
            case SPREAD -> onSpread(message, out);
            case HELD -> spreading.onHeld(from, message.message(Held.class).request(), out);
            case OUTLINE -> outlines.onOutline(message.message(Outline.class), out);
            case NOTICE -> forwarder.onNotice(from, message.message(Notice.class), out);
            case PREPARE -> agreement.onPrepare(message.signed(Prepare.class), out);
            case COMMIT -> agreement.onCommit(message.signed(Commit.class), out);
            case CHECKPOINT -> checkpoints.onCheckpoint(message.signed(Checkpoint.class), out);
            case VIEW_CHANGE -> viewChanger.onViewChange(message.signed(ViewChange.class), out);
            case NEW_VIEW -> viewChanger.onNewView(message.signed(NewView.class), out);
            case STATUS -> catchUp.onStatus(from, message.message(Status.class), out);
            case DECISION -> catchUp.onDecision(from, message.message(Decision.class), out);
            case STABLE_PROOF ->
                catchUp.onStableProof(from, message.message(StableProof.class).certificate(), out);
            case BATCH_FETCH -> catchUp.onBatchFetch(from, message.message(BatchFetch.class), out);
            case BATCH_BODY -> onBatch(message.message(BatchBody.class).batch(), out);
            case READ_REQUEST -> reads.onRead(message.from(), message.message(ReadRequest.class), out);
            case REPLY_FETCH -> {
                ReplyFetch fetch = message.message(ReplyFetch.class);
                replies.onReplyFetch(message.from(), fetch.epoch(), fetch.number(), out);
            }
            case FOLLOW -> subscriptions.onFollow(message.from(), message.message(Follow.class));
            case PRE_PREPARE -> equivocation.onPrePrepareWithoutBatch(message.signed(PrePrepare.class), out);
            case LINK -> checkpoints.onLink(message.message(Link.class), out);
            case REPLY_ROOT, REPLY, READ_REPLY, REFUSAL, STATE_FETCH, STATE_NODES, EVENTS ->
                state.ignore(IgnoreReason.UNEXPECTED_TYPE, type);
        }
    }

    /** Handles a message from a learner. The verifier rejects messages from all other non-members. */
    private void onLearner(Verified<?> message, Effects out) {
        if (message.type() == MessageType.STATUS) {
            catchUp.onLearner(message.from().index(), message.message(Status.class), out);
        } else if (message.type() == MessageType.REQUEST) {
            onRequest(message, out);
        } else {
            state.ignore(IgnoreReason.SENDER_NOT_MEMBER, message.type());
        }
    }

    private void onBatch(Batch batch, Effects out) {
        if (!outlines.onBatch(batch, out)) {
            catchUp.onBatchBody(batch, out);
        }
    }

    private void onSpread(Verified<?> message, Effects out) {
        Request request = request(message).statement();
        if (state.isPastVersion1() && !state.clients.settled(request) && state.held.add(message)) {
            spreading.holds(request.digest(), out);
        } else if (state.isPrimary()) {
            onRequest(message, out);
        } else {
            state.ignore(IgnoreReason.SPREAD_NOT_STORED);
            redundantRequests.add(request.client());
        }
    }

    private static Signed<Request> request(Verified<?> message) {
        return message.message() instanceof Spread spread ? spread.request() : message.signed(Request.class);
    }

    private void onRequest(Verified<?> message, Effects out) {
        if (!isNew(message, out) && message.from().isClient()) {
            redundantRequests.add(message.from().index());
        }
    }

    /** Handles a request and returns whether it was added to the queue. */
    private boolean isNew(Verified<?> message, Effects out) {
        Signed<Request> request = request(message);
        if (!state.registry.isCurrent(request.statement().client(), message.key())) {
            state.ignore(IgnoreReason.REQUEST_KEY_NOT_CURRENT);
        } else if (request.statement().client() >= Administrators.FIRST_ID
                && !state.registry.acceptsAdminRequests(state.lastExecuted())) {
            state.ignore(IgnoreReason.REQUEST_ADMINISTRATORS_INACTIVE);
        } else if (state.clients.expired(request.statement())) {
            agreement.refuse(message.from(), request.statement(), Refusal.Reason.SESSION_EXPIRED, out);
        } else if (state.clients.settled(request.statement())) {
            replies.answerAgain(request.statement(), out);
        } else {
            return agreement.onRequest(message.from(), request, out);
        }
        return false;
    }

    /** Lets a rejoining replica vote again once it has passed every sequence number that it could have voted on. */
    private void rejoin(Effects out) {
        if (!state.isRejoining()) {
            return;
        }
        if (state.rejoinBound() < 0) {
            state.setRejoinBound(catchUp.rejoinBound());
        }
        if (state.hasReachedRejoinBound()) {
            viewChanger.voteAgain(out);
            checkpoints.vouchForOpen(out);
        }
    }

    @Override
    public List<Signed<Request>> waiting() {
        return state.queue.all();
    }

    @Override
    public int waitingOf(int client) {
        return state.queue.broughtBy(client) + redundantRequests.of(client);
    }

    @Override
    public Optional<Rights> mayRead(int client) {
        return reads.mayRead(client);
    }

    @Override
    public ReplicaReport report() {
        List<Concern> concerns = new ArrayList<>(loneVotes.concerns());
        concerns.addAll(clocks.concerns());
        concerns.addAll(complaints.concerns());
        concerns.addAll(checkpoints.concerns());
        concerns.addAll(state.registry.plans().concerns());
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
                state.clients.answers(),
                state.clients.resultBytes(),
                state.viewsEntered(),
                state.ignored(),
                viewChanger.timer(),
                concerns);
    }
}
