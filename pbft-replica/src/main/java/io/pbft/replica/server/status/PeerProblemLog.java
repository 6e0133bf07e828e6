package io.pbft.replica.server.status;

import io.pbft.protocol.Quorum;
import io.pbft.replica.server.ReplicaStatus;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** Logs one warning when a peer problem starts and one message when it ends. Not thread-safe. */
final class PeerProblemLog {
    private static final Logger LOG = LoggerFactory.getLogger("io.pbft.replica.watch");

    /** Longer than a normal restart. */
    private static final long DISCONNECT_WARNING_NANOS = TimeUnit.SECONDS.toNanos(60);

    /** A shorter loss of the quorum is not logged. */
    private static final long QUORUM_WARNING_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final BiConsumer<Level, String> logSink;
    private final int self;
    private final Quorum quorum;
    private final int clockSkewMillis;

    /** The start time of each current problem. */
    private final Map<String, Long> problemStartNanos = new TreeMap<>();

    private final Map<String, Boolean> loggedProblems = new TreeMap<>();
    private String noQuorumHint = "";

    PeerProblemLog(int self, Quorum quorum, int clockSkewMillis) {
        this(self, quorum, clockSkewMillis, (level, line) -> LOG.atLevel(level).log("{}", line));
    }

    PeerProblemLog(int self, Quorum quorum, int clockSkewMillis, BiConsumer<Level, String> logSink) {
        this.logSink = logSink;
        this.self = self;
        this.quorum = quorum;
        this.clockSkewMillis = clockSkewMillis;
    }

    /** Sets a possible cause to include in the warning about a missing quorum. */
    void setNoQuorumHint(String reason) {
        noQuorumHint = "; " + reason;
    }

    void logProblemChanges(ReplicaStatus local, List<ProbeResult> others, long now) {
        int connected = local.connectedReplicas().size();
        logTransition(
                "quorum",
                !Readiness.hasQuorum(quorum, connected),
                QUORUM_WARNING_NANOS,
                now,
                "has no quorum: it is connected to " + connected + " of the " + (quorum.quorum() - 1)
                        + " other replicas that it needs" + noQuorumHint,
                "has a quorum again");
        for (ProbeResult other : others) {
            logTransition(
                    "away " + other.id(),
                    !local.connectedReplicas().contains(other.id()),
                    DISCONNECT_WARNING_NANOS,
                    now,
                    "has not been connected to replica " + other.id() + " at " + other.address() + " for a minute",
                    "is connected to replica " + other.id() + " again");
            if (other.report() == null) {
                // A missing response is no evidence that the peer's clock was corrected.
                continue;
            }
            long ahead = other.certainClockOffsetMillis();
            logTransition(
                    "clock " + other.id(),
                    Math.abs(ahead) > clockSkewMillis / 2,
                    0,
                    now,
                    "finds the clock of replica " + other.id() + " " + Math.abs(ahead) + " ms "
                            + (ahead > 0 ? "ahead of" : "behind") + " its own; " + clockSkewMillis + " ms are allowed",
                    "finds the clock of replica " + other.id() + " within the limit again");
        }
    }

    private void logTransition(
            String problemKey,
            boolean hasProblem,
            long graceNanos,
            long now,
            String problemMessage,
            String resolvedMessage) {
        if (hasProblem) {
            long startNanos = problemStartNanos.computeIfAbsent(problemKey, key -> now);
            if (now - startNanos >= graceNanos && loggedProblems.put(problemKey, true) == null) {
                logSink.accept(Level.WARN, "replica " + self + " " + problemMessage);
            }
        } else {
            problemStartNanos.remove(problemKey);
            if (loggedProblems.remove(problemKey) != null) {
                logSink.accept(Level.INFO, "replica " + self + " " + resolvedMessage);
            }
        }
    }
}
