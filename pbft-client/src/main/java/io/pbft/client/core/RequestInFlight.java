package io.pbft.client.core;

import io.pbft.protocol.message.client.Request;

/** A group of sent operations that share one signature, with its retransmission state. Not thread-safe. */
final class RequestInFlight {
    final Request request;
    final long sentAtTick;
    final long operationBytes;

    /** Since when its operations have been waiting, including any time in the client's queue. */
    long queuedAtTick;

    /** The number of operations without an agreed leaf. Retransmission stops at 0. */
    int unagreedCount;

    /** Whether a large result has arrived, which may have displaced the replies to the other operations. */
    boolean hasLargeResult;

    /** The value of {@link #unagreedCount} at the last retransmission if that fetched the replies, and otherwise -1. */
    int unagreedAtLastFetch = -1;

    /** Whether the request was sent to all replicas rather than only to the primary. */
    boolean sentToAll;

    /** Whether the backups time the request from its start, see {@link RequestSender}. */
    boolean isSample;

    /** The era that the client knew when it first sent these operations. */
    long era;

    /**
     * Whether it exceeds a reduced session window. It is then not sent again, but split: see
     * {@link OutstandingOperations#splitOversized}.
     */
    boolean exceedsWindow;

    /** Whether replicas may still have a request with this first number queued. */
    boolean mayBeQueuedAtReplicas = true;

    long retransmitAtTick;
    long retransmitTicks;

    /** Bit sets, indexed by replica ID, of the replicas that reported overload or an expired session. */
    int overloadedReplicaBits;

    int expiredReplicaBits;

    RequestInFlight(Request request, long nowTick, long retransmitTicks) {
        this.request = request;
        this.sentAtTick = nowTick;
        this.queuedAtTick = nowTick;
        this.operationBytes = request.operationBytes();
        this.unagreedCount = request.operations().size();
        this.retransmitTicks = retransmitTicks;
        this.retransmitAtTick = nowTick + retransmitTicks;
    }

    /**
     * Prepares for a new membership: every member gets the request when it connects, and old rejections are cleared.
     */
    void switchMembership() {
        sentToAll = true;
        overloadedReplicaBits = 0;
        expiredReplicaBits = 0;
    }
}
