package io.pbft.replica.server.runtime;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.sun.management.OperatingSystemMXBean;
import io.pbft.replica.transfer.TransferThrottle;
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
 * {@link JitCompilerThreads}.
 *
 * <p>Thread-safe.
 */
final class CpuTransferThrottle implements TransferThrottle, AutoCloseable {
    /** The fraction of all CPUs that the process may use under contention. */
    static final double CPU_SHARE = 0.1;

    /**
     * The additional fraction of idle time that installing may use. Using all of it would delay other processes more
     * often. Fetching gets no idle time, because it also creates load on the sources.
     */
    static final double INSTALL_IDLE_SHARE = 0.5;

    /** The utilization at which the CPUs count as saturated. Short samples never reach 100%. */
    static final double SATURATED_LOAD = 0.95;

    /**
     * The utilization by other processes that counts as contention even if some CPUs are idle. Replicas wait for the
     * disk and for each other, and every wakeup is delayed if this process has just taken the CPU.
     */
    static final double CONTENDED_LOAD = 0.5;

    /** The number of intervals over which utilization is averaged, because the system's counters are coarse. */
    private static final int SMOOTHING_INTERVALS = 8;

    /** The interval between throttling decisions. */
    static final long DECISION_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** The longest pause. It is shorter than the time after which sources release an idle checkpoint. */
    static final long PAUSE_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(1_000);

    /** The requests in flight per source under contention. */
    static final int THROTTLED_REQUESTS_MAX = 1;

    private static final long SLEEP_MILLIS = 10;

    /** CPU statistics of the machine. */
    interface CpuStats {
        int cpuCount();

        /** Returns the CPU time that this process has used since it started. */
        long processCpuNanos();

        /** Returns the utilization of all CPUs since the last call, or a negative value or NaN if it is unknown. */
        double systemLoad();

        /** Returns this process's part of that utilization. Both values are relative to the container's limit. */
        double processLoad();
    }

    private final CpuStats cpuStats;
    private final LongSupplier nanoClock;
    private final Runnable onContention;

    @GuardedBy("this")
    private boolean contentionReported;

    @GuardedBy("this")
    private long lastDecisionNanos;

    @GuardedBy("this")
    private long lastProcessCpuNanos;

    /** The unused CPU share in CPU nanoseconds, which is negative if the process has overdrawn it. */
    @GuardedBy("this")
    private double cpuCreditNanos;

    /** The recent CPU utilization by other processes. */
    @GuardedBy("this")
    private double otherProcessesLoad;

    @GuardedBy("this")
    private long lastPermitNanos;

    @GuardedBy("this")
    private int allowedRequests = Integer.MAX_VALUE;

    private volatile boolean urgent;
    private volatile boolean closed;

    /** Creates a throttle that calls {@code onContention} once, when contention is first detected. */
    CpuTransferThrottle(CpuStats cpuStats, LongSupplier nanoClock, Runnable onContention) {
        this.cpuStats = cpuStats;
        this.nanoClock = nanoClock;
        this.onContention = onContention;
        this.lastDecisionNanos = nanoClock.getAsLong();
        this.lastPermitNanos = lastDecisionNanos;
        this.lastProcessCpuNanos = cpuStats.processCpuNanos();
    }

    /** Returns a throttle for this process that calls {@code giveWay} once, when contention is first detected. */
    static CpuTransferThrottle ofThisProcess(Runnable giveWay) {
        OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
        return new CpuTransferThrottle(
                new CpuStats() {
                    @Override
                    public int cpuCount() {
                        return system.getAvailableProcessors();
                    }

                    @Override
                    public long processCpuNanos() {
                        return system.getProcessCpuTime();
                    }

                    @Override
                    public double systemLoad() {
                        return system.getCpuLoad();
                    }

                    @Override
                    public double processLoad() {
                        return system.getProcessCpuLoad();
                    }
                },
                System::nanoTime,
                giveWay);
    }

    @Override
    public int requestsPerSource(boolean isUrgent) {
        urgent = isUrgent;
        return isUrgent ? Integer.MAX_VALUE : allowedRequests(0);
    }

    /** Leaves the throttling decision to the installing thread, which has a larger share than fetching does. */
    @Override
    public void onInstallTick(boolean isUrgent) {
        urgent = isUrgent;
    }

    /** Returns the allowed requests per source, if the process may also use {@code ofTheRest} of the idle time. */
    synchronized int allowedRequests(double ofTheRest) {
        long now = nanoClock.getAsLong();
        if (now - lastDecisionNanos >= DECISION_INTERVAL_NANOS) {
            updateAllowedRequests(now, ofTheRest);
        }
        return allowedRequests;
    }

    @GuardedBy("this")
    private void updateAllowedRequests(long now, double ofTheRest) {
        long elapsed = now - lastDecisionNanos;
        long used = cpuStats.processCpuNanos();
        double busy = cpuStats.systemLoad();
        double available = (double) cpuStats.cpuCount() * elapsed;
        double ownUsage = (used - lastProcessCpuNanos) / available;
        double ownPart = cpuStats.processLoad();
        double byOthers = busy >= 0 ? Math.max(0, busy - Math.max(ownUsage, ownPart >= 0 ? ownPart : 0)) : 0;
        double idle = busy >= 0 ? 1 - busy : 0;
        otherProcessesLoad += (byOthers - otherProcessesLoad) / SMOOTHING_INTERVALS;
        if (otherProcessesLoad >= CONTENDED_LOAD || (busy >= SATURATED_LOAD && byOthers >= CPU_SHARE)) {
            if (!contentionReported) {
                contentionReported = true;
                onContention.run();
            }
            double most = PAUSE_NANOS_MAX * CPU_SHARE * cpuStats.cpuCount();
            cpuCreditNanos += (CPU_SHARE + idle * ofTheRest - ownUsage) * available;
            cpuCreditNanos = Math.max(-most, Math.min(most, cpuCreditNanos));
            boolean isTurn = cpuCreditNanos >= 0 || now - lastPermitNanos >= PAUSE_NANOS_MAX;
            allowedRequests = isTurn ? THROTTLED_REQUESTS_MAX : 0;
        } else {
            cpuCreditNanos = 0;
            allowedRequests = Integer.MAX_VALUE;
        }
        if (allowedRequests > 0) {
            lastPermitNanos = now;
        }
        lastProcessCpuNanos = used;
        lastDecisionNanos = now;
    }

    @Override
    public void awaitPermit() {
        try {
            while (!closed && !urgent && allowedRequests(INSTALL_IDLE_SHARE) == 0) {
                TimeUnit.MILLISECONDS.sleep(SLEEP_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Unblocks {@link #awaitPermit} permanently. */
    @Override
    public void close() {
        closed = true;
    }
}
