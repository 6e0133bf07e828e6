package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.Concern;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Stores the CHECKPOINTs above the last stable checkpoint. It keeps a sender's first vote for each sequence number, and
 * only that sender's highest sequence numbers, so that no sender can exhaust memory. Not thread-safe.
 *
 * <p>Regular checkpoints and extra checkpoints ({@link DivergenceRecovery}) have separate limits. Every replica signs
 * the regular ones, but a replica may have missed all extra ones. With a single limit, a series of extra checkpoints
 * could evict the votes for the only sequence numbers that a quorum has signed, and hide a divergence.
 */
public final class CheckpointVotes {
    /** The maximum number of votes per sender, applied separately to regular and extra checkpoints. */
    public static final int PER_SENDER_MAX = 8;

    private final LongPredicate isRegular;

    private final TreeMap<Integer, TreeMap<Long, Signed<Checkpoint>>> bySender = new TreeMap<>();

    /**
     * Creates an empty table.
     *
     * @param isRegular tests whether a sequence number has a regular checkpoint
     */
    public CheckpointVotes(LongPredicate isRegular) {
        this.isRegular = isRegular;
    }

    /** Adds a vote. Returns the sender's earlier vote if the two conflict, and otherwise null. */
    public @Nullable Signed<Checkpoint> add(Signed<Checkpoint> vote) {
        Checkpoint checkpoint = vote.statement();
        TreeMap<Long, Signed<Checkpoint>> votes =
                bySender.computeIfAbsent(checkpoint.replica(), sender -> new TreeMap<>());
        Signed<Checkpoint> earlier = votes.putIfAbsent(checkpoint.seq(), vote);
        if (earlier != null) {
            return earlier.statement().matches(checkpoint) ? null : earlier;
        }
        boolean usual = isRegular(checkpoint.seq());
        List<Long> sameKind =
                votes.keySet().stream().filter(seq -> isRegular(seq) == usual).toList();
        if (sameKind.size() > PER_SENDER_MAX) {
            votes.remove(sameKind.get(0));
        }
        return null;
    }

    private boolean isRegular(long seq) {
        return isRegular.test(seq);
    }

    /** Returns a certificate for {@code seq} if {@code quorum} senders agree, and otherwise null. */
    public @Nullable CheckpointCertificate certificate(long seq, int quorum) {
        return certificatesAt(seq, quorum, -1).stream().findFirst().orElse(null);
    }

    /**
     * Returns one certificate for each group of at least {@code votesMin} matching votes at {@code seq}. There can be
     * several only if {@code votesMin} is less than a quorum.
     */
    private List<CheckpointCertificate> certificatesAt(long seq, int votesMin, int except) {
        List<CheckpointCertificate> found = new ArrayList<>();
        for (List<Signed<Checkpoint>> equal : groupMatchingVotes(seq, except)) {
            if (equal.size() >= votesMin) {
                Digest root = equal.get(0).statement().state();
                found.add(new CheckpointCertificate(seq, root, equal.subList(0, votesMin)));
            }
        }
        return found;
    }

    /** Groups the matching votes at {@code seq}, omitting the vote of replica {@code except}. */
    private List<List<Signed<Checkpoint>>> groupMatchingVotes(long seq, int except) {
        List<List<Signed<Checkpoint>>> groups = new ArrayList<>();
        for (TreeMap<Long, Signed<Checkpoint>> votes : bySender.values()) {
            Signed<Checkpoint> vote = votes.get(seq);
            if (vote != null && vote.statement().replica() != except) {
                findOrAddGroup(groups, vote.statement()).add(vote);
            }
        }
        return groups;
    }

    /** Returns the group that matches {@code checkpoint}, adding an empty group if there is none. */
    private static List<Signed<Checkpoint>> findOrAddGroup(
            List<List<Signed<Checkpoint>>> groups, Checkpoint checkpoint) {
        for (List<Signed<Checkpoint>> group : groups) {
            if (group.get(0).statement().matches(checkpoint)) {
                return group;
            }
        }
        List<Signed<Checkpoint>> newGroup = new ArrayList<>();
        groups.add(newGroup);
        return newGroup;
    }

    /** The signers of each state at a sequence number. */
    public record Divergence(long seq, Map<Digest, List<Integer>> signersByState) {
        int signerCount() {
            return signersByState.values().stream().mapToInt(List::size).sum();
        }

        public int largestGroupSize() {
            return signersByState.values().stream().mapToInt(List::size).max().orElse(0);
        }

        /**
         * Returns whether no digest can reach a quorum, even if all missing votes join the largest group.
         *
         * @param awaitsVotes false to assume that the missing votes never arrive, provided that a quorum has voted
         */
        public boolean preventsQuorum(Quorum quorum, boolean awaitsVotes) {
            boolean mayGrow = awaitsVotes || signerCount() < quorum.quorum();
            int missing = mayGrow ? quorum.replicas() - signerCount() : 0;
            return largestGroupSize() + missing < quorum.quorum();
        }

        /**
         * Lists the signers of each digest for a log message.
         *
         * @param noun the kind of digest, such as "state" or "outcome"
         */
        public String describe(String noun) {
            return signersByState.entrySet().stream()
                    .map(entry -> (entry.getValue().size() == 1 ? "replica " : "replicas ")
                            + entry.getValue().stream().map(String::valueOf).collect(Collectors.joining(", "))
                            + (entry.getValue().size() == 1 ? " has " : " have ")
                            + noun + " " + entry.getKey())
                    .collect(Collectors.joining("; "));
        }

        /** Returns a concern for each replica that differs from {@code self}. */
        public List<Concern> concerns(int self) {
            return signersByState.values().stream()
                    .filter(same -> !same.contains(self))
                    .flatMap(List::stream)
                    .sorted()
                    .map(other -> new Concern(Concern.Kind.STATE_DIFFERS, other, seq))
                    .toList();
        }
    }

    /** Returns the votes for each sequence number up to {@code end}. */
    private TreeMap<Long, Divergence> votesBySeq(long end) {
        TreeMap<Long, Divergence> bySeq = new TreeMap<>();
        bySender.forEach((sender, votes) -> votes.headMap(end, true)
                .forEach((seq, vote) -> bySeq.computeIfAbsent(seq, number -> new Divergence(seq, new TreeMap<>()))
                        .signersByState()
                        .computeIfAbsent(vote.statement().state(), state -> new ArrayList<>())
                        .add(sender)));
        return bySeq;
    }

    /**
     * Finds the lowest sequence number at which no state can reach a quorum, even with the votes that are still missing.
     * Faulty replicas alone cannot cause this, because the votes of the correct replicas form a quorum.
     *
     * @param awaitsVotes false to assume that the missing votes never arrive, provided that a quorum has voted
     * @param from the lowest sequence number to consider
     */
    @Nullable
    Divergence findFirstDivergence(Quorum quorum, boolean awaitsVotes, long from) {
        return votesBySeq(Long.MAX_VALUE).tailMap(from).values().stream()
                .filter(at -> at.preventsQuorum(quorum, awaitsVotes))
                .findFirst()
                .orElse(null);
    }

    /**
     * Finds the highest sequence number up to {@code end} that a quorum has signed. Returns its votes if no single
     * state has a quorum, and otherwise null.
     */
    public @Nullable Divergence findDivergence(int quorum, long end) {
        for (Divergence at : votesBySeq(end).descendingMap().values()) {
            if (at.signerCount() >= quorum) {
                return at.largestGroupSize() < quorum ? at : null;
            }
        }
        return null;
    }

    /**
     * Returns the highest regular checkpoint in ({@code above}, {@code end}] that f + 1 peers, and thus a correct one, have
     * signed. Returns null if there is none, or if two states have f + 1 votes at that sequence number. The result does
     * not prove stability and must not be stored or sent as a certificate.
     */
    public @Nullable CheckpointCertificate highestWeakCertificate(int self, int weak, long above, long end) {
        if (above >= end) {
            // The range can be inverted, which subMap rejects. A replica that lost its journal but kept its state
            // restarts with the era's first window, and may have executed far beyond the end of that window.
            return null;
        }
        TreeSet<Long> numbers = new TreeSet<>(Comparator.reverseOrder());
        bySender.values()
                .forEach(votes ->
                        numbers.addAll(votes.subMap(above, false, end, true).keySet()));
        // A checkpoint that is not regular may be the end of a repair. A repair must take effect only if a quorum has
        // checked it against their own journals. If replicas could copy and sign the repaired state after f + 1
        // signatures, they would complete that quorum without the check, and the repair could drop a committed batch
        // (rule: repair needs a quorum of journals).
        numbers.removeIf(seq -> !isRegular(seq));
        for (long seq : numbers) {
            List<CheckpointCertificate> found = certificatesAt(seq, weak, self);
            if (!found.isEmpty()) {
                return found.size() == 1 ? found.get(0) : null;
            }
        }
        return null;
    }

    /** Returns whether a replica other than {@code self} has signed a checkpoint in ({@code above}, {@code end}]. */
    public boolean hasPeerVoteIn(int self, long above, long end) {
        for (Map.Entry<Integer, TreeMap<Long, Signed<Checkpoint>>> sender : bySender.entrySet()) {
            Long next = sender.getValue().higherKey(above);
            if (sender.getKey() != self && next != null && next <= end) {
                return true;
            }
        }
        return false;
    }

    public @Nullable Signed<Checkpoint> votesOf(int sender, long seq) {
        TreeMap<Long, Signed<Checkpoint>> votes = bySender.get(sender);
        return votes == null ? null : votes.get(seq);
    }

    public List<Signed<Checkpoint>> votesOf(int sender) {
        TreeMap<Long, Signed<Checkpoint>> votes = bySender.get(sender);
        return votes == null ? List.of() : List.copyOf(votes.values());
    }

    public void dropUpTo(long seq) {
        for (TreeMap<Long, Signed<Checkpoint>> votes : bySender.values()) {
            votes.headMap(seq, true).clear();
        }
    }
}
