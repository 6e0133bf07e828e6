package io.pbft.replica.core.checkpoint;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Map;
import java.util.TreeMap;

/**
 * Signs this replica's CHECKPOINTs. In the paper, a replica signs each checkpoint as soon as it has taken it. Here it
 * waits while it is rejoining, while the outcomes are unconfirmed, and until it has compared its state before an era
 * boundary. Not thread-safe.
 */
public final class CheckpointSigner {
    private final ReplicaState state;
    private final Execution execution;
    private final StateTransferTrigger transferTrigger;
    private final EraBoundary boundary;

    /** The root of every CHECKPOINT that this replica has promised above the stable checkpoint. */
    private final TreeMap<Long, Digest> signedRoots = new TreeMap<>();

    CheckpointSigner(
            ReplicaState state, Execution execution, StateTransferTrigger transferTrigger, EraBoundary boundary) {
        this.state = state;
        this.execution = execution;
        this.transferTrigger = transferTrigger;
        this.boundary = boundary;
    }

    /**
     * Promises at most one CHECKPOINT per sequence number, even if the state later proved incorrect and was replaced.
     */
    void signCheckpoint(long seq, Digest root, Effects out) {
        boolean early = seq == state.eraBoundary() && !boundary.maySign(root);
        // A lagging peer fetches a state that f + 1 replicas have signed, and treats its outcomes as confirmed. If this
        // replica signed before a quorum had confirmed them, peers could copy and reveal results that no quorum has
        // computed (rule: confirm before a checkpoint).
        boolean isConfirmed = seq < state.outcomes.firstUnconfirmedSeq();
        boolean isRepaired = state.isEndOfRepair(seq) && !transferTrigger.isReplacingState();
        if (((!state.isRejoining() && isConfirmed) || isRepaired)
                && !early
                && DivergenceRecovery.mayHaveCheckpoint(state, seq)
                && signedRoots.putIfAbsent(seq, root) == null) {
            Checkpoint checkpoint = new Checkpoint(
                    seq,
                    root,
                    state.self,
                    state.config.era().number(),
                    state.registry.boundaryAt(seq),
                    execution.ledger().headAt(seq));
            state.recordCheckpointSigned(checkpoint);
            out.add(new Effect.JournalAndSend(new Promise.SendCheckpoint(checkpoint)));
        }
    }

    /**
     * Signs the checkpoints that are durable locally but not yet stable. A replica may have crashed before it sent its
     * CHECKPOINT, or may just have finished rejoining. If the quorum needs its vote, the window cannot advance without
     * it.
     */
    public void signUnstableCheckpoints(Effects out) {
        state.localCheckpoints.forEachAbove(state.lowWaterMark(), (seq, root) -> signCheckpoint(seq, root, out));
    }

    /** Records that a quorum shares the chain up to {@code seq}, and signs the checkpoints that were waiting for that. */
    public void onOutcomesConfirmed(long seq, Effects out) {
        state.outcomes.confirmUpTo(seq);
        if (!transferTrigger.isReplacingState()) {
            signUnstableCheckpoints(out);
        }
    }

    /** Signs the checkpoint at the era boundary as soon as the local state is known to be correct. */
    void signBoundaryCheckpoint(Effects out) {
        Digest ownRoot = transferTrigger.localRoot(state.eraBoundary());
        if (ownRoot != null && state.eraBoundary() > state.lowWaterMark()) {
            signCheckpoint(state.eraBoundary(), ownRoot, out);
        }
    }

    /** Returns whether this replica has the checkpoint at the era boundary, but cannot tell whether it is correct. */
    boolean isUnableToSignBoundary() {
        long seq = state.eraBoundary();
        return transferTrigger.localRoot(seq) != null
                && seq > state.lowWaterMark()
                && !signedRoots.containsKey(seq)
                && !state.isRejoining();
    }

    /**
     * Returns whether the latest local checkpoint that this replica signed now has a different root than the signed
     * one.
     */
    boolean differsFromSignedRoot() {
        for (Map.Entry<Long, Digest> signed : signedRoots.descendingMap().entrySet()) {
            Digest ownRoot = state.localCheckpoints.root(signed.getKey());
            if (ownRoot != null) {
                return !ownRoot.equals(signed.getValue());
            }
        }
        return false;
    }

    /** Restores a CHECKPOINT that this replica signed before a restart. */
    void restore(Checkpoint checkpoint) {
        signedRoots.put(checkpoint.seq(), checkpoint.state());
        state.recordCheckpointSigned(checkpoint);
    }

    void onWindowMoved(long stableSeq) {
        signedRoots.headMap(stableSeq, true).clear();
    }

    /** Returns a live view, which the caller must not change. */
    Map<Long, Digest> signedRoots() {
        return signedRoots;
    }

    /** Returns the last sequence number that this replica has signed, or the stable checkpoint if that is later. */
    long lastSignedSeq() {
        return signedRoots.isEmpty() ? state.lowWaterMark() : signedRoots.lastKey();
    }
}
