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
 * Bounds what each sender may have inside this process, from a frame's arrival until the core has taken the message. A
 * sender that sends faster than it is served is not read from for a while; what still comes from it and does not fit is
 * dropped. So a sender loses only its own messages, never those of others (rule: bounded by sender). Thread-safe.
 *
 * <pre>
 *   0 ........ a quarter ........ half ................ full
 *              resumed below      paused at and above   dropped
 * </pre>
 *
 * <p>Who sends what no correct node sends is shut out for a while: to find a signature false takes longer than to make
 * one up, so a sender that did nothing else could keep a replica busy.
 */
public final class Admission {
    /** Messages and bytes of one replica. A frame that alone exceeds the bytes is admitted when nothing else is here. */
    static final int REPLICA_MESSAGES_MAX = 4_096;

    static final long REPLICA_BYTES_MAX = 16L << 20;

    /** Messages and bytes of one client. */
    static final int CLIENT_MESSAGES_MAX = 256;

    static final long CLIENT_BYTES_MAX = 4L << 20;

    /** Bytes of all clients together. */
    static final long CLIENTS_BYTES_MAX = 32L << 20;

    /** How long one that was caught is not read from: what it can still cost is one false signature in this time. */
    static final long SHUT_OUT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** For how many times as long it may be watched afterwards, and how many of its messages are taken each time. */
    static final int WATCHED_TURNS = 10;

    static final int WATCHED_MESSAGES_MAX = 4;

    /** The connection that a frame came over. Called while other senders wait: neither method blocks. */
    public interface Flow {
        void pause();

        void resume();

        /** Whether nothing will ever come over it again. */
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

    /** So that those who ask for each message wait for nobody as long as all behave. */
    private volatile boolean anybodyCaught;

    @GuardedBy("this")
    private boolean ended;

    /** One that was caught: it is shut out first, and then perhaps watched for some turns of the same length. */
    private static final class Caught {
        /** Those of its connections that are paused for it, and not for what it has here. */
        private final List<Flow> paused = new ArrayList<>();

        /** When this turn ends: known once the core's thread, which has the clock, has come by. */
        private @Nullable Long untilNanos;

        private boolean shutOut = true;

        /** What is still taken of it in this turn. */
        private int room;

        private int watchedTurns;
    }

    /** What one sender has here now; the entry goes with the last of it. */
    private static final class Use {
        int messages;
        long bytes;

        /** What it sent before keeps the core busy enough. */
        boolean held;

        /** Those of its connections that are paused. A sender with a paused connection has something here, or is held. */
        final List<Flow> paused = new ArrayList<>();

        boolean atLeast(NodeId from, int divisor) {
            return held || messages >= messagesMax(from) / divisor || bytes >= bytesMax(from) / divisor;
        }

        boolean isOver() {
            return messages == 0 && !held;
        }
    }

    /** Whether there is room for a frame of {@code from}; then it must be {@linkplain #release released} once. */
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
            // Of a client that is held connections may come and go for long.
            use.paused.removeIf(Flow::isClosed);
            use.paused.add(flow);
            flow.pause();
        }
        return fits && fitsAll;
    }

    public synchronized void release(NodeId from, int bytes) {
        Use use = uses.get(from);
        if (use == null) {
            throw new IllegalStateException("nothing of " + from + " is here");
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

    /** {@code from} is not read from, whatever is left of it here, until {@link #letGo}. What still comes is taken. */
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

    /** {@code from} sent what no correct node sends: nothing of it is taken for {@value #SHUT_OUT_NANOS} ns. */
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
     * The same for a lie that shows only once the core has worked on it: until the next one would show, not much is taken of
     * {@code from}, as long as it is watched.
     */
    synchronized void shutOutAndWatch(NodeId from) {
        shutOut(from);
        Caught liar = caught.get(from);
        if (liar != null) {
            liar.watchedTurns = WATCHED_TURNS;
        }
    }

    /** Whether what is here of {@code from} is to be passed over. */
    boolean isShutOut(NodeId from) {
        if (!anybodyCaught) {
            return false;
        }
        synchronized (this) {
            Caught liar = caught.get(from);
            return liar != null && liar.shutOut;
        }
    }

    /** Reads again from those whose time is over; at every tick. */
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

    /** Nobody is served here any more. Connections that go on are read from again, and whoever serves next pauses them itself. */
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

    /** Messages that are here now, of all senders. */
    public synchronized int messages() {
        int sum = 0;
        for (Use use : uses.values()) {
            sum += use.messages;
        }
        return sum;
    }
}
