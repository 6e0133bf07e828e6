package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.client.ReadReply;
import java.util.Arrays;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Collects the replies to one unordered read, at most one per replica. Not thread-safe.
 *
 * <p>A linearizable read needs a quorum of matching replies. A write completes when f + 1 replicas have replied, which
 * they do after a quorum has sent COMMIT. Every quorum of replies to a later read shares a correct replica with that
 * COMMIT quorum, and this replica replies only after executing everything for which it has sent COMMIT. The matching
 * replies therefore reflect the write (based on Berger, Reiser, Bessani, SRDS'21, and Paxos Quorum Reads). A stale read
 * needs f + 1 matching replies, so that one of them is correct.
 */
final class ReadInFlight {
    final long nonce;
    final long ticket;
    final Bytes operation;
    final boolean linearizable;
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
            boolean linearizable,
            int fullResultReplica,
            long nowTick,
            Members members,
            ResultBufferBudget resultBuffers) {
        this.nonce = nonce;
        this.ticket = ticket;
        this.operation = operation;
        this.linearizable = linearizable;
        this.fullResultReplica = fullResultReplica;
        this.sentAtTick = nowTick;
        this.requiredReplies =
                linearizable ? members.quorum().quorum() : members.quorum().weak();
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

    /** Returns the result once enough replies match and the result bytes have arrived. */
    Optional<AgreedRead> agreedRead(Quorum quorum) {
        for (ReadReply candidate : replies) {
            if (candidate != null && candidate.result().isPresent() && countMatching(candidate) >= requiredReplies) {
                return Optional.of(new AgreedRead(
                        candidate.outcome(),
                        candidate.result().get(),
                        attestedSeqOrTime(candidate, quorum, true),
                        attestedSeqOrTime(candidate, quorum, false)));
            }
        }
        return Optional.empty();
    }

    /** Returns whether the missing replies from {@code reachable} replicas can no longer complete the read. */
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

    /**
     * Returns the highest sequence number or time that f + 1 of the matching replies have reached. Matching replies may
     * come from different sequence numbers, and faulty replicas may claim any value.
     */
    private long attestedSeqOrTime(ReadReply reply, Quorum quorum, boolean seq) {
        long[] claimed = new long[replies.length];
        int count = 0;
        for (ReadReply other : replies) {
            if (other != null && isSameResult(other, reply)) {
                claimed[count++] = seq ? other.seq() : other.timeMillis();
            }
        }
        Arrays.sort(claimed, 0, count);
        return claimed[count - quorum.weak()];
    }
}
