package io.pbft.zookeeper.core;

import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.tree.Caller;
import io.pbft.zookeeper.tree.Id;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A program's connection, and its requests that are not answered yet. NOT thread-safe. */
final class Connection {
    /** More than these are not read from it. */
    static final int REQUESTS_MAX = 1_000;

    /** How long a client may take to send its connect request, or to read the last replies of a closing connection. */
    static final int SESSIONLESS_MILLIS = 10_000;

    /** A request that waits for its turn to be answered. */
    static final class Request {
        final int xid;
        final int opcode;

        final byte[] frame;
        final long receivedMillis;

        /** The error to reply with in the request's turn, or 0. */
        int error;

        /** The answer, where it is known before the request's turn. */
        @Nullable
        ByteBuffer reply;

        /** Whether it is answered from the mirror, in its turn. */
        boolean isRead;

        /** For a sync: up to where the mirror has to be; negative where that is not known yet. */
        long zxid = -1;

        String syncPath = "";

        Request(int xid, int opcode, byte[] frame, long receivedMillis) {
            this.receivedMillis = receivedMillis;
            this.xid = xid;
            this.opcode = opcode;
            this.frame = frame;
        }

        /** Reads what stands behind the header. */
        JuteReader content() {
            JuteReader in = new JuteReader(frame);
            in.i64();
            return in;
        }
    }

    final long number;
    final String address;
    final int port;
    final long connectedMillis;
    final Traffic traffic = new Traffic();

    /** Frames that came while nothing may be answered, or before the session is there. */
    final ArrayDeque<byte[]> inbox = new ArrayDeque<>();

    final ArrayDeque<Request> requests = new ArrayDeque<>();
    final List<Id> ids = new ArrayList<>();

    /** Whether a session was asked for. */
    boolean greeted;

    /** 0 as long as there is none. */
    long session;

    boolean closing;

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
        this.deadlineMillis = nowMillis + SESSIONLESS_MILLIS;
        this.number = number;
        this.address = address;
        ids.add(new Id(Id.IP, address));
    }

    void beginClosing(long nowMillis) {
        closing = true;
        deadlineMillis = nowMillis + SESSIONLESS_MILLIS;
    }

    Caller caller(int client) {
        return new Caller(List.copyOf(ids), client);
    }

    boolean isFull() {
        return requests.size() + inbox.size() >= REQUESTS_MAX;
    }
}
