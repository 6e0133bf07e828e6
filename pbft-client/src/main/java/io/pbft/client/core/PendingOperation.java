package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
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
 * Collects the replies to one sent operation. It stores at most one leaf, root and path per replica. Until the replicas
 * agree, it also stores at most one result per replica, limited by {@link ResultBufferBudget}. Not thread-safe.
 *
 * <p>Only a replica's first leaf counts. The leaf is replicated state, so a correct replica never sends two different
 * leaves for one number. Ignoring later leaves limits f faulty replicas to f votes.
 *
 * <p>Rejections are the exception, because replicas do not store them. A request that is ordered again is rejected
 * again at a different sequence number. A replica's latest rejection therefore replaces its earlier one; otherwise lost
 * replies could prevent agreement permanently.
 */
final class PendingOperation {
    enum Kind {
        WRITE,
        /** A read that the application submitted for ordering. */
        ORDERED_READ,
        /** An unordered read that fell back to ordering. */
        FALLBACK_READ
    }

    final long number;
    final long ticket;

    /** The request that carries this operation. It changes only if that request is split. */
    RequestInFlight parentRequest;

    private final Kind kind;
    private final Digest operationDigest;
    private Vote[] votes;
    private final ResultBufferBudget resultBuffers;
    private @Nullable ReplyLeaf agreedLeaf;
    private @Nullable Bytes result;

    /** When the caller stopped waiting, on the clock of {@link OutstandingOperations}, or -1 while it waits. */
    long abandonedAtMillis = -1;

    /** Whether only result bytes are still accepted. Votes are frozen, because a proof must come from a single era. */
    private boolean votesFrozen;

    /** The time of the next result fetch, and the number of fetches so far. Used only after a leaf is agreed. */
    long fetchAtTick;

    int fetchCount;

    long agreedAtTick;

    PendingOperation(
            long number,
            long ticket,
            Kind kind,
            RequestInFlight parentRequest,
            Digest operationDigest,
            int replicaIdLimit,
            ResultBufferBudget resultBuffers) {
        this.number = number;
        this.ticket = ticket;
        this.kind = kind;
        this.parentRequest = parentRequest;
        this.operationDigest = operationDigest;
        this.votes = new Vote[replicaIdLimit];
        this.resultBuffers = resultBuffers;
    }

    /** One replica's reply. */
    private static final class Vote {
        private final ReplyLeaf leaf;
        private final AgreedReply.Attestation attestation;
        private @Nullable Bytes result;

        Vote(ReplyLeaf leaf, AgreedReply.Attestation attestation) {
            this.leaf = leaf;
            this.attestation = attestation;
        }
    }

    /** Records a replica's reply, or returns the reason for ignoring it. */
    Optional<Ignored> recordReply(Signed<ReplyRoot> root, Reply.Item item) {
        int replica = root.statement().replica();
        ReplyLeaf leaf = item.leaf();
        if (!leaf.operation().equals(operationDigest)) {
            return Optional.of(Ignored.WRONG_OPERATION);
        }
        if (votesFrozen) {
            if (leaf.equals(agreedLeaf) && item.result().isPresent()) {
                result = item.result().get();
            }
            return Optional.empty();
        }
        Vote vote = votes[replica];
        if (vote != null && agreedLeaf == null && supersedesRejection(vote.leaf, leaf)) {
            releaseVoteResult(replica, vote);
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
        return recordResult(replica, vote, item.result().get());
    }

    private static boolean supersedesRejection(ReplyLeaf earlier, ReplyLeaf later) {
        return switch (earlier.outcome()) {
            case OUT_OF_WINDOW, SESSION_EXPIRED, SESSION_IN_FUTURE -> later.seq() > earlier.seq();
            default -> false;
        };
    }

    /** The verifier has already checked that the bytes match the digest in the leaf. */
    private Optional<Ignored> recordResult(int replica, Vote vote, Bytes bytes) {
        if (agreedLeaf != null) {
            if (vote.leaf.result().equals(agreedLeaf.result())) {
                result = bytes;
            }
            return Optional.empty();
        }
        if (!resultBuffers.tryReserve(replica, bytes.size())) {
            return Optional.of(Ignored.TOO_MUCH_HELD);
        }
        vote.result = bytes;
        return Optional.empty();
    }

    /**
     * Switches to a new membership. An existing agreement remains valid, because it includes a correct replica.
     * Incomplete votes are discarded, because each membership may contain f faulty replicas.
     */
    void switchMembership(int replicaIdLimit) {
        if (agreedLeaf == null) {
            releaseBuffers();
            votes = new Vote[replicaIdLimit];
        } else {
            votesFrozen = true;
        }
    }

    /** Returns true once, when f + 1 replicas first agree on a leaf. The result bytes may still be missing. */
    boolean tryAgree(Quorum quorum) {
        if (agreedLeaf != null) {
            return false;
        }
        for (int i = 0; i < votes.length; i++) {
            Vote candidate = votes[i];
            if (candidate != null && countMatching(candidate.leaf) >= quorum.weak()) {
                agreedLeaf = candidate.leaf;
                keepOnlyResultOf(candidate.leaf);
                return true;
            }
        }
        return false;
    }

    /**
     * Like {@link #tryAgree}, but on the reply of one replica (rule: trusted replica). The reply must include the result,
     * which no other replica may be able to supply. Reads keep their guarantee, and so do rejections, which can end the
     * session.
     */
    boolean tryTrust(int replica) {
        Vote vote = replica < 0 || agreedLeaf != null || kind != Kind.WRITE ? null : votes[replica];
        if (vote == null
                || vote.result == null
                || (vote.leaf.outcome() != Outcome.EXECUTED && vote.leaf.outcome() != Outcome.FAILED)) {
            return false;
        }
        agreedLeaf = vote.leaf;
        keepOnlyResultOf(vote.leaf);
        return true;
    }

    /** Returns the number of replicas that signed a different result than f + 1 replicas did. */
    int countOutvoted(Quorum quorum) {
        ReplyLeaf agreed = agreedLeaf;
        if (agreed == null) {
            return 0;
        }
        int count = 0;
        for (Vote vote : votes) {
            if (vote != null && !vote.leaf.result().equals(agreed.result())) {
                count++;
            }
        }
        // A trusted replica completes an operation without a vote.
        return count > 0 && countMatching(agreed) >= quorum.weak() ? count : 0;
    }

    /** Reports the agreed leaf and all votes, unless the agreement rests on a trusted replica. */
    void reportVotes(Quorum quorum, OutvotedReplies outvoted) {
        if (agreedLeaf != null && countMatching(agreedLeaf) >= quorum.weak()) {
            outvoted.onAgreed(agreedLeaf);
            for (int i = 0; i < votes.length; i++) {
                if (votes[i] != null) {
                    outvoted.check(i, votes[i].leaf);
                }
            }
        }
    }

    private int countMatching(ReplyLeaf leaf) {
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
        releaseBuffers();
    }

    /** Releases this operation's share of {@link ResultBufferBudget}. */
    void releaseBuffers() {
        for (int i = 0; i < votes.length; i++) {
            Vote vote = votes[i];
            if (vote != null) {
                releaseVoteResult(i, vote);
            }
        }
    }

    private void releaseVoteResult(int replica, Vote vote) {
        if (vote.result != null) {
            resultBuffers.release(replica, vote.result.size());
            vote.result = null;
        }
    }

    boolean isFallbackRead() {
        return kind == Kind.FALLBACK_READ;
    }

    boolean isAgreed() {
        return agreedLeaf != null;
    }

    /** Returns the reply once f + 1 replicas agree and the result bytes have arrived. */
    Optional<AgreedReply> agreedReply(Quorum quorum) {
        if (agreedLeaf == null || result == null) {
            return Optional.empty();
        }
        List<AgreedReply.Attestation> attestations = new ArrayList<>(quorum.weak());
        for (Vote vote : votes) {
            if (vote != null && vote.leaf.equals(agreedLeaf) && attestations.size() < quorum.weak()) {
                attestations.add(vote.attestation);
            }
        }
        return Optional.of(
                new AgreedReply(agreedLeaf, result, attestations.size() < quorum.weak() ? List.of() : attestations));
    }

    /** Returns whether the replica signed the agreed leaf, in which case it has the result if it is correct. */
    boolean hasSignedAgreedLeaf(int replica) {
        Vote vote = votesFrozen ? null : votes[replica];
        return vote != null && agreedLeaf != null && vote.leaf.equals(agreedLeaf);
    }

    boolean hasReplyFrom(int replica) {
        return !votesFrozen && votes[replica] != null;
    }

    boolean isAbandoned() {
        return abandonedAtMillis >= 0;
    }
}
