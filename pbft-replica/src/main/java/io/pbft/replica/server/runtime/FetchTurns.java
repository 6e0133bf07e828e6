package io.pbft.replica.server.runtime;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.sun.management.OperatingSystemMXBean;
import io.pbft.replica.FetchPace;
import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Throttles a state transfer while other processes need the CPUs. The transfer runs while this process is within its
 * CPU share, and also at a minimum rate so that it always finishes. If other processes use little CPU, as on a
 * dedicated machine, the transfer is not throttled.
 *
 * <p>The share covers the whole process, above all the JIT compiler. A newly started replica would otherwise use the
 * most CPU when it is least useful. The compiler's priority is therefore lowered as soon as there is contention; see
 * {@link Compilers}.
 *
 * <p>Thread-safe.
 */
final class FetchTurns implements FetchPace, AutoCloseable {
    /** The fraction of all CPUs that the process may use under contention. */
    static final double SHARE = 0.1;

    /**
     * The additional fraction of idle time that installing may use. Using all of it would delay other processes more
     * often. Fetching gets no idle time, because it also creates load on the sources.
     */
    static final double OF_THE_REST = 0.5;

    /** The utilization at which the CPUs count as saturated. Short samples never reach 100%. */
    static final double BUSY = 0.95;

    /**
     * The utilization by other processes that counts as contention even if some CPUs are idle. Replicas wait for the
     * disk and for each other, and every wakeup is delayed if this process has just taken the CPU.
     */
    static final double CROWDED = 0.5;

    /** The number of intervals over which utilization is averaged, because the system's counters are coarse. */
    private static final int SMOOTHED_TURNS = 8;

    /** The interval between throttling decisions. */
    static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** The longest pause. It is shorter than the time after which sources release an idle checkpoint. */
    static final long WAIT_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(1_000);

    /** The requests in flight per source under contention. */
    static final int REQUESTS_AT_ONCE = 1;

    private static final long SLEEP_MILLIS = 10;

    /** CPU statistics of the machine. */
    interface Processors {
        int count();

        /** Returns the CPU time that this process has used since it started. */
        long usedNanos();

        /** Returns the utilization of all CPUs since the last call, or a negative value or NaN if it is unknown. */
        double busy();

        /** Returns this process's part of that utilization. Both values are relative to the container's limit. */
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

    /** The unused CPU share in CPU nanoseconds, which is negative if the process has overdrawn it. */
    @GuardedBy("this")
    private double saved;

    /** The recent CPU utilization by other processes. */
    @GuardedBy("this")
    private double others;

    @GuardedBy("this")
    private long lastTurnNanos;

    @GuardedBy("this")
    private int requests = Integer.MAX_VALUE;

    private volatile boolean urgent;
    private volatile boolean closed;

    /** Creates a throttle that calls {@code giveWay} once, when contention is first detected. */
    FetchTurns(Processors processors, LongSupplier nanoClock, Runnable giveWay) {
        this.processors = processors;
        this.nanoClock = nanoClock;
        this.giveWay = giveWay;
        this.decidedNanos = nanoClock.getAsLong();
        this.lastTurnNanos = decidedNanos;
        this.usedNanos = processors.usedNanos();
    }

    /** Returns a throttle for this process that calls {@code giveWay} once, when contention is first detected. */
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

    /** Leaves the throttling decision to the installing thread, which has a larger share than fetching does. */
    @Override
    public void installs(boolean isUrgent) {
        urgent = isUrgent;
    }

    /** Returns the allowed requests per source, if the process may also use {@code ofTheRest} of the idle time. */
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

    /** Unblocks {@link #await} permanently. */
    @Override
    public void close() {
        closed = true;
    }
}
