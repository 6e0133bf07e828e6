package io.pbft.replica.core.monitor;

import io.pbft.protocol.message.Status;
import io.pbft.replica.core.checkpoint.Checkpoints;
import io.pbft.replica.core.state.PeerProgress;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Map;
import java.util.TreeMap;

/**
 * Decides whether the wait for the checkpoint before a jar change counts against the primary (rule: bounded jar wait).
 * Execution stops until that checkpoint is stable, which is not a correct primary's fault. But an administrator can
 * cause any number of these waits, and a faulty primary can prolong each by withholding its CHECKPOINT. If every wait
 * were excused, the two could stall the cluster indefinitely.
 *
 * <p>A wait is therefore excused while this replica is still writing its own checkpoint, or already has the primary's
 * vote. Any other wait first uses a <em>grace</em>, which is proportional to this replica's own write time. It then
 * uses the primary's <em>reserve</em>, a fixed allowance that refills very slowly. See spec/timing.md. Not thread-safe.
 */
final class JarChangeWait {
    /** Covers a primary that needs up to three times as long as this replica to write a checkpoint. */
    private static final int GRACE_FACTOR = 2;

    /** A reserve regains one tick in this many. */
    private static final int REFILL_INTERVAL_TICKS = 5_000;

    private final ReplicaState state;
    private final PeerProgress peers;
    private final Checkpoints checkpoints;

    /** The remaining grace of each checkpoint that a correct primary may still be writing. */
    private final TreeMap<Long, Long> graceTicksBySeq = new TreeMap<>();

    /** The used part of each replica's reserve. It outlasts the view, like the delay budget. */
    private final long[] usedReserveTicks;

    /** The last checkpoint for which this replica has waited, or -1. */
    private long lastSeq = -1;

    private boolean isExcused;

    JarChangeWait(ReplicaState state, PeerProgress peers, Checkpoints checkpoints) {
        this.state = state;
        this.peers = peers;
        this.checkpoints = checkpoints;
        this.usedReserveTicks = new long[state.members.idLimit()];
    }

    void tick() {
        if (state.currentTick() % REFILL_INTERVAL_TICKS == 0) {
            for (int replica = 0; replica < usedReserveTicks.length; replica++) {
                usedReserveTicks[replica] = Math.max(0, usedReserveTicks[replica] - 1);
            }
        }
        long seq = state.lastExecuted();
        // A correct primary executes batch s before it proposes batch s + pipelineDepth, so it has finished the
        // checkpoints below oldestSeq. Drop their grace, or a faulty primary could save it up for one long delay.
        long oldestSeq = Math.max(0, seq - state.parameters.pipelineDepth());
        graceTicksBySeq.headMap(oldestSeq).clear();
        if (!state.jarBarrier.isWaiting()) {
            isExcused = spendGrace() || (lastSeq >= oldestSeq && isPrimaryStillWaiting() && spendReserve());
            return;
        }
        if (lastSeq != seq) {
            lastSeq = seq;
            addGrace(state.connections.distanceTicks());
        }
        if (state.localCheckpoints.root(seq) == null) {
            addGrace(GRACE_FACTOR);
            isExcused = true;
        } else {
            isExcused = !checkpoints.lacksMatchingVote(state.primary(), seq) || spendGrace() || spendReserve();
        }
    }

    boolean isExcused() {
        return isExcused;
    }

    boolean isWaitingForOwnDisk() {
        return state.jarBarrier.isWaiting() && checkpoints.isWritingSnapshot();
    }

    /**
     * Returns whether the primary may still be writing the last awaited checkpoint while requests are waiting. The
     * backups can make that checkpoint stable without the primary, which ends their own wait. The primary cannot
     * continue until its own copy is durable, so it may need more time.
     */
    private boolean isPrimaryStillWaiting() {
        Status status = peers.lastStatus(state.primary());
        return state.queue.size() > 0 && status != null && status.lastExecuted() <= lastSeq;
    }

    private void addGrace(long ticks) {
        if (ticks > 0) {
            graceTicksBySeq.merge(lastSeq, ticks, Long::sum);
        }
    }

    private boolean spendGrace() {
        Map.Entry<Long, Long> oldest = graceTicksBySeq.pollFirstEntry();
        if (oldest != null && oldest.getValue() > 1) {
            graceTicksBySeq.put(oldest.getKey(), oldest.getValue() - 1);
        }
        return oldest != null;
    }

    private boolean spendReserve() {
        long reserveTicks =
                (long) PrimaryMonitor.LAGGING_TIMEOUT_FACTOR * state.toTicks(state.parameters.requestTimeoutMillis());
        if (usedReserveTicks[state.primary()] >= reserveTicks) {
            return false;
        }
        usedReserveTicks[state.primary()]++;
        return true;
    }
}
