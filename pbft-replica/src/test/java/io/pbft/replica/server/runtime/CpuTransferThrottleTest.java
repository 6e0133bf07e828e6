package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import org.junit.jupiter.api.Test;

/** Simulates a machine with two CPUs and a manual clock. */
class CpuTransferThrottleTest {
    private static final int PROCESSORS = 2;

    /** The CPU utilization of other processes under contention. */
    private static final double OTHERS = 0.55;

    private long now;
    private long used;
    private double busy = 1;
    private double ownPart = Double.NaN;
    private int gaveWay;

    private final CpuTransferThrottle turns = new CpuTransferThrottle(
            new CpuTransferThrottle.CpuStats() {
                @Override
                public int cpuCount() {
                    return PROCESSORS;
                }

                @Override
                public long processCpuNanos() {
                    return used;
                }

                @Override
                public double systemLoad() {
                    return busy;
                }

                @Override
                public double processLoad() {
                    return ownPart;
                }
            },
            () -> now,
            () -> gaveWay++);

    /** Advances one interval in which the process used {@code processors} CPUs, and returns the allowed requests. */
    private int after(double processors) {
        now += CpuTransferThrottle.DECISION_INTERVAL_NANOS;
        used += (long) (processors * CpuTransferThrottle.DECISION_INTERVAL_NANOS);
        return turns.requestsPerSource(false);
    }

    @Test
    void transferIsNotThrottledWithoutContention() {
        busy = 0.9;
        for (int i = 0; i < 100; i++) {
            assertThat(after(1.5)).isEqualTo(Integer.MAX_VALUE);
        }
        busy = Double.NaN;
        assertThat(after(1.5)).as("unknown utilization").isEqualTo(Integer.MAX_VALUE);
        assertThat(gaveWay).isZero();
    }

    /** The process is alone in a container that is limited to half a CPU, and saturates it. */
    @Test
    void containerLimitIsNotMistakenForContention() {
        ownPart = 1;
        for (int i = 0; i < 100; i++) {
            assertThat(after(0.5)).isEqualTo(Integer.MAX_VALUE);
        }
    }

    @Test
    void compilerPriorityIsLoweredOnceOnContention() {
        busy = 0.5;
        after(1);
        assertThat(gaveWay).isZero();
        busy = 1;
        after(1);
        after(1);
        assertThat(gaveWay).isEqualTo(1);
    }

    @Test
    void transferGetsItsShareUnderContention() {
        double work = 0;
        int turnsTaken = 0;
        int rounds = 10_000;
        for (int i = 0; i < rounds; i++) {
            int requests = after(work);
            assertThat(requests).isIn(0, CpuTransferThrottle.THROTTLED_REQUESTS_MAX);
            turnsTaken += requests;
            work = requests > 0 ? 1 : 0;
        }
        assertThat((double) turnsTaken / rounds)
                .isBetween(
                        0.9 * CpuTransferThrottle.CPU_SHARE * PROCESSORS,
                        1.1 * CpuTransferThrottle.CPU_SHARE * PROCESSORS);
    }

    /** Replicas that wait for each other leave CPUs idle, but still slow down if that time is used. */
    @Test
    void contentionIsDetectedDespiteIdleTime() {
        assertThat(shareBesideOthers(0)).isCloseTo(CpuTransferThrottle.CPU_SHARE, within(0.01));
        assertThat(gaveWay).isEqualTo(1);
    }

    @Test
    void installAlsoGetsHalfOfTheIdleTime() {
        double share = shareBesideOthers(CpuTransferThrottle.INSTALL_IDLE_SHARE);
        double idle = 1 - OTHERS - share;
        assertThat(share)
                .isCloseTo(CpuTransferThrottle.CPU_SHARE + CpuTransferThrottle.INSTALL_IDLE_SHARE * idle, within(0.01));
    }

    /** Returns the process's share of all CPUs if it uses one CPU whenever it is allowed to. */
    private double shareBesideOthers(double ofTheRest) {
        int rounds = 10_000;
        int turnsTaken = 0;
        boolean works = false;
        for (int i = 0; i < rounds; i++) {
            busy = OTHERS + (works ? 1.0 / PROCESSORS : 0);
            now += CpuTransferThrottle.DECISION_INTERVAL_NANOS;
            used += works ? CpuTransferThrottle.DECISION_INTERVAL_NANOS : 0;
            if (ofTheRest > 0) {
                // The driver's thread calls first.
                turns.onInstallTick(false);
            }
            works = turns.allowedRequests(ofTheRest) > 0;
            turnsTaken += works ? 1 : 0;
        }
        return (double) turnsTaken / rounds / PROCESSORS;
    }

    @Test
    void pausesAreBoundedEvenIfTheShareIsExceeded() {
        long waited = 0;
        long longest = 0;
        for (int i = 0; i < 1_000; i++) {
            waited = after(1.5) > 0 ? 0 : waited + CpuTransferThrottle.DECISION_INTERVAL_NANOS;
            longest = Math.max(longest, waited);
        }
        assertThat(longest).isPositive().isLessThan(CpuTransferThrottle.PAUSE_NANOS_MAX);
    }

    @Test
    void urgentTransferIsNotThrottled() {
        while (after(1.5) > 0) {
            // Use up the share.
        }
        assertThat(turns.requestsPerSource(true)).isEqualTo(Integer.MAX_VALUE);
        turns.awaitPermit();
        assertThat(turns.requestsPerSource(false)).isZero();
        turns.close();
        turns.awaitPermit();
    }

    /** The process may saturate the CPUs with votes from peers on other machines. */
    @Test
    void ownLoadIsNotContention() {
        for (int i = 0; i < 100; i++) {
            assertThat(after(PROCESSORS)).isEqualTo(Integer.MAX_VALUE);
        }
    }
}
