package io.pbft.client.core;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Range;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.client.Request;

/**
 * Which client this is, of which cluster, and its limits. Times are in ticks.
 *
 * @param members the replicas that it counts the answers of
 * @param era the number of the era in which they are the members
 * @param window numbers that a session may have outstanding: what the replicas allow
 * @param requestsMax requests in flight; while so many are, operations gather for the next one
 * @param readsMax reads in flight outside of the order
 * @param queueMax operations and reads that may wait to be sent
 * @param retransmitTicks the least time after which an unanswered request goes to all replicas; doubles each time
 * @param retransmitTicksMax where the doubling ends
 * @param fetchTicks how long a result may be missing once its digest is agreed on, before another replica is asked for it
 * @param readTicks how long a read may go without enough equal answers, before it is ordered instead
 * @param smallBytes results that were smaller than this of late are asked of all replicas in full
 * @param heldBytesMax bytes of results that are kept, for each replica, before a digest is agreed on
 * @param spreadBytes requests with so many bytes of operations, or more, go to all replicas; 0: none do
 */
public record Config(
        int client,
        Members members,
        long era,
        int window,
        int requestsMax,
        int readsMax,
        int queueMax,
        int retransmitTicks,
        int retransmitTicksMax,
        int fetchTicks,
        int readTicks,
        int smallBytes,
        int heldBytesMax,
        int spreadBytes) {

    /** Requests in flight: enough to cover the round trip, few enough that each carries more when there is much to do. */
    public static final int REQUESTS_IN_FLIGHT = 4;

    public static final int READS = 1_024;
    public static final int QUEUE = 65_536;
    public static final int SMALL_BYTES = 1_024;
    public static final int HELD_BYTES = 8 << 20;

    public Config {
        Range.check("client", client, 0, Administrators.LAST_ID);
        Range.check("window", window, 1, Limits.SESSION_WINDOW_MAX);
        Range.check("requestsMax", requestsMax, 1, window);
        Range.check("readsMax", readsMax, 1, Integer.MAX_VALUE);
        Range.check("queueMax", queueMax, 1, Integer.MAX_VALUE);
        Range.check("retransmitTicks", retransmitTicks, 1, retransmitTicksMax);
        Range.check("fetchTicks", fetchTicks, 1, retransmitTicksMax);
        Range.check("readTicks", readTicks, 1, Integer.MAX_VALUE);
        Range.check("smallBytes", smallBytes, 0, Limits.RESULT_BYTES_MAX);
        Range.check("heldBytesMax", heldBytesMax, 0, Integer.MAX_VALUE);
        Range.check("spreadBytes", spreadBytes, 0, Limits.REQUEST_BYTES_MAX);
    }

    boolean spreads(Request request) {
        return spreadBytes > 0 && request.operationBytes() >= spreadBytes;
    }

    /** What fits the parameters of a cluster that is as it began. */
    public static Config of(int client, Quorum quorum, ProtocolParameters parameters) {
        return of(client, Members.first(quorum.replicas()), 0, parameters, 0);
    }

    /**
     * What fits a cluster's parameters: a request goes to all replicas after half of the time in which a replica would
     * suspect the primary, so that the replicas know of it in time. An administrator's read may take longer. It asks which era
     * is in force, to start a new member with the answer; where nothing can be ordered without that member, there is no other
     * way to learn it.
     */
    public static Config of(int client, Members members, long era, ProtocolParameters parameters, int spreadBytes) {
        int retransmit = Math.max(2, parameters.requestTimeoutMillis() / 2 / parameters.tickMillis());
        return new Config(
                client,
                members,
                era,
                parameters.sessionWindow(),
                Math.min(REQUESTS_IN_FLIGHT, parameters.sessionWindow()),
                READS,
                QUEUE,
                retransmit,
                8 * retransmit,
                Math.max(1, 20 / parameters.tickMillis()),
                client < Administrators.FIRST_ID ? Math.max(2, retransmit / 2) : 8 * retransmit,
                SMALL_BYTES,
                HELD_BYTES,
                spreadBytes);
    }
}
