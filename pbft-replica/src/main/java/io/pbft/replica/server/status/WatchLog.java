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
final class WatchLog {
    private static final Logger LOG = LoggerFactory.getLogger("io.pbft.replica.watch");

    /** Longer than a normal restart. */
    private static final long AWAY_NANOS = TimeUnit.SECONDS.toNanos(60);

    /** A shorter loss of the quorum is not logged. */
    private static final long QUORUM_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final BiConsumer<Level, String> out;
    private final int self;
    private final Quorum quorum;
    private final int clockSkewMillis;

    /** The start time of each current problem. */
    private final Map<String, Long> since = new TreeMap<>();

    private final Map<String, Boolean> said = new TreeMap<>();
    private String hint = "";

    WatchLog(int self, Quorum quorum, int clockSkewMillis) {
        this(self, quorum, clockSkewMillis, (level, line) -> LOG.atLevel(level).log("{}", line));
    }

    WatchLog(int self, Quorum quorum, int clockSkewMillis, BiConsumer<Level, String> out) {
        this.out = out;
        this.self = self;
        this.quorum = quorum;
        this.clockSkewMillis = clockSkewMillis;
    }

    /** Sets a possible cause to include in the warning about a missing quorum. */
    void hint(String reason) {
        hint = "; " + reason;
    }

    void look(ReplicaStatus own, List<ProbeResult> others, long now) {
        int connected = own.connectedReplicas().size();
        tell(
                "quorum",
                !Readiness.hasQuorum(quorum, connected),
                QUORUM_NANOS,
                now,
                "has no quorum: it is connected to " + connected + " of the " + (quorum.quorum() - 1)
                        + " other replicas that it needs" + hint,
                "has a quorum again");
        for (ProbeResult other : others) {
            if (other.id() == self) {
                continue;
            }
            tell(
                    "away " + other.id(),
                    !own.connectedReplicas().contains(other.id()),
                    AWAY_NANOS,
                    now,
                    "has not been connected to replica " + other.id() + " at " + other.address() + " for a minute",
                    "is connected to replica " + other.id() + " again");
            if (other.news() == null) {
                // A missing response is no evidence that the peer's clock was corrected.
                continue;
            }
            long ahead = other.surelyAheadMillis();
            tell(
                    "clock " + other.id(),
                    Math.abs(ahead) > clockSkewMillis / 2,
                    0,
                    now,
                    "finds the clock of replica " + other.id() + " " + Math.abs(ahead) + " ms "
                            + (ahead > 0 ? "ahead of" : "behind") + " its own; " + clockSkewMillis + " ms are allowed",
                    "finds the clock of replica " + other.id() + " within the limit again");
        }
    }

    private void tell(String what, boolean wrong, long patience, long now, String sentence, String over) {
        if (wrong) {
            long begun = since.computeIfAbsent(what, key -> now);
            if (now - begun >= patience && said.put(what, true) == null) {
                out.accept(Level.WARN, "replica " + self + " " + sentence);
            }
        } else {
            since.remove(what);
            if (said.remove(what) != null) {
                out.accept(Level.INFO, "replica " + self + " " + over);
            }
        }
    }
}
