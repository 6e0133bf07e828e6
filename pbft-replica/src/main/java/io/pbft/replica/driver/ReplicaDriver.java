package io.pbft.replica.driver;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.Outbox;
import io.pbft.replica.StateMachine;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.host.limits.HostContext;
import io.pbft.replica.journal.PromiseSealer;
import io.pbft.replica.limits.CallWork;
import io.pbft.replica.outcome.ConfirmedState;
import io.pbft.replica.outcome.DivergentBatch;
import io.pbft.replica.outcome.RecentBatches;
import io.pbft.replica.transfer.MemorySpoolFile;
import io.pbft.replica.transfer.SpoolFile;
import io.pbft.replica.transfer.StateRefetcher;
import io.pbft.replica.transfer.StateServer;
import io.pbft.replica.transfer.StateSync;
import io.pbft.replica.votes.PeerVotes;
import io.pbft.replica.votes.VoteReport;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Executor;

/**
 * Executes the effects of a replica's core. The driver is the only connection between the protocol and its environment,
 * and servers and the simulator use the same class. It has no threads, clock or randomness of its own.
 *
 * <p><b>Ordering.</b> The core processes one input at a time, and all effects of an input are executed in order before
 * the next input. If an effect produces an input immediately, such as an execution result, that input is queued. Long
 * chains of events therefore never recurse:
 *
 * <pre>
 * handle(input) -> inputs -> core.step -> effects -> executed -> inputs (Executed, own promise, ...) -> ...
 * </pre>
 *
 * <p><b>Halting.</b> A disk failure, a violated core invariant or an {@link Error} in the state machine halts the
 * driver. A halted driver ignores all input and sends nothing, and the replica must restart from its durable state. The
 * driver also stops at the end of an era, and the replica starts a new driver for the next era.
 *
 * <p>Not thread-safe. {@link #handle} and the callbacks of the journal and the state store must run on the same thread.
 */
public final class ReplicaDriver {
    /**
     * The driver's dependencies, which are the only difference between a server and a simulation.
     *
     * @param sealer signs messages; also used on the journal's thread and by {@code replyExecutor}
     * @param replyExecutor signs and sends replies, in any order. {@code Runnable::run} does so on the driver's thread
     * @param enforcesDeclaration whether a cluster whose founders have excluded embedded services refuses them until it
     *     confirms all outcomes. A simulation embeds its service in any cluster, so it passes false
     */
    public record Dependencies(
            Sealer sealer,
            Journal journal,
            StateStore store,
            StateMachine stateMachine,
            Outbox outbox,
            DriverListener listener,
            Executor replyExecutor,
            LedgerSink ledger,
            SpoolFile spool,
            boolean enforcesDeclaration) {
        /** Creates the dependencies of a replica without a ledger, and without space to spool decisions. */
        public Dependencies(
                Sealer sealer,
                Journal journal,
                StateStore store,
                StateMachine stateMachine,
                Outbox outbox,
                DriverListener listener,
                Executor replyExecutor) {
            this(
                    sealer,
                    journal,
                    store,
                    stateMachine,
                    outbox,
                    listener,
                    replyExecutor,
                    LedgerSink.NONE,
                    new MemorySpoolFile(0),
                    false);
        }
    }

    /** The limit on result bytes of unordered reads per tick, for all clients together. */
    public static final long READ_BYTES_MAX = ReadThrottle.BYTES_PER_TICK_MAX;

    /**
     * The read budget that a query uses if it cannot run because a jar is missing. It returns no result, but each
     * attempt searches the disk for the jar, so it must not be free.
     */
    private static final int MISSING_JAR_COST_BYTES = 1 << 20;

    private final Config config;
    private final Core core;
    private final Dependencies dependencies;
    private final PromiseSender promises;
    private final ClientResponder responder;
    private final Sealer learnerSealer;
    private final ActiveSettings settings;
    private final OperationRunner operationRunner;
    private final ConfirmedState confirmedState;
    private final QueryMeter queryMeter;
    private final OperationRunner queryRunner;
    private final ReadThrottle readThrottle;
    private final StateTransfer transfer;
    private final StateServer stateServer;
    private final StateRefetcher stateRefetcher;
    private final ObsoleteVoteFilter obsoleteVotes;
    private final PeerVotes peerVotes;

    /** The sequence number of the current state. It is set by the first execution or query. */
    private volatile long executedSeq;

    private volatile long highestCommitSentSeq;

    private long agreedTimeMillis;

    private final Deque<Input> pendingInputs = new ArrayDeque<>();
    private final Deque<Effect> pendingEffects = new ArrayDeque<>();
    private final Effects stepEffects = new Effects();
    private final RecentBatches recentBatches = new RecentBatches();
    private boolean drainingQueues;
    private boolean isCollectingReads;
    private boolean mayHaveUnsyncedOutcome;

    /** Volatile because the reply executor also reads it. */
    private volatile boolean halted;

    /**
     * Creates a driver with the default read budget.
     *
     * @param found the reservation that an earlier process left in the journal
     */
    public ReplicaDriver(Config config, Core core, Reservation found, Dependencies dependencies) {
        this(config, core, found, dependencies, READ_BYTES_MAX);
    }

    /** Creates a driver with a read budget of {@code readBytes}; see {@link #READ_BYTES_MAX}. */
    public ReplicaDriver(Config config, Core core, Reservation found, Dependencies dependencies, long readBytes) {
        this.config = config;
        this.core = core;
        this.highestCommitSentSeq = core.highestCommitSentSeq();
        this.dependencies = dependencies;
        this.promises = new PromiseSender(this, config, found, dependencies);
        this.responder = new ClientResponder(config, core, dependencies, this::isHalted);
        this.learnerSealer = dependencies.sealer().asLearner();
        this.settings = new ActiveSettings(
                dependencies.store(),
                dependencies.sealer().clusterId(),
                config.era().genesisJars());
        if (dependencies.enforcesDeclaration()) {
            settings.enforceDeclaration();
        }
        dependencies.ledger().useFeatureLevel(settings::featureLevel);
        this.operationRunner = new OperationRunner(
                dependencies.stateMachine(),
                dependencies.store(),
                settings,
                dependencies.listener()::onOperationFailed);
        this.confirmedState =
                new ConfirmedState(dependencies.store(), config.heap().unconfirmed());
        operationRunner.beforeWrite = confirmedState::beforeWrite;
        this.queryMeter = new QueryMeter(dependencies.stateMachine());
        this.queryRunner = new OperationRunner(
                queryMeter, dependencies.store(), settings, dependencies.listener()::onOperationFailed);
        this.readThrottle =
                new ReadThrottle(config.parameters(), readBytes, config.heap().reads());
        this.obsoleteVotes = new ObsoleteVoteFilter(config.parameters().window());
        obsoleteVotes.onCheckpointStable(core.report().stableCheckpoint());
        obsoleteVotes.onView(core.report().view());
        this.peerVotes = new PeerVotes(config);
        int tickMillis = config.parameters().tickMillis();
        StateSync.EventListener notes = (event, seq, detail) -> dependencies
                .listener()
                .onCoreEvent(new Effect.ReportEvent(event, core.report().view(), seq, detail));
        this.transfer = new StateTransfer(config, dependencies, notes, this::handle, this::onStateInstalled);
        this.stateServer = new StateServer(dependencies.store(), dependencies.outbox(), tickMillis);
        this.stateRefetcher = new StateRefetcher(
                config.self(), config.era().members(), tickMillis, dependencies.store(), dependencies.outbox(), notes);
    }

    /** Processes an input and all of its immediate consequences. Does nothing if the driver has halted. */
    public void handle(Input input) {
        if (halted) {
            return;
        }
        pendingInputs.add(input);
        if (drainingQueues) {
            return;
        }
        drainingQueues = true;
        try {
            drainQueues();
            if (!isCollectingReads) {
                responder.signReads();
            }
        } catch (Throwable cause) {
            halt(cause);
        } finally {
            drainingQueues = false;
        }
    }

    /** Runs code that calls {@link #handle} repeatedly, and then signs the answers to all its certified reads together. */
    public void sharingSignatures(Runnable inputs) {
        isCollectingReads = true;
        try {
            inputs.run();
        } finally {
            isCollectingReads = false;
        }
        responder.signReads();
    }

    /** Halts the driver permanently. Only the first cause is reported. Must be called on the driver's thread. */
    public void halt(Throwable cause) {
        pendingInputs.clear();
        pendingEffects.clear();
        transfer.stop();
        if (!halted) {
            halted = true;
            dependencies.listener().onHalted(cause);
        }
    }

    /** Returns whether the driver has halted. Thread-safe. */
    public boolean isHalted() {
        return halted;
    }

    /** Returns the filter for messages that need not be verified or passed to {@link #handle}. Thread-safe. */
    public ObsoleteVoteFilter obsoleteVotes() {
        return obsoleteVotes;
    }

    /** Returns whether the caller can discard a message without verifying it. The vote is still observed. Thread-safe. */
    public boolean discardIfObsolete(NodeId from, Message message) {
        boolean isObsolete = obsoleteVotes.isObsolete(from, message);
        if (isObsolete) {
            peerVotes.onMessage(from, message);
        }
        return isObsolete;
    }

    /** Returns this replica's observations of its peers' votes. Thread-safe. */
    public VoteReport voteReport(Verifier verifier) {
        return peerVotes.report(verifier);
    }

    public ReplicaReport report() {
        return core.report();
    }

    /** Returns the sequence number of the latest execution or query, or 0 before the first. Thread-safe. */
    public long executedSeq() {
        return executedSeq;
    }

    /** See {@link Core#highestCommitSentSeq}. Thread-safe, and current even while the driver's thread is stuck. */
    public long highestCommitSentSeq() {
        return highestCommitSentSeq;
    }

    /**
     * Returns a batch on whose outcome the replicas disagree, for diagnostics. This is the batch of
     * {@link Core#divergentOutcome} if no outcome has a quorum, or else a batch for which a peer voted for a different
     * outcome than this replica. Must be called on the driver's thread.
     */
    public Optional<DivergentBatch> divergentBatch() {
        return core.divergentOutcome()
                .flatMap(outcome ->
                        recentBatches.callsAt(outcome.seq()).map(calls -> new DivergentBatch(outcome, calls)))
                .or(() -> recentBatches.retainDisputed(peerVotes.differingOutcomeSeq()));
    }

    /** See {@link Core#waiting}. Must be called on the driver's thread, or after that thread has ended. */
    public List<Signed<Request>> pendingRequests() {
        return core.waiting();
    }

    /** Returns {@link Core#waitingOf} plus a charge for dropped reads. Must be called on the driver's thread. */
    public int pendingRequestCount(int client) {
        return core.waitingOf(client) + readThrottle.droppedReadPenalty(client);
    }

    /** Returns the progress of the current state transfer, if any. Must be called on the driver's thread. */
    public Optional<TransferReport> transferReport() {
        return transfer.report();
    }

    /** See {@link Core#registrationsAt}. Must be called on the driver's thread. */
    public List<Registration> registrationsAt(long configuration) {
        return core.registrationsAt(configuration);
    }

    /** See {@link Core#ledgerBudgetsAt}. Must be called on the driver's thread. */
    public List<LedgerBudget> ledgerBudgetsAt(long timeMillis) {
        return core.ledgerBudgetsAt(timeMillis);
    }

    /** Returns the settings as of the last executed operation. Thread-safe. */
    public ClusterSettings settings() {
        return settings.get();
    }

    /** Returns the pinned jars as of the last executed operation. Thread-safe. */
    public List<JarVersion> jars() {
        return settings.jars();
    }

    /**
     * Returns whether the cluster refuses embedded and unpinned services as of the last executed operation.
     * Thread-safe.
     */
    public boolean refusesEmbedded() {
        return settings.refusesEmbedded();
    }

    /** Returns the rules of the jars with work limits as of the last executed operation. Thread-safe. */
    public Map<String, JarRules> jarRules() {
        return settings.rules();
    }

    /** Returns the feature level as of the last executed operation. Thread-safe. */
    public int featureLevel() {
        return settings.featureLevel();
    }

    /** Returns the quotas that are closest to their limits. Thread-safe. */
    public List<ClientQuota> fullestQuotas(int count) {
        return settings.quotas().fullest(count);
    }

    /**
     * Reports the state from a repair file to the core once it is durable, unless a state transfer has started in the
     * meantime. That transfer will replace the state again and report it. If both were reported, the core would resume
     * execution after the first report, and halt on the second, which it no longer expects.
     */
    private void onKeptStateWritten(Input.StateInstalled state) {
        if (!transfer.isActive()) {
            onStateInstalled(state);
        }
    }

    private void onStateInstalled(Input.StateInstalled state) {
        SystemEntry.requireKnown(state.systemEntries());
        settings.reload(state.systemEntries());
        confirmedState.onStateLoaded();
        obsoleteVotes.setCertifiedOutcomeSeq(0);
        dependencies.listener().onStateInstalled(state.systemEntries());
        dependencies.listener().onVersionsMayHaveChanged();
        handle(state);
    }

    private void drainQueues() {
        while (!halted) {
            Effect effect = pendingEffects.poll();
            if (effect != null) {
                executeEffect(effect);
                continue;
            }
            Input input = pendingInputs.poll();
            if (input == null) {
                return;
            }
            if (!handleStateTransfer(input)) {
                peerVotes.onInput(input);
                refuseBlockedStaleRead(input);
                core.step(input, stepEffects);
                responder.onStep(input);
                if (input instanceof Input.StateInstalled state && hasChainEnded(state)) {
                    responder.holdUntilStepIsDurable();
                }
                pendingEffects.addAll(stepEffects.drain());
            }
        }
    }

    /**
     * Returns whether the installed state once had its outcomes confirmed, but no active jar requires that now.
     * Responses must then wait until the proof of this checkpoint is in the journal (rule: repair keeps executed
     * batches).
     *
     * <p>Suppose that the journal has an outcome that was never confirmed. The replica then lets a repair drop the
     * batches after that outcome, because it has held their replies. Installing this state releases the replies, and no
     * further confirmation will be journaled, so only the checkpoint's proof records that fact. If the replica replied
     * and crashed before the proof was durable, it could later accept a repair that drops a batch whose result a client
     * has received.
     */
    private boolean hasChainEnded(Input.StateInstalled state) {
        return !settings.confirmsOutcomes()
                && state.systemEntries().stream().anyMatch(entry -> SystemEntry.LAST_OUTCOME.matches(entry.key()));
    }

    /** Stops this driver at the era boundary. The next era's driver takes over. */
    private void endEra(Link proof) {
        // If the listener cannot persist the proof, it throws and the driver halts, as after any disk failure.
        dependencies.listener().onEraEnded(proof);
        pendingInputs.clear();
        pendingEffects.clear();
        transfer.stop();
        halted = true;
    }

    /**
     * Handles state transfer messages, which bypass the core. The core only starts a transfer and receives its result.
     * Returns whether the input was consumed.
     */
    private boolean handleStateTransfer(Input input) {
        if (input instanceof Input.Tick tick) {
            readThrottle.tick(this::runQueuedQuery);
            transfer.tick(tick.wallMillis());
            obsoleteVotes.setSpooledSeq(transfer.spooledSeq());
            obsoleteVotes.setFarBehind(
                    transfer.isBehindTarget() && core.report().status() == ReplicaReport.Status.REJOINING);
            stateServer.tick();
            if (!transfer.isActive()) {
                stateRefetcher.tick();
            }
            return false;
        }
        if (!(input instanceof Input.Received received)) {
            return false;
        }
        if (received.message().message() instanceof Decision decision) {
            transfer.onDecision(decision);
        }
        if (received.message().message() instanceof StateFetch fetch) {
            stateServer.onFetch(received.message().from().index(), fetch);
            return true;
        }
        if (received.message().message() instanceof StateNodes nodes) {
            int from = received.message().from().index();
            if (transfer.isActive()) {
                transfer.onNodes(from, nodes);
            } else {
                stateRefetcher.onNodes(from, nodes);
            }
            return true;
        }
        return false;
    }

    private void executeEffect(Effect effect) {
        switch (effect) {
            case Effect.JournalAndSend e -> journalPromise(e.promise());
            case Effect.JournalConfirmation e -> journalConfirmation(e.certificate());
            case Effect.Send e when e.to().isClient() -> responder.send(executedSeq, e.to(), e.message());
            case Effect.Send e -> {
                if (e.message() instanceof BatchFetch fetch) {
                    obsoleteVotes.onBatchesRequested(e.to(), fetch.digests());
                }
                dependencies.outbox().send(e.to(), e.message());
            }
            case Effect.Broadcast e -> dependencies.outbox().broadcast(e.message());
            case Effect.VerifyProposedBatch e ->
                dependencies.listener().onPrePrepareReconstructed(e.from(), e.proposedBatch());
            case Effect.Execute e -> executeBatch(e);
            case Effect.AppendLedger e -> dependencies.ledger().append(e);
            case Effect.SendReplies e -> responder.sendReplies(e);
            case Effect.SubmitRequest e -> {
                // This request reports that a learner is ready to become a member. A learner executes nothing, so it
                // has not needed the jars yet. Load them now, and halt if one is missing. Otherwise the cluster would
                // admit a member that halts on its first batch.
                operationRunner.versions.useActiveJars();
                dependencies.outbox().broadcast(learnerSealer.seal(e.request()).message());
            }
            case Effect.RunQuery e -> runOrQueueQuery(e);
            case Effect.TakeSnapshot e -> {
                dependencies.ledger().flushBeforeNextCheckpoint(dependencies.store());
                dependencies
                        .store()
                        .takeCheckpoint(
                                e.seq(),
                                settings.addToSystemChanges(e.systemChanges()),
                                root -> handle(new Input.SnapshotTaken(e.seq(), root)));
            }
            case Effect.InstallState e -> {
                readThrottle.dropQueued();
                transfer.setTarget(e.checkpoint(), e.kept());
            }
            case Effect.InstallKeptState e -> {
                readThrottle.dropQueued();
                dependencies.ledger().flushBeforeNextCheckpoint(dependencies.store());
                operationRunner.installKeptState(e.kept(), this::onKeptStateWritten);
            }
            case Effect.SuspendService e -> {
                operationRunner.suspend(e.service());
                dependencies.listener().onVersionsMayHaveChanged();
            }
            case Effect.PersistStableProof e -> journalStableCheckpoint(e.stable());
            case Effect.TruncateJournal e -> truncateJournal(e.stable());
            case Effect.StoreEvidence e -> dependencies.listener().onEquivocation(e.first(), e.second());
            case Effect.ReportClientConflict e -> dependencies.listener().onClientEquivocation(e.client());
            case Effect.PublishClientKeys e -> {
                dependencies.ledger().onClientsChanged(e);
                dependencies.listener().onClientsChanged(e.keys(), e.successions());
            }
            case Effect.ReportEvent e -> {
                obsoleteVotes.onView(e.view());
                dependencies.listener().onCoreEvent(e);
            }
            case Effect.EnterNextEra e -> endEra(e.proof());
        }
    }

    private void executeBatch(Effect.Execute batch) {
        announceBatch(batch);
        BatchRunner.Finished finished = new BatchRunner(operationRunner, dependencies.store(), settings).run(batch);
        recordOutcome(batch, finished);
        reportCost(batch);
        notifyListener(batch, finished);
        advanceReads(batch);
        returnResultsToCore(batch, finished.executed());
    }

    /** Notifies the components that must know of a batch before it changes the state. */
    private void announceBatch(Effect.Execute batch) {
        obsoleteVotes.onExecuted(batch.seq(), batch.orderedDigest());
        dependencies.listener().onStageEntered(batch.seq(), Stage.EXECUTE);
        confirmedState.onBatchStarted(
                batch.seq(), batch.timeMillis(), settings.confirmsOutcomes(), core.firstHeldSeq());
    }

    /** Retains the outcome for diagnostics. If the batch is chained, passes it to the core, and journals it if it is new. */
    private void recordOutcome(Effect.Execute batch, BatchRunner.Finished finished) {
        recentBatches.retainDisputed(peerVotes.differingOutcomeSeq());
        recentBatches.add(finished.outcome(), batch, core.firstHeldSeq());
        // The batch has changed the state, but the core does not know yet that this state needs confirmation. Put that
        // input at the front of the queue. If an earlier input were handled first, it could send a client a response
        // from the unconfirmed state.
        finished.outcome().ifPresent(outcome -> pendingInputs.addFirst(new Input.OutcomeChained(outcome)));
        if (finished.outcome().isPresent() && batch.knownOutcome().isEmpty()) {
            dependencies
                    .journal()
                    .appendWithoutSync(List.of(
                            PromiseSealer.outcomeEntry(finished.outcome().get())));
            mayHaveUnsyncedOutcome = true;
        }
    }

    /** Reports the work and the duration of the batch to the core, which paces clients and extends its timeouts. */
    private void reportCost(Effect.Execute batch) {
        if (batch.knownOutcome().isEmpty()) {
            operationRunner.measuredWork().ifPresent(this::handle);
        }
        long millis = dependencies.listener().onCallsEnded(batch);
        if (millis >= Input.LongExecution.MILLIS_MIN) {
            handle(new Input.LongExecution(batch.seq(), millis));
        }
    }

    /** Notifies the listener, which also compares the outcome's checksum with that of any earlier execution of the batch. */
    private void notifyListener(Effect.Execute batch, BatchRunner.Finished finished) {
        if (batch.calls().stream().anyMatch(call -> call.client() >= Administrators.FIRST_ID)) {
            dependencies.listener().onVersionsMayHaveChanged();
        }
        OptionalLong unchained = finished.outcome().isEmpty()
                ? OptionalLong.of(operationRunner.checksum.finish(finished.executed()))
                : OptionalLong.empty();
        if (!batch.isNull() && !dependencies.listener().onBatchExecuted(batch, unchained)) {
            handle(new Input.OutcomeDiffered(batch.seq()));
        }
    }

    /** Lets queued reads see the position and time of the batch, and marks its clients as active for the read budget. */
    private void advanceReads(Effect.Execute batch) {
        executedSeq = batch.seq();
        agreedTimeMillis = batch.timeMillis();
        batch.calls().forEach(call -> readThrottle.markActive(call.client()));
    }

    /** Passes the results to the core, which then replies and may take a checkpoint. */
    private void returnResultsToCore(Effect.Execute batch, Input.Executed executed) {
        dependencies.listener().onStageEntered(batch.seq(), Stage.REPLY);
        boolean isUnconfirmed = settings.stored().needsCheckpointBeforeJarChange();
        if (isUnconfirmed) {
            handle(new Input.UnconfirmedState(batch.seq(), settings.stored()));
        }
        if (mayHaveUnsyncedOutcome && (isUnconfirmed || batch.isNull() || config.isCheckpoint(batch.seq()))) {
            // The core may take a checkpoint after this batch, so the journaled outcomes must be durable first. A
            // replica that restarts from a checkpoint votes for the last outcome in it. If the crash had lost the
            // journal's records, a later rollback could execute those batches again, and the replica could compute and
            // vote for a different outcome (rule: outcome before vote).
            mayHaveUnsyncedOutcome = false;
            dependencies.journal().append(List::of, () -> handle(executed));
        } else {
            handle(executed);
        }
    }

    private void journalConfirmation(OutcomeCertificate certificate) {
        obsoleteVotes.setCertifiedOutcomeSeq(certificate.seq());
        dependencies
                .journal()
                .append(
                        () -> List.of(PromiseSealer.confirmationEntry(certificate)),
                        () -> handle(new Input.ConfirmationDurable(certificate)));
    }

    private void journalPromise(Promise promise) {
        if (promise instanceof Promise.SendCommit commit) {
            highestCommitSentSeq = core.highestCommitSentSeq();
            obsoleteVotes.onPrepared(commit.commit());
        }
        promises.journalAndSend(promise);
    }

    /**
     * Releases this process's reservation during a graceful shutdown. No further messages may be sent after this call.
     * The closed journal then contains every promise of this process, so the next process does not need the
     * reservation.
     */
    public void releaseReservation() {
        if (!halted) {
            promises.releaseReservation();
        }
    }

    /**
     * Sends a refusal for a stale read that this replica would have to hold for a long time, because confirmation is
     * overdue and no confirmed state is available. The client can then fail the read before its deadline. The read is
     * still processed as usual, because the client ignores the refusal unless f + 1 replicas send one, and may need
     * this replica's reply after all.
     */
    private void refuseBlockedStaleRead(Input input) {
        if (input instanceof Input.Received received
                && received.message().message() instanceof ReadRequest read
                && !read.upToDate()
                && received.message().from().index() < Administrators.FIRST_ID
                && core.isConfirmationOverdue()
                && confirmedView().isEmpty()) {
            dependencies.outbox().send(received.message().from(), Refusal.ofRead(read.nonce()));
        }
    }

    private Optional<ConfirmedState.View> confirmedView() {
        long heldSeq = core.firstHeldSeq();
        return heldSeq > core.oldestReadableSeq() ? confirmedState.before(heldSeq) : Optional.empty();
    }

    private void runOrQueueQuery(Effect.RunQuery query) {
        executedSeq = query.seq();
        agreedTimeMillis = query.timeMillis();
        if (readThrottle.admitOrQueue(query)) {
            readThrottle.charge(query.client(), runQuery(query));
        }
    }

    /** Runs a queued query against the current state, with the client's current permissions and owner. */
    private int runQueuedQuery(Effect.RunQuery query) {
        return core.mayRead(query.client())
                .map(rights -> runQuery(query.at(executedSeq, agreedTimeMillis, rights, core.ownership())))
                .orElse(0);
    }

    /**
     * Returns the cost in bytes: the operation, and either its result or its work, whichever is larger.
     */
    private int runQuery(Effect.RunQuery query) {
        ConfirmedState.View view = query.upToDate() ? null : confirmedView().orElse(null);
        return view == null
                ? runQuery(query, dependencies.store().state())
                : runQuery(
                        query.at(view.seq(), view.timeMillis(), query.permissions(), query.ownership()), view.state());
    }

    private int runQuery(Effect.RunQuery query, StateView state) {
        Input.Result result;
        try {
            result = query.certification().isPresent()
                    ? HostContext.runWithin(ReadThrottle.CERTIFIED_QUERY_STEPS, () -> queryRunner.query(query, state))
                    : queryRunner.query(query, state);
        } catch (MissingJarError e) {
            // The replica does not halt, because a state transfer may take it past the version that it lacks.
            return MISSING_JAR_COST_BYTES;
        }
        // The caller charges the client for the size of the result. Subtract that size here, so that a query that only
        // reads and returns a large value is not charged a second time as a long query.
        long steps = CallWork.ofThisThread().localSteps() - result.content().size();
        if (steps > ReadThrottle.CHEAP_QUERY_STEPS) {
            readThrottle.chargeLongQuery(query.client(), steps, core.report().primary());
        }
        if (query.certification().isPresent()) {
            responder.certify(query, query.certification().get(), result);
        } else {
            Digest digest = Digest.of(result.content());
            Optional<Bytes> content = query.fullResult() ? Optional.of(result.content()) : Optional.empty();
            responder.send(
                    query.seq(),
                    NodeId.client(query.client()),
                    new ReadReply(query.nonce(), query.seq(), query.timeMillis(), result.outcome(), digest, content));
        }
        return query.operation().size() + Math.max(result.content().size(), queryMeter.costBytes());
    }

    private void journalStableCheckpoint(CheckpointCertificate stable) {
        obsoleteVotes.onCheckpointStable(stable.seq());
        dependencies
                .journal()
                .append(
                        () -> List.of(PromiseSealer.stableCheckpointEntry(stable)),
                        () -> transfer.onStableProofDurable(stable.seq()));
        if (!config.isCheckpoint(stable.seq())) {
            // A checkpoint outside the regular intervals may be the end of a repair. Replicas do not vote on outcomes
            // during a repair, so this proof may be the only record that the repaired outcomes are confirmed. If the
            // replica replied and then lost the proof in a crash, it could accept a later repair that drops those
            // outcomes (rule: confirm before revealing).
            responder.holdUntilDurable();
        }
    }

    private void truncateJournal(CheckpointCertificate stable) {
        // Journal the certificate first, so that it is durable before the entries that it supersedes are deleted.
        journalStableCheckpoint(stable);
        dependencies.journal().truncate(stable.seq());
        stateServer.releaseOldCheckpoints(stable);
        dependencies.ledger().certify(stable);
        dependencies.listener().onCheckpointStable(stable);
    }
}
