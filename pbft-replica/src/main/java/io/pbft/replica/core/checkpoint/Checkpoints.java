package io.pbft.replica.core.checkpoint;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Link;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.state.CheckpointVotes;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Implements checkpoints and garbage collection (TOCS'02, section 2.3.4), and starts a state transfer if the replica
 * lacks the state of a certified checkpoint (section 2.5). Not thread-safe.
 *
 * <p>If the replica has the certified state, a certificate advances its window. If it has not executed that far, it
 * waits for the missing decisions and fetches the state only if they do not arrive. If its own state at that sequence
 * number differs, that state is incorrect and is replaced.
 */
public final class Checkpoints {
    /** Status intervals without progress after which a replica behind a stable checkpoint fetches the state. */
    private static final int PATIENCE_INTERVALS = 3;

    private final ReplicaState state;
    private final Execution execution;
    private final CheckpointVotes votes;
    private final DivergenceRecovery split;

    /** Consecutive status intervals in which nothing was executed. */
    private int idleIntervals;

    /** The root of every CHECKPOINT that this replica has promised above the stable checkpoint. */
    private final TreeMap<Long, Digest> vouched = new TreeMap<>();

    /** Whether this replica is known not to be a member of the next era. */
    private boolean removed;

    /** The highest certificate whose state is not available locally, or null. */
    private @Nullable CheckpointCertificate ahead;

    private long aheadTick;

    /** See {@link #await}. */
    private long awaitedOutside;

    private long installTick;

    /** The target of a state transfer that starts as soon as no batch is executing. */
    private @Nullable CheckpointCertificate wanted;

    /** A stable checkpoint that this replica has executed up to, but whose local snapshot is not durable yet. */
    private @Nullable CheckpointCertificate settling;

    public Checkpoints(ReplicaState state, Execution execution) {
        this.state = state;
        this.execution = execution;
        this.votes = new CheckpointVotes(state.config::isCheckpoint);
        this.split = new DivergenceRecovery(state, votes);
    }

    /** Signs a checkpoint that has become durable locally. */
    public void onSnapshotTaken(Input.SnapshotTaken taken, Effects out) {
        execution.snapshotTaken(taken.seq());
        CheckpointCertificate begun = settling;
        if (begun != null && begun.seq() == taken.seq() && !isReplaced()) {
            settle(begun, taken.root(), out);
            return;
        }
        if (taken.seq() <= state.stable.seq() || isReplaced()) {
            state.ignore("checkpoint taken behind the stable one");
            return;
        }
        execution.roots.put(taken.seq(), taken.root());
        vouch(taken.seq(), taken.root(), out);
        CheckpointCertificate certificate = votes.certificate(taken.seq(), state.quorum.quorum());
        if (certificate == null && ahead != null && ahead.seq() == taken.seq()) {
            certificate = ahead;
        }
        if (certificate != null) {
            onCertificate(certificate, out);
        }
    }

    /** Compares the local snapshot, which is now durable, with the stable checkpoint that the view started from. */
    private void settle(CheckpointCertificate certificate, Digest root, Effects out) {
        settling = null;
        if (root.equals(certificate.state())) {
            execution.roots.put(certificate.seq(), root);
            stands(certificate, out);
        } else {
            diverged(certificate, root, out);
        }
    }

    /**
     * Promises at most one CHECKPOINT per sequence number, even if the state later proved incorrect and was replaced.
     */
    private void vouch(long seq, Digest root, Effects out) {
        boolean early = seq == state.border() && !DivergenceRecovery.leadsToBorder(state, state.stable.seq());
        if (state.status() != ReplicaReport.Status.REJOINING
                && !early
                && DivergenceRecovery.mayHaveCheckpoint(state, seq)
                && vouched.putIfAbsent(seq, root) == null) {
            Checkpoint checkpoint = new Checkpoint(
                    seq,
                    root,
                    state.self,
                    state.config.era().number(),
                    state.registry.plans().borderAt(seq));
            out.add(new Effect.Bind(new Promise.Vouch(checkpoint)));
        }
    }

    /**
     * Signs the checkpoints that are durable locally but not yet stable. A replica may have crashed before it sent its
     * CHECKPOINT, or may just have finished rejoining. If the quorum needs its vote, the window cannot advance without
     * it.
     */
    public void vouchForOpen(Effects out) {
        execution.roots.tailMap(state.stable.seq(), false).forEach((seq, root) -> vouch(seq, root, out));
    }

    public void onCheckpoint(Signed<Checkpoint> vote, Effects out) {
        Checkpoint checkpoint = vote.statement();
        if (checkpoint.seq() <= state.stable.seq()) {
            state.ignore("CHECKPOINT behind the stable one");
        } else if (!DivergenceRecovery.mayHaveCheckpoint(state, checkpoint.seq())) {
            state.ignore("CHECKPOINT at a number that has none");
        } else {
            Signed<Checkpoint> earlier = votes.add(vote);
            if (earlier != null) {
                state.accuse(earlier, vote, out);
                return;
            }
            CheckpointCertificate certificate = votes.certificate(checkpoint.seq(), state.quorum.quorum());
            if (certificate != null) {
                onCertificate(certificate, out);
            }
        }
    }

    /** Handles the proof that a checkpoint is stable. */
    public void onCertificate(CheckpointCertificate certificate, Effects out) {
        if (certificate.seq() <= state.stable.seq()) {
            state.ignore("stable checkpoint is known");
            return;
        }
        state.provenSeq = Math.max(state.provenSeq, certificate.seq());
        Digest own = own(certificate.seq());
        if (own == null) {
            if (ahead == null || ahead.seq() < certificate.seq()) {
                ahead = certificate;
                aheadTick = state.tick;
            }
        } else if (own.equals(certificate.state())) {
            makeStable(certificate, out);
        } else {
            diverged(certificate, own, out);
        }
    }

    /**
     * Returns the root of the local checkpoint at {@code seq}, or null if there is none or the state is being replaced.
     */
    private @Nullable Digest own(long seq) {
        return isReplaced() ? null : execution.roots.get(seq);
    }

    /**
     * Returns whether the state is being replaced by an earlier or later one. Checkpoints of the old state must be
     * ignored in the meantime. Trusting one of them could move the window above the point at which execution resumes.
     */
    private boolean isReplaced() {
        return state.installing != null || wanted != null;
    }

    private void diverged(CheckpointCertificate certificate, Digest own, Effects out) {
        state.note(out, CoreEvent.CHECKPOINT_DIVERGED, certificate.seq(), "own state is " + own);
        wanted = certificate;
        if (certificate.seq() > state.stable.seq()) {
            moveWindowAhead(certificate, out);
        }
        beginInstall(out);
    }

    /**
     * Adopts the stable checkpoint that a new view starts from, whether or not its state is available locally. If the
     * replica has executed that far and is only waiting for a slow disk to persist the snapshot, the window advances
     * without a state transfer.
     */
    public void adopt(CheckpointCertificate certificate, Effects out) {
        if (certificate.seq() <= state.stable.seq()) {
            return;
        }
        Digest own = own(certificate.seq());
        if (own != null && own.equals(certificate.state())) {
            makeStable(certificate, out);
        } else if (own == null && isOnItsWay(certificate.seq()) && !isReplaced()) {
            moveWindowAhead(certificate, out);
            settling = certificate;
        } else {
            install(certificate, out);
        }
    }

    /**
     * Returns whether a local checkpoint at or above {@code seq} will show whether the state at {@code seq} was
     * correct. There may be none if this replica executed an extra checkpoint's sequence number before it detected the
     * divergence ({@link DivergenceRecovery}).
     */
    private boolean isOnItsWay(long seq) {
        return state.lastExecuted >= seq && (execution.takesSnapshots() || execution.roots.higherKey(seq) != null);
    }

    private void makeStable(CheckpointCertificate certificate, Effects out) {
        moveWindow(certificate);
        stands(certificate, out);
    }

    /** Runs once the state of the last stable checkpoint is durable locally. */
    private void stands(CheckpointCertificate certificate, Effects out) {
        out.add(new Effect.Truncate(certificate));
        state.note(
                out,
                CoreEvent.CHECKPOINT_STABLE,
                certificate.seq(),
                certificate.state().toString());
        vouchForBorder(out);
        crossBorder(out);
    }

    /** Signs the checkpoint at the era boundary as soon as the local state is known to be correct. */
    private void vouchForBorder(Effects out) {
        Digest own = own(state.border());
        if (own != null && state.border() > state.stable.seq()) {
            vouch(state.border(), own, out);
        }
    }

    /**
     * Ends the era once the boundary checkpoint is stable and its state is durable locally. A replica that is not a
     * member of the next era stays in this era to serve peers that have not reached the boundary.
     */
    private void crossBorder(Effects out) {
        Plan.Approved next = state.registry.plans().following();
        if (next == null || !state.stable.isBorder() || state.lastExecuted != state.stable.seq() || isReplaced()) {
            return;
        }
        go(new Link(next, state.stable), out);
    }

    private void go(Link link, Effects out) {
        long era = link.plan().plan().era();
        if (link.plan().plan().members().has(state.self)) {
            state.note(out, CoreEvent.ERA_ENDED, link.border().seq(), "era " + era + " follows");
            out.add(new Effect.Cross(link));
        } else if (!removed) {
            removed = true;
            state.note(out, CoreEvent.REMOVED, link.border().seq(), "no member of era " + era);
        }
    }

    /** Handles the proof that the peers have moved to the next era. Any missing state can be fetched in that era. */
    public void onLink(Link link, Effects out) {
        if (link.plan().plan().era() == state.config.era().number() + 1) {
            go(link, out);
        } else {
            state.ignore("LINK to another era than the next");
        }
    }

    /**
     * Advances the window before the state is available. The proof is persisted, because later promises may lie above
     * the old window and must survive a restart.
     */
    private void moveWindowAhead(CheckpointCertificate certificate, Effects out) {
        moveWindow(certificate);
        out.add(new Effect.KeepProof(certificate));
    }

    private void moveWindow(CheckpointCertificate certificate) {
        InvariantViolation.check(certificate.seq() > state.stable.seq(), "the low watermark only rises");
        state.stable = certificate;
        state.provenSeq = Math.max(state.provenSeq, certificate.seq());
        for (Slot slot : state.slots.headMap(certificate.seq(), true).values()) {
            slot.archive();
            slot.leavesLog();
        }
        state.slots.headMap(certificate.seq(), true).clear();
        state.archive.dropUpTo(certificate.seq() - decisionsKept(), certificate.seq());
        execution.roots.headMap(certificate.seq(), false).clear();
        votes.dropUpTo(certificate.seq());
        vouched.headMap(certificate.seq(), true).clear();
        if (settling != null && settling.seq() < certificate.seq()) {
            settling = null;
        }
        if (ahead != null && ahead.seq() <= certificate.seq()) {
            ahead = null;
        }
    }

    /**
     * Returns how many decisions below a stable checkpoint are retained for lagging replicas. This equals the number of
     * batches that a primary may propose above it. A replica that is further behind fetches the state immediately.
     */
    private int decisionsKept() {
        return state.parameters.window() - state.parameters.checkpointInterval();
    }

    private void install(CheckpointCertificate certificate, Effects out) {
        wanted = certificate;
        moveWindowAhead(certificate, out);
        beginInstall(out);
    }

    /** Starts the pending state transfer, unless a batch is still executing on the old state. */
    public void beginInstall(Effects out) {
        CheckpointCertificate target = wanted;
        if (target == null || execution.isRunning()) {
            return;
        }
        wanted = null;
        settling = null;
        CheckpointCertificate underWay = state.installing;
        state.installing = target;
        if (underWay != null && isSame(underWay, target)) {
            // The running transfer has the same target, which has been certified since. A second installation would
            // undo the batches that are executed after the first one completes.
            return;
        }
        installTick = state.tick;
        state.note(
                out,
                CoreEvent.STATE_TRANSFER_STARTED,
                target.seq(),
                target.state().toString());
        out.add(new Effect.InstallState(target));
    }

    private static boolean isSame(CheckpointCertificate one, CheckpointCertificate other) {
        return one.seq() == other.seq() && one.state().equals(other.state());
    }

    public void onStateInstalled(Input.StateInstalled installed, Effects out) {
        CheckpointCertificate target = state.installing;
        // The genesis checkpoint has no proof and therefore no root to compare.
        if (target == null
                || target.seq() != installed.seq()
                || (target.seq() > 0 && !target.state().equals(installed.root()))) {
            state.ignore("a state that is not wanted any more");
            return;
        }
        state.installing = null;
        execution.restart(installed.seq(), installed.root(), installed.system());
        if (state.stable.seq() == target.seq() && target.seq() > 0) {
            out.add(new Effect.Truncate(target));
            crossBorder(out);
        }
        state.note(
                out,
                CoreEvent.STATE_TRANSFER_FINISHED,
                installed.seq(),
                installed.root().toString());
        if (installed.seq() > state.stable.seq()) {
            split.begunByAnother();
            vouchForOpen(out);
            CheckpointCertificate proven = votes.certificate(installed.seq(), state.quorum.quorum());
            if (proven != null) {
                onCertificate(proven, out);
            }
        }
    }

    /**
     * Runs after each status interval.
     *
     * @param idle whether nothing was executed in the interval
     * @param behind whether a correct replica has executed further
     */
    public void interval(boolean idle, boolean behind, Effects out) {
        idleIntervals = idle ? idleIntervals + 1 : 0;
        // Votes in flight can briefly look like a divergence. Wait for an idle interval, by which they have arrived.
        boolean apart = votes.split(state.quorum.quorum(), Long.MAX_VALUE) != null;
        state.statesDiffer = apart && (idle || state.statesDiffer);
        // After a divergence, a state with f + 1 signatures may come from the wrong application version. Allow time to
        // ask every peer for the votes needed to execute the log before fetching that state.
        int patience = PATIENCE_INTERVALS + (apart ? state.quorum.replicas() : 0);
        if (!isReplaced() && split.goesBack(idle, owesWord(), out)) {
            state.note(
                    out,
                    CoreEvent.WENT_BACK,
                    state.stable.seq(),
                    "its state may be of another version than the others'");
            idleIntervals = 0;
            wanted = state.stable;
            beginInstall(out);
        } else if (behind && idleIntervals >= patience && wanted == null) {
            fetchUnproven(out);
        }
    }

    /**
     * Returns whether the peers lack a CHECKPOINT for this replica's current state. That is the case if re-execution
     * produced a different state than it last signed, or if peers have since signed a sequence number at which it took
     * no checkpoint.
     */
    private boolean owesWord() {
        if (state.status() == ReplicaReport.Status.REJOINING || execution.takesSnapshots()) {
            return false;
        }
        long said = vouched.isEmpty() ? state.stable.seq() : vouched.lastKey();
        return hasAnotherState() || votes.othersVouched(state.self, said, state.lastExecuted);
    }

    /**
     * Returns whether the latest local checkpoint that this replica signed now has a different root than the signed
     * one.
     */
    private boolean hasAnotherState() {
        for (Map.Entry<Long, Digest> said : vouched.descendingMap().entrySet()) {
            Digest own = execution.roots.get(said.getKey());
            if (own != null) {
                return !own.equals(said.getValue());
            }
        }
        return false;
    }

    /** Returns the replicas that signed a different state than this replica, as long as no state has a quorum. */
    public List<Concern> concerns() {
        CheckpointVotes.@Nullable Split found =
                state.statesDiffer ? votes.split(state.quorum.quorum(), Long.MAX_VALUE) : null;
        if (found == null) {
            return List.of();
        }
        return found.states().values().stream()
                .filter(same -> !same.contains(state.self))
                .flatMap(List::stream)
                .sorted()
                .map(other -> new Concern(Concern.Kind.STATE_DIFFERS, other, found.seq()))
                .toList();
    }

    /**
     * Records that an external task is waiting for a stable checkpoint at or above {@code seq}. Further calls are
     * ignored until that checkpoint is stable.
     */
    public void await(long seq) {
        if (awaitedOutside <= state.stable.seq()) {
            awaitedOutside = seq;
        }
    }

    /**
     * Returns the stable checkpoint that divergence recovery or an external task is waiting for, or 0 if there is none.
     */
    public long awaited() {
        return Math.max(split.awaited(), awaitedOutside > state.stable.seq() ? awaitedOutside : 0);
    }

    /**
     * Fetches a state that has only f + 1 matching CHECKPOINTs. This is the fallback if the peers no longer have the
     * missing decisions or the target of the current transfer. At least one of the signers is correct, which is enough
     * to trust the state (TOCS'02, section 2.5), but not to advance the window or truncate the journal.
     */
    private void fetchUnproven(Effects out) {
        long above = state.installing == null ? state.lastExecuted : state.installing.seq();
        CheckpointCertificate known =
                votes.unproven(state.self, state.quorum.weak(), above, state.stable.seq() + state.parameters.window());
        if (known != null && (ahead == null || ahead.seq() < known.seq())) {
            idleIntervals = 0;
            wanted = known;
            beginInstall(out);
        }
    }

    /** Starts a state transfer if the replica is behind a stable checkpoint and cannot catch up by executing. */
    public void tick(Effects out) {
        CheckpointCertificate target = ahead;
        if (target == null || wanted != null) {
            return;
        }
        long patience = (long) PATIENCE_INTERVALS * state.ticks(state.parameters.statusIntervalMillis());
        if (state.installing != null) {
            // The peers keep advancing and eventually discard the current target. Retargeting fetches only the
            // difference.
            if (state.tick - installTick >= patience) {
                install(target, out);
            }
            return;
        }
        boolean stuck = state.tick - Math.max(aheadTick, state.progressTick) >= patience;
        if (state.lastExecuted >= target.seq()) {
            // The replica has executed far enough, so wait for the local checkpoint if there will be one.
            if (stuck && !isOnItsWay(target.seq())) {
                install(target, out);
            }
            return;
        }
        boolean outOfReach = state.lastExecuted < target.seq() - decisionsKept();
        if (outOfReach || stuck) {
            install(target, out);
        }
    }

    /**
     * Resends this replica's CHECKPOINTs that are not stable yet. The latest one is not enough: after a divergence, a
     * restarted replica may need an earlier sequence number to see a quorum of votes.
     */
    public void repeatOwn(Effects out) {
        vouchForBorder(out);
        votes.of(state.self).forEach(vote -> out.add(new Effect.Broadcast(vote)));
    }

    /**
     * Restores the checkpoint state at startup. Must run after {@link
     * io.pbft.replica.core.viewchange.ViewChanger#recover}. The checkpoint that the recovered view started from also
     * counts as stable.
     */
    public void recover(Recovered recovered, Effects out) {
        CheckpointCertificate begun = Recovered.lastStable(state.stable, recovered.newView());
        if (begun.seq() > state.stable.seq()) {
            state.stable = begun;
            state.provenSeq = begun.seq();
            // The next NEW-VIEW replaces this one in the journal and may start from an earlier checkpoint.
            out.add(new Effect.KeepProof(begun));
        }
        for (Signed<Checkpoint> vote : recovered.checkpoints()) {
            if (vote.statement().seq() > state.stable.seq()) {
                Signed<Checkpoint> earlier = votes.add(vote);
                InvariantViolation.check(earlier == null, "the journal holds one CHECKPOINT for each number");
                vouched.put(vote.statement().seq(), vote.statement().state());
            }
        }
        if (recovered.holdsStable() && recovered.stateSeq() > state.stable.seq()) {
            split.begunByAnother();
        }
        boolean wrong = state.stable.seq() > 0
                && recovered.stateSeq() == state.stable.seq()
                && !recovered.stateRoot().equals(state.stable.state());
        if (state.stable.seq() > recovered.stateSeq() || wrong) {
            wanted = state.stable;
        }
        vouchForOpen(out);
        crossBorder(out);
    }
}
