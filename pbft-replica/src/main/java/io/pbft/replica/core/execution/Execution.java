package io.pbft.replica.core.execution;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.ReplyTree;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.core.admin.AdminOutcome;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.LogBindings;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Executes committed batches exactly once and in order, and replies to clients. Every decision passes through this
 * class, regardless of how it arrived. {@code lastExecuted} either advances by one or jumps to an installed checkpoint.
 * Not thread-safe.
 */
public final class Execution {
    /** The number of request timeouts for which null requests up to one checkpoint count as progress. */
    public static final int NULL_PROGRESS_TIMEOUTS = 8;

    /** The size of a page of registrations without its entries. */
    private static final int REGISTRATION_PAGE_HEADER_BYTES = 32;

    /**
     * The batch that is currently executing. {@code batch} is the batch as it was ordered, and {@code recorded} is the
     * batch that the ledger records, which lacks the requests that the {@link BatchFilter} has omitted.
     */
    private record RunningBatch(
            long seq,
            Batch batch,
            Batch recorded,
            Digest recordedDigest,
            BatchFilter filter,
            List<Request> requests,
            List<ClientTable.PlannedOperation> operations) {}

    private final ReplicaState state;
    private final Registry registry;
    private final Replies replies;
    private final ClientKeyChanges keyChanges;
    private @Nullable RunningBatch runningBatch;

    /** The positions of the running batch's operations that the application executes. */
    private final BitSet runByStateMachine = new BitSet();

    /** The running batch's operations that the registry executes, in order. */
    private final List<RegistryCall> runByRegistry = new ArrayList<>();

    /** The running batch's operations that have bound a log or were refused because of their log, in order. */
    private final List<LogCall> decidedByLog = new ArrayList<>();

    private int quotaCallCount;
    private long executedOperations;

    /**
     * The view and checkpoint of the current run of null requests, and when that run started. See {@link #isNullRequestProgress}.
     */
    private long nullRunView = Slot.NO_VIEW;

    private long nullRunCheckpoint;
    private long nullRunStartTick;

    private final BatchDeferral deferral;
    private final WriteThrottle throttle;
    private final LedgerCommitment ledger;
    private final RepairExecutor repairs;

    /** @param registry the registry that {@code state} reads */
    public Execution(ReplicaState state, Registry registry, Replies replies) {
        this.state = state;
        this.registry = registry;
        this.replies = replies;
        this.keyChanges = new ClientKeyChanges(state, registry);
        this.deferral = new BatchDeferral(state);
        this.throttle = new WriteThrottle(state);
        this.ledger = new LedgerCommitment(state);
        this.repairs = new RepairExecutor(state, this);
    }

    public LedgerCommitment ledger() {
        return ledger;
    }

    public RepairAnnouncements repairAnnouncements() {
        return repairs.announcements;
    }

    public void onOutcomeDiffered(long seq, Effects out) {
        repairs.onOutcomeDiffered(seq, out);
    }

    public boolean isWritingSnapshot() {
        return throttle.isWritingCheckpoint();
    }

    public void onSnapshotTaken(long seq) {
        throttle.onCheckpointWritten(seq);
    }

    public boolean isExecutingBatch() {
        return runningBatch != null;
    }

    /** Returns the sequence number of the batch that is executing, or 0 if there is none. */
    long runningSeq() {
        return runningBatch == null ? 0 : runningBatch.seq();
    }

    /**
     * Returns the number of calls that were inserted at the start of the last batch to apply the quotas of earlier
     * proposals. No client sent these calls, so they have results but no replies.
     */
    public int quotaCallCount() {
        return quotaCallCount;
    }

    public long executedOperations() {
        return executedOperations;
    }

    /** Starts the next batch if it is committed and available, and no batch or state transfer is running. */
    public void executeNextBatch(Effects out) {
        keyChanges.publishIfChanged(out);
        if (registry.pollActivated(state.lastExecuted())) {
            state.reportEvent(
                    out,
                    CoreEvent.ADMINISTRATORS_BEGAN,
                    state.lastExecuted(),
                    "administrators can now change client registrations at run time");
        }
        if (runningBatch != null || state.isTransferringState()) {
            return;
        }
        if (repairs.executeNext(out)) {
            return;
        }
        Slot slot = state.log.find(state.lastExecuted() + 1);
        if (slot == null) {
            return;
        }
        Batch batch = slot.executableBatch();
        CommitCertificate committed = slot.commitCertificate();
        if (batch == null || committed == null) {
            return;
        }
        if (state.jarBarrier.onNextBatch(batch) && !throttle.hasCheckpointOfCurrentState()) {
            takeExtraSnapshot(out);
        }
        if (state.jarBarrier.isWaiting()) {
            return;
        }
        // The throttle does not delay null requests. They write no data, and the primary orders them to reach a
        // checkpoint sooner, which is often the checkpoint that the replicas need to free their logs.
        if (!batch.isNull() && !throttle.tryAdmitBatch()) {
            return;
        }
        startBatch(slot.seq, committed.digest(), batch, out);
    }

    /**
     * Starts a batch that comes from a certified ledger or from a repair instead of the log. The caller has already
     * verified the batch, so it needs no commit certificate. The write throttle does not apply.
     */
    public void replayNextBatch(Digest digest, Batch batch, Effects out) {
        keyChanges.publishIfChanged(out);
        startBatch(state.lastExecuted() + 1, digest, batch, out);
    }

    /** Starts the last sequence number of a repair, which records it. Returns false if its signers lack the authority. */
    public boolean tryRecordRepair(ApprovedRepair approved, Effects out) {
        if (!registry.isApproved(approved)) {
            return false;
        }
        out.add(new Effect.SuspendService(approved.repair().service()));
        if (state.parameters.hasLedger()) {
            ledger.appendRepair(state.lastExecuted() + 1, approved, out);
        }
        replayNextBatch(NewViewPlan.NULL_DIGEST, Batch.NULL, out);
        return true;
    }

    private void startBatch(long seq, Digest digest, Batch batch, Effects out) {
        long timeMillis = Math.max(state.agreedTimeMillis(), batch.timeMillis());
        ExecutionParameters activeParameters = ExecutionParameters.activeAt(state.config.terms(), seq);
        state.clientTable.setParameters(
                registry.isActiveAt(seq)
                        ? activeParameters.withClientCount(registry.activeClientCount())
                        : activeParameters);
        state.eventLog.setRetention(activeParameters.eventBytesMax(), seq);
        BatchFilter filter = new BatchFilter(state, registry, batch, timeMillis);
        List<Request> requests = new ArrayList<>(batch.requests().size());
        List<ClientTable.PlannedOperation> planned = new ArrayList<>();
        TreeSet<Integer> clients = new TreeSet<>();
        deferral.onBatchStarted();
        for (int i = 0; i < batch.requests().size(); i++) {
            Request request = batch.requests().get(i).statement();
            if (!registry.isSignedWithCurrentKey(seq, batch, i)) {
                // The request gets no reply, consumes no request number, opens no session and is not progress.
                state.countIgnored(IgnoreReason.ORDERED_REQUEST_KEY_NOT_CURRENT);
                continue;
            }
            requests.add(request);
            if (request.client() >= Administrators.FIRST_ID) {
                state.markAdminBatch();
            }
            if (!state.pacing.isPaced(request.client()) || !state.clientTable.isSettled(request)) {
                state.pacing.onTurn(request.client());
            }
            if (filter.admit(i)) {
                clients.add(request.client());
                if (!deferral.tryDeferBehindEarlier(request)) {
                    planned.addAll(state.clientTable.planOperations(seq, timeMillis, request));
                }
            }
        }
        Optional<Batch> reduced = filter.reducedBatch();
        Batch recorded = reduced.orElse(batch);
        Digest recordedDigest = recorded.isNull()
                ? Batch.NULL.digest()
                : reduced.map(Batch::digest).orElse(digest);
        state.advanceAgreedTime(recorded.timeMillis());
        runningBatch = new RunningBatch(seq, batch, recorded, recordedDigest, filter, requests, planned);
        out.add(new Effect.Execute(
                seq,
                state.agreedTimeMillis(),
                recordedDigest,
                planCalls(seq, planned, !clients.isEmpty()),
                state.clientTable.resultBudget(clients),
                registry.revokedClients(),
                registry.ownership(),
                digest,
                state.outcomes.head().digest(),
                state.outcomes.remainingBytes(),
                state.outcomes.next(seq, recordedDigest)));
    }

    private List<Effect.OperationCall> planCalls(
            long seq, List<ClientTable.PlannedOperation> planned, boolean hasRequests) {
        List<Effect.OperationCall> calls = new ArrayList<>();
        // Quotas that earlier proposals have set are applied before all other calls, so no operation of a new client
        // runs without its quota. They wait for a batch with an admitted request. Any other batch may count as a null
        // request, which must not change the state, because the ledger does not record it.
        if (hasRequests) {
            registry.drainQuotaChanges()
                    .forEach(change -> calls.add(new Effect.OperationCall(Administrators.FIRST_ID, change)));
        }
        quotaCallCount = calls.size();
        runByStateMachine.clear();
        runByRegistry.clear();
        decidedByLog.clear();
        for (int position = 0; position < planned.size(); position++) {
            ClientTable.PlannedOperation operation = planned.get(position);
            Effect.OperationCall call = operation.rejection() == null ? route(seq, operation) : null;
            if (call != null) {
                runByStateMachine.set(position);
                calls.add(call);
            }
        }
        return calls;
    }

    private static boolean isAdminRequest(Request request) {
        return request.client() >= Administrators.FIRST_ID;
    }

    /** Returns the call that the application executes, or null if the core itself produces the outcome. */
    private Effect.@Nullable OperationCall route(long seq, ClientTable.PlannedOperation planned) {
        int client = planned.request().client();
        if (!isAdminRequest(planned.request())) {
            Rights rights = registry.permissions(client);
            Optional<LogBindings.Verdict> verdict = state.clientTable.logs.appliesTo(rights)
                    ? state.clientTable.logs.apply(client, planned.number(), planned.operation())
                    : Optional.empty();
            if (verdict.isEmpty()) {
                return new Effect.OperationCall(client, planned.operation(), rights);
            }
            decidedByLog.add(new LogCall(planned, verdict.get()));
            return null;
        }
        Optional<AdminOperation> decoded = Registry.decode(planned.operation());
        AdminOperation.ForApplication admitted = decoded.flatMap(
                        operation -> registry.admitToStateMachine(seq, operation, state.agreedTimeMillis()))
                .orElse(null);
        if (admitted == null) {
            runByRegistry.add(new RegistryCall(planned, decoded));
            return null;
        }
        // A proposal is admitted as a different operation, which has no encoding yet.
        Bytes encoding = admitted.equals(decoded.orElseThrow()) ? planned.operation() : admitted.encode();
        return new Effect.OperationCall(client, encoding, registry.permissions(client), admitted);
    }

    /** @param operation is empty for the probe of a session, which changes nothing */
    private record RegistryCall(ClientTable.PlannedOperation planned, Optional<AdminOperation> operation) {}

    private record LogCall(ClientTable.PlannedOperation planned, LogBindings.Verdict verdict) {}

    /**
     * Returns whether a null request counts as progress, which restarts the timer that leads to a view change.
     *
     * <p>Normally it does not, or a faulty primary could order only null requests and never be replaced. However, a
     * correct primary must order them to reach the checkpoint that frees a full log, an era boundary, or the activation
     * of the registry. They then count, but only for {@link #NULL_PROGRESS_TIMEOUTS} request timeouts per checkpoint
     * interval and view, which is enough on a slow network. A client request in between does not restart that period.
     * Otherwise, a faulty primary could gain a new period with each request that it lets through.
     */
    private boolean isNullRequestProgress(long seq, Batch batch) {
        if (!batch.isNull() || !(state.log.logSize().mayBeFullOnPrimary() || state.needsNullRequests())) {
            return false;
        }
        long interval = state.config.checkpointFrom(seq);
        if (nullRunView != state.view() || nullRunCheckpoint != interval) {
            nullRunView = state.view();
            nullRunCheckpoint = interval;
            nullRunStartTick = state.currentTick();
        }
        long timeoutTicks = (long) NULL_PROGRESS_TIMEOUTS
                * state.progress.backoffTimeoutTicks(state.parameters.requestTimeoutMillis());
        return state.currentTick() - nullRunStartTick < timeoutTicks;
    }

    /** Records the results of the running batch, replies to its clients, and takes a checkpoint if one is due. */
    public void onExecuted(Input.Executed executed, Effects out) {
        RunningBatch done = InvariantViolation.checkNotNull(
                runningBatch, "an execution result arrived while no batch was executing");
        InvariantViolation.check(
                done.seq() == executed.seq(), "an execution result is not for the batch that was executing");
        runningBatch = null;
        List<Effect.UnsignedReply> timerOutcomes = recordTimers(executed);
        List<Effect.UnsignedReply> unsignedReplies =
                new ArrayList<>(done.operations().size());
        int executedCount = recordResults(done, executed, unsignedReplies);
        executedOperations += executedCount;
        // A null request is not progress. Neither is an already settled request, unless it was in the local queue.
        // Otherwise a primary could replay old requests forever and never be replaced.
        boolean progress = executedCount > 0;
        progress |= updateQueue(done, out);
        if (state.clientTable.setFeatureLevel(executed.featureLevel())) {
            state.queue.dropSettled(state.clientTable);
        }
        // A fired timer counts as progress only if no client request is due. Otherwise, a service with a periodic timer
        // would keep restarting the backups' request timers, and a primary that ignores all clients would seem to work.
        progress |= !timerOutcomes.isEmpty() && !state.queue.hasDueRequest(state.currentTick());
        state.markExecuted(done.seq());
        if (progress || isNullRequestProgress(done.seq(), done.batch())) {
            state.progress.recordProgress();
        }
        publishOutcomes(done, timerOutcomes, unsignedReplies, out);
        takeSnapshotIfDue(done, out);
    }

    /** Caches the results, adds their replies to {@code unsignedReplies}, and returns the number of executed operations. */
    private int recordResults(RunningBatch done, Input.Executed executed, List<Effect.UnsignedReply> unsignedReplies) {
        // The first results belong to quota changes, which no client is waiting for.
        List<Input.Result> results =
                executed.results().subList(quotaCallCount, executed.results().size());
        int next = 0;
        int position = 0;
        int call = quotaCallCount;
        for (ClientTable.PlannedOperation planned : done.operations()) {
            boolean hasResult = runByStateMachine.get(position++);
            Outcome refused = planned.rejection();
            if (refused != null) {
                unsignedReplies.add(
                        replies.buildReply(planned, newCachedReply(done.seq(), planned, refused, Bytes.EMPTY)));
                continue;
            }
            if (hasResult && BatchDeferral.isDeferred(executed, call++)) {
                deferral.defer(done.seq(), planned);
                continue;
            }
            deferral.markServed(planned.request().client());
            if (!hasResult) {
                continue;
            }
            Input.Result result = results.get(next++);
            ClientTable.CachedReply reply = newCachedReply(done.seq(), planned, result.outcome(), result.content());
            state.clientTable.cacheReply(planned, reply);
            state.eventLog.add(
                    done.seq(), state.agreedTimeMillis(), planned.request().client(), result.events());
            unsignedReplies.add(replies.buildReply(planned, reply));
        }
        InvariantViolation.check(
                next == results.size(), "the number of results differs from the number of executed operations");
        for (LogCall decided : decidedByLog) {
            ClientTable.CachedReply reply = newCachedReply(
                    done.seq(),
                    decided.planned(),
                    decided.verdict().outcome(),
                    decided.verdict().result());
            state.clientTable.cacheReply(decided.planned(), reply);
            unsignedReplies.add(replies.buildReply(decided.planned(), reply));
        }
        registry.setFeatureLevel(executed.featureLevel());
        // The registry's operations run last. The driver has checked the other results against the result budget as it
        // was at the start of the batch. If an administrative result were cached first, it could take space that the
        // driver had already given to one of them, and caching that result would then exceed the budget.
        for (RegistryCall admin : runByRegistry) {
            unsignedReplies.add(replies.buildReply(admin.planned(), executeAdminOperation(done.seq(), admin)));
        }
        return next + decidedByLog.size() + runByRegistry.size();
    }

    /** Removes the batch's requests from the queue unless they were deferred, and returns whether it removed any. */
    private boolean updateQueue(RunningBatch done, Effects out) {
        boolean hasRemoved = false;
        for (Request request : done.requests()) {
            if (state.queue.conflictsWithQueued(request)) {
                state.reportConflictingRequest(request, out);
            }
            if (!deferral.tryRequeue(request)) {
                hasRemoved |= state.queue.onExecuted(request, state.currentTick());
            }
        }
        return hasRemoved;
    }

    private void takeSnapshotIfDue(RunningBatch done, Effects out) {
        if (state.config.isCheckpoint(done.seq())) {
            Map<Bytes, Optional<Bytes>> changes = state.clientTable.evictIdleAndDrainChanges(state.agreedTimeMillis());
            state.eventLog.trim();
            state.outcomes.onRegularCheckpoint();
            // Evicting a session settles its queued requests, and the primary drops them instead of ordering them. A
            // backup must drop them too. Otherwise they would pile up in its queue until it applied backpressure and
            // stopped reading from their client.
            state.queue.dropSettled(state.clientTable);
            takeSnapshot(done.seq(), changes, out);
        } else if (!state.isRepairing()
                && state.statesDiffer()
                && DivergenceRecovery.isExtraCheckpoint(state, done.seq(), done.batch())) {
            takeExtraSnapshot(out);
        }
    }

    /** Adds the events of the timers that have fired to the event log, and returns their outcomes for the ledger. */
    private List<Effect.UnsignedReply> recordTimers(Input.Executed executed) {
        state.setNextTimerMillis(executed.nextTimerMillis());
        List<Effect.UnsignedReply> outcomes = new ArrayList<>();
        for (Input.TimerResult timer : executed.timers()) {
            Input.Result result = timer.result();
            state.eventLog.add(executed.seq(), state.agreedTimeMillis(), Emitted.TIMER, result.events());
            outcomes.add(new Effect.UnsignedReply(
                    FiredTimer.CLIENT,
                    timer.deadlineMillis(),
                    outcomes.size(),
                    executed.seq(),
                    state.agreedTimeMillis(),
                    Digest.of(timer.operation()),
                    result.outcome(),
                    result.content(),
                    false));
        }
        return outcomes;
    }

    /** Takes a checkpoint between the regular ones. It evicts nothing, so it has no effect on later states. */
    public void takeExtraSnapshot(Effects out) {
        takeSnapshot(state.lastExecuted(), state.clientTable.drainChanges(), out);
    }

    /** Adds the outcomes of a batch to the ledger, if there is one, and sends them to the clients. */
    private void publishOutcomes(
            RunningBatch done, List<Effect.UnsignedReply> timers, List<Effect.UnsignedReply> outcomes, Effects out) {
        Optional<ReplyTree> tree = Optional.empty();
        if (state.parameters.hasLedger() && !done.recorded().isNull()) {
            ReplyTree all = ReplyTree.of(
                    Stream.concat(timers.stream(), outcomes.stream()).toList());
            ledger.append(done.seq(), done.recordedDigest(), done.recorded(), all, out);
            tree = timers.isEmpty() ? Optional.of(all) : Optional.empty();
        }
        if (state.isRepairing()) {
            return;
        }
        if (!outcomes.isEmpty()) {
            out.add(new Effect.SendReplies(state.view(), outcomes, tree));
        }
        List<Effect.UnsignedReply> unrecorded = done.filter().unrecordedReplies(done.seq(), replies);
        if (!unrecorded.isEmpty()) {
            out.add(new Effect.SendReplies(state.view(), unrecorded));
        }
    }

    private void takeSnapshot(long seq, Map<Bytes, Optional<Bytes>> changes, Effects out) {
        registry.drainChanges(seq, changes);
        state.eventLog.drainChanges(changes);
        state.outcomes.storeHead(changes);
        if (state.parameters.hasLedger()) {
            ledger.drainChanges(seq, changes);
        }
        changes.put(SystemEntry.AGREED_TIME.key(), Optional.of(ClientTable.encodeLongs(state.agreedTimeMillis())));
        throttle.onCheckpointStarted(seq);
        out.add(new Effect.TakeSnapshot(seq, changes));
    }

    /** Executes an administrative operation. Any change takes effect with the next batch. */
    private ClientTable.CachedReply executeAdminOperation(long seq, RegistryCall call) {
        ClientTable.PlannedOperation planned = call.planned();
        int client = planned.request().client();
        ResultBudget budget = state.clientTable.resultBudget(Collections.singleton(client));
        Map<Integer, PublicKey> learners = registry.learnerKeys();
        // A faulty client can fill the pool that all clients share for their cached results. A full page of a listing
        // would then be rejected, and administrators could not look up the client to revoke it. In that case, shrink
        // the page to the share that is guaranteed to each client.
        boolean hasCapacity = budget.newMeter().tryCharge(client, AdminResult.RegistrationPage.BYTES_MAX);
        long pageBytes = hasCapacity
                ? AdminResult.RegistrationPage.BYTES_MAX
                : budget.shareBytes() - REGISTRATION_PAGE_HEADER_BYTES;
        long configuration = registry.configurationNumber();
        AdminOutcome executed = call.operation()
                .map(operation ->
                        registry.executeAdminOperation(seq, client, operation, state.agreedTimeMillis(), pageBytes))
                .orElse(new AdminOutcome(Bytes.EMPTY, List.of()));
        executed.changedNodes().forEach(keyChanges::onClientChanged);
        keyChanges.onLearnersChanged(learners);
        if (configuration != registry.configurationNumber()) {
            keyChanges.onRegistrationChanged();
        }
        Bytes result = executed.result();
        boolean fits = budget.newMeter().tryCharge(client, result.size());
        ClientTable.CachedReply reply = fits
                ? newCachedReply(seq, planned, Outcome.EXECUTED, result)
                : newCachedReply(seq, planned, Outcome.RESULTS_FULL, Bytes.EMPTY);
        state.clientTable.cacheReply(planned, reply);
        return reply;
    }

    private ClientTable.CachedReply newCachedReply(
            long seq, ClientTable.PlannedOperation planned, Outcome outcome, Bytes result) {
        return new ClientTable.CachedReply(
                seq, state.agreedTimeMillis(), Digest.of(planned.operation()), outcome, result);
    }

    /** Returns the agreed time in the system entries of a state, or 0 if it is absent. */
    public static long agreedTimeMillis(List<StateView.Entry> system) {
        for (StateView.Entry entry : system) {
            if (SystemEntry.AGREED_TIME.matches(entry.key())) {
                return entry.value().asReadOnlyBuffer().getLong();
            }
        }
        return 0;
    }

    /** Returns the next deadline in the system entries of a state, or empty if its timers have not been activated. */
    public static OptionalLong nextTimerMillis(List<StateView.Entry> system) {
        return system.stream()
                .filter(entry -> SystemEntry.NEXT_TIMER.matches(entry.key()))
                .mapToLong(entry -> entry.value().getLong(0))
                .findFirst();
    }

    /** Resets execution to the checkpoint at {@code seq}, regardless of what was executed before. */
    public void resetToCheckpoint(long seq, Digest root, List<StateView.Entry> system) {
        InvariantViolation.check(runningBatch == null, "the state was replaced while a batch was executing");
        throttle.clear();
        state.resumeFromCheckpoint(seq, agreedTimeMillis(system));
        state.setNextTimerMillis(nextTimerMillis(system).orElse(Input.Executed.NO_TIMER));
        state.clientTable.load(system);
        state.clientTable.setFeatureLevel(StoredSettings.featureLevelIn(system));
        state.eventLog.load(system);
        state.outcomes.load(system);
        state.jarBarrier.load(seq, system);
        ledger.load(seq, system);
        state.eventLog.setRetention(
                ExecutionParameters.activeAt(state.config.terms(), seq + 1).eventBytesMax(), seq + 1);
        if (registry.hasAdministrators()) {
            Map<Integer, PublicKey> before = registry.activeKeys();
            registry.load(system);
            keyChanges.onRegistryReplaced(before);
        }
        state.localCheckpoints.resumeFrom(seq, root);
        repairs.onStateLoaded(seq, root, system);
        state.queue.dropSettled(state.clientTable);
    }
}
