package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * CHECKPOINTs above the last stable one: the first of each sender for a sequence number, and of each sender only those
 * with the highest sequence numbers, so that nobody fills the memory. Those at multiples of K and those at other
 * numbers ({@link DivergenceRecovery}) do not push each other out: every replica has vouched for the former, and may have
 * missed all of the latter. NOT thread-safe.
 */
public final class CheckpointVotes {
    /** Checkpoints of one sender that are kept, at multiples of K and at other numbers. */
    public static final int PER_SENDER_MAX = 8;

    private final LongPredicate isUsual;

    private final TreeMap<Integer, TreeMap<Long, Signed<Checkpoint>>> bySender = new TreeMap<>();

    /** @param isUsual whether there is a checkpoint after a number in any case */
    public CheckpointVotes(LongPredicate isUsual) {
        this.isUsual = isUsual;
    }

    /** The earlier vote that {@code vote} contradicts, or null. */
    public @Nullable Signed<Checkpoint> add(Signed<Checkpoint> vote) {
        Checkpoint checkpoint = vote.statement();
        TreeMap<Long, Signed<Checkpoint>> votes =
                bySender.computeIfAbsent(checkpoint.replica(), sender -> new TreeMap<>());
        Signed<Checkpoint> earlier = votes.putIfAbsent(checkpoint.seq(), vote);
        if (earlier != null) {
            return earlier.statement().agrees(checkpoint) ? null : earlier;
        }
        boolean usual = isUsual(checkpoint.seq());
        List<Long> alike =
                votes.keySet().stream().filter(seq -> isUsual(seq) == usual).toList();
        if (alike.size() > PER_SENDER_MAX) {
            votes.remove(alike.get(0));
        }
        return null;
    }

    private boolean isUsual(long seq) {
        return isUsual.test(seq);
    }

    /** A certificate for {@code seq} once {@code quorum} senders agree on a state there, or null. */
    public @Nullable CheckpointCertificate certificate(long seq, int quorum) {
        return vouchedFor(seq, quorum, -1).stream().findFirst().orElse(null);
    }

    /** One for each thing that {@code votesMin} senders vouch for at {@code seq}; two quorums never disagree, fewer may. */
    private List<CheckpointCertificate> vouchedFor(long seq, int votesMin, int except) {
        List<CheckpointCertificate> found = new ArrayList<>();
        for (List<Signed<Checkpoint>> equal : groups(seq, except)) {
            if (equal.size() >= votesMin) {
                Digest root = equal.get(0).statement().state();
                found.add(new CheckpointCertificate(seq, root, equal.subList(0, votesMin)));
            }
        }
        return found;
    }

    /** Who says the same at {@code seq}. */
    private List<List<Signed<Checkpoint>>> groups(long seq, int except) {
        List<List<Signed<Checkpoint>>> groups = new ArrayList<>();
        for (TreeMap<Long, Signed<Checkpoint>> votes : bySender.values()) {
            Signed<Checkpoint> vote = votes.get(seq);
            if (vote != null && vote.statement().replica() != except) {
                group(groups, vote.statement()).add(vote);
            }
        }
        return groups;
    }

    /** Those who say the same as {@code checkpoint}; an empty group where nobody did before. */
    private static List<Signed<Checkpoint>> group(List<List<Signed<Checkpoint>>> groups, Checkpoint checkpoint) {
        for (List<Signed<Checkpoint>> group : groups) {
            if (group.get(0).statement().agrees(checkpoint)) {
                return group;
            }
        }
        List<Signed<Checkpoint>> begun = new ArrayList<>();
        groups.add(begun);
        return begun;
    }

    /** Who vouched for which state at a number. */
    public record Split(long seq, Map<Digest, List<Integer>> states) {}

    /** The highest number up to {@code end} at which a quorum has vouched, if it was not for one state; or null. */
    public @Nullable Split split(int quorum, long end) {
        TreeMap<Long, TreeMap<Digest, List<Integer>>> bySeq = new TreeMap<>(Comparator.reverseOrder());
        bySender.forEach((sender, votes) -> votes.headMap(end, true)
                .forEach((seq, vote) -> bySeq.computeIfAbsent(seq, number -> new TreeMap<>())
                        .computeIfAbsent(vote.statement().state(), state -> new ArrayList<>())
                        .add(sender)));
        for (Map.Entry<Long, TreeMap<Digest, List<Integer>>> at : bySeq.entrySet()) {
            int all = at.getValue().values().stream().mapToInt(List::size).sum();
            int most =
                    at.getValue().values().stream().mapToInt(List::size).max().orElse(0);
            if (all >= quorum) {
                return most < quorum ? new Split(at.getKey(), at.getValue()) : null;
            }
        }
        return null;
    }

    /**
     * The highest checkpoint above {@code above} and up to {@code end} that f + 1 others vouch for, and so a correct one. It
     * proves nothing to anybody else, and must not be kept or shown as a certificate. Null where there is none, or where two
     * states have so many at one number.
     */
    public @Nullable CheckpointCertificate unproven(int self, int weak, long above, long end) {
        TreeSet<Long> numbers = new TreeSet<>(Comparator.reverseOrder());
        bySender.values()
                .forEach(votes ->
                        numbers.addAll(votes.subMap(above, false, end, true).keySet()));
        for (long seq : numbers) {
            List<CheckpointCertificate> found = vouchedFor(seq, weak, self);
            if (!found.isEmpty()) {
                return found.size() == 1 ? found.get(0) : null;
            }
        }
        return null;
    }

    /** Whether another than {@code self} has vouched at a number above {@code above} and up to {@code end}. */
    public boolean othersVouched(int self, long above, long end) {
        for (Map.Entry<Integer, TreeMap<Long, Signed<Checkpoint>>> sender : bySender.entrySet()) {
            Long next = sender.getValue().higherKey(above);
            if (sender.getKey() != self && next != null && next <= end) {
                return true;
            }
        }
        return false;
    }

    public @Nullable Signed<Checkpoint> of(int sender, long seq) {
        TreeMap<Long, Signed<Checkpoint>> votes = bySender.get(sender);
        return votes == null ? null : votes.get(seq);
    }

    /** All votes of {@code sender} that are kept. */
    public List<Signed<Checkpoint>> of(int sender) {
        TreeMap<Long, Signed<Checkpoint>> votes = bySender.get(sender);
        return votes == null ? List.of() : List.copyOf(votes.values());
    }

    public void dropUpTo(long seq) {
        for (TreeMap<Long, Signed<Checkpoint>> votes : bySender.values()) {
            votes.headMap(seq, true).clear();
        }
    }
}
