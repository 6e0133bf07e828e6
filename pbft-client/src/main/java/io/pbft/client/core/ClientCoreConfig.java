package io.pbft.client.core;

import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.check.RangeCheck;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.message.client.Request;

/**
 * The identity, cluster membership and limits of a client core. Times are in ticks.
 *
 * @param members the replicas whose replies count
 * @param era the era of that membership
 * @param sessionWindow the maximum number of outstanding operation numbers per session, as enforced by the replicas
 * @param requestsInFlightMax the maximum number of requests in flight on a local network; further operations
 *     are batched for the next request
 * @param readsInFlightMax the maximum number of unordered reads in flight
 * @param queueMax the maximum number of operations and reads waiting to be sent
 * @param retransmitTicks the minimum time before an unanswered request is broadcast; it doubles with each attempt
 * @param retransmitTicksMax the upper bound for the retransmission timeout
 * @param fetchDelayTicks how long to wait for a result whose digest is agreed before fetching it from a different replica
 * @param readTimeoutTicks how long a read waits for enough matching replies before it falls back to ordering
 * @param smallResultBytes while recent results are smaller than this, all replicas send full results
 * @param receiveBytesMax the memory for all received data, which the methods of this record divide
 * @param spreadBytesMin the total operation size at which a request is sent to all replicas, or 0 to disable this
 * @param tickMillis the length of a tick
 * @param clockSkewMillis the largest difference between the time of a certified read and a replica's clock
 */
public record ClientCoreConfig(
        int client,
        Members members,
        long era,
        int sessionWindow,
        int requestsInFlightMax,
        int readsInFlightMax,
        int queueMax,
        int retransmitTicks,
        int retransmitTicksMax,
        int fetchDelayTicks,
        int readTimeoutTicks,
        int smallResultBytes,
        int receiveBytesMax,
        int spreadBytesMin,
        int tickMillis,
        int clockSkewMillis) {

    /** The default limit on requests in flight. It covers the round trip, but forces larger requests under load. */
    public static final int DEFAULT_REQUESTS_MAX = 4;

    static final int DEFAULT_READS_MAX = 1_024;
    static final int DEFAULT_QUEUE_MAX = 65_536;
    static final int SMALL_RESULT_BYTES = 1_024;
    public static final int RECEIVE_BYTES_MAX = 96 << 20;

    public ClientCoreConfig {
        RangeCheck.check("client", client, 0, RecoveryAgentIds.LAST_ID);
        RangeCheck.check("window", sessionWindow, 1, Limits.SESSION_WINDOW_MAX);
        RangeCheck.check("requestsMax", requestsInFlightMax, 1, sessionWindow);
        RangeCheck.check("readsMax", readsInFlightMax, 1, Integer.MAX_VALUE);
        RangeCheck.check("queueMax", queueMax, 1, Integer.MAX_VALUE);
        RangeCheck.check("retransmitTicks", retransmitTicks, 1, retransmitTicksMax);
        RangeCheck.check("fetchTicks", fetchDelayTicks, 1, retransmitTicksMax);
        RangeCheck.check("readTicks", readTimeoutTicks, 1, Integer.MAX_VALUE);
        RangeCheck.check("smallBytes", smallResultBytes, 0, Limits.RESULT_BYTES_MAX);
        RangeCheck.check("receiveBytesMax", receiveBytesMax, 0, Integer.MAX_VALUE);
        RangeCheck.check("spreadBytes", spreadBytesMin, 0, Limits.REQUEST_BYTES_MAX);
    }

    /** Returns each replica's limit for unconfirmed results, and again for unconfirmed events. Each kind gets a third. */
    public int bufferedBytesMax() {
        return receiveBytesMax / 3 / members.ids().size();
    }

    /** Returns each replica's limit for the frames that the driver has not passed to the core. */
    public int frameBytesMax() {
        return receiveBytesMax / 6 / members.ids().size();
    }

    /** Returns the limit for the events that subscribers have not consumed. */
    public int unconsumedBytesMax() {
        return receiveBytesMax / 6;
    }

    boolean isLargeRequest(Request request) {
        return spreadBytesMin > 0 && request.operationBytes() >= spreadBytesMin;
    }

    /** Derives the configuration for a cluster in era 0. */
    public static ClientCoreConfig of(int client, Quorum quorum, ProtocolParameters parameters) {
        return of(client, Members.initial(quorum.replicas()), 0, parameters, 0, RECEIVE_BYTES_MAX);
    }

    /**
     * Derives the configuration from the cluster's parameters. A request is broadcast after half of the replicas'
     * request timeout, so that they learn of it in time.
     *
     * <p>Administrators get a longer read timeout. They read the active era in order to start a new member, and falling
     * back to ordering cannot succeed if the cluster needs that member to order requests.
     */
    public static ClientCoreConfig of(
            int client, Members members, long era, ProtocolParameters parameters, int spreadBytes, int receiveBytes) {
        int retransmit = Math.max(2, parameters.requestTimeoutMillis() / 2 / parameters.tickMillis());
        return new ClientCoreConfig(
                client,
                members,
                era,
                parameters.sessionWindow(),
                Math.min(DEFAULT_REQUESTS_MAX, parameters.sessionWindow()),
                DEFAULT_READS_MAX,
                DEFAULT_QUEUE_MAX,
                retransmit,
                8 * retransmit,
                Math.max(1, 20 / parameters.tickMillis()),
                client < Administrators.FIRST_ID ? Math.max(2, retransmit / 2) : 8 * retransmit,
                SMALL_RESULT_BYTES,
                receiveBytes,
                spreadBytes,
                parameters.tickMillis(),
                parameters.clockSkewMillis());
    }
}
