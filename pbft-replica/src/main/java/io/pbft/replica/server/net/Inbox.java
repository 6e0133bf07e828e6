package io.pbft.replica.server.net;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verified;
import io.pbft.protocol.codec.Codec;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * What waits for the core's thread: its own completions, which are never dropped and whose number the core itself
 * limits, and the messages of others, which {@link Admission} limits. Completions come first, since messages wait for
 * them.
 *
 * <p>Thread-safe: many put, one drains.
 */
public final class Inbox implements Executor {
    /** What came from another node and has its room in {@link Admission} until the core's thread is through with it. */
    public interface Arrival {
        NodeId from();

        /** The size of its frame. */
        int bytes();

        /** As it came. */
        Bytes frame();

        /** The message that it is, or null: there is nothing to take. Asked once, on the core's thread. */
        @Nullable
        Verified<?> message();
    }

    /** A verified message with the size of its frame. */
    public record Admitted(Verified<?> message, int bytes) implements Arrival {
        @Override
        public NodeId from() {
            return message.from();
        }

        @Override
        public Bytes frame() {
            return Bytes.wrap(Codec.encode(message.message()));
        }
    }

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition filled = lock.newCondition();

    @GuardedBy("lock")
    private final Deque<Runnable> own = new ArrayDeque<>();

    /** What waits of each sender, oldest first; senders in the order of their turns, those with nothing here left out. */
    @GuardedBy("lock")
    private final Map<NodeId, Deque<Arrival>> messages = new LinkedHashMap<>();

    @GuardedBy("lock")
    private int size;

    private volatile Runnable whenFilled = () -> {};

    /** Has {@code then} run after everything that comes in from now on, on the thread that brings it. */
    public void whenFilled(Runnable then) {
        whenFilled = then;
    }

    /** Runs {@code completion} on the core's thread, after those that came before it. */
    @Override
    public void execute(Runnable completion) {
        lock.lock();
        try {
            own.add(completion);
            filled.signal();
        } finally {
            lock.unlock();
        }
        whenFilled.run();
    }

    public void put(Arrival message) {
        lock.lock();
        try {
            messages.computeIfAbsent(message.from(), sender -> new ArrayDeque<>())
                    .add(message);
            size++;
            filled.signal();
        } finally {
            lock.unlock();
        }
        whenFilled.run();
    }

    public boolean isEmpty() {
        lock.lock();
        try {
            return own.isEmpty() && size == 0;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Moves all completions to the end of the list, waiting for the first, or for the first message, for at most {@code
     * waitNanos}. An interrupt ends the waiting.
     */
    public void drain(List<Runnable> completions, long waitNanos) {
        lock.lock();
        try {
            long left = waitNanos;
            while (own.isEmpty() && size == 0 && left > 0) {
                left = filled.awaitNanos(left);
            }
            completions.addAll(own);
            own.clear();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            lock.unlock();
        }
    }

    /**
     * The next message, or null where none waits. Senders take turns: one whose messages are slow to verify, perhaps on
     * purpose, delays only its own.
     */
    public @Nullable Arrival next() {
        lock.lock();
        try {
            Iterator<Deque<Arrival>> lanes = messages.values().iterator();
            if (!lanes.hasNext()) {
                return null;
            }
            Deque<Arrival> lane = lanes.next();
            lanes.remove();
            Arrival next = lane.remove();
            size--;
            if (!lane.isEmpty()) {
                messages.put(next.from(), lane);
            }
            return next;
        } finally {
            lock.unlock();
        }
    }

    /** Messages that wait now. */
    public int size() {
        lock.lock();
        try {
            return size;
        } finally {
            lock.unlock();
        }
    }

    /** How long {@link #drain} may wait when the next tick is due at {@code dueNanos}. */
    public static long untilNanos(long dueNanos, long nowNanos) {
        return Math.max(0, Math.min(dueNanos - nowNanos, TimeUnit.SECONDS.toNanos(1)));
    }
}
