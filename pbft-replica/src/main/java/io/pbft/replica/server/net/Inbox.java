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
 * The work queue of the core's thread. It contains local completions, which are never dropped and are bounded by the
 * core, and received messages, which {@link Admission} bounds. Completions have priority, because the processing of
 * messages depends on them.
 *
 * <p>Thread-safe, with many producers and one consumer.
 */
public final class Inbox implements Executor {
    /** A received frame, which counts against {@link Admission} until the core's thread has processed it. */
    public interface ReceivedFrame {
        NodeId from();

        /** Returns the size of the frame. */
        int sizeBytes();

        /** Returns the encoded frame. */
        Bytes frame();

        /** Returns the verified message, or null if it was discarded. Called once, on the core's thread. */
        @Nullable
        Verified<?> message();
    }

    /** A verified message with the size of its frame. */
    public record VerifiedFrame(Verified<?> message, int sizeBytes) implements ReceivedFrame {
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
    private final Condition notEmpty = lock.newCondition();

    @GuardedBy("lock")
    private final Deque<Runnable> completionQueue = new ArrayDeque<>();

    /** A FIFO queue for each sender that has pending messages, in round-robin order. */
    @GuardedBy("lock")
    private final Map<NodeId, Deque<ReceivedFrame>> framesBySender = new LinkedHashMap<>();

    @GuardedBy("lock")
    private int messageCount;

    private volatile Runnable insertListener = () -> {};

    /** Sets a callback that runs on the producer's thread after every insertion. */
    public void setInsertListener(Runnable then) {
        insertListener = then;
    }

    /** Runs {@code completion} on the core's thread, in FIFO order. */
    @Override
    public void execute(Runnable completion) {
        lock.lock();
        try {
            completionQueue.add(completion);
            notEmpty.signal();
        } finally {
            lock.unlock();
        }
        insertListener.run();
    }

    public void put(ReceivedFrame message) {
        lock.lock();
        try {
            framesBySender
                    .computeIfAbsent(message.from(), sender -> new ArrayDeque<>())
                    .add(message);
            messageCount++;
            notEmpty.signal();
        } finally {
            lock.unlock();
        }
        insertListener.run();
    }

    public boolean isEmpty() {
        lock.lock();
        try {
            return completionQueue.isEmpty() && messageCount == 0;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Appends all completions to the list. If the inbox is empty, waits up to {@code waitNanos} for a completion or a
     * message. An interrupt ends the wait.
     */
    public void drainCompletions(List<Runnable> completions, long waitNanos) {
        lock.lock();
        try {
            long left = waitNanos;
            while (completionQueue.isEmpty() && messageCount == 0 && left > 0) {
                left = notEmpty.awaitNanos(left);
            }
            completions.addAll(completionQueue);
            completionQueue.clear();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Returns the next message, or null if there is none. Senders are served round-robin, so a sender whose messages
     * are slow to verify cannot starve other senders.
     */
    public @Nullable ReceivedFrame pollMessage() {
        lock.lock();
        try {
            Iterator<Deque<ReceivedFrame>> lanes = framesBySender.values().iterator();
            if (!lanes.hasNext()) {
                return null;
            }
            Deque<ReceivedFrame> lane = lanes.next();
            lanes.remove();
            ReceivedFrame next = lane.remove();
            messageCount--;
            if (!lane.isEmpty()) {
                framesBySender.put(next.from(), lane);
            }
            return next;
        } finally {
            lock.unlock();
        }
    }

    /** Returns the number of queued messages. */
    public int size() {
        lock.lock();
        try {
            return messageCount;
        } finally {
            lock.unlock();
        }
    }

    /** Returns how long {@link #drainCompletions} may wait if the next tick is due at {@code dueNanos}. */
    public static long maxWaitNanos(long dueNanos, long nowNanos) {
        return Math.max(0, Math.min(dueNanos - nowNanos, TimeUnit.SECONDS.toNanos(1)));
    }
}
