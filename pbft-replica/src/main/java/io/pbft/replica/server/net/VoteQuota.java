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
 * How many votes of a replica are looked at: as many as a correct one sends (rule: a vote for each number). That is one PREPARE
 * and one COMMIT for each sequence number, which cost nothing here, and now and then another: it sends them again while nothing
 * moves, and once more in a new view. Those draw on a store that fills with time. So who signs votes without end costs the others
 * hardly more signatures than who does not. What is dropped wrongly comes again.
 *
 * <p>Thread-safe, while the votes of one sender come one after the other.
 */
public final class VoteQuota {
    /** More votes than the window has numbers, for each of these, at once: all are sent again in a new view. */
    static final int WINDOWS_AT_ONCE = 4;

    /** And so many in a second: three times what is sent again while nothing moves. */
    static final int MORE_PER_SECOND = 500;

    private final int window;
    private final LongSupplier nanoClock;
    private final Map<NodeId, Sender> senders = new ConcurrentHashMap<>();

    public VoteQuota(int window, LongSupplier nanoClock) {
        this.window = window;
        this.nanoClock = nanoClock;
    }

    /** Whether {@code message} is no vote of a replica, or one that is to be looked at. */
    boolean admits(NodeId from, Message message) {
        if (!from.isReplica() || !(message instanceof Signed<?> signed) || !(signed.statement() instanceof Vote vote)) {
            return true;
        }
        return senders.computeIfAbsent(from, node -> new Sender()).admits(from, vote);
    }

    /**
     * Whether {@code message} is for another batch than the first vote that its sender gave for this view and number. Both
     * came over the connection that is pinned to its key, so nobody else can bring this about.
     */
    boolean contradicts(NodeId from, Message message) {
        Sender sender = senders.get(from);
        return sender != null
                && message instanceof Signed<?> signed
                && signed.statement() instanceof Vote vote
                && vote.signer().equals(from)
                && sender.contradicts(vote);
    }

    /** What came of one replica. */
    private final class Sender {
        /** By sequence number, modulo what lies in a window or just beyond it: the last one that was voted for. */
        private final @Nullable Vote[] prepares = new Vote[2 * window];

        private final @Nullable Vote[] commits = new Vote[2 * window];
        private final double most = (double) WINDOWS_AT_ONCE * window;
        private double more = most;
        private long filledNanos = nanoClock.getAsLong();

        private @Nullable Vote[] heard(Vote like) {
            return like instanceof Commit ? commits : prepares;
        }

        private int place(Vote vote) {
            return Math.floorMod(vote.seq(), 2 * window);
        }

        boolean contradicts(Vote vote) {
            Vote first = heard(vote)[place(vote)];
            return first != null
                    && first.seq() == vote.seq()
                    && first.view() == vote.view()
                    && !first.digest().equals(vote.digest());
        }

        boolean admits(NodeId from, Vote vote) {
            Vote last = heard(vote)[place(vote)];
            if (vote.signer().equals(from) && (last == null || last.seq() < vote.seq())) {
                heard(vote)[place(vote)] = vote;
                return true;
            }
            long now = nanoClock.getAsLong();
            more = Math.min(most, more + (double) (now - filledNanos) * MORE_PER_SECOND / TimeUnit.SECONDS.toNanos(1));
            filledNanos = now;
            if (more < 1) {
                return false;
            }
            more--;
            return true;
        }
    }
}
