package io.pbft.replica.driver;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.execution.Replies;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.journal.JournalRecovery;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Executes the batches of one era with the same code as a replica, but without ordering, a journal or replies. Not
 * thread-safe. The callbacks of the store must run on the caller's thread.
 */
public final class ReplayDriver {
    private final StateStore store;
    private final Registry registry;
    private final ReplicaState state;
    private final Execution execution;
    private final ActiveSettings settings;
    private final OperationRunner operationRunner;
    private final Effects effects = new Effects();
    private Consumer<OperationFailure> onFailure = failure -> {};
    private int checkpointsInFlight;

    /** The facts about one outcome that the ledger does not record. Only a timer's details include its operation. */
    public record Details(
            int client, Bytes result, Optional<Registration> caller, List<StateWrite> writes, Optional<Bytes> timer) {}

    private boolean tracksDetails;
    private final Map<Integer, List<StateWrite>> writesByCall = new HashMap<>();
    private final Map<Integer, Registration> callers = new HashMap<>();
    private final List<Details> details = new ArrayList<>();

    /** Continues from the store's durable checkpoint, which must be the base of {@code era} or belong to that era. */
    public ReplayDriver(ClusterConfig genesis, ClusterConfig era, StateStore store, StateMachine stateMachine) {
        this(configOf(genesis, era), genesis.clusterId(), store, stateMachine);
    }

    /** Continues from the durable checkpoint of the member or learner that has this configuration. */
    ReplayDriver(Config own, Digest clusterId, StateStore store, StateMachine stateMachine) {
        // Execution is the same on every member, so the driver takes the ID of any of them.
        Config config = new Config(
                own.era().members().ids().get(0),
                own.quorum(),
                own.clients(),
                own.parameters(),
                own.terms(),
                own.founders(),
                own.era(),
                List.of());
        Recovered recovered = JournalRecovery.atEraBoundary(config, store, false);
        this.store = store;
        this.registry = new Registry(config);
        this.state = new ReplicaState(config, recovered, registry);
        this.execution = new Execution(state, registry, new Replies(state));
        this.settings = new ActiveSettings(store, clusterId, config.era().genesisJars());
        this.operationRunner = new OperationRunner(stateMachine, store, settings, failure -> onFailure.accept(failure));
        execution.resetToCheckpoint(recovered.stateSeq(), recovered.stateRoot(), recovered.system());
    }

    private static Config configOf(ClusterConfig genesis, ClusterConfig era) {
        int clients = era.administrators().exist() ? 0 : era.clients().size();
        return new Config(
                era.replicas().get(0).id(),
                era.quorum(),
                era.clients().size(),
                era.parameters(),
                List.of(ExecutionParameters.of(0, clients, era.parameters())),
                GenesisRegistry.of(genesis),
                era.era(),
                List.of());
    }

    /** Executes the next sequence number, and returns the entry that a replica would add to its ledger. */
    public Optional<LedgerEntry> execute(Digest digest, Batch batch) {
        writesByCall.clear();
        callers.clear();
        details.clear();
        if (tracksDetails) {
            batch.requests().stream()
                    .flatMap(
                            request -> registry.registration(request.statement().client()).stream())
                    .forEach(caller -> callers.put(caller.id(), caller));
        }
        execution.replayNextBatch(digest, batch, effects);
        return applyEffects();
    }

    /** Makes {@link #execute} apply a certified outcome if it reaches that batch with the same parent. */
    public void addOutcome(OutcomeRecord outcome) {
        state.outcomes.add(outcome);
    }

    /** Returns the digest of the last chained outcome. */
    public Digest lastOutcome() {
        return state.outcomes.head().digest();
    }

    /** Executes the last sequence number of a repair, and returns its entry, or empty if its signers lack the authority. */
    public Optional<LedgerEntry> recordRepair(ApprovedRepair approved) {
        return execution.tryRecordRepair(approved, effects) ? applyEffects() : Optional.empty();
    }

    /**
     * Replaces the durable checkpoint, which must be the base of the repair, with the kept state. Returns the reason if that
     * is not allowed. Otherwise the caller must wait for the checkpoint, and then continue with a new driver.
     */
    public Optional<String> installKeptState(ApprovedRepair approved) {
        Optional<String> problem = RepairRules.keptStateProblem(state.config, approved, store.systemEntries());
        if (problem.isEmpty()) {
            checkpointsInFlight++;
            operationRunner.installKeptState(approved.repair().kept().orElseThrow(), stored -> checkpointsInFlight--);
        }
        return problem;
    }

    /** Collects the {@link #details} of each batch from now on. */
    public void trackDetails() {
        tracksDetails = true;
        operationRunner.trackWrites(writesByCall::put);
    }

    /** Returns the details of the last batch, in the order of its entry's outcomes. */
    public List<Details> details() {
        return List.copyOf(details);
    }

    private void collectDetails(Input.TimerResult timer) {
        // Timers have the positions -1, -2 and so on. A failed timer has writes too, but they only record its failure,
        // because the writes of its handler were rolled back.
        List<StateWrite> writes = writesByCall.getOrDefault(-1 - details.size(), List.of());
        details.add(new Details(
                FiredTimer.CLIENT, timer.result().content(), Optional.empty(), writes, Optional.of(timer.operation())));
    }

    /**
     * Pairs each reply with the writes of its call. Replies are in the order of the calls, with three exceptions. The
     * quota changes at the start of a batch are calls without a reply. A rejected operation has a reply but no call. So
     * does an operation that the core executes or refuses itself, but those replies come last and do not shift the
     * others.
     */
    private void collectDetails(List<Effect.UnsignedReply> replies) {
        int call = execution.quotaCallCount();
        for (Effect.UnsignedReply reply : replies) {
            boolean wasRun = switch (reply.outcome()) {
                case EXECUTED, FAILED, RESULTS_FULL -> true;
                case SESSION_EXPIRED, SESSION_IN_FUTURE, OUT_OF_WINDOW -> false;
            };
            details.add(new Details(
                    reply.client(),
                    reply.result(),
                    Optional.ofNullable(callers.get(reply.client())),
                    wasRun ? writesByCall.getOrDefault(call++, List.of()) : List.of(),
                    Optional.empty()));
        }
    }

    /** Takes a checkpoint at the last executed sequence number, as replicas do while they recover from a divergence. */
    public void takeExtraCheckpoint() {
        execution.takeExtraSnapshot(effects);
        applyEffects();
    }

    private Optional<LedgerEntry> applyEffects() {
        Optional<LedgerEntry> entry = Optional.empty();
        for (Effect effect : effects.drain()) {
            switch (effect) {
                case Effect.Execute call -> {
                    BatchRunner.Finished finished = new BatchRunner(operationRunner, store, settings).run(call);
                    finished.outcome().ifPresent(state.outcomes::append);
                    state.outcomes.confirmUpTo(call.seq());
                    state.outcomes.discardUpTo(call.seq());
                    Input.Executed executed = finished.executed();
                    if (tracksDetails) {
                        executed.timers().forEach(this::collectDetails);
                    }
                    execution.onExecuted(executed, effects);
                    Optional<LedgerEntry> ofBatch = applyEffects();
                    entry = ofBatch.isPresent() ? ofBatch : entry;
                }
                case Effect.SuspendService(String service) -> operationRunner.suspend(service);
                case Effect.AppendLedger append -> entry = Optional.of(append.entry());
                case Effect.SendReplies replies when tracksDetails -> collectDetails(replies.replies());
                case Effect.TakeSnapshot snapshot -> takeCheckpoint(snapshot.seq(), snapshot.systemChanges());
                // A replay has no peers, clients, journal or listener.
                case Effect.Send _, Effect.Broadcast _, Effect.SendReplies _, Effect.SubmitRequest _ -> {}
                case Effect.RunQuery _, Effect.VerifyProposedBatch _, Effect.PublishClientKeys _ -> {}
                case Effect.JournalAndSend _, Effect.JournalConfirmation _, Effect.PersistStableProof _ -> {}
                case Effect.TruncateJournal _, Effect.StoreEvidence _, Effect.ReportClientConflict _ -> {}
                case Effect.ReportEvent _, Effect.InstallState _, Effect.InstallKeptState _, Effect.EnterNextEra _ -> {}
            }
        }
        return entry;
    }

    private void takeCheckpoint(long seq, Map<Bytes, Optional<Bytes>> systemChanges) {
        checkpointsInFlight++;
        store.takeCheckpoint(seq, settings.addToSystemChanges(systemChanges), root -> {
            checkpointsInFlight--;
            execution.onSnapshotTaken(seq);
            // A replay receives no CHECKPOINT votes, so no checkpoint ever becomes stable. Advance the low water mark
            // with a certificate without signatures, or the core would keep a record of every checkpoint forever.
            state.advanceLowWaterMark(new CheckpointCertificate(seq, root, List.of()));
        });
    }

    /** Returns the pinned jars as of the last executed operation. */
    public List<JarVersion> jars() {
        return settings.jars();
    }

    /** Refuses embedded services like the replicas of a real cluster. See {@link ReplicaDriver.Dependencies}. */
    public void enforceDeclaration() {
        settings.enforceDeclaration();
    }

    /** @param waiter returns true once a missing jar may have arrived, or false to let {@link #execute} throw the error */
    public void setJarWaiter(Predicate<MissingJarError> waiter) {
        operationRunner.versions.setJarWaiter(waiter);
    }

    /** Reports each operation that throws an exception from now on. */
    public void setFailureListener(Consumer<OperationFailure> listener) {
        onFailure = listener;
    }

    public int checkpointsInFlight() {
        return checkpointsInFlight;
    }

    /** Returns the last checkpoint that this driver has made durable, or the era's base. */
    public long checkpointSeq() {
        return state.lowWaterMark();
    }
}
