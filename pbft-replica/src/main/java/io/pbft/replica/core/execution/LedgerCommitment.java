package io.pbft.replica.core.execution;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.ReplyTree;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.core.state.ReplicaState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Maintains the Merkle tree over the ledger, which has one {@link LedgerEntry} for each recorded batch. The replicated
 * state contains only the tree's right edge, its <i>frontier</i>, which is enough to append an entry and to compute the
 * root. Each CHECKPOINT includes that root, so a stable checkpoint certifies all earlier entries. This class is used
 * only in an era with a ledger. Not thread-safe.
 */
public final class LedgerCommitment {

    /** How long an entry may stay uncertified before the replica requests a checkpoint. */
    static final int UNCERTIFIED_MILLIS_MAX = 5_000;

    private final ReplicaState state;

    /** The heads of the local checkpoints that may still need a CHECKPOINT. */
    private final TreeMap<Long, LedgerHead> headsBySeq = new TreeMap<>();

    private LedgerFrontier frontier = LedgerFrontier.EMPTY;

    /** The checkpoint that will certify the oldest uncertified entry, and the tick at which that entry was added. */
    private long awaitedSeq;

    private long awaitedSinceTick;

    /** The checkpoint that will certify the newest entry. */
    private long lastCoveringSeq;

    LedgerCommitment(ReplicaState state) {
        this.state = state;
    }

    /** Returns the frontier in the system entries of a state. It is empty if the ledger has not started. */
    public static LedgerFrontier frontier(List<StateView.Entry> system) {
        return system.stream()
                .filter(entry -> SystemEntry.LEDGER_FRONTIER.matches(entry.key()))
                .map(entry -> LedgerFrontier.decode(entry.value()))
                .findFirst()
                .orElse(LedgerFrontier.EMPTY);
    }

    /** Adds the entry of a batch that has just been executed. */
    void append(long seq, Digest digest, Batch batch, ReplyTree outcomes, Effects out) {
        LedgerEntry entry = new LedgerEntry(
                seq,
                state.agreedTimeMillis(),
                digest,
                outcomes.tree().root(),
                outcomes.tree().size());
        append(new Effect.AppendLedger(frontier, entry, batch, outcomes.leaves()), out);
    }

    private void append(Effect.AppendLedger effect, Effects out) {
        out.add(effect);
        frontier = frontier.append(effect.entry().leafHash());
        lastCoveringSeq = state.config.checkpointFrom(effect.entry().seq());
        startWaiting();
    }

    /** Adds the entry of a repair, which is a null request followed by the repair and its approvals. */
    void appendRepair(long seq, ApprovedRepair approved, Effects out) {
        Bytes repair = approved.encode();
        Digest digest = Digest.ofBoth(Bytes.wrap(Codec.encode(Batch.NULL)), repair);
        LedgerEntry entry = new LedgerEntry(seq, state.agreedTimeMillis(), digest, MerkleTree.EMPTY_ROOT, 0);
        append(new Effect.AppendLedger(frontier, entry, Batch.NULL, List.of(), repair), out);
    }

    /**
     * Adds the ledger entries of the batches that a repair skips by installing a kept state. These batches are not
     * executed again, so their entries come from the repair file. Returns false without changes if appending them does
     * not produce the frontier that the kept state contains.
     */
    boolean tryAppendKept(KeptState kept, List<RepairFile.KeptEntry> entries, Effects out) {
        List<Effect.AppendLedger> effects = new ArrayList<>();
        LedgerFrontier reached = frontier;
        for (RepairFile.KeptEntry next : entries) {
            LedgerEntry entry = next.entry();
            effects.add(new Effect.AppendLedger(reached, entry, next.batch(), next.leaves()));
            reached = reached.append(entry.leafHash());
        }
        Optional<Bytes> expected =
                kept.system().getOrDefault(SystemEntry.LEDGER_FRONTIER.key(), Optional.of(frontier.encode()));
        if (!expected.equals(Optional.of(reached.encode()))) {
            return false;
        }
        effects.forEach(effect -> append(effect, out));
        return true;
    }

    /** Adds the frontier to the system changes of the checkpoint at {@code seq}. */
    void drainChanges(long seq, Map<Bytes, Optional<Bytes>> changes) {
        changes.put(SystemEntry.LEDGER_FRONTIER.key(), Optional.of(frontier.encode()));
        headsBySeq.headMap(state.lowWaterMark()).clear();
        headsBySeq.put(seq, frontier.head());
    }

    /** Continues from the checkpoint at {@code seq}. */
    void load(long seq, List<StateView.Entry> system) {
        frontier = frontier(system);
        headsBySeq.put(seq, frontier.head());
        lastCoveringSeq = 0;
        awaitedSeq = 0;
    }

    /** Returns the head for a CHECKPOINT at {@code seq}, or empty if this era has no ledger. */
    public Optional<LedgerHead> headAt(long seq) {
        return state.parameters.hasLedger()
                ? Optional.of(
                        InvariantViolation.checkNotNull(headsBySeq.get(seq), "a local checkpoint has no ledger head"))
                : Optional.empty();
    }

    /** Returns the checkpoint that an overdue entry is waiting for, or 0 if there is none. */
    public long overdueCheckpointSeq() {
        startWaiting();
        boolean overdue = state.currentTick() - awaitedSinceTick >= state.toTicks(UNCERTIFIED_MILLIS_MAX);
        // The primary reaches an overdue checkpoint by ordering null requests. While the replicas' states differ, that
        // checkpoint would not become stable, so the window would not advance. The null requests would only use up the
        // sequence numbers that the recovery from the divergence needs.
        return overdue && awaitedSeq > state.lowWaterMark() && !state.statesDiffer() ? awaitedSeq : 0;
    }

    private void startWaiting() {
        if (awaitedSeq <= state.lowWaterMark()) {
            awaitedSeq = lastCoveringSeq;
            awaitedSinceTick = state.currentTick();
        }
    }
}
