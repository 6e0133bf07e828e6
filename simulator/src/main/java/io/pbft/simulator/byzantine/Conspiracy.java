package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.simulator.world.Mix;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongUnaryOperator;

/**
 * The shared state of colluding replicas: the members, every vote and proposal that they sent or received, and their
 * equivocation plans. Keys are not shared, so each member signs as itself. The state is bounded, and the lowest
 * sequence numbers are evicted first. Not thread-safe.
 */
public final class Conspiracy {
    private static final int BATCHES_MAX = 256;
    private static final int PLANS_MAX = 64;

    /** Identifies a proposed batch. */
    private record Place(long seq, long view, Digest digest) implements Comparable<Place> {
        @Override
        public int compareTo(Place other) {
            int bySeq = Long.compare(seq, other.seq);
            int byView = bySeq != 0 ? bySeq : Long.compare(view, other.view);
            return byView != 0 ? byView : digest.compareTo(other.digest);
        }
    }

    /** The messages collected for a batch. */
    private static final class Known {
        private Optional<Signed<PrePrepare>> header = Optional.empty();
        private final SortedMap<Integer, Signed<Prepare>> prepares = new TreeMap<>();
    }

    /** Determines when the colluders send their COMMITs in an equivocated slot. */
    enum Timing {
        AT_ONCE,
        /** Only one replica receives them, so it may be the only replica that commits. */
        TO_ONE,
        /** They are delayed until a colluder receives a VIEW-CHANGE from a non-member. */
        AT_VIEW_CHANGE
    }

    /**
     * A slot in which the two halves of the cluster receive different batches.
     *
     * @param second the digest of the batch for the second half
     */
    record Plan(Digest first, Digest second, long chance) {
        Timing timing() {
            return switch ((int) (chance & 3)) {
                case 0, 1 -> Timing.AT_ONCE;
                case 2 -> Timing.TO_ONE;
                default -> Timing.AT_VIEW_CHANGE;
            };
        }
    }

    private final Quorum quorum;
    private final LongUnaryOperator chance;
    private final SortedSet<Integer> members = new TreeSet<>();
    private final TreeMap<Place, Known> batches = new TreeMap<>();
    private final TreeMap<Long, TreeMap<Long, Plan>> plans = new TreeMap<>();
    private long viewWanted;

    /** @param chance maps a number to 64 random bits that are the same for all colluders */
    public Conspiracy(Quorum quorum, LongUnaryOperator chance) {
        this.quorum = quorum;
        this.chance = chance;
    }

    void join(int replica) {
        members.add(replica);
    }

    /** Assigns a replica to a half for this slot. Colluders are always in the first half, so that it can commit. */
    boolean isSecondHalf(long view, long seq, NodeId replica) {
        return !members.contains(replica.index()) && (chance.applyAsLong(Mix.mix(view, seq, replica.index())) & 1) == 1;
    }

    /** Returns 64 random bits that are the same for all colluders. */
    long chance(long about) {
        return chance.applyAsLong(about);
    }

    void agree(long view, long seq, Digest first, Digest second) {
        plans.computeIfAbsent(seq, at -> new TreeMap<>())
                .putIfAbsent(view, new Plan(first, second, chance.applyAsLong(Mix.mix(seq, view))));
        if (plans.size() > PLANS_MAX) {
            plans.pollFirstEntry();
        }
    }

    Optional<Plan> plan(long view, long seq) {
        return Optional.ofNullable(plans.getOrDefault(seq, new TreeMap<>()).get(view));
    }

    /** Records a message that a colluder sent or received. A statement counts only if {@code from} is its signer. */
    void learn(NodeId from, Message message) {
        if (message instanceof Proposal proposal) {
            learn(from, proposal.prePrepare());
        } else if (message instanceof Signed<?> signed
                && signed.statement().signer().equals(from)) {
            if (signed.statement() instanceof PrePrepare s) {
                known(s.seq(), s.view(), s.digest()).header = Optional.of(signed.as(PrePrepare.class));
            } else if (signed.statement() instanceof Prepare s) {
                known(s.seq(), s.view(), s.digest()).prepares.put(s.replica(), signed.as(Prepare.class));
            } else if (signed.statement() instanceof ViewChange s && !members.contains(s.replica())) {
                viewWanted = Math.max(viewWanted, s.view());
            }
        }
    }

    private Known known(long seq, long view, Digest digest) {
        Known known = batches.computeIfAbsent(new Place(seq, view, digest), place -> new Known());
        if (batches.size() > BATCHES_MAX) {
            batches.pollFirstEntry();
        }
        return known;
    }

    /** Returns whether a non-member has requested a view after {@code view}. */
    boolean isLeaving(long view) {
        return viewWanted > view;
    }

    /** Returns all prepared certificates for {@code seq} below {@code view} that can be assembled, sorted by view. */
    List<PreparedCertificate> certificates(long seq, long view) {
        List<PreparedCertificate> found = new ArrayList<>();
        batches.forEach((place, known) -> {
            if (place.seq == seq && place.view < view && known.header.isPresent()) {
                int primary = quorum.primary(place.view);
                List<Signed<Prepare>> prepares = known.prepares.values().stream()
                        .filter(prepare -> prepare.statement().replica() != primary)
                        .limit(quorum.prepares())
                        .toList();
                if (prepares.size() == quorum.prepares()) {
                    found.add(new PreparedCertificate(known.header.get(), prepares));
                }
            }
        });
        return found;
    }

    /** Returns the sequence numbers above {@code stable} for which messages were collected. */
    SortedSet<Long> seqsAbove(long stable) {
        SortedSet<Long> seqs = new TreeSet<>();
        batches.keySet().forEach(place -> {
            if (place.seq > stable) {
                seqs.add(place.seq);
            }
        });
        return seqs;
    }
}
