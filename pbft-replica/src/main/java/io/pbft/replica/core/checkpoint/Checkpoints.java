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
 * Checkpoints and garbage collection (TOCS'02, section 2.3.4), and state transfer, where a replica does not have the
 * state of a certified checkpoint (section 2.5). NOT thread-safe.
 *
 * <p>A certificate moves the window of a replica that has its state. A replica that has not executed as far waits for
 * decisions, and fetches the state when they do not come. A replica whose state at that number is different knows that
 * its state is wrong, and replaces it.
 */
public final class Checkpoints {
    /** Status intervals without progress after which a replica behind a stable checkpoint fetches the state. */
    private static final int PATIENCE_INTERVALS = 3;

    private final ReplicaState state;
    private final Execution execution;
    private final CheckpointVotes votes;
    private final DivergenceRecovery split;

    /** Status intervals in a row in which nothing was executed. */
    private int idleIntervals;

    /** What CHECKPOINT was ever promised for above the stable one. */
    private final TreeMap<Long, Digest> vouched = new TreeMap<>();

    /** Whether it is known to be no member of the next era. */
    private boolean removed;

    /** The highest certificate whose state is not here yet, or null. */
    private @Nullable CheckpointCertificate ahead;

    private long aheadTick;

    /** See {@link #await}. */
    private long awaitedOutside;

    private long installTick;

    /** A state transfer that begins as soon as nothing is executing. */
    private @Nullable CheckpointCertificate wanted;

    /** A stable checkpoint whose state is the executed one, while this replica's own checkpoint of it is not durable yet. */
    private @Nullable CheckpointCertificate settling;

    public Checkpoints(ReplicaState state, Execution execution) {
        this.state = state;
        this.execution = execution;
        this.votes = new CheckpointVotes(state.config::isCheckpoint);
        this.split = new DivergenceRecovery(state, votes);
    }

    /** The checkpoint at {@code seq} is durable here: vouch for it. */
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

    /** What the view began with is durable here at last: the same state, or a wrong one. */
    private void settle(CheckpointCertificate certificate, Digest root, Effects out) {
        settling = null;
        if (root.equals(certificate.state())) {
            execution.roots.put(certificate.seq(), root);
            stands(certificate, out);
        } else {
            diverged(certificate, root, out);
        }
    }

    /** Promises CHECKPOINT, once a number: also when the state turned out wrong and was replaced since. */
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
     * Vouches for checkpoints that are durable here and not stable yet. A replica that died before it sent its
     * CHECKPOINT, or that may vote again after it lost its disk, may be the one that a quorum lacks; without it the
     * window does not move.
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

    /** A checkpoint is proven stable. */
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

    /** The root of one's own checkpoint at {@code seq}, if there is one and its state is to stay. */
    private @Nullable Digest own(long seq) {
        return isReplaced() ? null : execution.roots.get(seq);
    }

    /**
     * Whether the state is being replaced by that of an earlier or later number. Checkpoints of the one before prove
     * nothing meanwhile: were one at a later number believed, the window would begin above where execution goes on.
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
     * What a new view begins with is stable, whether or not the state is here. A replica that has executed as far lacks
     * nothing but its own checkpoint, which a slow disk has yet to keep: the window moves, and nothing is fetched.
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
     * Whether a checkpoint of one's own, there or further on, will tell whether the state at {@code seq} was right.
     * There is none where this replica did not know yet that all were to say which state they have ({@link
     * DivergenceRecovery}).
     */
    private boolean isOnItsWay(long seq) {
        return state.lastExecuted >= seq && (execution.takesSnapshots() || execution.roots.higherKey(seq) != null);
    }

    private void makeStable(CheckpointCertificate certificate, Effects out) {
        moveWindow(certificate);
        stands(certificate, out);
    }

    /** The state of the last stable checkpoint is durable here. */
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

    /** Says which state this replica has at the border, once it is sure to be the right one. */
    private void vouchForBorder(Effects out) {
        Digest own = own(state.border());
        if (own != null && state.border() > state.stable.seq()) {
            vouch(state.border(), own, out);
        }
    }

    /**
     * A quorum has come to the border, and the state there is durable here: with that this era is over for this
     * replica, unless it is no member of the next. Then it stays, for those who still have to come here.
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

    /** Others have gone on to the next era, and prove it. What is not here of the state at its beginning can be had there. */
    public void onLink(Link link, Effects out) {
        if (link.plan().plan().era() == state.config.era().number() + 1) {
            go(link, out);
        } else {
            state.ignore("LINK to another era than the next");
        }
    }

    /** The state is not here yet, but the next promises may lie beyond the old window, and outlive this process. */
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
     * How many numbers before a stable checkpoint a laggard gets as decisions: as many as a primary may propose beyond
     * it. A replica that is further behind fetches the state at once.
     */
    private int decisionsKept() {
        return state.parameters.window() - state.parameters.checkpointInterval();
    }

    private void install(CheckpointCertificate certificate, Effects out) {
        wanted = certificate;
        moveWindowAhead(certificate, out);
        beginInstall(out);
    }

    /** Begins the state transfer that is wanted, once nothing runs on the state that it replaces. */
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
            // Proven since it was begun. Begun once more, it would take back what is executed once it is here.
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
        // The beginning has no proof, and so no root in it.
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
     * After each status interval.
     *
     * @param idle whether nothing was executed in it
     * @param behind whether a correct replica has executed more
     */
    public void interval(boolean idle, boolean behind, Effects out) {
        idleIntervals = idle ? idleIntervals + 1 : 0;
        // Votes that are on their way look like a split for a moment; an idle replica has them.
        boolean apart = votes.split(state.quorum.quorum(), Long.MAX_VALUE) != null;
        state.statesDiffer = apart && (idle || state.statesDiffer);
        // What f + 1 vouch for may then be what a wrong version made. Before it is fetched, each of the others is asked
        // for the votes by which to execute.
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
     * Whether the others lack this replica's word for the state that it has: it has executed its log anew, and comes to
     * another one than it told of last; or they have told of theirs since, at a number where this one took no
     * checkpoint.
     */
    private boolean owesWord() {
        if (state.status() == ReplicaReport.Status.REJOINING || execution.takesSnapshots()) {
            return false;
        }
        long said = vouched.isEmpty() ? state.stable.seq() : vouched.lastKey();
        return hasAnotherState() || votes.othersVouched(state.self, said, state.lastExecuted);
    }

    /** Whether the last checkpoint here that this replica vouched for at that number has another state than it said. */
    private boolean hasAnotherState() {
        for (Map.Entry<Long, Digest> said : vouched.descendingMap().entrySet()) {
            Digest own = execution.roots.get(said.getKey());
            if (own != null) {
                return !own.equals(said.getValue());
            }
        }
        return false;
    }

    /** Those that vouched for another state than this replica, while there is no quorum for one. */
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

    /** Somebody outside waits for a stable checkpoint at {@code seq} or beyond. Until it is there, nobody else can. */
    public void await(long seq) {
        if (awaitedOutside <= state.stable.seq()) {
            awaitedOutside = seq;
        }
    }

    /**
     * The stable checkpoint that is waited for here: to find out whether all have one state again, or by somebody
     * outside; 0: none.
     */
    public long awaited() {
        return Math.max(split.awaited(), awaitedOutside > state.stable.seq() ? awaitedOutside : 0);
    }

    /**
     * Nobody has the decisions any more, nor, it seems, what is being fetched. f + 1 equal CHECKPOINTs are one of a
     * correct replica, and enough to know what the state is (TOCS'02, section 2.5). They move no window, and nothing is
     * cut for them.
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

    /** A replica behind a stable checkpoint that nothing moves any more fetches the state. */
    public void tick(Effects out) {
        CheckpointCertificate target = ahead;
        if (target == null || wanted != null) {
            return;
        }
        long patience = (long) PATIENCE_INTERVALS * state.ticks(state.parameters.statusIntervalMillis());
        if (state.installing != null) {
            // The others go on, and at some point no longer hold what is being fetched: then only the difference is
            // fetched anew.
            if (state.tick - installTick >= patience) {
                install(target, out);
            }
            return;
        }
        boolean stuck = state.tick - Math.max(aheadTick, state.progressTick) >= patience;
        if (state.lastExecuted >= target.seq()) {
            // Executed as far: the certificate waits for this replica's own checkpoint, where there will be one.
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
     * Own CHECKPOINTs that are not stable yet, to be resent. Not the last one alone: where states differ, who started
     * again may know of no number but an earlier one at which a quorum has vouched.
     */
    public void repeatOwn(Effects out) {
        vouchForBorder(out);
        votes.of(state.self).forEach(vote -> out.add(new Effect.Broadcast(vote)));
    }

    /** After {@link io.pbft.replica.core.viewchange.ViewChanger#recover}: what the view began with is stable too. */
    public void recover(Recovered recovered, Effects out) {
        CheckpointCertificate begun = Recovered.lastStable(state.stable, recovered.newView());
        if (begun.seq() > state.stable.seq()) {
            state.stable = begun;
            state.provenSeq = begun.seq();
            // The next NEW-VIEW takes this one's place in the journal, and may begin at an earlier checkpoint.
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
