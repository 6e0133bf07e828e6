package io.pbft.replica.server.runtime;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.sun.management.OperatingSystemMXBean;
import io.pbft.replica.FetchPace;
import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * A replica that fetches a state works on that in turns while others need the machine's processors: as long as this process has
 * used no more than its share, and a little now and then in any case, so that it comes to an end. Where others want little it may
 * have the rest, and on a machine of its own that is everything.
 *
 * <p>The share counts all that the process does, its compiler above all: a replica that has just started is slow, and would
 * otherwise take the most of a machine when it is of the least use. So the compiler gives way as soon as others want the
 * processors: see {@link Compilers}.
 *
 * <p>Thread-safe.
 */
final class FetchTurns implements FetchPace, AutoCloseable {
    /** What the process may use of all processors while others need them. */
    static final double SHARE = 0.1;

    /**
     * And what it may use of the time that nobody used, while it installs: to take all of it would make others wait more often.
     * While it fetches, its sources have work with that as well.
     */
    static final double OF_THE_REST = 0.5;

    /** How much of the processors must be busy to call all of them so: measured over a moment, none is ever busy all the time. */
    static final double BUSY = 0.95;

    /**
     * Others also need the processors when they use so much of them, although some are idle: those who agree on an order wait for
     * the disk and for each other, and each of these waits ends later where somebody else has just taken the processor.
     */
    static final double CROWDED = 0.5;

    /** Over how many turns the others' use is smoothed: the system counts in steps that are not much shorter than one. */
    private static final int SMOOTHED_TURNS = 8;

    /** How often it is decided whose turn it is: as long as the shortest one lasts. */
    static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** No turn is longer in coming. Shorter than what sources wait until they give up what nobody asks them for. */
    static final long WAIT_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(1_000);

    /** Requests under way to one source while others need the processors, who serve them besides. */
    static final int REQUESTS_AT_ONCE = 1;

    private static final long SLEEP_MILLIS = 10;

    /** What the machine says. */
    interface Processors {
        int count();

        /** What this process has used since its start. */
        long usedNanos();

        /** The part of all processors that was busy since this was asked last; negative or no number where that is not known. */
        double busy();

        /** What this process had of that, as far as the machine says. Both count as all what a container may use. */
        double ownPart();
    }

    private final Processors processors;
    private final LongSupplier nanoClock;
    private final Runnable giveWay;

    @GuardedBy("this")
    private boolean givesWay;

    @GuardedBy("this")
    private long decidedNanos;

    @GuardedBy("this")
    private long usedNanos;

    /** What it has used less than its share, in nanoseconds of one processor; negative: more. */
    @GuardedBy("this")
    private double saved;

    /** The part of all processors that others used of late. */
    @GuardedBy("this")
    private double others;

    @GuardedBy("this")
    private long lastTurnNanos;

    @GuardedBy("this")
    private int requests = Integer.MAX_VALUE;

    private volatile boolean urgent;
    private volatile boolean closed;

    /** @param giveWay called once, as soon as others want the processors */
    FetchTurns(Processors processors, LongSupplier nanoClock, Runnable giveWay) {
        this.processors = processors;
        this.nanoClock = nanoClock;
        this.giveWay = giveWay;
        this.decidedNanos = nanoClock.getAsLong();
        this.lastTurnNanos = decidedNanos;
        this.usedNanos = processors.usedNanos();
    }

    /** @param giveWay called once, as soon as others want the processors */
    static FetchTurns ofThisProcess(Runnable giveWay) {
        OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
        return new FetchTurns(
                new Processors() {
                    @Override
                    public int count() {
                        return system.getAvailableProcessors();
                    }

                    @Override
                    public long usedNanos() {
                        return system.getProcessCpuTime();
                    }

                    @Override
                    public double busy() {
                        return system.getCpuLoad();
                    }

                    @Override
                    public double ownPart() {
                        return system.getProcessCpuLoad();
                    }
                },
                System::nanoTime,
                giveWay);
    }

    @Override
    public int requestsPerSource(boolean isUrgent) {
        urgent = isUrgent;
        return isUrgent ? Integer.MAX_VALUE : requests(0);
    }

    /** Whose turn it is, the thread that installs decides: it may have more than one that fetches. */
    @Override
    public void installs(boolean isUrgent) {
        urgent = isUrgent;
    }

    /** @param ofTheRest the part of what is idle that it may have */
    synchronized int requests(double ofTheRest) {
        long now = nanoClock.getAsLong();
        if (now - decidedNanos >= TURN_NANOS) {
            decide(now, ofTheRest);
        }
        return requests;
    }

    @GuardedBy("this")
    private void decide(long now, double ofTheRest) {
        long elapsed = now - decidedNanos;
        long used = processors.usedNanos();
        double busy = processors.busy();
        double available = (double) processors.count() * elapsed;
        double own = (used - usedNanos) / available;
        double ownPart = processors.ownPart();
        double byOthers = busy >= 0 ? Math.max(0, busy - Math.max(own, ownPart >= 0 ? ownPart : 0)) : 0;
        double idle = busy >= 0 ? 1 - busy : 0;
        others += (byOthers - others) / SMOOTHED_TURNS;
        if (others >= CROWDED || (busy >= BUSY && byOthers >= SHARE)) {
            if (!givesWay) {
                givesWay = true;
                giveWay.run();
            }
            double most = WAIT_NANOS_MAX * SHARE * processors.count();
            saved += (SHARE + idle * ofTheRest - own) * available;
            saved = Math.max(-most, Math.min(most, saved));
            boolean isTurn = saved >= 0 || now - lastTurnNanos >= WAIT_NANOS_MAX;
            requests = isTurn ? REQUESTS_AT_ONCE : 0;
        } else {
            saved = 0;
            requests = Integer.MAX_VALUE;
        }
        if (requests > 0) {
            lastTurnNanos = now;
        }
        usedNanos = used;
        decidedNanos = now;
    }

    @Override
    public void await() {
        try {
            while (!closed && !urgent && requests(OF_THE_REST) == 0) {
                TimeUnit.MILLISECONDS.sleep(SLEEP_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Nobody waits any more. */
    @Override
    public void close() {
        closed = true;
    }
}
