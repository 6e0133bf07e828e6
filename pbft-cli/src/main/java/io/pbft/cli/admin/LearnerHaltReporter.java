package io.pbft.cli.admin;

import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.doctor.Finding;
import io.pbft.replica.server.doctor.LearnerChecks;
import java.io.PrintWriter;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** Prints each halt of a joining replica once, while a command waits for that replica. Not thread-safe. */
final class LearnerHaltReporter implements Runnable {
    private static final long PROBE_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final AdminSession session;
    private final ClusterConfig active;
    private final PrintWriter err;
    private final Set<Finding> printed = new HashSet<>();
    private long dueNanos = System.nanoTime();

    LearnerHaltReporter(AdminSession session, ClusterConfig active, PrintWriter err) {
        this.session = session;
        this.active = active;
        this.err = err;
    }

    @Override
    public void run() {
        if (System.nanoTime() - dueNanos < 0) {
            return;
        }
        for (Finding finding : LearnerChecks.of(active.quorum(), session.probe(active))) {
            if (finding.code().equals(Finding.Kind.REPLICA_HALTED.name()) && printed.add(finding)) {
                err.println("Note: " + finding.what() + " " + finding.how() + " " + finding.todo());
                err.flush();
            }
        }
        dueNanos = System.nanoTime() + PROBE_PAUSE_NANOS;
    }
}
