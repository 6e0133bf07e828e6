package io.pbft.replica.driver;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Input;
import io.pbft.replica.transfer.DecisionSpool;
import io.pbft.replica.transfer.StateSync;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Brings the store to the checkpoint that the core wants, which is the <em>target</em>. Not thread-safe.
 *
 * <p>Normally {@link StateSync} fetches each target. Under load, fetching the changes between two checkpoints can take
 * longer than the cluster needs to make them, so that never ends. If the target has moved further than peers retain
 * decisions, this class therefore keeps one checkpoint as the <em>base</em>, and spools the later decisions while the
 * base is fetched. It then executes them until it reaches the target (rule: replayed transfer).
 *
 * <p>The core sees one long transfer, which ends with a certified root as usual. After any failure, the target is
 * fetched instead, and a new attempt follows after a delay that doubles.
 */
final class StateTransfer {
    /** How long the replica waits for the decisions up to a target, and for the proof that the target is stable. */
    static final int COLLECT_MILLIS_MAX = 5_000;

    static final int FIRST_RETRY_MILLIS = 10_000;

    private final Config config;
    private final ReplicaDriver.Dependencies dependencies;
    private final StateSync.EventListener events;
    private final Consumer<Input> toCore;
    private final Consumer<Input.StateInstalled> onInstalled;
    private final StateSync sync;
    private final DecisionSpool spool;

    private CheckpointCertificate target = CheckpointCertificate.GENESIS;

    /** Whether the replica has signed a state above its stable checkpoint, which a replay would discard. */
    private boolean hasSignedStates;

    private long firstTargetSeq;
    private long tick;
    private long lastActiveTick = -1;
    private long nextAttemptTick;
    private long retryTicks;

    private boolean isSpooling;
    private long baseSeq;
    private Optional<TransferReport> baseReport = Optional.empty();
    private @Nullable SpoolReplay replay;

    /** The oldest target that may not be replayed yet, and since when it is awaited. */
    private long awaitedSeq;

    private long awaitedSinceTick;

    /** The highest stable checkpoint whose proof is durable. */
    private long provenSeq;

    /** The last target that both the spool and {@link #provenSeq} have reached. */
    private long replayLimit;

    StateTransfer(
            Config config,
            ReplicaDriver.Dependencies dependencies,
            StateSync.EventListener events,
            Consumer<Input> toCore,
            Consumer<Input.StateInstalled> onInstalled) {
        this.config = config;
        this.dependencies = dependencies;
        this.events = events;
        this.toCore = toCore;
        this.onInstalled = onInstalled;
        this.spool = new DecisionSpool(config, dependencies.spool(), toCore);
        this.sync = new StateSync(
                config.self(),
                config.era().members(),
                config.parameters().tickMillis(),
                dependencies.store(),
                dependencies.outbox(),
                events,
                this::onFetched);
    }

    /** Sets the target; see {@link io.pbft.replica.core.Effect.InstallState}. */
    void setTarget(CheckpointCertificate next, Map<Long, Digest> kept) {
        // A transfer that directly follows an outdated one continues it.
        if (!isActive() && tick > lastActiveTick) {
            firstTargetSeq = next.seq();
            nextAttemptTick = tick;
            retryTicks = ticks(FIRST_RETRY_MILLIS);
        }
        if (!config.era().members().has(config.self())) {
            // A learner casts no votes and journals no proofs.
            provenSeq = next.seq();
        }
        hasSignedStates = kept.size() > 1;
        boolean keepsBase = isSpooling && !hasSignedStates && next.seq() > baseSeq && next.seq() >= replayLimit;
        target = next;
        // The core may return from a target with only f + 1 signatures to an earlier, stable one.
        awaitedSeq = Math.min(awaitedSeq, next.seq());
        sync.keep(kept);
        if (!keepsBase) {
            stopSpooling();
            sync.startOrRetarget(next);
        }
    }

    void onStableProofDurable(long seq) {
        provenSeq = Math.max(provenSeq, seq);
    }

    void tick(long wallMillis) {
        tick++;
        lastActiveTick = isActive() ? tick : lastActiveTick;
        sync.tick();
        if (sync.isFetching() && needsNewBase()) {
            adoptTargetAsBase();
        }
        if (isSpooling) {
            collectDecisions();
        }
        if (replay != null) {
            continueReplay(replay, wallMillis);
        }
    }

    private boolean needsNewBase() {
        if (isSpooling) {
            return target.seq() > baseSeq && !sync.isTargetServed();
        }
        int retainedDecisions =
                config.parameters().window() - config.parameters().checkpointInterval();
        return !hasSignedStates && target.seq() - firstTargetSeq > retainedDecisions && tick >= nextAttemptTick;
    }

    private void adoptTargetAsBase() {
        if (!isSpooling) {
            events.onEvent(
                    CoreEvent.STATE_REPLAY,
                    target.seq(),
                    "the state changes during its transfer, so this replica stores the later batches to execute them");
        }
        isSpooling = true;
        baseSeq = target.seq();
        awaitedSeq = baseSeq;
        spool.restartAfter(baseSeq);
        sync.switchTo(target);
    }

    private void collectDecisions() {
        baseReport = sync.report().or(() -> baseReport);
        spool.tick(sync.roundTripTicks());
        // The proof must be durable first, so that a restarted replica replaces the replayed state and does not vote
        // from it.
        if (awaitedSeq <= Math.max(baseSeq, Math.min(spool.endSeq(), provenSeq))) {
            replayLimit = awaitedSeq;
            awaitedSeq = target.seq();
            awaitedSinceTick = tick;
        } else if (tick - awaitedSinceTick > ticks(COLLECT_MILLIS_MAX)) {
            fetchInstead(
                    spool.endSeq() < awaitedSeq
                            ? "no peer has sent the batch for sequence number " + (spool.endSeq() + 1)
                            : "checkpoint " + awaitedSeq + " has not become stable");
        }
    }

    private void onFetched(Input.StateInstalled state) {
        if (isSpooling && target.seq() > baseSeq) {
            replay = new SpoolReplay(config, dependencies, spool);
        } else {
            stopSpooling();
        }
        // The core ignores an outdated state, but the server learns from it which jars it needs.
        onInstalled.accept(state);
    }

    private void continueReplay(SpoolReplay running, long wallMillis) {
        running.tick(replayLimit, wallMillis).ifPresent(this::fetchInstead);
        if (!isSpooling || running.executedSeq() < target.seq()) {
            return;
        }
        StateStore store = dependencies.store();
        if (running.isWritingCheckpoint()) {
            toCore.accept(new Input.TransferFinishing());
        } else if (store.durableSeq() == target.seq() && store.durableRoot().equals(target.state())) {
            stopSpooling();
            onInstalled.accept(new Input.StateInstalled(target.seq(), store.durableRoot(), store.systemEntries()));
        } else {
            fetchInstead("their execution did not produce the certified state");
        }
    }

    private void fetchInstead(String reason) {
        events.onEvent(
                CoreEvent.STATE_REPLAY,
                target.seq(),
                "this replica fetches the changes instead of executing the later batches, because " + reason);
        nextAttemptTick = tick + retryTicks;
        retryTicks *= 2;
        boolean isFetchingTarget = replay == null && target.seq() == baseSeq;
        stopSpooling();
        if (!isFetchingTarget) {
            sync.startOrRetarget(target);
        }
    }

    private void stopSpooling() {
        isSpooling = false;
        replay = null;
        spool.clear();
    }

    private long ticks(int millis) {
        return Math.max(2, millis / config.parameters().tickMillis());
    }

    void onNodes(int from, StateNodes nodes) {
        sync.onNodes(from, nodes);
    }

    void onDecision(Decision decision) {
        if (isSpooling && !spool.offer(decision)) {
            fetchInstead("it cannot store more of them. Check the free space of its disk");
        }
    }

    /** Returns the sequence number after which decisions are needed, even below the stable checkpoint. */
    long spooledSeq() {
        return isSpooling ? spool.endSeq() : Long.MAX_VALUE;
    }

    boolean isActive() {
        return sync.isActive() || replay != null;
    }

    /** Returns whether the state that is being fetched or computed is older than the target. */
    boolean isBehindTarget() {
        return isSpooling ? (replay == null ? baseSeq : replay.executedSeq()) < target.seq() : sync.isTargetOutdated();
    }

    /** Ends the transfer without reporting it. */
    void stop() {
        stopSpooling();
        sync.stop();
    }

    Optional<TransferReport> report() {
        SpoolReplay running = replay;
        return running == null
                ? sync.report()
                : baseReport.map(base -> new TransferReport(
                        target.seq(),
                        "REPLAYING",
                        base.bytesReceived(),
                        base.bytesReceived(),
                        0,
                        base.entries(),
                        base.sources(),
                        running.secondsLeft()));
    }
}
