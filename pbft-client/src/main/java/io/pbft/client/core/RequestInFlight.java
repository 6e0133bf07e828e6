package io.pbft.client.core;

import io.pbft.protocol.message.client.Request;

/** A request in flight: operations that share one signature, and when it is sent again. NOT thread-safe. */
final class RequestInFlight {
    final Request request;
    final long sentAtTick;

    /** Operations that no leaf is agreed on yet; at 0 the request need not be sent again. */
    int open;

    /** Those of them that somebody waits for. */
    int awaited;

    /** Whether it went to all replicas already, and not only to the primary. */
    boolean broadcast;

    /** The era that the client knew when it first sent these operations. */
    long era;

    /** Whether it exceeds a reduced session window. It is then not sent again, but split: see {@link Outstanding#split}. */
    boolean oversized;

    /** Whether replicas may still have a request with this first number queued. */
    boolean mayBeQueued = true;

    long retransmitAtTick;
    long retransmitTicks;

    /** Replicas that refuse it for being overloaded, and for its session being forgotten: bit i for replica i. */
    int overloaded;

    int expired;

    RequestInFlight(Request request, long nowTick, long retransmitTicks) {
        this.request = request;
        this.sentAtTick = nowTick;
        this.open = request.operations().size();
        this.awaited = open;
        this.retransmitTicks = retransmitTicks;
        this.retransmitAtTick = nowTick + retransmitTicks;
    }

    /** Others are members now: each gets it once it is connected, and those from before refuse nothing any more. */
    void regroup() {
        broadcast = true;
        overloaded = 0;
        expired = 0;
    }
}
