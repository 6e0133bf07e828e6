package io.pbft.client.core;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Range;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.membership.RecoveryAgents;
import io.pbft.protocol.message.client.Request;

/**
 * The identity, cluster membership and limits of a client core. Times are in ticks.
 *
 * @param members the replicas whose replies count
 * @param era the era of that membership
 * @param window the maximum number of outstanding operation numbers per session, as enforced by the replicas
 * @param requestsMax the maximum number of requests in flight; further operations are batched for the next request
 * @param readsMax the maximum number of unordered reads in flight
 * @param queueMax the maximum number of operations and reads waiting to be sent
 * @param retransmitTicks the minimum time before an unanswered request is broadcast; it doubles with each attempt
 * @param retransmitTicksMax the upper bound for the retransmission timeout
 * @param fetchDelayTicks how long to wait for a result whose digest is agreed before fetching it from a different replica
 * @param readTimeoutTicks how long a read waits for enough matching replies before it falls back to ordering
 * @param smallResultBytes while recent results are smaller than this, all replicas send full results
 * @param bufferedBytesMax the maximum total size of the results buffered per replica before a digest is agreed
 * @param spreadBytes the total operation size at which a request is sent to all replicas, or 0 to disable this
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
        int fetchDelayTicks,
        int readTimeoutTicks,
        int smallResultBytes,
        int bufferedBytesMax,
        int spreadBytes) {

    /** The default limit on requests in flight. It covers the round trip, but forces larger requests under load. */
    public static final int REQUESTS_IN_FLIGHT = 4;

    static final int DEFAULT_READS_MAX = 1_024;
    static final int DEFAULT_QUEUE_MAX = 65_536;
    static final int SMALL_RESULT_BYTES = 1_024;
    static final int BUFFERED_BYTES_MAX = 8 << 20;

    public Config {
        Range.check("client", client, 0, RecoveryAgents.LAST_ID);
        Range.check("window", window, 1, Limits.SESSION_WINDOW_MAX);
        Range.check("requestsMax", requestsMax, 1, window);
        Range.check("readsMax", readsMax, 1, Integer.MAX_VALUE);
        Range.check("queueMax", queueMax, 1, Integer.MAX_VALUE);
        Range.check("retransmitTicks", retransmitTicks, 1, retransmitTicksMax);
        Range.check("fetchTicks", fetchDelayTicks, 1, retransmitTicksMax);
        Range.check("readTicks", readTimeoutTicks, 1, Integer.MAX_VALUE);
        Range.check("smallBytes", smallResultBytes, 0, Limits.RESULT_BYTES_MAX);
        Range.check("heldBytesMax", bufferedBytesMax, 0, Integer.MAX_VALUE);
        Range.check("spreadBytes", spreadBytes, 0, Limits.REQUEST_BYTES_MAX);
    }

    boolean shouldBroadcast(Request request) {
        return spreadBytes > 0 && request.operationBytes() >= spreadBytes;
    }

    /** Derives the configuration for a cluster in era 0. */
    public static Config of(int client, Quorum quorum, ProtocolParameters parameters) {
        return of(client, Members.initial(quorum.replicas()), 0, parameters, 0);
    }

    /**
     * Derives the configuration from the cluster's parameters. A request is broadcast after half of the replicas'
     * request timeout, so that they learn of it in time.
     *
     * <p>Administrators get a longer read timeout. They read the active era in order to start a new member, and falling
     * back to ordering cannot succeed if the cluster needs that member to order requests.
     */
    public static Config of(int client, Members members, long era, ProtocolParameters parameters, int spreadBytes) {
        int retransmit = Math.max(2, parameters.requestTimeoutMillis() / 2 / parameters.tickMillis());
        return new Config(
                client,
                members,
                era,
                parameters.sessionWindow(),
                Math.min(REQUESTS_IN_FLIGHT, parameters.sessionWindow()),
                DEFAULT_READS_MAX,
                DEFAULT_QUEUE_MAX,
                retransmit,
                8 * retransmit,
                Math.max(1, 20 / parameters.tickMillis()),
                client < Administrators.FIRST_ID ? Math.max(2, retransmit / 2) : 8 * retransmit,
                SMALL_RESULT_BYTES,
                BUFFERED_BYTES_MAX,
                spreadBytes);
    }
}
