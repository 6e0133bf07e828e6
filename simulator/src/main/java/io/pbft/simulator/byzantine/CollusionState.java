package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongUnaryOperator;

/**
 * The shared state of colluding replicas: the members, every vote and PRE-PREPARE that they sent or received, and their
 * equivocation plans. Only users' attacks share their keys. The state is bounded, and the lowest
 * sequence numbers are evicted first. Not thread-safe.
 */
public final class CollusionState {
    private static final int BATCHES_MAX = 256;
    private static final int PLANS_MAX = 64;

    /** Identifies a proposed batch. */
    private record BatchKey(long seq, long view, Digest digest) implements Comparable<BatchKey> {
        @Override
        public int compareTo(BatchKey other) {
            int bySeq = Long.compare(seq, other.seq);
            int byView = bySeq != 0 ? bySeq : Long.compare(view, other.view);
            return byView != 0 ? byView : digest.compareTo(other.digest);
        }
    }

    /** The messages collected for a batch. */
    private static final class BatchMessages {
        private Optional<Signed<PrePrepare>> prePrepare = Optional.empty();
        private final SortedMap<Integer, Signed<Prepare>> prepares = new TreeMap<>();
    }

    /** Determines when the colluders send their COMMITs in an equivocated slot. */
    enum CommitTiming {
        IMMEDIATE,
        /** Only one replica receives them, so it may be the only replica that commits. */
        TO_ONE,
        /** They are delayed until a colluder receives a VIEW-CHANGE from a non-member. */
        AT_VIEW_CHANGE
    }

    /**
     * A slot in which the two halves of the cluster receive different batches.
     *
     * @param secondDigest the digest of the batch for the second half
     */
    record EquivocationPlan(Digest firstDigest, Digest secondDigest, long randomBits) {
        CommitTiming commitTiming() {
            return switch ((int) (randomBits & 3)) {
                case 0, 1 -> CommitTiming.IMMEDIATE;
                case 2 -> CommitTiming.TO_ONE;
                default -> CommitTiming.AT_VIEW_CHANGE;
            };
        }
    }

    final AttackSession attacks = new AttackSession();

    private final Quorum quorum;
    private final LongUnaryOperator random;
    private final SortedSet<Integer> colluders = new TreeSet<>();
    private final TreeMap<BatchKey, BatchMessages> messagesByBatch = new TreeMap<>();
    private final TreeMap<Long, TreeMap<Long, EquivocationPlan>> equivocationPlans = new TreeMap<>();
    private long highestRequestedView;

    /** @param random maps a number to 64 random bits that are the same for all colluders */
    public CollusionState(Quorum quorum, LongUnaryOperator random) {
        this.quorum = quorum;
        this.random = random;
    }

    void addColluder(int replica) {
        colluders.add(replica);
    }

    /** Assigns a replica to a half for this slot. Colluders are always in the first half, so that it can commit. */
    boolean getsSecondBatch(long view, long seq, NodeId replica) {
        return !colluders.contains(replica.index())
                && (random.applyAsLong(SplitMix64.mix(view, seq, replica.index())) & 1) == 1;
    }

    /** Returns 64 random bits that are the same for all colluders. */
    long randomBits(long about) {
        return random.applyAsLong(about);
    }

    void addEquivocationPlan(long view, long seq, Digest first, Digest second) {
        equivocationPlans
                .computeIfAbsent(seq, at -> new TreeMap<>())
                .putIfAbsent(view, new EquivocationPlan(first, second, random.applyAsLong(SplitMix64.mix(seq, view))));
        if (equivocationPlans.size() > PLANS_MAX) {
            equivocationPlans.pollFirstEntry();
        }
    }

    Optional<EquivocationPlan> equivocationPlan(long view, long seq) {
        return Optional.ofNullable(
                equivocationPlans.getOrDefault(seq, new TreeMap<>()).get(view));
    }

    /** Records a message that a colluder sent or received. A statement counts only if {@code from} is its signer. */
    void observe(NodeId from, Message message) {
        if (message instanceof ProposedBatch proposed) {
            observe(from, proposed.prePrepare());
        } else if (message instanceof Signed<?> signed
                && signed.statement().signer().equals(from)) {
            if (signed.statement() instanceof PrePrepare s) {
                messagesFor(s.seq(), s.view(), s.digest()).prePrepare = Optional.of(signed.as(PrePrepare.class));
            } else if (signed.statement() instanceof Prepare s) {
                messagesFor(s.seq(), s.view(), s.digest()).prepares.put(s.replica(), signed.as(Prepare.class));
            } else if (signed.statement() instanceof ViewChange s && !colluders.contains(s.replica())) {
                highestRequestedView = Math.max(highestRequestedView, s.view());
            }
        }
    }

    private BatchMessages messagesFor(long seq, long view, Digest digest) {
        BatchMessages known =
                messagesByBatch.computeIfAbsent(new BatchKey(seq, view, digest), key -> new BatchMessages());
        if (messagesByBatch.size() > BATCHES_MAX) {
            messagesByBatch.pollFirstEntry();
        }
        return known;
    }

    /** Returns whether a non-member has requested a view after {@code view}. */
    boolean isViewChangeRequested(long view) {
        return highestRequestedView > view;
    }

    /** Returns all prepared certificates for {@code seq} below {@code view} that can be assembled, sorted by view. */
    List<PreparedCertificate> assembleCertificates(long seq, long view) {
        List<PreparedCertificate> found = new ArrayList<>();
        messagesByBatch.forEach((key, known) -> {
            if (key.seq == seq && key.view < view && known.prePrepare.isPresent()) {
                int primary = quorum.primary(key.view);
                List<Signed<Prepare>> prepares = known.prepares.values().stream()
                        .filter(prepare -> prepare.statement().replica() != primary)
                        .limit(quorum.prepares())
                        .toList();
                if (prepares.size() == quorum.prepares()) {
                    found.add(new PreparedCertificate(known.prePrepare.get(), prepares));
                }
            }
        });
        return found;
    }

    /** Returns the sequence numbers above {@code stable} for which messages were collected. */
    SortedSet<Long> seqsAbove(long stable) {
        SortedSet<Long> seqs = new TreeSet<>();
        messagesByBatch.keySet().forEach(key -> {
            if (key.seq > stable) {
                seqs.add(key.seq);
            }
        });
        return seqs;
    }
}
