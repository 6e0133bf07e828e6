package io.pbft.zookeeper.core;

import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.internal.Caller;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The state of one client connection, including its outstanding requests. Not thread-safe. */
final class Connection {
    /** Reading from a connection stops while it has this many outstanding requests. */
    static final int REQUESTS_MAX = 1_000;

    /** Without a lease, reading stops after this many frames, because the front end later answers all of them at once. */
    static final int DEFERRED_FRAMES_MAX = 16;

    /** With a lease, reading never stops for requests of at most this size. {@link #REQUESTS_MAX} requests exceed it. */
    static final int LIGHT_LOAD_BYTES = 16 << 10;

    /** The memory of a request's objects, without its frame. */
    static final int REQUEST_OVERHEAD_BYTES = 128;

    /** How long a client may take to send its connect request, or to read the last replies of a closing connection. */
    static final int SESSIONLESS_TIMEOUT_MILLIS = 10_000;

    /** An outstanding request. Replies are sent in the order of the requests. */
    static final class Request {
        final int xid;
        final int opcode;

        final int bytes;
        final long receivedMillis;

        /** Empty once a write has been decoded, because the write keeps its request even if the connection closes. */
        byte[] frame;

        /** The error to reply with in the request's turn, or 0. */
        int error;

        /** The reply, once it is available. */
        @Nullable
        ByteBuffer reply;

        /** Whether the reply is computed from the mirror when the request reaches the head of the queue. */
        boolean isRead;

        /** For a sync, the zxid that the mirror must reach. It is negative until the replicas have responded. */
        long syncZxid = -1;

        String syncPath = "";

        Request(int xid, int opcode, byte[] frame, long receivedMillis) {
            this.receivedMillis = receivedMillis;
            this.xid = xid;
            this.opcode = opcode;
            this.frame = frame;
            this.bytes = REQUEST_OVERHEAD_BYTES + frame.length;
        }

        /** Returns a reader that is positioned after the request header. */
        JuteReader bodyReader() {
            JuteReader in = new JuteReader(frame);
            in.i64();
            return in;
        }
    }

    final long number;
    final String address;
    final int port;
    final long connectedMillis;
    final TrafficStats traffic = new TrafficStats();

    /** Frames that arrived while the front end had no lease, or before the session was established. */
    final ArrayDeque<byte[]> deferredFrames = new ArrayDeque<>();

    /** Only {@link #addRequest} and {@link #removeFirstRequest} may modify this queue, because they track its size. */
    final ArrayDeque<Request> requests = new ArrayDeque<>();

    private long queuedBytes;
    final List<Id> authIds = new ArrayList<>();

    /** The memory of the identities that the client has added. */
    long identityBytes;

    /** Whether the connect request has been processed. */
    boolean connectReceived;

    /** The session ID, or 0 until the session is established. */
    long session;

    boolean closing;

    /** The last result of {@link FrontEnd#decidePause}. */
    boolean paused;

    /** When the last frame of any kind was sent to the client. */
    long lastSentMillis;

    /** When the connection is aborted. A connection with a session has no deadline, because the session times out instead. */
    long deadlineMillis;

    // Reported by the cons command.
    int timeoutMillis;
    int lastOpcode;
    int lastXid = -1;
    long lastZxid;
    long lastReplyMillis;

    Connection(long number, String address, int port, long nowMillis) {
        this.port = port;
        this.connectedMillis = nowMillis;
        this.deadlineMillis = nowMillis + SESSIONLESS_TIMEOUT_MILLIS;
        this.number = number;
        this.address = address;
        authIds.add(new Id(Id.IP, address));
    }

    void beginClosing(long nowMillis) {
        closing = true;
        deadlineMillis = nowMillis + SESSIONLESS_TIMEOUT_MILLIS;
    }

    Caller caller(int client) {
        return new Caller(List.copyOf(authIds), client);
    }

    void addRequest(Request request) {
        requests.add(request);
        queuedBytes += request.bytes;
    }

    void removeFirstRequest() {
        queuedBytes -= requests.remove().bytes;
    }

    long requestBytes() {
        long bytes = queuedBytes;
        for (byte[] frame : deferredFrames) {
            bytes += REQUEST_OVERHEAD_BYTES + frame.length;
        }
        return bytes;
    }

    /** A client that waits for each reply is never a heavy load, so that its pings are always read. */
    boolean isHeavyLoad(long lightLoadBytes) {
        return requests.size() + deferredFrames.size() > 1 && requestBytes() > lightLoadBytes;
    }

    boolean isFull() {
        return requests.size() + deferredFrames.size() >= REQUESTS_MAX;
    }
}
