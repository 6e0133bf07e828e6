package io.pbft.simulator.world;

import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The virtual clock and a binary heap of scheduled events. Events are totally ordered by time and then by insertion, so
 * a seed has exactly one history. Times are virtual microseconds. Not thread-safe.
 */
public final class EventQueue {
    private long[] times = new long[1_024];
    private long[] insertionOrders = new long[1_024];
    private @Nullable Runnable[] events = new Runnable[1_024];
    private int size;
    private long nextInsertionOrder;
    private long now;
    private long executedCount;
    private @Nullable Throwable failure;

    /** Returns the virtual microseconds since the start of the run. */
    public long now() {
        return now;
    }

    /** Returns the number of events executed so far. */
    public long executedCount() {
        return executedCount;
    }

    /** Returns the time of the next event, or {@link Long#MAX_VALUE} if there is none. */
    public long nextEventMicros() {
        return size == 0 ? Long.MAX_VALUE : times[0];
    }

    /** Schedules {@code event} at {@code time}, or at the current time if that is later. */
    public void scheduleAt(long time, Runnable event) {
        if (size == times.length) {
            times = Arrays.copyOf(times, size * 2);
            insertionOrders = Arrays.copyOf(insertionOrders, size * 2);
            events = Arrays.copyOf(events, size * 2);
        }
        siftUp(Math.max(time, now), nextInsertionOrder++, event);
    }

    public void scheduleAfter(long delay, Runnable event) {
        scheduleAt(now + delay, event);
    }

    /** Advances the clock to the next event and runs it. Returns false if there is none. */
    public boolean runNextEvent() {
        if (size == 0) {
            return false;
        }
        Runnable event = Objects.requireNonNull(events[0]);
        now = times[0];
        removeFirst();
        executedCount++;
        event.run();
        if (failure instanceof Error error) {
            throw error;
        } else if (failure != null) {
            throw (RuntimeException) failure;
        }
        return true;
    }

    /** Throws the unchecked {@code cause} after the current event, so that no simulated process can catch it. */
    public void abort(Throwable cause) {
        failure = failure == null ? cause : failure;
    }

    private void siftUp(long time, long order, Runnable event) {
        int at = size++;
        while (at > 0) {
            int parent = (at - 1) >>> 1;
            if (times[parent] < time || (times[parent] == time && insertionOrders[parent] < order)) {
                break;
            }
            move(parent, at);
            at = parent;
        }
        setAt(at, time, order, event);
    }

    private void removeFirst() {
        size--;
        long time = times[size];
        long order = insertionOrders[size];
        Runnable event = Objects.requireNonNull(events[size]);
        events[size] = null;
        if (size == 0) {
            return;
        }
        int at = 0;
        while (true) {
            int child = 2 * at + 1;
            if (child >= size) {
                break;
            }
            if (child + 1 < size && isBefore(child + 1, child)) {
                child++;
            }
            if (time < times[child] || (time == times[child] && order < insertionOrders[child])) {
                break;
            }
            move(child, at);
            at = child;
        }
        setAt(at, time, order, event);
    }

    private boolean isBefore(int left, int right) {
        return times[left] < times[right]
                || (times[left] == times[right] && insertionOrders[left] < insertionOrders[right]);
    }

    private void move(int from, int to) {
        times[to] = times[from];
        insertionOrders[to] = insertionOrders[from];
        events[to] = events[from];
    }

    private void setAt(int at, long time, long order, Runnable event) {
        times[at] = time;
        insertionOrders[at] = order;
        events[at] = event;
    }
}
