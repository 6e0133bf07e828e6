package io.pbft.simulator.model;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The messages that correct replicas have sent. The set only grows. Messages of Byzantine replicas are not recorded,
 * because these replicas may send anything and therefore count toward every quorum. Not thread-safe.
 */
final class SentMessages {
    /** A sequence number in a view. */
    record SlotId(long view, long seq) {}

    /** The PREPAREs or COMMITs, as the batch that each replica voted for in each view and sequence number. */
    static final class Votes {
        private final Map<SlotId, Map<Integer, String>> bySlot;

        Votes() {
            this(new HashMap<>());
        }

        private Votes(Map<SlotId, Map<Integer, String>> bySlot) {
            this.bySlot = bySlot;
        }

        @Nullable
        String votedBatch(int replica, SlotId slotId) {
            return bySlot.getOrDefault(slotId, Map.of()).get(replica);
        }

        void add(int replica, SlotId slotId, String batch) {
            bySlot.computeIfAbsent(slotId, none -> new HashMap<>()).put(replica, batch);
        }

        Votes copy() {
            Map<SlotId, Map<Integer, String>> copy = new HashMap<>();
            bySlot.forEach((slotId, votes) -> copy.put(slotId, new HashMap<>(votes)));
            return new Votes(copy);
        }
    }

    private final Members members;
    private final Quorum quorum;

    /** The initial checkpoint. */
    private final long baseSeq;

    final Set<Integer> byzantineReplicas;
    final Map<SlotId, String> prePrepares = new HashMap<>();
    Votes prepares = new Votes();
    Votes commits = new Votes();

    /** Each replica's highest-view COMMIT per sequence number, which its VIEW-CHANGE must include. */
    private final Map<Integer, TreeMap<Long, ModelStep.Certificate>> preparedByReplica = new TreeMap<>();

    final Map<Long, Set<Integer>> checkpointSenders = new HashMap<>();
    final Map<Integer, TreeMap<Long, ModelStep.ViewChangeSummary>> viewChanges = new TreeMap<>();
    final TreeMap<Long, ModelStep.ViewPlan> newViews = new TreeMap<>();

    SentMessages(Members members, long baseSeq, Set<Integer> byzantineReplicas) {
        this.members = members;
        this.quorum = members.quorum();
        this.baseSeq = baseSeq;
        this.byzantineReplicas = new HashSet<>(byzantineReplicas);
        this.byzantineReplicas.retainAll(members.ids());
    }

    SentMessages copy() {
        SentMessages copy = new SentMessages(members, baseSeq, byzantineReplicas);
        copy.prePrepares.putAll(prePrepares);
        copy.prepares = prepares.copy();
        copy.commits = commits.copy();
        preparedByReplica.forEach((by, certificates) -> copy.preparedByReplica.put(by, new TreeMap<>(certificates)));
        checkpointSenders.forEach((seq, by) -> copy.checkpointSenders.put(seq, new HashSet<>(by)));
        viewChanges.forEach((by, sent) -> copy.viewChanges.put(by, new TreeMap<>(sent)));
        copy.newViews.putAll(newViews);
        return copy;
    }

    /** Returns a value that is equal for equal states. */
    List<Object> stateKey() {
        return List.of(
                prePrepares,
                prepares.bySlot,
                commits.bySlot,
                checkpointSenders,
                viewChanges,
                newViews,
                byzantineReplicas);
    }

    private int voterCount(Votes votes, SlotId slotId, String batch, int without) {
        int count = 0;
        Map<Integer, String> slotVotes = votes.bySlot.getOrDefault(slotId, Map.of());
        for (int replica : members.ids()) {
            if (replica != without && (byzantineReplicas.contains(replica) || batch.equals(slotVotes.get(replica)))) {
                count++;
            }
        }
        return count;
    }

    boolean isProposed(SlotId slotId, String batch) {
        return byzantineReplicas.contains(members.primary(slotId.view())) || batch.equals(prePrepares.get(slotId));
    }

    boolean prepared(SlotId slotId, String batch) {
        return isProposed(slotId, batch)
                && voterCount(prepares, slotId, batch, members.primary(slotId.view())) >= quorum.prepares();
    }

    boolean isCommitted(SlotId slotId, String batch) {
        return voterCount(commits, slotId, batch, -1) >= quorum.quorum();
    }

    void addCommit(int by, SlotId slotId, String batch) {
        commits.add(by, slotId, batch);
        ModelStep.Certificate certificate = new ModelStep.Certificate(slotId.seq(), slotId.view(), batch);
        prepared(by).merge(slotId.seq(), certificate, (known, other) -> known.view() > other.view() ? known : other);
    }

    /** Returns the highest-view COMMIT of {@code replica} for each sequence number. */
    TreeMap<Long, ModelStep.Certificate> prepared(int replica) {
        return preparedByReplica.computeIfAbsent(replica, none -> new TreeMap<>());
    }

    /** Returns every combination of sequence number, view and batch that has a COMMIT. */
    Set<ModelStep.Certificate> allCommits() {
        Set<ModelStep.Certificate> all = new HashSet<>();
        commits.bySlot.forEach((slotId, votes) -> votes.values()
                .forEach(batch -> all.add(new ModelStep.Certificate(slotId.seq(), slotId.view(), batch))));
        return all;
    }

    /** Returns the position of any correct replica's vote above {@code seq}, or null. */
    @Nullable
    SlotId anyVotedSlotAbove(long seq) {
        return Stream.of(prePrepares.keySet(), prepares.bySlot.keySet(), commits.bySlot.keySet())
                .flatMap(Set::stream)
                .filter(slotId -> slotId.seq() > seq)
                .findAny()
                .orElse(null);
    }

    boolean isCheckpointCertified(long seq, int enough) {
        Set<Integer> by = new HashSet<>(checkpointSenders.getOrDefault(seq, Set.of()));
        by.addAll(byzantineReplicas);
        return seq == baseSeq || by.size() >= enough;
    }

    /** Returns the VIEW-CHANGE of a correct replica for {@code view}, or null. */
    ModelStep.@Nullable ViewChangeSummary viewChange(int by, long view) {
        TreeMap<Long, ModelStep.ViewChangeSummary> sent = viewChanges.get(by);
        return sent == null ? null : sent.get(view);
    }
}
