package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One operation that was sent, and what the replicas said of it: at most one leaf, one root and one path from each, and
 * until they agree at most one result from each, out of {@link HeldBytes}. NOT thread-safe.
 *
 * <p>A replica's first leaf counts. A correct replica never sends two different leaves for one number, since the leaf
 * is part of the replicated state. So a second, different one is ignored, and f liars have f votes, whatever they send.
 * A refusal alone is not kept there: a request that is ordered again is refused again, at another place in the order.
 * So the latest refusal of a replica counts. Were it the first, and some answers got lost, the replicas might never
 * agree.
 */
final class PendingOperation {
    final long number;
    final long ticket;

    /** The request that carries it. Changes only if that request is split. */
    RequestInFlight inFlight;

    /** Whether this is a read that had to be ordered. */
    final boolean read;

    private final Digest operation;
    private Vote[] votes;
    private final HeldBytes held;
    private @Nullable ReplyLeaf agreed;
    private @Nullable Bytes result;
    private boolean abandoned;

    /** Whether nobody's word is taken any more, and only the result's bytes: the proof is one of members of one era. */
    private boolean settled;

    /** When the next replica is asked for the result, and how often that was done; of use once a leaf is agreed on. */
    long fetchAtTick;

    int fetches;

    PendingOperation(
            long number,
            long ticket,
            boolean read,
            RequestInFlight inFlight,
            Digest operation,
            int places,
            HeldBytes held) {
        this.number = number;
        this.ticket = ticket;
        this.read = read;
        this.inFlight = inFlight;
        this.operation = operation;
        this.votes = new Vote[places];
        this.held = held;
    }

    /** What one replica said. */
    private static final class Vote {
        private final ReplyLeaf leaf;
        private final AgreedReply.Attestation attestation;
        private @Nullable Bytes result;

        Vote(ReplyLeaf leaf, AgreedReply.Attestation attestation) {
            this.leaf = leaf;
            this.attestation = attestation;
        }
    }

    /** Takes one replica's word, or says why not. */
    Optional<Ignored> offer(Signed<ReplyRoot> root, Reply.Item item) {
        int replica = root.statement().replica();
        ReplyLeaf leaf = item.leaf();
        if (!leaf.operation().equals(operation)) {
            return Optional.of(Ignored.WRONG_OPERATION);
        }
        if (settled) {
            if (leaf.equals(agreed) && item.result().isPresent()) {
                result = item.result().get();
            }
            return Optional.empty();
        }
        Vote vote = votes[replica];
        if (vote != null && agreed == null && isRefusedAgain(vote.leaf, leaf)) {
            release(replica, vote);
            vote = null;
        }
        boolean first = vote == null;
        if (vote == null) {
            vote = new Vote(leaf, new AgreedReply.Attestation(root, item.index(), item.path()));
            votes[replica] = vote;
        } else if (!vote.leaf.equals(leaf)) {
            return Optional.of(Ignored.CONTRADICTION);
        }
        if (item.result().isEmpty() || vote.result != null || result != null) {
            return first ? Optional.empty() : Optional.of(Ignored.REPEATED);
        }
        return offerResult(replica, vote, item.result().get());
    }

    private static boolean isRefusedAgain(ReplyLeaf earlier, ReplyLeaf later) {
        return switch (earlier.outcome()) {
            case OUT_OF_WINDOW, SESSION_EXPIRED, SESSION_IN_FUTURE -> later.seq() > earlier.seq();
            default -> false;
        };
    }

    /** That the bytes have the digest in the leaf, the verifier has seen to. */
    private Optional<Ignored> offerResult(int replica, Vote vote, Bytes bytes) {
        if (agreed != null) {
            if (vote.leaf.result().equals(agreed.result())) {
                result = bytes;
            }
            return Optional.empty();
        }
        if (!held.take(replica, bytes.size())) {
            return Optional.of(Ignored.TOO_MUCH_HELD);
        }
        vote.result = bytes;
        return Optional.empty();
    }

    /**
     * Others are members now. Where f + 1 of those from before agreed, a correct one did; where they had not, their words must
     * not add up with those of others, of whom f may lie as well.
     */
    void regroup(int places) {
        if (agreed == null) {
            releaseHeld();
            votes = new Vote[places];
        } else {
            settled = true;
        }
    }

    /**
     * Whether f + 1 replicas have just come to say the same. From then on only the result's bytes may be missing.
     */
    boolean agree(Quorum quorum) {
        if (agreed != null) {
            return false;
        }
        for (int i = 0; i < votes.length; i++) {
            Vote candidate = votes[i];
            if (candidate != null && countEqual(candidate.leaf) >= quorum.weak()) {
                agreed = candidate.leaf;
                keepOnlyResultOf(candidate.leaf);
                return true;
            }
        }
        return false;
    }

    private int countEqual(ReplyLeaf leaf) {
        int count = 0;
        for (Vote vote : votes) {
            if (vote != null && vote.leaf.equals(leaf)) {
                count++;
            }
        }
        return count;
    }

    private void keepOnlyResultOf(ReplyLeaf leaf) {
        for (Vote vote : votes) {
            if (vote != null && vote.result != null && vote.leaf.result().equals(leaf.result())) {
                result = vote.result;
            }
        }
        releaseHeld();
    }

    /** Gives back what {@link HeldBytes} counts for this operation. */
    void releaseHeld() {
        for (int i = 0; i < votes.length; i++) {
            Vote vote = votes[i];
            if (vote != null) {
                release(i, vote);
            }
        }
    }

    private void release(int replica, Vote vote) {
        if (vote.result != null) {
            held.release(replica, vote.result.size());
            vote.result = null;
        }
    }

    boolean agreed() {
        return agreed != null;
    }

    /** The answer, once f + 1 replicas agree on it and its bytes are here. */
    Optional<AgreedReply> answer(Quorum quorum) {
        if (agreed == null || result == null) {
            return Optional.empty();
        }
        List<AgreedReply.Attestation> attestations = new ArrayList<>(quorum.weak());
        for (Vote vote : votes) {
            if (vote != null && vote.leaf.equals(agreed) && attestations.size() < quorum.weak()) {
                attestations.add(vote.attestation);
            }
        }
        return Optional.of(new AgreedReply(agreed, result, attestations));
    }

    /** Whether this replica stands for the leaf that was agreed on, and so has the result's bytes if it is correct. */
    boolean vouches(int replica) {
        Vote vote = settled ? null : votes[replica];
        return vote != null && agreed != null && vote.leaf.equals(agreed);
    }

    boolean heardFrom(int replica) {
        return !settled && votes[replica] != null;
    }

    boolean abandoned() {
        return abandoned;
    }

    void abandon() {
        abandoned = true;
    }
}
