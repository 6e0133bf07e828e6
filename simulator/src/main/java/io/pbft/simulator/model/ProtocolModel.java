package io.pbft.simulator.model;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import io.pbft.simulator.model.SentMessages.SlotId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A Java implementation of {@code spec/Pbft.tla}, for checking thousands of runs, which would take TLC too long. Each
 * action has the same name and preconditions as in the specification. {@code SpecificationTest} keeps the two in sync
 * by exploring the same scopes with both.
 *
 * <p>No precondition requires that a peer has <em>not</em> sent a message. A step can therefore be applied as soon as
 * the messages that it depends on were sent, so {@link TraceMerge} needs no common clock. Not thread-safe.
 */
final class ProtocolModel {
    enum Status {
        NORMAL,
        CHANGING
    }

    /** The state of one replica. */
    record ReplicaState(
            long view,
            Status status,
            long enteredView,
            Step.ViewPlan viewPlan,
            long stable,
            long executed,
            long reservedView,
            long reservedUpTo,
            int interval,
            int window) {
        static ReplicaState initial(long view, long base, int interval, int window) {
            Step.ViewPlan nothing = new Step.ViewPlan(base, List.of());
            return new ReplicaState(view, Status.NORMAL, view, nothing, base, base, 0, 0, interval, window);
        }

        ReplicaState withExecuted(long other) {
            return new ReplicaState(
                    view, status, enteredView, viewPlan, stable, other, reservedView, reservedUpTo, interval, window);
        }

        ReplicaState withStable(long other) {
            return new ReplicaState(
                    view, status, enteredView, viewPlan, other, executed, reservedView, reservedUpTo, interval, window);
        }

        /** Returns the batch that the current view's NEW-VIEW proposes for {@code seq}, or null if there is none. */
        @Nullable
        String carried(long seq) {
            boolean binds = enteredView == view && seq > viewPlan.stable() && seq <= viewPlan.last();
            return binds ? viewPlan.batches().get((int) (seq - viewPlan.stable() - 1)) : null;
        }

        boolean mayHaveVoted(long seq) {
            return reservedView == view && seq <= reservedUpTo;
        }
    }

    private final Members members;
    private final Quorum quorum;

    /** The initial checkpoint. It needs no proof, and a replica must have its state before voting. */
    private final long base;

    private final String nullBatch;
    private final ReplicaState[] replicaStates;
    final SentMessages sentMessages;

    /** The decided batches, each with the lowest view that decided it. Used by {@link #violatedInvariant}. */
    private final TreeMap<Long, Map<String, Long>> decided = new TreeMap<>();

    /** The last sequence number that replicas may vote on, once the era boundary is known. */
    private long boundary = Long.MAX_VALUE;

    /** @param liars the Byzantine replicas, which may send anything that they can sign */
    ProtocolModel(Quorum quorum, int interval, int window, String nullBatch, Set<Integer> liars) {
        this(Members.initial(quorum.replicas()), 0, 0, interval, window, nullBatch, liars);
    }

    /** @param view the initial view */
    ProtocolModel(
            Members members, long view, long base, int interval, int window, String nullBatch, Set<Integer> liars) {
        this(members, base, nullBatch, new ReplicaState[members.idLimit()], new SentMessages(members, base, liars));
        java.util.Arrays.fill(replicaStates, ReplicaState.initial(view, base, interval, window));
    }

    private ProtocolModel(
            Members members, long base, String nullBatch, ReplicaState[] replicaStates, SentMessages sentMessages) {
        this.members = members;
        this.quorum = members.quorum();
        this.base = base;
        this.nullBatch = nullBatch;
        this.replicaStates = replicaStates;
        this.sentMessages = sentMessages;
    }

    ProtocolModel copy() {
        ProtocolModel copy = new ProtocolModel(members, base, nullBatch, replicaStates.clone(), sentMessages.copy());
        copy.boundary = boundary;
        decided.forEach((seq, batches) -> copy.decided.put(seq, new HashMap<>(batches)));
        return copy;
    }

    /** Returns a value that is equal for equal model states. */
    List<Object> stateKey() {
        return List.of(List.of(replicaStates), sentMessages.stateKey());
    }

    ReplicaState replicaState(int replica) {
        return replicaStates[replica];
    }

    /**
     * Applies a step if the model allows it.
     *
     * @return null on success, or the reason for the rejection. A rejected step changes nothing, and may become valid
     *     after a step of a different replica.
     */
    @Nullable
    String apply(Step step) {
        if (sentMessages.byzantine.contains(step.by())) {
            return null;
        }
        if (step instanceof Step.Propose s) {
            return propose(s, new SlotId(s.view(), s.seq()));
        } else if (step instanceof Step.Prepare s) {
            return prepare(s, new SlotId(s.view(), s.seq()));
        } else if (step instanceof Step.Commit s) {
            return commit(s, new SlotId(s.view(), s.seq()));
        } else if (step instanceof Step.Execute s) {
            return execute(s);
        } else if (step instanceof Step.Vouch s) {
            return vouch(s);
        } else if (step instanceof Step.Stabilize s) {
            return stabilize(s);
        } else if (step instanceof Step.Install s) {
            return install(s);
        } else if (step instanceof Step.LeaveView s) {
            return leaveView(s.change());
        } else if (step instanceof Step.LeadView s) {
            return leadView(s);
        } else if (step instanceof Step.EnterView s) {
            return enterView(s);
        } else if (step instanceof Step.Restart s) {
            return restart(s);
        } else if (step instanceof Step.LoseDisk s) {
            sentMessages.byzantine.add(s.by());
            sentMessages.allCommits().forEach(this::decide);
            return null;
        }
        throw new IllegalStateException("a step that the model does not know: " + step);
    }

    private @Nullable String propose(Step.Propose s, SlotId place) {
        ReplicaState r = replicaStates[s.by()];
        if (s.batch().equals(sentMessages.proposals.get(place))) {
            return null;
        } else if (r.status != Status.NORMAL || r.view != s.view()) {
            return "it is not in that view";
        } else if (members.primary(s.view()) != s.by()) {
            return "it is not the primary";
        } else if (r.mayHaveVoted(s.seq())) {
            return "it may have proposed another batch there before it died";
        } else if (checkInEra(r, s.seq()) != null) {
            return checkInEra(r, s.seq());
        } else if (sentMessages.proposals.containsKey(place)) {
            return "it has proposed " + sentMessages.proposals.get(place) + " there";
        } else if (s.seq() <= r.viewPlan.last()) {
            return "its NEW-VIEW has settled that number";
        } else if (s.seq() > r.stable + r.window - (s.batch().equals(nullBatch) ? 0 : r.interval)) {
            return "beyond what all have room for";
        }
        sentMessages.proposals.put(place, s.batch());
        return null;
    }

    /** Returns the reason why the replica may not vote on {@code seq} in this era, or null if it may. */
    private @Nullable String checkInEra(ReplicaState r, long seq) {
        if (r.executed < base) {
            return "it lacks the state that the era begins with, at " + base;
        }
        return seq > boundary ? "the era ends at " + boundary : null;
    }

    /** Returns whether {@code seq} is above the view's initial checkpoint and within the log window. */
    private boolean inWindow(ReplicaState r, long seq) {
        return seq > r.viewPlan.stable() && seq <= r.stable + r.window;
    }

    /**
     * Ends the era after {@code seq}.
     *
     * @return null on success, or the reason why the era cannot end there
     */
    @Nullable
    String endEraAt(long seq) {
        SlotId beyond = sentMessages.voteAbove(seq);
        if (boundary != Long.MAX_VALUE) {
            return boundary == seq ? null : "this era ends at " + boundary;
        } else if (!sentMessages.isCertified(seq, quorum.quorum())) {
            return "no quorum vouches for the state at " + seq + ", where its era is to end";
        } else if (beyond != null) {
            return "somebody has voted for " + beyond.seq() + ", beyond the end of its era";
        }
        boundary = seq;
        return null;
    }

    private @Nullable String checkMayVote(ReplicaState r, SlotId place, String batch) {
        String carried = r.carried(place.seq());
        if (r.status != Status.NORMAL || r.view != place.view()) {
            return "it is not in that view";
        } else if (checkInEra(r, place.seq()) != null) {
            return checkInEra(r, place.seq());
        } else if (!inWindow(r, place.seq())) {
            return "outside of its window";
        } else if (carried != null && !carried.equals(batch)) {
            return "the NEW-VIEW proposes " + carried + " there";
        }
        return null;
    }

    private @Nullable String prepare(Step.Prepare s, SlotId place) {
        ReplicaState r = replicaStates[s.by()];
        String before = sentMessages.prepares.of(s.by(), place);
        if (s.batch().equals(before)) {
            return null;
        }
        String refused = checkMayVote(r, place, s.batch());
        if (refused != null) {
            return refused;
        } else if (members.primary(s.view()) == s.by()) {
            return "a primary sends no PREPARE";
        } else if (r.mayHaveVoted(s.seq())) {
            return "it may have voted for another batch there before it died";
        } else if (before != null) {
            return "it has voted for " + before + " there";
        } else if (!sentMessages.isProposed(place, s.batch())) {
            return "the primary has not proposed that";
        }
        sentMessages.prepares.add(s.by(), place, s.batch());
        return null;
    }

    private @Nullable String commit(Step.Commit s, SlotId place) {
        ReplicaState r = replicaStates[s.by()];
        String before = sentMessages.commits.of(s.by(), place);
        if (s.batch().equals(before)) {
            return null;
        }
        String refused = checkMayVote(r, place, s.batch());
        boolean agreed = members.primary(s.view()) == s.by()
                || r.mayHaveVoted(s.seq())
                || s.batch().equals(sentMessages.prepares.of(s.by(), place));
        if (refused != null) {
            return refused;
        } else if (before != null) {
            return "it has committed to " + before + " there";
        } else if (!agreed) {
            return "it has not sent a PREPARE for that";
        } else if (!sentMessages.prepared(place, s.batch())) {
            return "that has not prepared";
        }
        sentMessages.addCommit(s.by(), place, s.batch());
        decide(new Step.Certificate(s.seq(), s.view(), s.batch()));
        return null;
    }

    /** Records a decision if there is a quorum of matching COMMITs. */
    private void decide(Step.Certificate committed) {
        if (sentMessages.isCommitted(new SlotId(committed.view(), committed.seq()), committed.batch())) {
            decided.computeIfAbsent(committed.seq(), none -> new TreeMap<>())
                    .merge(committed.batch(), committed.view(), Math::min);
        }
    }

    private @Nullable String execute(Step.Execute s) {
        ReplicaState r = replicaStates[s.by()];
        if (s.seq() != r.executed + 1) {
            return "it has executed up to " + r.executed;
        } else if (s.seq() <= r.stable || s.seq() > r.stable + r.window) {
            return "outside of its window";
        } else if (!isDecided(s.seq(), s.batch())) {
            return "no quorum has committed to that";
        }
        replicaStates[s.by()] = r.withExecuted(s.seq());
        return null;
    }

    /** Returns whether a quorum has committed the batch in any view. */
    private boolean isDecided(long seq, String batch) {
        return decided.getOrDefault(seq, Map.of()).containsKey(batch);
    }

    /**
     * Checkpoints are allowed at multiples of the interval and at null requests. Replicas whose states differ use null
     * requests beyond the usual end of a window or era to try to agree on a state again.
     */
    private boolean mayHaveCheckpoint(ReplicaState r, long seq) {
        return (seq - base) % r.interval == 0 || isDecided(seq, nullBatch);
    }

    private @Nullable String vouch(Step.Vouch s) {
        ReplicaState r = replicaStates[s.by()];
        if (sentMessages.checkpoints.getOrDefault(s.seq(), Set.of()).contains(s.by())) {
            return null;
        } else if (!mayHaveCheckpoint(r, s.seq())) {
            return "no checkpoint stands there";
        } else if (s.seq() > r.executed) {
            return "it has executed up to " + r.executed + " only";
        }
        sentMessages
                .checkpoints
                .computeIfAbsent(s.seq(), none -> new HashSet<>())
                .add(s.by());
        return null;
    }

    private @Nullable String stabilize(Step.Stabilize s) {
        ReplicaState r = replicaStates[s.by()];
        if (s.seq() <= r.stable) {
            return null;
        } else if (!sentMessages.isCertified(s.seq(), quorum.quorum())) {
            return "no quorum vouches for that checkpoint";
        }
        replicaStates[s.by()] = r.withStable(s.seq());
        return null;
    }

    private @Nullable String install(Step.Install s) {
        ReplicaState r = replicaStates[s.by()];
        if (s.seq() == r.executed) {
            return null;
        } else if (s.seq() < r.stable && s.seq() < r.executed) {
            return "it goes back, and its window begins at " + r.stable;
        } else if (!sentMessages.isCertified(s.seq(), quorum.weak())) {
            return "no f + 1 replicas vouch for that state";
        }
        replicaStates[s.by()] = r.withExecuted(s.seq());
        return null;
    }

    private @Nullable String leaveView(Step.ViewChangeSummary change) {
        ReplicaState r = replicaStates[change.by()];
        Step.ViewChangeSummary before = sentMessages.viewChange(change.by(), change.view());
        if (change.equals(before)) {
            return null;
        } else if (before != null) {
            return "it has sent another VIEW-CHANGE for that view: " + before;
        } else if (!mayLeaveFor(change.by(), change.view())) {
            return "it is in view " + r.view + ", and too few others want that one";
        } else if (change.stable() > r.stable || change.stable() < lowestStable(change.by())) {
            return "its stable checkpoint is " + r.stable;
        }
        if (!includesAllPrepared(change, r.stable)) {
            return "prepared here is " + shown(change.by(), change.stable());
        }
        replicaStates[change.by()] = new ReplicaState(
                change.view(),
                Status.CHANGING,
                r.enteredView,
                r.viewPlan,
                r.stable,
                r.executed,
                r.reservedView,
                r.reservedUpTo,
                r.interval,
                r.window);
        sentMessages
                .viewChanges
                .computeIfAbsent(change.by(), none -> new TreeMap<>())
                .put(change.view(), change);
        return null;
    }

    /**
     * Returns whether a VIEW-CHANGE contains everything that its sender prepared. A slow disk may delay the message,
     * and earlier COMMITs, until a later checkpoint is stable. COMMITs up to that checkpoint are then never sent,
     * although their batches were prepared.
     */
    private boolean includesAllPrepared(Step.ViewChangeSummary change, long stable) {
        List<Step.Certificate> own = shown(change.by(), change.stable());
        return own.equals(change.prepared())
                || (change.prepared().containsAll(own)
                        && change.prepared().stream()
                                .allMatch(shown -> own.contains(shown)
                                        || (shown.seq() <= stable
                                                && sentMessages.prepared(
                                                        new SlotId(shown.view(), shown.seq()), shown.batch()))));
    }

    /**
     * Returns the lowest checkpoint that a replica's VIEW-CHANGE may contain. A slow disk can delay a primary's
     * NEW-VIEW, and behind it the VIEW-CHANGE with which it abandoned that view before the view started. That
     * VIEW-CHANGE contains the checkpoint that was stable at the time.
     */
    private long lowestStable(int replica) {
        ReplicaState r = replicaStates[replica];
        boolean neverVotedThere = members.primary(r.enteredView) == replica
                && sentMessages.prepared(replica).values().stream()
                        .noneMatch(certificate -> certificate.view() == r.enteredView);
        return neverVotedThere ? base : r.viewPlan.stable();
    }

    boolean mayLeaveFor(int replica, long view) {
        long current = replicaStates[replica].view;
        return view == current + 1
                || (view > current
                        && (wanting(replica, view) >= quorum.weak()
                                || wanting(replica, view - 1) >= quorum.quorum() - 1));
    }

    private int wanting(int without, long view) {
        int count = 0;
        for (int other : members.ids()) {
            TreeMap<Long, Step.ViewChangeSummary> sent = sentMessages.viewChanges.get(other);
            boolean wants = sentMessages.byzantine.contains(other) || (sent != null && sent.lastKey() >= view);
            count += other != without && wants ? 1 : 0;
        }
        return count;
    }

    /** Returns the highest-view certificate of {@code replica} for each sequence number above {@code low}. */
    List<Step.Certificate> shown(int replica, long low) {
        return List.copyOf(sentMessages.prepared(replica).tailMap(low, false).values());
    }

    /** Computes the set O from the set V. */
    Step.ViewPlan plan(List<Step.ViewChangeSummary> viewChanges) {
        long low = 0;
        for (Step.ViewChangeSummary change : viewChanges) {
            low = Math.max(low, change.stable());
        }
        TreeMap<Long, Step.Certificate> chosen = new TreeMap<>();
        for (Step.ViewChangeSummary change : viewChanges) {
            for (Step.Certificate shown : change.prepared()) {
                Step.Certificate known = chosen.get(shown.seq());
                if (shown.seq() > low && (known == null || known.view() < shown.view())) {
                    chosen.put(shown.seq(), shown);
                }
            }
        }
        List<String> batches = new ArrayList<>();
        for (long seq = low + 1; !chosen.isEmpty() && seq <= chosen.lastKey(); seq++) {
            Step.Certificate certificate = chosen.get(seq);
            batches.add(certificate == null ? nullBatch : certificate.batch());
        }
        return new Step.ViewPlan(low, batches);
    }

    private @Nullable String checkNewView(long view, List<Step.ViewChangeSummary> viewChanges, Step.ViewPlan begins) {
        Set<Integer> senders = new HashSet<>();
        for (Step.ViewChangeSummary change : viewChanges) {
            senders.add(change.by());
            boolean whole = sentMessages.byzantine.contains(change.by())
                    ? isProvable(change)
                    : change.equals(sentMessages.viewChange(change.by(), change.view()));
            if (change.view() != view || !whole) {
                return "its sender has not sent, and cannot have sent, " + change;
            }
        }
        if (senders.size() != quorum.quorum()) {
            return "the VIEW-CHANGEs are of " + senders;
        }
        Step.ViewPlan plan = plan(viewChanges);
        return plan.equals(begins) ? null : "from its VIEW-CHANGEs follows " + plan;
    }

    /** Returns whether every part of a VIEW-CHANGE is provable, as even a Byzantine sender needs it to be. */
    private boolean isProvable(Step.ViewChangeSummary change) {
        for (Step.Certificate certificate : change.prepared()) {
            if (certificate.view() >= change.view()
                    || !sentMessages.prepared(new SlotId(certificate.view(), certificate.seq()), certificate.batch())) {
                return false;
            }
        }
        return sentMessages.isCertified(change.stable(), quorum.quorum());
    }

    private @Nullable String leadView(Step.LeadView s) {
        ReplicaState r = replicaStates[s.by()];
        if (s.begins().equals(sentMessages.newViews.get(s.view()))) {
            return null;
        } else if (r.status != Status.CHANGING || r.view != s.view() || members.primary(s.view()) != s.by()) {
            return "it is not its turn to begin that view";
        } else if (sentMessages.newViews.containsKey(s.view())) {
            return "it has begun that view with " + sentMessages.newViews.get(s.view());
        }
        String refused = checkNewView(s.view(), s.viewChanges(), s.begins());
        if (refused != null) {
            return refused;
        }
        sentMessages.newViews.put(s.view(), s.begins());
        for (int i = 0; i < s.begins().batches().size(); i++) {
            SlotId place = new SlotId(s.view(), s.begins().stable() + 1 + i);
            sentMessages.proposals.put(place, s.begins().batches().get(i));
        }
        enter(s.by(), s.view(), s.begins());
        return null;
    }

    private @Nullable String enterView(Step.EnterView s) {
        ReplicaState r = replicaStates[s.by()];
        int primary = members.primary(s.view());
        if (s.view() == r.enteredView && s.begins().equals(r.viewPlan)) {
            return null;
        } else if (primary == s.by()) {
            return "it is the primary of that view";
        } else if (s.view() < r.view || (s.view() == r.view && r.status == Status.NORMAL)) {
            return "it has asked for view " + r.view;
        } else if (!sentMessages.byzantine.contains(primary)
                && !s.begins().equals(sentMessages.newViews.get(s.view()))) {
            return "the primary began that view with " + sentMessages.newViews.get(s.view());
        }
        String refused = checkNewView(s.view(), s.viewChanges(), s.begins());
        if (refused == null) {
            enter(s.by(), s.view(), s.begins());
        }
        return refused;
    }

    private void enter(int replica, long view, Step.ViewPlan begins) {
        ReplicaState r = replicaStates[replica];
        replicaStates[replica] = new ReplicaState(
                view,
                Status.NORMAL,
                view,
                begins,
                Math.max(r.stable, begins.stable()),
                r.executed,
                r.reservedView,
                r.reservedUpTo,
                r.interval,
                r.window);
    }

    private @Nullable String restart(Step.Restart s) {
        ReplicaState r = replicaStates[s.by()];
        String refused = checkRestart(s, r);
        if (refused != null) {
            return refused;
        }
        for (long seq = s.stable() + 1; seq <= r.stable + r.window; seq++) {
            SlotId place = new SlotId(r.view, seq);
            boolean voted = sentMessages.prepares.of(s.by(), place) != null
                    || (members.primary(r.view) == s.by() && sentMessages.proposals.containsKey(place));
            boolean covered = s.reservedView() == r.view && seq <= s.reservedUpTo();
            if (voted && !covered && !s.kept().contains(seq)) {
                return "it has forgotten its vote at " + seq + " in view " + r.view + ", and nothing is reserved there";
            }
        }
        replicaStates[s.by()] = new ReplicaState(
                r.view,
                r.status,
                r.enteredView,
                r.viewPlan,
                s.stable(),
                s.executed(),
                s.reservedView(),
                s.reservedUpTo(),
                s.interval(),
                s.window());
        return null;
    }

    private @Nullable String checkRestart(Step.Restart s, ReplicaState r) {
        TreeMap<Long, Step.Certificate> commits = sentMessages.prepared(s.by());
        if (s.executed() > r.executed || (s.executed() > base && !mayHaveCheckpoint(r, s.executed()))) {
            return "its state cannot be there: it had executed up to " + r.executed;
        } else if (s.stable() > r.stable || s.stable() < r.viewPlan.stable()) {
            return "its window began at " + r.stable + ", and its view at " + r.viewPlan.stable();
        } else if (!commits.isEmpty() && commits.lastKey() > s.stable() + r.window) {
            return "it has committed to " + commits.lastKey() + ", beyond the window that it remembers";
        }
        for (Map.Entry<Long, Set<Integer>> vouched : sentMessages.checkpoints.entrySet()) {
            if (vouched.getValue().contains(s.by()) && vouched.getKey() > s.executed()) {
                return "it has vouched for the state at " + vouched.getKey();
            }
        }
        for (Step.ViewChangeSummary change :
                sentMessages.viewChanges.getOrDefault(s.by(), new TreeMap<>()).values()) {
            if (change.stable() > s.stable()) {
                return "its VIEW-CHANGE has proven the stable checkpoint " + change.stable();
            }
        }
        return null;
    }

    /**
     * Returns a description of a violated invariant, or null. No sequence number may have two decisions, and every
     * later view must preserve each decision.
     */
    @Nullable
    String violatedInvariant(Step last) {
        if (last instanceof Step.Commit s
                && decided.getOrDefault(s.seq(), Map.of()).size() > 1) {
            return "two batches are decided at " + s.seq() + ": " + decided.get(s.seq());
        }
        for (int replica : members.ids()) {
            if (sentMessages.byzantine.contains(replica) || !(last instanceof Step.Commit || last.by() == replica)) {
                continue;
            }
            ReplicaState r = replicaStates[replica];
            for (Map.Entry<Long, Map<String, Long>> here :
                    decided.tailMap(r.viewPlan.stable(), false).entrySet()) {
                for (Map.Entry<String, Long> batch : here.getValue().entrySet()) {
                    if (batch.getValue() < r.enteredView && !isProposedAgain(r, here.getKey(), batch.getKey())) {
                        return "view " + r.enteredView + " begins at replica " + replica
                                + " without what was decided at " + here.getKey();
                    }
                }
            }
        }
        return null;
    }

    private static boolean isProposedAgain(ReplicaState r, long seq, String batch) {
        return seq <= r.viewPlan.last()
                && r.viewPlan
                        .batches()
                        .get((int) (seq - r.viewPlan.stable() - 1))
                        .equals(batch);
    }
}
