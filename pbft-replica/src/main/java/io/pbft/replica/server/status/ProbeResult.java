package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.pbft.protocol.MessageType;
import io.pbft.replica.core.Concern;
import io.pbft.replica.votes.VoteReport;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of requesting one replica's status.
 *
 * @param address the address that was probed
 * @param report the response, or null if there was none, in which case {@code problem} gives the reason. Its name in
 *     JSON is released, so it must not change
 * @param silent whether the replica is connected but did not respond, as builds without {@link StatusCodec} do
 * @param clockAheadMillis how far the replica's clock is ahead of the local one, accurate to half of {@code
 *     roundTripMillis}
 */
public record ProbeResult(
        int id,
        String address,
        @JsonProperty("news") @Nullable HealthReport report,
        String problem,
        boolean silent,
        long clockAheadMillis,
        long roundTripMillis) {
    /** The host accepts the TCP connection, but the process does not respond. */
    public static final String UNRESPONSIVE =
            "the connection is accepted but gets no response: the replica is paused, or starved of CPU"
                    + " or memory, or its disk hangs, or another program listens there";

    /** The host neither accepts nor refuses the connection. */
    public static final String CONNECT_TIMED_OUT =
            "the connection timed out: the machine is down, or a firewall or network failure blocks it";

    /** The problem of a connection for which this machine could not assign a source address and port. */
    public static final String NO_LOCAL_PORT = "this machine has no address or free port for the connection";

    public static final String CONNECTION_REFUSED =
            "connection refused: the replica is not running, or" + " listens on a different address";

    /** The reporting replica has no connection to this peer, and cannot determine the reason. */
    public static final String NOT_CONNECTED = "there is no connection with it";

    public static final String NO_SUCH_HOST = "the host name cannot be resolved here";

    public static final String LOOKUP_TIMED_OUT = "the host name cannot be resolved: the name server does not respond";

    /** A replica with a different key listens on the address. */
    public static final String KEY_MISMATCH =
            "the process there has a key that does not match cluster.json, so it is a different replica of this or"
                    + " another cluster, or the cluster.json here is incorrect";

    /** The process on the address does not complete the handshake. */
    public static final String HANDSHAKE_ABORTED =
            "the process there aborts the TLS handshake, so it is not a replica, or has no free handshake slot";

    /** The replica proved its identity, but the connection ended without a verdict on the client's key. */
    public static final String CLOSED_BEFORE_ACCEPTED =
            "the connection closes at the end of the TLS handshake, so the handshake is too slow, or the replica has"
                    + " too many connections";

    /** The replica rejects the probing client's key. */
    public static final String CLIENT_KEY_REJECTED =
            "it rejects this client's key: the client was revoked, its key was rotated, or the replica uses a"
                    + " different cluster.json";

    /** Returns the result for an unreachable replica. */
    public static ProbeResult unreachable(int id, String address, String problem) {
        return new ProbeResult(id, address, null, problem, false, 0, 0);
    }

    /** Returns the result for a replica that is connected but does not respond. */
    public static ProbeResult silent(int id, String address) {
        String problem = "it is connected, but does not report its status: it is busy, or runs an earlier version";
        return new ProbeResult(id, address, null, problem, true, 0, 0);
    }

    /** Returns the result for a replica that responded. */
    public static ProbeResult of(
            int id, String address, HealthReport report, long clockAheadMillis, long roundTripMillis) {
        return new ProbeResult(id, address, report, "", false, clockAheadMillis, roundTripMillis);
    }

    /** Returns the clock offset reduced by the measurement error, because a paused replica responds late. */
    public long certainClockOffsetMillis() {
        long open = roundTripMillis / 2 + 1;
        return clockAheadMillis > 0 ? Math.max(0, clockAheadMillis - open) : Math.min(0, clockAheadMillis + open);
    }

    /** Returns whether the replica responded and is in an era after {@code era}. */
    public boolean isOfLaterEra(long era) {
        return report != null && report.status().era() > era;
    }

    /** Returns whether the replica responded and is stuck in a service. */
    public boolean reportsStuck() {
        return report != null && report.status().stuck() != null;
    }

    /** Returns whether the replica responded and a write to its journal does not complete. */
    public boolean reportsStalledDisk() {
        return report != null && DiskWatchdog.reportedStall(report.status()).isPresent();
    }

    /** Returns the reported concerns of one kind. */
    public List<Concern> concerns(Concern.Kind kind) {
        List<Concern> all = report == null ? List.of() : report.status().concerns();
        return all.stream().filter(concern -> concern.kind() == kind).toList();
    }

    /** Returns whether the replica holds its replies because the outcome of a batch has no quorum. */
    public boolean reportsDivergentOutcome() {
        return concerns(Concern.Kind.REPLIES_HELD).stream().anyMatch(concern -> concern.amount() > 0);
    }

    /** Returns whether the replica has recently received an OUTCOME that differs from its own. */
    public boolean reportsDifferentOutcome() {
        VoteReport votes = report == null ? null : report.votes();
        return votes != null
                && votes.observations().stream()
                        .anyMatch(each ->
                                each.type() == MessageType.OUTCOME && each.result() == VoteReport.Result.DIFFERED);
    }

    /** Returns whether the replica responded and has not halted. */
    public boolean reportsRunning() {
        return report != null && report.status().halted() == null;
    }
}
