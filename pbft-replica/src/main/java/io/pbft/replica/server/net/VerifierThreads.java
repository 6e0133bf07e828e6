package io.pbft.replica.server.net;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.protocol.NodeId;
import io.pbft.transport.DaemonThreads;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;

/**
 * Processes the frames of many senders on a fixed number of threads. A sender's frames are processed one at a time and in
 * order, on whichever thread is free. Senders take turns of one frame each, and a task passed to {@link #execute} also
 * waits for its turn. Thread-safe.
 *
 * <p>The queues have no capacity, because an event loop must not block. {@link Admission} bounds the frames of each sender
 * before they arrive here. A sender has at most one waiting turn, and each verification has at most one waiting task per
 * helper thread.
 */
final class VerifierThreads<F> implements Executor {
    private static final long CLOSE_MILLIS_MAX = 1_000;

    private final Consumer<F> processor;
    private final List<Thread> threads = new ArrayList<>();
    private final BlockingQueue<Runnable> turns = new LinkedBlockingQueue<>();

    /** The waiting frames of each sender whose turn is queued or running. */
    @GuardedBy("this")
    private final Map<NodeId, Deque<F>> framesBySender = new LinkedHashMap<>();

    private volatile boolean closed;

    /** Creates the threads without starting them. {@code processor} must not throw. */
    VerifierThreads(int count, String name, Consumer<F> processor) {
        this.processor = processor;
        for (int i = 0; i < count; i++) {
            threads.add(DaemonThreads.create(name + "-verify-" + i, this::takeTurns));
        }
    }

    void start() {
        threads.forEach(Thread::start);
    }

    void submit(NodeId from, F frame) {
        synchronized (this) {
            Deque<F> waiting = framesBySender.get(from);
            if (waiting != null) {
                waiting.add(frame);
                return;
            }
            framesBySender.put(from, new ArrayDeque<>(List.of(frame)));
        }
        turns.add(() -> processNext(from));
    }

    @Override
    public void execute(Runnable task) {
        turns.add(task);
    }

    private void takeTurns() {
        try {
            while (!closed) {
                turns.take().run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void processNext(NodeId from) {
        Deque<F> waiting;
        F frame;
        synchronized (this) {
            waiting = framesBySender.get(from);
            if (waiting == null) {
                // The frames were drained.
                return;
            }
            frame = waiting.remove();
        }
        processor.accept(frame);
        synchronized (this) {
            if (waiting.isEmpty()) {
                framesBySender.remove(from);
                return;
            }
        }
        turns.add(() -> processNext(from));
    }

    /** Stops the threads and waits briefly for the turns in progress. */
    void close() {
        closed = true;
        threads.forEach(Thread::interrupt);
        try {
            for (Thread thread : threads) {
                thread.join(CLOSE_MILLIS_MAX);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Removes and returns the unprocessed frames, each sender's in order. Call it after {@link #close}. */
    synchronized List<F> drain() {
        List<F> unprocessed = new ArrayList<>();
        framesBySender.values().forEach(unprocessed::addAll);
        framesBySender.clear();
        return unprocessed;
    }
}
