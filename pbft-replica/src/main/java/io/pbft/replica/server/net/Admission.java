package io.pbft.replica.server.net;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.protocol.NodeId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Limits the messages and bytes that each sender may have in this process, from the arrival of a frame until the core
 * has processed it. If a sender is faster than the replica, reading from its connections is paused. Frames that still
 * arrive and exceed the limit are dropped. A sender can therefore lose only its own messages (rule: bounded by sender).
 * Thread-safe.
 *
 * <pre>
 * 0 ........ a quarter ........ half ................ full
 *        resumed below      paused at and above   dropped
 * </pre>
 *
 * <p>A sender that provably misbehaves is blocked briefly. Verifying an invalid signature costs more than creating one,
 * so such a sender could otherwise keep a replica busy.
 */
public final class Admission {
    /** The limits per replica. An oversized frame is admitted if the sender has nothing else pending. */
    static final int REPLICA_MESSAGES_MAX = 4_096;

    static final long REPLICA_BYTES_MAX = 16L << 20;

    /** The limits per client. */
    static final int CLIENT_MESSAGES_MAX = 256;

    static final long CLIENT_BYTES_MAX = 4L << 20;

    /** How long a misbehaving sender is blocked. It can cost at most one invalid signature per period. */
    static final long BLOCK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** The number of periods for which a sender stays rate limited after a block, and its messages per period. */
    static final int RATE_LIMITED_PERIODS = 10;

    static final int RATE_LIMITED_MESSAGES_MAX = 4;

    /** The connection on which a frame arrived. Methods must not block, because they are called under a shared lock. */
    public interface FlowControl {
        void pause();

        void resume();

        /** Returns whether the connection is closed. */
        default boolean isClosed() {
            return false;
        }
    }

    private final long allClientsBytesMax;

    @GuardedBy("this")
    private final Map<NodeId, SenderUsage> usageBySender = new HashMap<>();

    @GuardedBy("this")
    private long allClientsBytes;

    @GuardedBy("this")
    private final Map<NodeId, Penalty> penalties = new HashMap<>();

    /** Lets the per-message check skip the lock while no sender is penalized. */
    private volatile boolean hasPenalties;

    @GuardedBy("this")
    private boolean eraEnded;

    /** The penalty of a sender, which is blocked for one period and may then be rate limited for several more. */
    private static final class Penalty {
        /** The connections paused because of the penalty, as opposed to backpressure. */
        private final List<FlowControl> pausedFlows = new ArrayList<>();

        /** The end of the current period. It is set on the next tick, because only the core's thread has the clock. */
        private @Nullable Long periodEndNanos;

        private boolean blocked = true;

        /** The number of messages still allowed in this period. */
        private int remainingMessages;

        private int rateLimitedPeriods;
    }

    /** The pending messages of one sender. The entry is removed when nothing is pending or held. */
    private static final class SenderUsage {
        int messages;
        long bytes;

        /** Whether the sender is paused because the core has too many of its requests. */
        boolean throttled;

        /** The paused connections. A sender with a paused connection always has pending messages or is held. */
        final List<FlowControl> pausedFlows = new ArrayList<>();

        boolean exceedsFraction(NodeId from, int divisor) {
            return throttled || messages >= messagesMax(from) / divisor || bytes >= bytesMax(from) / divisor;
        }

        boolean isIdle() {
            return messages == 0 && !throttled;
        }
    }

    public Admission(long allClientsBytesMax) {
        this.allClientsBytesMax = allClientsBytesMax;
    }

    /** Admits a frame if there is capacity. An admitted frame must be {@linkplain #release released} exactly once. */
    public synchronized boolean admit(NodeId from, int bytes, FlowControl flow) {
        Penalty penalty = penalties.get(from);
        if (penalty == null) {
            return tryReserve(from, bytes, flow);
        }
        boolean taken = penalty.remainingMessages > 0 && tryReserve(from, bytes, flow);
        penalty.remainingMessages -= taken ? 1 : 0;
        SenderUsage use = usageBySender.get(from);
        boolean isPaused = penalty.pausedFlows.contains(flow) || (use != null && use.pausedFlows.contains(flow));
        if (penalty.remainingMessages == 0 && !isPaused) {
            penalty.pausedFlows.add(flow);
            flow.pause();
        }
        return taken;
    }

    @GuardedBy("this")
    private boolean tryReserve(NodeId from, int bytes, FlowControl flow) {
        SenderUsage use = usageBySender.computeIfAbsent(from, node -> new SenderUsage());
        boolean fits = use.messages == 0 || (use.messages < messagesMax(from) && use.bytes + bytes <= bytesMax(from));
        boolean fitsAll = from.isReplica() || allClientsBytes == 0 || allClientsBytes + bytes <= allClientsBytesMax;
        if (fits && fitsAll) {
            use.messages++;
            use.bytes += bytes;
            allClientsBytes += from.isClient() ? bytes : 0;
        }
        boolean crowded = from.isClient() && allClientsBytes >= allClientsBytesMax / 2;
        if (use.isIdle()) {
            usageBySender.remove(from);
        } else if (!eraEnded && (crowded || use.exceedsFraction(from, 2)) && !use.pausedFlows.contains(flow)) {
            // A client may open and close many connections while it is held.
            use.pausedFlows.removeIf(FlowControl::isClosed);
            use.pausedFlows.add(flow);
            flow.pause();
        }
        return fits && fitsAll;
    }

    public synchronized void release(NodeId from, int bytes) {
        SenderUsage use = usageBySender.get(from);
        if (use == null) {
            throw new IllegalStateException(from + " has no admitted frames");
        }
        use.messages--;
        use.bytes -= bytes;
        allClientsBytes -= from.isClient() ? bytes : 0;
        resumeIfDrained(from, use);
    }

    @GuardedBy("this")
    private void resumeIfDrained(NodeId from, SenderUsage use) {
        if (use.isIdle() || !use.exceedsFraction(from, 4)) {
            use.pausedFlows.forEach(FlowControl::resume);
            use.pausedFlows.clear();
        }
        if (use.isIdle()) {
            usageBySender.remove(from);
        }
    }

    /** Pauses reading from {@code from} until {@link #unthrottle}. Frames that still arrive are admitted. */
    public synchronized void throttle(NodeId from) {
        usageBySender.computeIfAbsent(from, node -> new SenderUsage()).throttled = true;
    }

    /** Ends {@link #throttle}. */
    public synchronized void unthrottle(NodeId from) {
        SenderUsage use = usageBySender.get(from);
        if (use != null && use.throttled) {
            use.throttled = false;
            resumeIfDrained(from, use);
        }
    }

    /** Blocks a misbehaving sender for {@code BLOCK_NANOS}. */
    synchronized void block(NodeId from) {
        Penalty before = penalties.get(from);
        if (eraEnded || (before != null && before.blocked)) {
            return;
        }
        Penalty penalty = new Penalty();
        if (before != null) {
            penalty.pausedFlows.addAll(before.pausedFlows);
            penalty.rateLimitedPeriods = before.rateLimitedPeriods;
        }
        SenderUsage use = usageBySender.get(from);
        if (use != null) {
            penalty.pausedFlows.addAll(use.pausedFlows);
            use.pausedFlows.clear();
        }
        penalties.put(from, penalty);
        hasPenalties = true;
    }

    /**
     * Blocks a sender and then rate limits it. This is for misbehavior that only the core detects, because many
     * messages could otherwise be verified before the next detection.
     */
    synchronized void blockAndRateLimit(NodeId from) {
        block(from);
        Penalty penalty = penalties.get(from);
        if (penalty != null) {
            penalty.rateLimitedPeriods = RATE_LIMITED_PERIODS;
        }
    }

    /** Returns whether the sender's pending messages must be discarded. */
    boolean isBlocked(NodeId from) {
        if (!hasPenalties) {
            return false;
        }
        synchronized (this) {
            Penalty penalty = penalties.get(from);
            return penalty != null && penalty.blocked;
        }
    }

    /** Resumes reading from senders whose penalty period has expired. Called on every tick. */
    public void expirePenalties(long nowNanos) {
        if (!hasPenalties) {
            return;
        }
        synchronized (this) {
            penalties.values().removeIf(penalty -> advancePenalty(penalty, nowNanos));
            hasPenalties = !penalties.isEmpty();
        }
    }

    private static boolean advancePenalty(Penalty penalty, long nowNanos) {
        if (penalty.periodEndNanos == null) {
            penalty.periodEndNanos = nowNanos + BLOCK_NANOS;
        }
        if (nowNanos - penalty.periodEndNanos < 0) {
            return false;
        }
        penalty.blocked = false;
        penalty.remainingMessages = RATE_LIMITED_MESSAGES_MAX;
        penalty.periodEndNanos = nowNanos + BLOCK_NANOS;
        penalty.pausedFlows.forEach(FlowControl::resume);
        penalty.pausedFlows.clear();
        return penalty.rateLimitedPeriods-- == 0;
    }

    /** Resumes all connections at the end of an era. The next era applies its own backpressure. */
    public synchronized void endEra() {
        eraEnded = true;
        usageBySender.values().forEach(use -> {
            use.pausedFlows.forEach(FlowControl::resume);
            use.pausedFlows.clear();
        });
        penalties.values().forEach(penalty -> penalty.pausedFlows.forEach(FlowControl::resume));
        penalties.clear();
        hasPenalties = false;
    }

    private static int messagesMax(NodeId from) {
        return from.isReplica() ? REPLICA_MESSAGES_MAX : CLIENT_MESSAGES_MAX;
    }

    private static long bytesMax(NodeId from) {
        return from.isReplica() ? REPLICA_BYTES_MAX : CLIENT_BYTES_MAX;
    }

    /** Returns the number of pending messages of all senders. */
    public synchronized int pendingMessageCount() {
        int sum = 0;
        for (SenderUsage use : usageBySender.values()) {
            sum += use.messages;
        }
        return sum;
    }
}
