package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.service.Rejection;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Collects the replies to one unordered read, at most one per replica. Not thread-safe.
 *
 * <p>A result needs f + 1 matching replies, so a correct replica computed it at their attested sequence number or later.
 * A reply <em>supports</em> the result if it matches or has a lower sequence number. The result is therefore at least as
 * recent as the state of every correct supporter. Each {@link Kind} requires enough supporters to include a correct replica
 * that has executed every completed write (based on Berger, Reiser, Bessani, SRDS'21, and Paxos Quorum Reads).
 *
 * <p>The attested sequence number is only a lower bound, and may be the claim of a faulty replica. If the caller needs the
 * exact state, f + 1 of the matching replies must also name the same sequence number and time (rule: exact read position).
 */
final class ReadInFlight {
    enum Kind {
        /** Needs no further support, and may miss completed writes. */
        STALE,
        /**
         * Needs a quorum of supporters. One of them is correct, has sent COMMIT for a completed write, and replies only
         * after it has executed that write.
         */
        FAST,
        /** Needs the support of all replicas, which reply without waiting. See {@link ImmediateReads}. */
        IMMEDIATE
    }

    final long nonce;
    final long ticket;
    final Bytes operation;
    final Kind kind;
    final boolean needsExactSeq;
    final long sentAtTick;

    /** The replica that sends the full result, or -1 if all replicas do. */
    final int fullResultReplica;

    /** The tick since which the read has depended on replicas that may be faulty, or -1. */
    long waitingSinceTick = -1;

    /** The tick at which the read was last sent to the replicas that have not replied. */
    long repeatedAtTick;

    /** The tick of the last {@link #markFetched}. */
    long fetchedAtTick;

    /** Bit i is set if replica i has refused the read. */
    int refusedReplicaBits;

    /** Bit i is set if replica i was asked for the full result after it had sent the digest. */
    private int fetchedReplicaBits;

    /** Whether a fetch returned a different result, which usually means that the state has changed. */
    private boolean fetchFailed;

    private final int requiredReplies;
    private final ReadReply[] replies;
    private final ResultBufferBudget resultBuffers;

    ReadInFlight(
            long nonce,
            long ticket,
            Bytes operation,
            Kind kind,
            boolean needsExactSeq,
            int fullResultReplica,
            long nowTick,
            Members members,
            ResultBufferBudget resultBuffers) {
        this.nonce = nonce;
        this.ticket = ticket;
        this.operation = operation;
        this.kind = kind;
        this.needsExactSeq = needsExactSeq;
        this.fullResultReplica = fullResultReplica;
        this.sentAtTick = nowTick;
        this.repeatedAtTick = nowTick;
        this.requiredReplies = switch (kind) {
            case STALE -> members.quorum().weak();
            case FAST -> members.quorum().quorum();
            case IMMEDIATE -> members.quorum().replicas();
        };
        this.replies = new ReadReply[members.idLimit()];
        this.resultBuffers = resultBuffers;
    }

    boolean sendsFullResult(int replica) {
        return fullResultReplica < 0 || fullResultReplica == replica || wasFetched(replica);
    }

    private boolean wasFetched(int replica) {
        return (fetchedReplicaBits & (1 << replica)) != 0;
    }

    void markFetched(int replica, long tick) {
        fetchedReplicaBits |= 1 << replica;
        fetchedAtTick = tick;
    }

    int fetchCount() {
        return Integer.bitCount(fetchedReplicaBits);
    }

    /** Returns whether the replica sent the digest of this result and has not been asked for the bytes. */
    boolean canFetchFrom(int replica, ReadReply result) {
        return replies[replica] != null && isSameResult(replies[replica], result) && !sendsFullResult(replica);
    }

    int replyCount() {
        return select(reply -> true).size();
    }

    /** Returns whether a correct replica has run the operation without rejecting it as a command. */
    boolean provesQuery(Quorum quorum) {
        Predicate<ReadReply> accepted = reply -> reply.outcome() == Outcome.EXECUTED
                || reply.result().filter(ReadInFlight::isOtherFailure).isPresent();
        return select(accepted).stream().anyMatch(reply -> countMatching(reply) >= quorum.weak())
                || select(accepted).size() >= quorum.weak();
    }

    private static boolean isOtherFailure(Bytes text) {
        return !Rejection.codeOf(text.toUtf8()).equals(Optional.of(Rejection.NOT_A_QUERY));
    }

    boolean hasReplyFrom(int replica) {
        return replies[replica] != null;
    }

    /** Only a replica's first reply counts. The reply to a fetch may come from a later state, so it adds only the bytes. */
    Optional<Ignored> recordReply(int replica, ReadReply reply) {
        ReadReply first = replies[replica];
        if (first == null) {
            return store(replica, reply, reply.result());
        }
        if (!wasFetched(replica) || first.result().isPresent() || reply.result().isEmpty()) {
            return Optional.of(first.equals(reply) ? Ignored.REPEATED : Ignored.CONTRADICTION);
        }
        if (!isSameResult(first, reply)) {
            fetchFailed = true;
            return Optional.empty();
        }
        return store(replica, first, reply.result());
    }

    private Optional<Ignored> store(int replica, ReadReply reply, Optional<Bytes> result) {
        boolean fits = result.isEmpty()
                || resultBuffers.tryReserve(replica, result.get().size());
        replies[replica] = new ReadReply(
                nonce,
                reply.seq(),
                reply.timeMillis(),
                reply.outcome(),
                reply.digest(),
                fits ? result : Optional.empty());
        return fits ? Optional.empty() : Optional.of(Ignored.TOO_MUCH_HELD);
    }

    void releaseBuffers() {
        for (int i = 0; i < replies.length; i++) {
            if (replies[i] != null && replies[i].result().isPresent()) {
                resultBuffers.release(i, replies[i].result().get().size());
            }
        }
    }

    /** Returns the result once enough replies support it and the result bytes have arrived. */
    Optional<AgreedRead> agreedRead(Quorum quorum) {
        for (ReadReply candidate : replies) {
            if (candidate != null && candidate.result().isPresent()) {
                Bytes result = candidate.result().get();
                Position position = supportedPosition(candidate, quorum);
                if (position != null) {
                    return Optional.of(
                            new AgreedRead(candidate.outcome(), result, position.seq(), position.timeMillis()));
                }
            }
        }
        return Optional.empty();
    }

    /** Returns a reply whose result has enough support, whether or not its bytes have arrived. */
    Optional<ReadReply> supportedReply(Quorum quorum) {
        return select(reply -> supportedPosition(reply, quorum) != null).stream()
                .findFirst();
    }

    /** Reports all replies, if f + 1 of them name the same state and the same successful result. */
    void reportReplies(Quorum quorum, OutvotedReplies outvoted) {
        for (ReadReply candidate : replies) {
            int count = 0;
            for (int i = 0; candidate != null && candidate.outcome() == Outcome.EXECUTED && i < replies.length; i++) {
                ReadReply other = replies[i];
                count += other != null && other.seq() == candidate.seq() && isSameResult(other, candidate) ? 1 : 0;
            }
            if (count >= quorum.weak()) {
                outvoted.onAgreed(candidate);
                for (int i = 0; i < replies.length; i++) {
                    if (replies[i] != null) {
                        outvoted.check(i, replies[i]);
                    }
                }
                return;
            }
        }
    }

    private record Position(long seq, long timeMillis) {}

    /** Returns the position to report with the candidate's result, or null if that result lacks support. */
    private @Nullable Position supportedPosition(ReadReply candidate, Quorum quorum) {
        if (countMatching(candidate) < quorum.weak()) {
            return null;
        }
        List<ReadReply> matching = select(other -> isSameResult(other, candidate));
        long seq = attested(matching, ReadReply::seq, quorum);
        List<ReadReply> supporters = select(other -> isSameResult(other, candidate) || other.seq() < seq);
        if (supporters.size() < requiredReplies) {
            return null;
        }
        if (!needsExactSeq) {
            return new Position(seq, attested(supporters, ReadReply::timeMillis, quorum));
        }
        List<Position> claims = matching.stream()
                .map(reply -> new Position(reply.seq(), reply.timeMillis()))
                .toList();
        return claims.stream()
                .filter(claim -> Collections.frequency(claims, claim) >= quorum.weak())
                .max(Comparator.comparingLong(Position::seq))
                .orElse(null);
    }

    private List<ReadReply> select(Predicate<ReadReply> condition) {
        List<ReadReply> selected = new ArrayList<>(replies.length);
        for (ReadReply reply : replies) {
            if (reply != null && condition.test(reply)) {
                selected.add(reply);
            }
        }
        return selected;
    }

    /** Returns the replica that has claimed the highest sequence number. There must be a reply. */
    int mostAdvancedReplica() {
        int best = -1;
        for (int i = 0; i < replies.length; i++) {
            if (replies[i] != null && (best < 0 || replies[i].seq() > replies[best].seq())) {
                best = i;
            }
        }
        return best;
    }

    /**
     * Returns whether an incomplete read should be given up, because too few replies can still match, given the missing
     * ones from {@code reachable} replicas. It does not wait for other support, because the missing replica may be silent.
     */
    boolean cannotComplete(boolean[] reachable) {
        int missing = 0;
        boolean fullMissing = false;
        for (int i = 0; i < replies.length; i++) {
            if (replies[i] == null && reachable[i]) {
                missing++;
                fullMissing |= sendsFullResult(i);
            }
        }
        if (missing == 0 || fetchFailed) {
            return true;
        }
        @Nullable ReadReply best = null;
        int bestCount = 0;
        for (ReadReply candidate : replies) {
            if (candidate != null
                    && (fullMissing || hasResultBytes(candidate))
                    && countMatching(candidate) > bestCount) {
                best = candidate;
                bestCount = countMatching(candidate);
            }
        }
        return best == null ? !fullMissing || missing < requiredReplies : bestCount + missing < requiredReplies;
    }

    private boolean hasResultBytes(ReadReply reply) {
        return Arrays.stream(replies)
                .anyMatch(other -> other != null && other.result().isPresent() && isSameResult(other, reply));
    }

    private int countMatching(ReadReply reply) {
        int count = 0;
        for (ReadReply other : replies) {
            if (other != null && isSameResult(other, reply)) {
                count++;
            }
        }
        return count;
    }

    private static boolean isSameResult(ReadReply first, ReadReply other) {
        return first.outcome() == other.outcome() && first.digest().equals(other.digest());
    }

    /** Returns the highest value that f + 1 of the replies have reached, because faulty replicas may claim any value. */
    private static long attested(List<ReadReply> replies, ToLongFunction<ReadReply> value, Quorum quorum) {
        long[] claimed = new long[replies.size()];
        Arrays.setAll(claimed, i -> value.applyAsLong(replies.get(i)));
        Arrays.sort(claimed);
        return claimed[claimed.length - quorum.weak()];
    }
}
