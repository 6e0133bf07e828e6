package io.pbft.replica.server.net;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Limits the votes verified per replica to the number that a correct replica sends (rule: a vote for each number). The
 * first PREPARE and the first COMMIT for each sequence number are free. Additional votes, such as retransmissions
 * during a stall and votes in a new view, draw on a token bucket. A replica that floods votes therefore causes barely
 * more verifications than a correct one. A legitimate vote that is dropped will be retransmitted.
 *
 * <p>Thread-safe, provided that calls for the same sender do not overlap.
 */
public final class VoteQuota {
    /** The bucket capacity in windows. A new view repeats the votes for the whole window. */
    static final int BURST_WINDOWS = 4;

    /** The refill rate, which is three times the retransmission rate during a stall. */
    static final int REFILL_PER_SECOND = 500;

    private final int window;
    private final LongSupplier nanoClock;
    private final Map<NodeId, SenderQuota> senders = new ConcurrentHashMap<>();

    public VoteQuota(int window, LongSupplier nanoClock) {
        this.window = window;
        this.nanoClock = nanoClock;
    }

    /** Returns false if {@code message} is a replica's vote that exceeds its quota. */
    boolean tryAdmit(NodeId from, Message message) {
        if (!from.isReplica() || !(message instanceof Signed<?> signed) || !(signed.statement() instanceof Vote vote)) {
            return true;
        }
        return senders.computeIfAbsent(from, node -> new SenderQuota()).tryAdmit(from, vote);
    }

    /**
     * Returns whether {@code message} names a different batch than the sender's first vote for the same view and
     * sequence number. Both votes arrived on a connection authenticated with the sender's key, so a third party cannot
     * cause this.
     */
    boolean isEquivocation(NodeId from, Message message) {
        SenderQuota sender = senders.get(from);
        return sender != null
                && message instanceof Signed<?> signed
                && signed.statement() instanceof Vote vote
                && vote.signer().equals(from)
                && sender.isEquivocation(vote);
    }

    /** The recent votes and the token bucket of one replica. */
    private final class SenderQuota {
        /** The latest vote in each slot, indexed by sequence number modulo twice the window. */
        private final @Nullable Vote[] prepares = new Vote[2 * window];

        private final @Nullable Vote[] commits = new Vote[2 * window];
        private final double tokensMax = (double) BURST_WINDOWS * window;
        private double tokens = tokensMax;
        private long lastRefillNanos = nanoClock.getAsLong();

        private @Nullable Vote[] votesOfKind(Vote like) {
            return like instanceof Commit ? commits : prepares;
        }

        private int slotIndex(Vote vote) {
            return Math.floorMod(vote.seq(), 2 * window);
        }

        boolean isEquivocation(Vote vote) {
            Vote first = votesOfKind(vote)[slotIndex(vote)];
            return first != null
                    && first.seq() == vote.seq()
                    && first.view() == vote.view()
                    && !first.digest().equals(vote.digest());
        }

        boolean tryAdmit(NodeId from, Vote vote) {
            Vote last = votesOfKind(vote)[slotIndex(vote)];
            if (vote.signer().equals(from) && (last == null || last.seq() < vote.seq())) {
                votesOfKind(vote)[slotIndex(vote)] = vote;
                return true;
            }
            long now = nanoClock.getAsLong();
            tokens = Math.min(
                    tokensMax,
                    tokens + (double) (now - lastRefillNanos) * REFILL_PER_SECOND / TimeUnit.SECONDS.toNanos(1));
            lastRefillNanos = now;
            if (tokens < 1) {
                return false;
            }
            tokens--;
            return true;
        }
    }
}
