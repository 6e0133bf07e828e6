package io.pbft.simulator.node;

import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.ReplicaReport.Timer;
import io.pbft.simulator.world.Trace;
import java.util.Optional;

/**
 * Adds the data that the HTML report draws behind its arrows to the trace: moves of the stable checkpoint and log
 * window, and timer starts, restarts and stops. Not thread-safe.
 */
final class StatusTracer {
    private final Trace trace;
    private final String name;
    private long lastStableSeq = -1;
    private long lastExecutedSeq = -1;
    private Optional<Timer> lastTimer = Optional.empty();

    StatusTracer(Trace trace, String name) {
        this.trace = trace;
        this.name = name;
    }

    /** Records changes in a replica's status. {@code tick} counts the ticks since the process started. */
    void traceChanges(ReplicaReport report, long tick) {
        if (report.stableCheckpoint() != lastStableSeq || report.lastExecuted() != lastExecutedSeq) {
            lastStableSeq = report.stableCheckpoint();
            lastExecutedSeq = report.lastExecuted();
            trace.annotate("marks", name, lastStableSeq, lastExecutedSeq, "");
        }
        if (!report.timer().equals(lastTimer)) {
            lastTimer = report.timer();
            // A timer that restarts with every batch has an elapsed time of zero.
            long ran = lastTimer.map(t -> tick - t.sinceTick()).orElse(0L);
            long lasts = lastTimer.map(Timer::timeoutTicks).orElse(0L);
            trace.annotate(
                    "timer",
                    name,
                    ran,
                    lasts,
                    lastTimer.map(t -> t.kind().name()).orElse(""));
        }
    }
}
