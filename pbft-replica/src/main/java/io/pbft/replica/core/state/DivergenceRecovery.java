package io.pbft.replica.core.state;

import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effects;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Recovers from a divergence in which more than f replicas have a different state than the rest, for example because
 * they ran a different version of the application. No state then has a quorum, so no checkpoint becomes stable and the
 * window fills up. See {@code spec/recovery.md} for the correctness argument. Not thread-safe.
 *
 * <pre>
 * h                               h + L - K                      h + L
 * |------- K ------- K ------- K -----|----------------------------|
 * |  regular checkpoints, each signed |  not signed yet: a null request here
 * |  with conflicting states          |  triggers an extra checkpoint
 * ^ a restarted replica rolls back to here and re-executes the log
 * </pre>
 *
 * <p>A replica never signs two states for one sequence number, so the replicas can agree again only at a new one.
 */
public final class DivergenceRecovery {
    /** The number of status intervals without execution after which recovery starts. */
    static final int TIMEOUT_INTERVALS = 3;

    private final ReplicaState state;
    private final CheckpointVotes votes;

    /**
     * The sequence number up to which the state was produced by an earlier process or copied without a certificate, or
     * 0. Until it matches a stable checkpoint, that state may come from a different version of the application.
     */
    private long unverifiedSeq;

    private long lastReportedSeq;
    private long idleIntervals;
    private long awaitedSeq;

    /**
     * Whether CHECKPOINTs have shown that no state can reach a quorum. The replica holds its responses while this is
     * true. The flag is stored because those votes are discarded when the window moves, while the local state may still
     * be the wrong one. It is therefore cleared only when the local state has matched a stable checkpoint or has been
     * replaced.
     */
    private boolean isProven;

    public DivergenceRecovery(ReplicaState state, CheckpointVotes votes) {
        this.state = state;
        this.votes = votes;
    }

    /**
     * Returns the last sequence number for ordinary PRE-PREPAREs. The last checkpoint interval of the window stays free.
     */
    public static long orderingLimitSeq(ReplicaState state) {
        return orderingLimitSeq(state, state.lowWaterMark());
    }

    /**
     * Returns that limit for a window that starts at {@code stable}. A full interval also stays free before an era
     * boundary.
     */
    public static long orderingLimitSeq(ReplicaState state, long stable) {
        return Math.min(stable + state.parameters.window(), state.eraBoundary())
                - state.parameters.checkpointInterval();
    }

    /**
     * Returns whether only null requests lie between {@code stable} and the era boundary. Null requests do not change
     * the application state, so a replica that has the certified state at {@code stable} also has the correct state at
     * the boundary. The replicas must agree before the boundary, because none may sign it twice and no later sequence
     * number is available.
     */
    public static boolean isLastIntervalOfEra(ReplicaState state, long stable) {
        return state.hasEraBoundary() && stable >= state.eraBoundary() - state.parameters.checkpointInterval();
    }

    /**
     * Returns whether {@code seq} can have a checkpoint. Besides the regular checkpoints, replicas take extra ones in
     * the last interval of the window, at the end of a repair, and before the change of a jar. A jar can change in any
     * batch, so every sequence number qualifies while the {@link JarChangeBarrier} is enabled.
     */
    public static boolean mayHaveCheckpoint(ReplicaState state, long seq) {
        return state.config.isCheckpoint(seq)
                || seq > orderingLimitSeq(state)
                || state.isEndOfRepair(seq)
                || state.jarBarrier.isEnabled();
    }

    /**
     * Returns whether {@code batch} triggers an extra checkpoint, as every null request in the last interval of the
     * window does.
     */
    public static boolean isExtraCheckpoint(ReplicaState state, long seq, Batch batch) {
        return seq > orderingLimitSeq(state) && batch.isNull();
    }

    private long nextCheckpointSeq() {
        long next = state.lastExecuted() + 1;
        long usual = state.config.checkpointFrom(next);
        return usual <= orderingLimitSeq(state) ? usual : next;
    }

    /**
     * Records that this process did not produce the state at {@code seq}. If that state is above the stable checkpoint,
     * the replica may roll it back.
     */
    public void onStateLoaded(long seq) {
        unverifiedSeq = seq > state.lowWaterMark() ? seq : 0;
        isProven = divergenceToReport(true) != null;
    }

    /** Records that the local state at {@code seq} equals the stable checkpoint. */
    public void onStateMatchedStable(long seq) {
        isProven = divergenceToReport(true) != null;
        if (seq >= unverifiedSeq) {
            unverifiedSeq = 0;
        }
    }

    /**
     * Requests an extra checkpoint if the states differ and no regular checkpoint at or above {@code seq} can be
     * reached. Ordinary PRE-PREPAREs end at {@link #orderingLimitSeq}, which is normally a regular checkpoint. It is
     * not if the window starts at the end of a repair or at an extra checkpoint. The last batches before the limit
     * would then never be part of any checkpoint, because the window does not move while the states differ.
     */
    public void ensureCheckpointFrom(long seq) {
        long limit = orderingLimitSeq(state);
        if (state.statesDiffer() && seq <= limit && state.config.checkpointFrom(seq) > limit) {
            awaitedSeq = Math.max(awaitedSeq, limit + 1);
        }
    }

    /**
     * Runs after each status interval. If the states differ and execution has stopped, a replica whose state is
     * unverified rolls back once, so that it executes the log again with the application version that it runs now.
     * Otherwise, it may request a new checkpoint at which the replicas compare their states again.
     *
     * @param idle whether nothing was executed in the interval
     * @param peersLackOwnCheckpoint whether the peers lack a CHECKPOINT for this replica's current state. Only then
     *     does it request a new checkpoint, so that a long divergence does not use up the free sequence numbers
     * @return whether to roll back to the last stable checkpoint now
     */
    public boolean shouldRollBack(boolean idle, boolean peersLackOwnCheckpoint, Effects out) {
        CheckpointVotes.@Nullable Divergence split = votes.findDivergence(state.quorum.quorum(), state.lastExecuted());
        if (split == null) {
            idleIntervals = 0;
            awaitedSeq = 0;
            return false;
        }
        idleIntervals = idle ? idleIntervals + 1 : 0;
        if (idleIntervals < TIMEOUT_INTERVALS) {
            return false;
        }
        reportOnce(divergenceToReport(false), out);
        if (unverifiedSeq > 0) {
            unverifiedSeq = 0;
            idleIntervals = 0;
            return true;
        }
        if (peersLackOwnCheckpoint && awaitedSeq <= state.lastExecuted()) {
            idleIntervals = 0;
            awaitedSeq = nextCheckpointSeq();
        }
        return false;
    }

    /** Reports a divergence as soon as the votes prove it, without starting the recovery. */
    public void onCheckpointVote(Effects out) {
        CheckpointVotes.@Nullable Divergence split = divergenceToReport(true);
        isProven |= split != null;
        reportOnce(split, out);
    }

    /** Returns whether CHECKPOINTs prove that no state can reach a quorum (rule: no replies after a divergence). */
    public boolean isProven() {
        return isProven;
    }

    /**
     * Returns the first checkpoint at which no state can reach a quorum, or null. During a repair, the search starts at
     * the repair's last sequence number. The conflicting CHECKPOINTs before it are the reason for the repair, and
     * operators who saw them reported again would conclude that the repair has failed.
     */
    private CheckpointVotes.@Nullable Divergence divergenceToReport(boolean awaitsVotes) {
        return votes.findFirstDivergence(state.quorum, awaitsVotes, state.isRepairing() ? state.rejoinBound() : 0);
    }

    private void reportOnce(CheckpointVotes.@Nullable Divergence split, Effects out) {
        if (split != null && lastReportedSeq < split.seq()) {
            lastReportedSeq = split.seq();
            state.reportEvent(out, CoreEvent.STATES_DIFFER, split.seq(), split.describe("state"));
        }
    }

    /** Returns the checkpoint at which this replica wants to test whether the states agree again, or 0 for none. */
    public long awaitedSeq() {
        return awaitedSeq > state.lastExecuted() ? awaitedSeq : 0;
    }

    /** Returns the replicas that signed a different state than this replica, at the first checkpoint without a quorum. */
    public List<Concern> concerns() {
        CheckpointVotes.@Nullable Divergence found = divergenceToReport(!state.statesDiffer());
        return found == null ? List.of() : found.concerns(state.self);
    }
}
