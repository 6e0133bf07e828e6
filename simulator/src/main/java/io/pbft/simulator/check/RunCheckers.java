package io.pbft.simulator.check;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.model.ModelCheck;
import io.pbft.simulator.model.ModelStep;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.RunObserver;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.KeyModel;
import io.pbft.simulator.workload.QuotaApplication;
import io.pbft.simulator.workload.QuotaModel;
import io.pbft.simulator.workload.Specification;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** Dispatches the observations of a run to all checkers. Not thread-safe. */
public final class RunCheckers implements RunObserver {
    private final World world;
    private final SimOptions options;
    private final ViolationCollector findings;
    private final OrderCheck orderCheck;
    private final ForkTable forkTable = new ForkTable();
    private final PromiseCheck promiseCheck;
    private final DurableStateCheck durableStateCheck;
    private final FastReadCheck fastReadCheck;
    private final CertifiedReadCheck certifiedReadCheck;
    private final FairnessCheck fairnessCheck;
    private final TimerCheck timerCheck;
    private final BudgetCheck budgetCheck;
    private final Map<Integer, Effect.Execute> runningBatches = new TreeMap<>();
    private final OmittedRequestCheck omittedRequestCheck;
    private final ComplaintCheck complaintCheck;
    private final HandoverCheck handoverCheck;
    private final LostDiskCheck lostDiskCheck;
    private final ModelCheck modelCheck;
    private final CheckpointCheck checkpointCheck;
    private final StateRetentionCheck retentionCheck;
    private final IntFunction<ReplicaNode> replicas;

    /** Whether there is more than one era. */
    private final boolean hasEraChanges;

    private final CertificateCheck firstEraCertificateCheck;

    /** The certificate checker of each later era that a correct replica has reached. */
    private final Map<Long, CertificateCheck> certificateChecksByEra = new TreeMap<>();

    private final EraBoundaryCheck boundaryCheck;
    private final AccessCheck accessCheck;
    private final LogReplayCheck logReplayCheck;
    private final EvidenceCheck evidenceCheck;
    private final CoverageProbes probes;
    private final ClientHistory history;
    private final SubscriptionCheck subscriptionCheck;

    /** Present if the cluster has a ledger and correct replicas see the whole log. */
    private final Optional<LedgerCheck> ledgerCheck;

    private final ViewChangeCheck viewChangeCheck;
    private final MemoryCheck memoryCheck;
    private final ProtocolParameters maxParameters;

    /** If so, f + 1 matching replies or CHECKPOINTs may be true although no correct replica has executed that far. */
    private final boolean moreThanFFaulty;

    /** For each replica, the checkpoint that it has reached but not yet taken, or 0 for none. */
    private final long[] dueCheckpointSeqs;

    private long highestView;
    private boolean linearizabilityDecided = true;

    public RunCheckers(World world, IntFunction<ReplicaNode> replicas) {
        this.world = world;
        this.options = world.options();
        this.findings = new ViolationCollector(
                world::now,
                violation -> world.trace()
                        .recordEvent(
                                "violation", "world", 0, 0, violation.check().label() + ": " + violation.text()));
        this.orderCheck =
                new OrderCheck(findings, client -> !options.byzantineClients().containsKey(client));
        this.promiseCheck = new PromiseCheck(
                findings,
                (replica, kind, seq, view) ->
                        replicas.apply(replica).journalDisk().containsOrReserves(kind, seq, view));
        this.durableStateCheck = new DurableStateCheck(findings);
        this.fastReadCheck = new FastReadCheck(findings);
        this.certifiedReadCheck = new CertifiedReadCheck(findings, options.faultyReplicas());
        this.fairnessCheck = new FairnessCheck(findings);
        this.timerCheck = new TimerCheck(findings);
        this.budgetCheck = new BudgetCheck(findings);
        this.omittedRequestCheck = new OmittedRequestCheck(findings, options.faultyReplicas());
        this.complaintCheck = new ComplaintCheck(
                findings,
                options.faultyReplicas(),
                replica -> replicas.apply(replica).config().era().members());
        this.handoverCheck = new HandoverCheck(findings, options.faultyReplicas());
        this.lostDiskCheck = new LostDiskCheck(findings);
        this.modelCheck = new ModelCheck(options.quorum(), options.parameters(), options.faultyReplicas());
        this.checkpointCheck = new CheckpointCheck(findings);
        this.retentionCheck = new StateRetentionCheck(findings);
        this.replicas = replicas;
        this.hasEraChanges = options.eraChangeCount() > 0;
        this.firstEraCertificateCheck = certificateCheck(
                Members.initial(options.replicas()), CheckpointCertificate.GENESIS, options.parameters());
        this.boundaryCheck =
                new EraBoundaryCheck(findings, options.replicas(), options.parameters(), world.eras()::isSigned);
        int window = options.parameters().window();
        this.accessCheck =
                new AccessCheck(findings, world.genesis(), world.clusterId(), world.scheme(), boundaryCheck, window);
        this.logReplayCheck = new LogReplayCheck(
                findings, world.clusterId(), world.application().jars());
        this.evidenceCheck = new EvidenceCheck(
                findings,
                options.faultyReplicas(),
                client -> options.byzantineClients().containsKey(client),
                world.eras()::isSigned,
                world::hitProbe);
        this.probes = new CoverageProbes(world::hitProbe);
        int faultyCount = options.faultyReplicas().size();
        this.moreThanFFaulty = faultyCount > options.quorum().faulty();
        this.history = new ClientHistory(findings, moreThanFFaulty || trustsFaultyReplica(options));
        boolean logMayBeIncomplete = moreThanFFaulty
                && options.faults().stream().anyMatch(fault -> fault.kind().losesJournal());
        this.subscriptionCheck =
                new SubscriptionCheck(findings, options.parameters().eventBytesMax(), moreThanFFaulty);
        this.dueCheckpointSeqs = new long[options.replicas() + options.spareReplicaCount()];
        this.ledgerCheck = options.parameters().hasLedger() && !logMayBeIncomplete
                ? Optional.of(new LedgerCheck(
                        findings,
                        () -> IntStream.range(0, dueCheckpointSeqs.length)
                                .mapToObj(replicas)
                                .filter(ReplicaNode::isCorrect)))
                : Optional.empty();
        this.maxParameters = options.maxParameters();
        this.viewChangeCheck = new ViewChangeCheck(findings, options);
        this.memoryCheck = new MemoryCheck(findings, options, maxParameters);
        markUndecidableChecks();
    }

    private void markUndecidableChecks() {
        if (options.faultyReplicas().size() >= options.quorum().quorum()) {
            // These checks learn of decisions from the votes of correct replicas.
            findings.markUndecidable(Check.ACCESS, Check.BORDERS, Check.MODEL);
        }
        if (options.parameters().hasLedger() && ledgerCheck.isEmpty()) {
            findings.markUndecidable(Check.LEDGER);
        }
    }

    public static boolean trustsFaultyReplica(SimOptions options) {
        return options.faults().stream()
                .anyMatch(fault -> fault.kind() == NodeFault.Kind.TRUST_REPLICA
                        && options.faultyReplicas().contains(fault.targetId()));
    }

    private CertificateCheck certificateCheck(
            Members members, CheckpointCertificate base, ProtocolParameters parameters) {
        return new CertificateCheck(
                findings,
                members.ids(),
                base,
                parameters.checkpointInterval(),
                orderCheck::isNullRequest,
                world::isSigned,
                world::isSignedBy);
    }

    private CertificateCheck certificateCheck(int replica) {
        if (!hasEraChanges) {
            return firstEraCertificateCheck;
        }
        Config config = replicas.apply(replica).config();
        Era era = config.era();
        return era.number() == 0
                ? firstEraCertificateCheck
                : certificateChecksByEra.computeIfAbsent(
                        era.number(), number -> certificateCheck(era.members(), era.base(), config.parameters()));
    }

    public ViolationCollector findings() {
        return findings;
    }

    public OrderCheck orderCheck() {
        return orderCheck;
    }

    public ClientHistory history() {
        return history;
    }

    /** Returns a table of the histories of two correct replicas that executed different batches, or else no lines. */
    public List<String> forkedHistories() {
        return orderCheck
                .firstFork()
                .map(fork -> forkTable.format(fork, orderCheck.agreedLog()))
                .orElse(List.of());
    }

    /** Returns the highest view that a correct replica reached. */
    public long highestView() {
        return highestView;
    }

    /** Returns whether the linearizability search finished for every key. */
    public boolean isLinearizabilityDecided() {
        return linearizabilityDecided;
    }

    /** Returns whether the replica has no work left on its ledger. A Byzantine primary may withhold the last checkpoint. */
    public boolean hasCompleteLedger(ReplicaNode replica) {
        Set<Integer> byzantine = options.byzantineReplicas().keySet();
        boolean hasCorrectPrimary = byzantine.isEmpty()
                || replica.report().stream()
                        .filter(report -> report.status() == ReplicaReport.Status.NORMAL)
                        .map(report -> replica.config().era().members().primary(report.view()))
                        .anyMatch(primary -> !byzantine.contains(primary));
        return ledgerCheck.isEmpty() || ledgerCheck.get().isComplete(replica, hasCorrectPrimary);
    }

    /** Runs the checks that need the complete history. */
    public void runFinalChecks(List<ReplicaNode> replicas) {
        ledgerCheck.ifPresent(LedgerCheck::checkAllDurable);
        Optional<Specification> specification = world.application().specification();
        if (specification.isPresent()) {
            history.checkByCustomReplay(specification.get(), orderCheck.agreedLog(), budgetCheck);
            specification.get().describeIfAllFailed().ifPresent(reason -> findings.report(Check.SUCCESS, reason));
            findings.markActiveIf(!(specification.get() instanceof QuotaModel), Check.SUCCESS);
        } else {
            linearizabilityDecided = history.checkLinearizable();
            findings.markActiveIf(linearizabilityDecided && history.replyCount() > 0, Check.LINEARIZABILITY);
            history.checkByReplay(orderCheck.agreedLog());
            if (!moreThanFFaulty && !trustsFaultyReplica(options)) {
                certifiedReadCheck.checkAgainst(history);
            }
            logReplayCheck.replayAndCompare(orderCheck.agreedLog(), checkpointCheck, boundaryCheck::isCheckpoint);
        }
        for (ReplicaNode replica : replicas) {
            if (replica.isCorrect()) {
                replica.report().ifPresent(report -> checkFinalReport(replica.config(), report));
            }
        }
    }

    private void checkFinalReport(Config config, ReplicaReport report) {
        trackView(report);
        boundaryCheck.checkStoredProofs(config, report.lastExecuted());
        int primary = config.era().members().primary(report.view());
        boolean isProtected = viewChangeCheck.protects(report.view(), primary, config.parameters(), world.now());
        findings.markActiveIf(isProtected && report.status() == ReplicaReport.Status.NORMAL, Check.CALM);
    }

    private void trackView(ReplicaReport report) {
        highestView = Math.max(highestView, Era.within(report.view()));
    }

    @Override
    public void onEraTransition(int replica, Config config, Link proof) {
        onSkipTo(proof.border().seq());
        findings.markActive(Check.BORDERS);
        boundaryCheck.onEraTransition(
                replica,
                config,
                proof,
                checkpointCheck.firstReportedDigest(
                        proof.border().seq(), proof.border().state()));
    }

    @Override
    public SubscriptionCheck subscriptionCheck() {
        return subscriptionCheck;
    }

    @Override
    public void onStarted(int replica) {
        handoverCheck.onStarted(replica);
        subscriptionCheck.onCapacity(
                replicas.apply(replica).config().parameters().eventBytesMax());
        durableStateCheck.onStarted(
                replica, hasEraChanges ? replicas.apply(replica).config().era().number() : 0);
    }

    @Override
    public void onStopping(int replica) {
        durableStateCheck.onStopping(replica);
    }

    @Override
    public void onExecuted(int replica, Effect.Execute batch) {
        if (!hasEraChanges || replicas.apply(replica).hasMember(replica)) {
            fastReadCheck.onExecutedByMember(batch.seq());
        }
        findings.markActive(Check.AGREEMENT, Check.VALIDITY, Check.EXACTLY_ONCE, Check.ACCESS);
        orderCheck.onExecutionStarted(replica, batch.seq());
        runningBatches.put(replica, batch);
        long ahead = batch.timeMillis() - latestClockMillis() - maxParameters.clockSkewMillis();
        if (ahead > 0) {
            findings.report(
                    Check.VALIDITY,
                    "replica " + replica + " executed sequence number " + batch.seq() + " with a timestamp " + ahead
                            + " ms later than any correct replica's clock allows");
        }
    }

    @Override
    public void onResults(int replica, Input.Executed executed) {
        Effect.Execute batch = Objects.requireNonNull(runningBatches.get(replica));
        if (!executed.deferredCalls().isEmpty()) {
            world.hitProbe(CoverageProbes.CALL_DEFERRED);
        }
        Effect.Execute served = budgetCheck.onExecuted(replica, batch, executed);
        orderCheck.onExecuted(replica, served);
        history.checkPositions(orderCheck);
        subscriptionCheck.onExecuted(served.calls(), executed);
        timerCheck.onExecuted(batch, executed);
    }

    /** Returns whether a timer with a deadline up to {@code millis} is still waiting. */
    public boolean hasTimerUpTo(long millis) {
        return timerCheck.nextTimerMillis() <= millis;
    }

    /** Returns an upper bound on every time that a replica's clock has shown so far. */
    private long latestClockMillis() {
        long latest = latestClockMillis(world.now());
        for (NodeFault fault : options.faults()) {
            if (fault.kind() == NodeFault.Kind.STEP_CLOCK && fault.atMicros() <= world.now()) {
                latest = Math.max(latest, latestClockMillis(fault.atMicros() - 1));
            }
        }
        return latest;
    }

    private long latestClockMillis(long micros) {
        long ahead = 0;
        for (int i = 0; i < options.replicas(); i++) {
            ahead = Math.max(ahead, options.clockAheadMillis(i, micros));
        }
        long passed = micros + micros * options.clocks().driftPpm() / 1_000_000;
        return World.START_WALL_MILLIS + ahead + passed / 1_000 + 1;
    }

    @Override
    public void onEffect(int replica, Effect effect) {
        certificateCheck(replica).onEffect(replica, effect);
        forkTable.onEffect(effect);
        fastReadCheck.onEffect(effect);
        accessCheck.onEffect(replica, effect);
        if (hasEraChanges && effect instanceof Effect.RunQuery query) {
            boundaryCheck.checkReadReply(replica, replicas.apply(replica).config(), query);
        }
        if (effect instanceof Effect.ReportClientConflict conflict) {
            findings.markActive(Check.EVIDENCE);
            evidenceCheck.checkClientAccusation(replica, conflict.client());
        }
        if (effect instanceof Effect.SubmitRequest) {
            checkpointCheck.onLearnerReady(
                    replica, replicas.apply(replica).report().orElseThrow());
        }
        durableStateCheck.onEffect(replica, effect);
        fairnessCheck.onEffect(replica, effect);
        timerCheck.onEffect(replica, effect);
        omittedRequestCheck.onEffect(replica, effect);
        complaintCheck.onEffect(replica, effect);
        viewChangeCheck.onEffect(replica, effect, () -> replicas.apply(replica).config(), world.now());
        if (effect instanceof Effect.ReportEvent note && HandoverCheck.isHandover(note)) {
            handoverCheck.onHandover(replica, replicas.apply(replica).config(), note.view(), world.now());
        }
        probes.onEffect(replica, effect);
        ledgerCheck.ifPresent(check -> check.onEffect(replica, effect));
        if (effect instanceof Effect.TakeSnapshot snapshot) {
            logReplayCheck.onSnapshot(snapshot);
            dueCheckpointSeqs[replica] = 0;
        } else if (effect instanceof Effect.InstallState install) {
            retentionCheck.onStateTransfer(
                    replica,
                    install.checkpoint().seq(),
                    replicas.apply(replica)
                            .report()
                            .map(ReplicaReport::stableCheckpoint)
                            .orElse(0L));
            onSkipTo(install.checkpoint().seq());
            dueCheckpointSeqs[replica] = 0;
        } else if (effect instanceof Effect.Execute batch) {
            if (dueCheckpointSeqs[replica] != 0 && batch.seq() == dueCheckpointSeqs[replica] + 1) {
                findings.report(
                        Check.CHECKPOINTS,
                        "replica " + replica + " skipped the checkpoint at sequence number "
                                + dueCheckpointSeqs[replica]);
            }
            dueCheckpointSeqs[replica] = 0;
            if (boundaryCheck.isCheckpoint(batch.seq()) && (!hasEraChanges || findings.isDecidable(Check.BORDERS))) {
                dueCheckpointSeqs[replica] = batch.seq();
                probes.onCheckpoint(batch);
            }
        }
    }

    private void onSkipTo(long seq) {
        if (moreThanFFaulty && seq > orderCheck.lastExecutedSeq()) {
            // Only faulty replicas executed the skipped batches, and these checks need every batch.
            orderCheck.allowGapUpTo(seq);
            findings.markUndecidable(Check.ACCESS, Check.BORDERS, Check.FOLLOWERS, Check.LEDGER);
        }
    }

    @Override
    public void onAcceptedKeys(int replica, long seq, Map<Integer, PublicKey> keys) {
        accessCheck.checkAcceptedKeys(
                replica, hasEraChanges ? replicas.apply(replica).config().era().number() : 0, seq, keys);
    }

    /**
     * If the clients can change, rejected requests are exempt, because a replica may forward a request to a peer that has a
     * different key for the client, or none yet.
     */
    @Override
    public void onMessageRejected(int replica, NodeId from, Message message, VerifierResult.Rejected reason) {
        if (from.isReplica()
                && !options.faultyReplicas().contains(from.index())
                && !(message.type() == MessageType.REQUEST && options.hasAdministration())
                && !(message.type() == MessageType.DECISION && options.isImpersonated(from.index()))
                && !(reason.reason() == Rejection.OTHER_ERA && hasEraChanges)
                && (!hasEraChanges || replicas.apply(replica).hasMember(from.index()))) {
            findings.report(
                    Check.ROBUSTNESS,
                    "replica " + replica + " rejected a " + ViolationText.of(message.type()) + " from correct replica "
                            + from.index() + " as " + reason.reason() + ": " + reason.detail());
        }
    }

    @Override
    public void onRead(int replica, int client, ReadRequest request) {
        durableStateCheck.onRead(replica, client, request);
        if (hasEraChanges) {
            ReplicaNode node = replicas.apply(replica);
            node.report()
                    .ifPresent(report ->
                            boundaryCheck.onRead(replica, node.config(), report.lastExecuted(), client, request));
        }
    }

    @Override
    public void onTransitionProof(Link proof) {
        if (boundaryCheck.hasAlteredApprovals(proof)) {
            world.hitProbe(CoverageProbes.ALTERED_PROOF);
        }
    }

    @Override
    public void onBatchFetch(int replica, BatchFetch fetch, long stable) {
        durableStateCheck.onBatchFetch(replica, fetch, stable);
    }

    @Override
    public void onSent(int replica, Message message) {
        if (message instanceof ReadReply reply) {
            fastReadCheck.onCorrectReply(reply);
        } else if (message instanceof Reply reply && reply.root().statement().ofReads()) {
            Config config = replicas.apply(replica).config();
            long skewMillis = config.parameters().clockSkewMillis();
            long aheadMillis = latestClockMillis() - World.START_WALL_MILLIS - world.now() / 1_000;
            certifiedReadCheck.onSigned(
                    replica, config.era().members(), reply, skewMillis + Math.max(skewMillis, aheadMillis));
        } else if (message instanceof Reply reply) {
            reply.items().forEach(item -> fastReadCheck.onRevealed(item.leaf().seq()));
        }
        promiseCheck.onSent(replica, message);
        handoverCheck.onSent(replica, message);
        certificateCheck(replica).onSent(replica, message);
        if (hasEraChanges) {
            ReplicaNode node = replicas.apply(replica);
            node.report()
                    .ifPresent(report -> boundaryCheck.onSent(replica, node.config(), report.lastExecuted(), message));
        }
    }

    @Override
    public void onDiskLost(int replica) {
        lostDiskCheck.onDiskLost(replica);
    }

    @Override
    public void onLostVotesDetected(int replica, Throwable cause) {
        if (!hasCorruptDisk(replica)) {
            lostDiskCheck.onLostVotesDetected(replica, cause);
        }
    }

    @Override
    public void onSentByDiskFaultReplica(int replica, long stable, Message message) {
        if (!hasCorruptDisk(replica)) {
            lostDiskCheck.onSent(replica, stable, message);
        }
    }

    /** Such a replica can forget votes without having lost its disk. */
    private boolean hasCorruptDisk(int replica) {
        return options.faults().stream()
                .anyMatch(fault -> fault.targetId() == replica
                        && (fault.kind() == NodeFault.Kind.CORRUPT_DISK
                                || fault.kind() == NodeFault.Kind.MISDIRECT_DISK));
    }

    @Override
    public void onJournalEntryDurable(int replica, JournalEntry entry) {
        findings.markActive(Check.PROMISES, Check.PERSISTENCE);
        findings.markActiveIf(entry.kind() == JournalEntry.Kind.PREPARED, Check.CERTIFICATES);
        try {
            promiseCheck.onDurable(replica, entry);
            durableStateCheck.onDurable(replica, entry);
        } catch (MalformedMessage e) {
            findings.report(
                    Check.CERTIFICATES,
                    "replica " + replica + " journaled a malformed " + ViolationText.of(entry.kind()) + ": "
                            + e.getMessage());
        }
    }

    @Override
    public void onModelStep(ModelStep step) {
        findings.markActiveIf(!moreThanFFaulty, Check.MODEL);
        modelCheck.apply(step).ifPresent(problem -> findings.report(Check.MODEL, problem));
    }

    @Override
    public void onCheckpoint(int replica, long seq, Digest state) {
        findings.markActive(Check.CHECKPOINTS);
        checkpointCheck.onCheckpoint(replica, seq, state);
    }

    @Override
    public void onReplayedCheckpoint(int replica, long seq, Digest state, boolean isMember) {
        world.hitProbe(CoverageProbes.TRANSFER_REPLAYED);
        onCheckpoint(replica, seq, state);
        if (isMember) {
            durableStateCheck.onReplayedCheckpoint(replica, seq);
        }
    }

    @Override
    public void onDivergedState(Digest state) {
        checkpointCheck.onDivergedState(state);
    }

    @Override
    public void onStableStateReport(int replica, long stable, boolean hasState) {
        retentionCheck.onStoreReport(replica, stable, hasState);
    }

    @Override
    public void onReinstalled(int replica) {
        retentionCheck.onReinstalled(replica);
    }

    @Override
    public void onStatusReport(int replica, ReplicaReport report, int journalEntries) {
        trackView(report);
        durableStateCheck.onReport(replica, report);
        memoryCheck.check(replica, report, journalEntries, highestView, world.now());
        findings.markActive(Check.MEMORY, Check.ROBUSTNESS);
    }

    @Override
    public void onCoreEvent(int replica, Effect.ReportEvent note) {
        if (note.event() == CoreEvent.CHECKPOINT_DIVERGED) {
            checkpointCheck.onDivergenceReported(replica, note.seq(), note.detail());
        } else if (note.event() == CoreEvent.WENT_BACK
                && boundaryCheck.hasSignedBoundary(
                        replica, replicas.apply(replica).config())) {
            world.hitProbe(CoverageProbes.ROLLBACK_AFTER_BOUNDARY);
        }
    }

    @Override
    public void onEvidenceStored(int replica, Signed<?> first, Signed<?> second) {
        // A twin that outlives a change of its key signs with the retired key, and does not verify its own statements.
        boolean mayUseRetiredKey = hasEraChanges && options.faultyReplicas().contains(replica);
        if (!mayUseRetiredKey || !first.statement().signer().equals(NodeId.replica(replica))) {
            findings.markActive(Check.EVIDENCE);
            evidenceCheck.onAccusation(replica, first, second);
        }
    }

    @Override
    public void onFailure(String node, Throwable cause) {
        StringBuilder text = new StringBuilder(node + " halted with " + cause);
        StackTraceElement[] stack = cause.getStackTrace();
        for (int i = 0; i < Math.min(6, stack.length); i++) {
            text.append(" at ").append(stack[i]);
        }
        findings.report(Check.ROBUSTNESS, text.toString());
    }

    @Override
    public void onCallInvoked(int client, boolean correct, Call call, Bytes operation, boolean fast) {
        if (correct) {
            orderCheck.onIssued(client, operation);
        }
        if (fast) {
            fastReadCheck.onStarted(call.number());
            certifiedReadCheck.onStarted(call);
        }
        history.onInvoked(client, call, fast, world.now());
    }

    @Override
    public void onFastReadCompleted(int client, long callNumber, long nonce, Bytes result, long exactSeq) {
        if (!moreThanFFaulty) {
            fastReadCheck.onCompleted(client, callNumber, nonce, Digest.of(result));
            if (exactSeq >= 0) {
                fastReadCheck.onExactSeqReturned(client, callNumber, nonce, Digest.of(result), exactSeq);
            }
        }
    }

    @Override
    public void onCallWithdrawn(int client, Call call) {
        history.onWithdrawn(call.number());
    }

    @Override
    public void onCallReturned(int client, Call call, KeyModel.Response response, long seq) {
        if (response.failed() && response.text().equals(QuotaApplication.QUOTA_EXCEEDED)) {
            world.hitProbe(CoverageProbes.QUOTA_EXCEEDED);
        }
        history.onReturned(call.number(), response, world.now(), seq, orderCheck.lastExecutedSeq());
        findings.markActiveIf(seq > 0, Check.DURABILITY, Check.REPLAY);
        findings.markActiveIf(seq > 0 && !options.hasFault(NodeFault.Kind.TRUST_REPLICA), Check.RECEIPTS);
        history.checkPositions(orderCheck);
    }

    @Override
    public void onBadReceipt(int client, String reason) {
        findings.report(Check.RECEIPTS, "client " + client + " accepted an invalid receipt: " + reason);
    }
}
