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

    /** The limit for all clients together. */
    static final long CLIENTS_BYTES_MAX = 32L << 20;

    /** How long a misbehaving sender is blocked. It can cost at most one invalid signature per period. */
    static final long SHUT_OUT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** The number of periods for which a sender stays rate limited after a block, and its messages per period. */
    static final int WATCHED_TURNS = 10;

    static final int WATCHED_MESSAGES_MAX = 4;

    /** The connection on which a frame arrived. Methods must not block, because they are called under a shared lock. */
    public interface Flow {
        void pause();

        void resume();

        /** Returns whether the connection is closed. */
        default boolean isClosed() {
            return false;
        }
    }

    @GuardedBy("this")
    private final Map<NodeId, Use> uses = new HashMap<>();

    @GuardedBy("this")
    private long clientsBytes;

    @GuardedBy("this")
    private final Map<NodeId, Caught> caught = new HashMap<>();

    /** Lets the per-message check skip the lock while no sender is penalized. */
    private volatile boolean anybodyCaught;

    @GuardedBy("this")
    private boolean ended;

    /** The penalty of a sender, which is blocked for one period and may then be rate limited for several more. */
    private static final class Caught {
        /** The connections paused because of the penalty, as opposed to backpressure. */
        private final List<Flow> paused = new ArrayList<>();

        /** The end of the current period. It is set on the next tick, because only the core's thread has the clock. */
        private @Nullable Long untilNanos;

        private boolean shutOut = true;

        /** The number of messages still allowed in this period. */
        private int room;

        private int watchedTurns;
    }

    /** The pending messages of one sender. The entry is removed when nothing is pending or held. */
    private static final class Use {
        int messages;
        long bytes;

        /** Whether the sender is paused because the core has too many of its requests. */
        boolean held;

        /** The paused connections. A sender with a paused connection always has pending messages or is held. */
        final List<Flow> paused = new ArrayList<>();

        boolean atLeast(NodeId from, int divisor) {
            return held || messages >= messagesMax(from) / divisor || bytes >= bytesMax(from) / divisor;
        }

        boolean isOver() {
            return messages == 0 && !held;
        }
    }

    /** Admits a frame if there is capacity. An admitted frame must be {@linkplain #release released} exactly once. */
    public synchronized boolean admit(NodeId from, int bytes, Flow flow) {
        Caught liar = caught.get(from);
        if (liar == null) {
            return take(from, bytes, flow);
        }
        boolean taken = liar.room > 0 && take(from, bytes, flow);
        liar.room -= taken ? 1 : 0;
        Use use = uses.get(from);
        boolean isPaused = liar.paused.contains(flow) || (use != null && use.paused.contains(flow));
        if (liar.room == 0 && !isPaused) {
            liar.paused.add(flow);
            flow.pause();
        }
        return taken;
    }

    @GuardedBy("this")
    private boolean take(NodeId from, int bytes, Flow flow) {
        Use use = uses.computeIfAbsent(from, node -> new Use());
        boolean fits = use.messages == 0 || (use.messages < messagesMax(from) && use.bytes + bytes <= bytesMax(from));
        boolean fitsAll = from.isReplica() || clientsBytes == 0 || clientsBytes + bytes <= CLIENTS_BYTES_MAX;
        if (fits && fitsAll) {
            use.messages++;
            use.bytes += bytes;
            clientsBytes += from.isClient() ? bytes : 0;
        }
        boolean crowded = from.isClient() && clientsBytes >= CLIENTS_BYTES_MAX / 2;
        if (use.isOver()) {
            uses.remove(from);
        } else if (!ended && (crowded || use.atLeast(from, 2)) && !use.paused.contains(flow)) {
            // A client may open and close many connections while it is held.
            use.paused.removeIf(Flow::isClosed);
            use.paused.add(flow);
            flow.pause();
        }
        return fits && fitsAll;
    }

    public synchronized void release(NodeId from, int bytes) {
        Use use = uses.get(from);
        if (use == null) {
            throw new IllegalStateException(from + " has no admitted frames");
        }
        use.messages--;
        use.bytes -= bytes;
        clientsBytes -= from.isClient() ? bytes : 0;
        goOn(from, use);
    }

    @GuardedBy("this")
    private void goOn(NodeId from, Use use) {
        if (use.isOver() || !use.atLeast(from, 4)) {
            use.paused.forEach(Flow::resume);
            use.paused.clear();
        }
        if (use.isOver()) {
            uses.remove(from);
        }
    }

    /** Pauses reading from {@code from} until {@link #letGo}. Frames that still arrive are admitted. */
    public synchronized void hold(NodeId from) {
        uses.computeIfAbsent(from, node -> new Use()).held = true;
    }

    /** Ends {@link #hold}. */
    public synchronized void letGo(NodeId from) {
        Use use = uses.get(from);
        if (use != null && use.held) {
            use.held = false;
            goOn(from, use);
        }
    }

    /** Blocks a misbehaving sender for {@code SHUT_OUT_NANOS}. */
    synchronized void shutOut(NodeId from) {
        Caught before = caught.get(from);
        if (ended || (before != null && before.shutOut)) {
            return;
        }
        Caught liar = new Caught();
        if (before != null) {
            liar.paused.addAll(before.paused);
            liar.watchedTurns = before.watchedTurns;
        }
        Use use = uses.get(from);
        if (use != null) {
            liar.paused.addAll(use.paused);
            use.paused.clear();
        }
        caught.put(from, liar);
        anybodyCaught = true;
    }

    /**
     * Blocks a sender and then rate limits it. This is for misbehavior that only the core detects, because many
     * messages could otherwise be verified before the next detection.
     */
    synchronized void shutOutAndWatch(NodeId from) {
        shutOut(from);
        Caught liar = caught.get(from);
        if (liar != null) {
            liar.watchedTurns = WATCHED_TURNS;
        }
    }

    /** Returns whether the sender's pending messages must be discarded. */
    boolean isShutOut(NodeId from) {
        if (!anybodyCaught) {
            return false;
        }
        synchronized (this) {
            Caught liar = caught.get(from);
            return liar != null && liar.shutOut;
        }
    }

    /** Resumes reading from senders whose penalty period has expired. Called on every tick. */
    public void letIn(long nowNanos) {
        if (!anybodyCaught) {
            return;
        }
        synchronized (this) {
            caught.values().removeIf(liar -> isForgiven(liar, nowNanos));
            anybodyCaught = !caught.isEmpty();
        }
    }

    private static boolean isForgiven(Caught liar, long nowNanos) {
        if (liar.untilNanos == null) {
            liar.untilNanos = nowNanos + SHUT_OUT_NANOS;
        }
        if (nowNanos - liar.untilNanos < 0) {
            return false;
        }
        liar.shutOut = false;
        liar.room = WATCHED_MESSAGES_MAX;
        liar.untilNanos = nowNanos + SHUT_OUT_NANOS;
        liar.paused.forEach(Flow::resume);
        liar.paused.clear();
        return liar.watchedTurns-- == 0;
    }

    /** Resumes all connections at the end of an era. The next era applies its own backpressure. */
    public synchronized void end() {
        ended = true;
        uses.values().forEach(use -> {
            use.paused.forEach(Flow::resume);
            use.paused.clear();
        });
        caught.values().forEach(liar -> liar.paused.forEach(Flow::resume));
        caught.clear();
        anybodyCaught = false;
    }

    private static int messagesMax(NodeId from) {
        return from.isReplica() ? REPLICA_MESSAGES_MAX : CLIENT_MESSAGES_MAX;
    }

    private static long bytesMax(NodeId from) {
        return from.isReplica() ? REPLICA_BYTES_MAX : CLIENT_BYTES_MAX;
    }

    /** Returns the number of pending messages of all senders. */
    public synchronized int messages() {
        int sum = 0;
        for (Use use : uses.values()) {
            sum += use.messages;
        }
        return sum;
    }
}
