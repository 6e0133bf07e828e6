package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.client.ReadReply;
import java.util.ArrayList;
import java.util.Arrays;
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
    final long sentAtTick;

    /** The replica that sends the full result, or -1 if all replicas do. */
    final int fullResultReplica;

    private final int requiredReplies;
    private final ReadReply[] replies;
    private final ResultBufferBudget resultBuffers;

    ReadInFlight(
            long nonce,
            long ticket,
            Bytes operation,
            Kind kind,
            int fullResultReplica,
            long nowTick,
            Members members,
            ResultBufferBudget resultBuffers) {
        this.nonce = nonce;
        this.ticket = ticket;
        this.operation = operation;
        this.kind = kind;
        this.fullResultReplica = fullResultReplica;
        this.sentAtTick = nowTick;
        this.requiredReplies = switch (kind) {
            case STALE -> members.quorum().weak();
            case FAST -> members.quorum().quorum();
            case IMMEDIATE -> members.quorum().replicas();
        };
        this.replies = new ReadReply[members.idLimit()];
        this.resultBuffers = resultBuffers;
    }

    boolean sendsFullResult(int replica) {
        return fullResultReplica < 0 || fullResultReplica == replica;
    }

    boolean hasReplyFrom(int replica) {
        return replies[replica] != null;
    }

    Optional<Ignored> recordReply(int replica, ReadReply reply) {
        if (replies[replica] != null) {
            return Optional.of(replies[replica].equals(reply) ? Ignored.REPEATED : Ignored.CONTRADICTION);
        }
        if (reply.result().isEmpty()) {
            replies[replica] = reply;
            return Optional.empty();
        }
        Bytes result = reply.result().get();
        if (!resultBuffers.tryReserve(replica, result.size())) {
            replies[replica] = new ReadReply(
                    nonce, reply.seq(), reply.timeMillis(), reply.outcome(), reply.digest(), Optional.empty());
            return Optional.of(Ignored.TOO_MUCH_HELD);
        }
        replies[replica] = reply;
        return Optional.empty();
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
            if (candidate == null || candidate.result().isEmpty() || countMatching(candidate) < quorum.weak()) {
                continue;
            }
            long seq = attested(select(other -> isSameResult(other, candidate)), ReadReply::seq, quorum);
            List<ReadReply> supporters = select(other -> isSameResult(other, candidate) || other.seq() < seq);
            if (supporters.size() >= requiredReplies) {
                long timeMillis = attested(supporters, ReadReply::timeMillis, quorum);
                return Optional.of(
                        new AgreedRead(candidate.outcome(), candidate.result().get(), seq, timeMillis));
            }
        }
        return Optional.empty();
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
     * Returns whether too few replies can still match, given the missing ones from {@code reachable} replicas. It does
     * not wait for other support, because the missing replica may be silent.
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
