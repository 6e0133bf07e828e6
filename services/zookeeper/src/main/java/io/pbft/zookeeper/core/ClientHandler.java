package io.pbft.zookeeper.core;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signer;
import io.pbft.zookeeper.core.Connection.Request;
import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.jute.JuteWriter;
import io.pbft.zookeeper.mirror.TreeMirror;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.TreeRequest.SessionWrite;
import io.pbft.zookeeper.tree.Write;
import io.pbft.zookeeper.tree.internal.Errors;
import io.pbft.zookeeper.tree.internal.SessionRecord;
import io.pbft.zookeeper.tree.internal.Sessions;
import io.pbft.zookeeper.tree.internal.TreeError;
import io.pbft.zookeeper.tree.internal.TreeEvent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Manages the sessions of connected clients and replies to their requests in order.
 *
 * <p>A write is answered when its event is applied. The reads that were queued after it are answered immediately
 * afterwards, before the next event. Each session therefore observes the global order of writes, and its own requests
 * in the order in which it sent them. Not thread-safe.
 */
final class ClientHandler {
    /** The origin of a write in flight, which is either a regular request or a connect request. */
    private record PendingWrite(
            long connection,
            @Nullable Request request,
            @Nullable ConnectRequest connect) {}

    private final FrontEnd.Settings settings;
    private final FrontEnd.PasswordGenerator passwordGenerator;
    private final OutputGate effects;
    private final WriteQueue writes;
    private final Watches watches = new Watches();
    private final WatchNotifier notifier = new WatchNotifier(watches, this::sendEvent);
    private final TreeMap<Long, Connection> connections;
    private final TreeMap<Long, LocalSession> sessions = new TreeMap<>();
    private final TreeMap<Long, PendingWrite> pendingWrites = new TreeMap<>();
    private final List<Request> unsentSyncs = new ArrayList<>();

    /** The IDs of the connections that have an outstanding sync. */
    private final TreeSet<Long> syncingConnections = new TreeSet<>();

    private final ReadRequests reads;
    private final TrafficStats traffic;
    private final TreeMirror mirror;
    private long lastWriteId;
    private long zxid;
    private long nowMillis;

    /**
     * Adopts the sessions that the mirror assigns to this front end.
     *
     * @param connections all connections, shared with the caller, which must report removals through {@link
     *     #onDisconnected}
     * @param lastWriteId the number of this front end's last write
     * @param zxid the zxid that the mirror has reached
     */
    ClientHandler(
            FrontEnd.Settings settings,
            FrontEnd.PasswordGenerator passwordGenerator,
            OutputGate effects,
            WriteQueue writes,
            TreeMap<Long, Connection> connections,
            TrafficStats traffic,
            TreeMirror mirror,
            long lastWriteId,
            long zxid,
            long nowMillis) {
        this.settings = settings;
        this.passwordGenerator = passwordGenerator;
        this.effects = effects;
        this.writes = writes;
        this.connections = connections;
        this.traffic = traffic;
        this.mirror = mirror;
        this.lastWriteId = lastWriteId;
        this.zxid = zxid;
        this.nowMillis = nowMillis;
        WatchLimit watchLimit = new WatchLimit(watches, settings.watchBytesMax(), effects);
        Runnable enforceWatchLimit = () -> watchLimit.enforce(connections.values(), this::close);
        this.reads = new ReadRequests(mirror, watches, this::sendMissedEvent, enforceWatchLimit, settings.client());
        mirror.sessionsOf(settings.frontEndId()).forEach(this::adoptSession);
    }

    @CanIgnoreReturnValue
    private LocalSession adoptSession(long id, SessionRecord record) {
        LocalSession session = sessions.computeIfAbsent(id, LocalSession::new);
        session.generation = record.generation();
        session.timeoutMillis = record.timeoutMillis();
        session.lastSeenMillis = nowMillis;
        session.closeQueued = false;
        return session;
    }

    long lastWriteId() {
        return lastWriteId;
    }

    Watches watches() {
        return watches;
    }

    TreeMirror mirror() {
        return mirror;
    }

    void setTime(long millis) {
        nowMillis = millis;
    }

    /** Restarts all session timers after an outage, during which clients could not keep their sessions alive. */
    void resetSessionTimers() {
        sessions.values().forEach(session -> session.lastSeenMillis = nowMillis);
    }

    void onDisconnected(Connection closed) {
        watches.removeAll(closed.number);
        LocalSession session = sessions.get(closed.session);
        if (session != null && session.connection == closed.number) {
            session.connection = -1;
        }
    }

    void onFrame(Connection connection, byte[] frame) {
        LocalSession session = sessions.get(connection.session);
        if (session != null) {
            session.lastSeenMillis = nowMillis;
        }
        try {
            if (!connection.connectReceived) {
                handleConnect(connection, frame);
            } else if (connection.session == 0) {
                connection.deferredFrames.add(frame);
            } else if (!connection.closing && session != null) {
                handleRequest(connection, session, frame);
            }
        } catch (JuteReader.Malformed e) {
            effects.log("Closed the connection from " + connection.address + " after a malformed ZooKeeper request: "
                    + e.getMessage());
            close(connection);
        }
    }

    private void handleConnect(Connection connection, byte[] frame) {
        ConnectRequest connect = ConnectRequest.read(frame);
        connection.connectReceived = true;
        Bytes password = connect.session() == 0 ? passwordGenerator.password() : connect.password();
        Signer key = Sessions.deriveSigner(password);
        Write write = connect.session() == 0
                ? new Write.OpenSession(connect.timeoutMillis(), key.publicKey().encoded())
                : new Write.MoveSession(
                        connect.timeoutMillis(),
                        key.publicKey().encoded(),
                        key.sign(Sessions.movePayload(connect.session(), settings.client())));
        PendingWrite pending = new PendingWrite(connection.number, null, connect.withPassword(password));
        submit(new SessionWrite(++lastWriteId, connect.session(), 0, List.of(), write), pending);
    }

    private void submit(SessionWrite write, PendingWrite pending) {
        int bytes = TreeRequest.sizeOf(write);
        if (bytes > TreeRequest.LARGE_BYTES_MAX) {
            throw new TreeError(Errors.BAD_ARGUMENTS);
        }
        pendingWrites.put(write.number(), pending);
        writes.add(write, bytes);
    }

    private void handleRequest(Connection connection, LocalSession session, byte[] frame) {
        JuteReader in = new JuteReader(frame);
        Request request = new Request(in.i32(), in.i32(), frame, nowMillis);
        switch (request.opcode) {
            case Opcodes.PING -> reply(connection, request, Replies.headerOnly(Replies.PING_XID, zxid, Errors.OK));
            case Opcodes.AUTH -> authenticate(connection, in);
            case Opcodes.SASL -> {
                send(connection, Replies.headerOnly(request.xid, zxid, Errors.AUTH_FAILED));
                close(connection);
            }
            default -> {
                connection.addRequest(request);
                dispatch(connection, session, request);
                sendReadyReplies(connection);
            }
        }
    }

    private void dispatch(Connection connection, LocalSession session, Request request) {
        try {
            if (request.opcode == Opcodes.SYNC) {
                request.syncPath = request.bodyReader().string();
                unsentSyncs.add(request);
                syncingConnections.add(connection.number);
            } else if (WriteRequests.isWrite(request.opcode) && writes.isFull()) {
                // An error reply would let the client's later writes overtake this write.
                effects.log("Closed the connection from " + connection.address + " because too many writes are"
                        + " waiting for the cluster. Write more slowly, or give the front end a larger heap.");
                close(connection);
            } else if (WriteRequests.isWrite(request.opcode)) {
                JuteReader body = request.bodyReader();
                request.frame = new byte[0];
                Write write =
                        new AclLimit(connection.authIds).clearOversizedAcls(WriteRequests.read(request.opcode, body));
                submit(
                        new SessionWrite(
                                ++lastWriteId, session.id, session.generation, List.copyOf(connection.authIds), write),
                        new PendingWrite(connection.number, request, null));
            } else {
                request.isRead = true;
            }
        } catch (TreeError e) {
            request.error = e.code();
        } catch (JuteReader.Malformed e) {
            request.error = Errors.MARSHALLING_ERROR;
        }
    }

    private void authenticate(Connection connection, JuteReader in) {
        in.i32();
        String scheme = in.string();
        Bytes secret = in.buffer().orElse(Bytes.EMPTY);
        boolean known = scheme.equals(Id.DIGEST) || scheme.equals(Id.IP);
        if (scheme.equals(Id.DIGEST)) {
            Id id = DigestAuth.id(secret);
            if (!connection.authIds.contains(id)) {
                connection.authIds.add(id);
                connection.identityBytes +=
                        Connection.REQUEST_OVERHEAD_BYTES + 2L * id.id().length();
            }
        }
        send(connection, Replies.headerOnly(Replies.AUTH_XID, zxid, known ? Errors.OK : Errors.AUTH_FAILED));
        if (!known) {
            close(connection);
        }
    }

    /** Sends replies in order, and stops at the first request whose reply is not yet available. */
    private void sendReadyReplies(Connection connection) {
        while (!connection.requests.isEmpty() && !connection.closing) {
            Request first = connection.requests.element();
            if (first.error != Errors.OK) {
                first.reply = Replies.headerOnly(first.xid, zxid, first.error);
            } else if (first.isRead) {
                first.reply = read(connection, first);
            } else if (first.opcode == Opcodes.SYNC && first.syncZxid >= 0 && first.syncZxid <= zxid) {
                first.reply = Replies.begin(first.xid, zxid, Errors.OK)
                        .string(first.syncPath)
                        .frame();
            }
            if (first.reply == null) {
                return;
            }
            connection.removeFirstRequest();
            reply(connection, first, first.reply);
            if (first.isRead && !ReadRequests.isKnownOpcode(first.opcode)) {
                close(connection);
            }
        }
    }

    private ByteBuffer read(Connection connection, Request request) {
        try {
            // A client restores its watches in several requests, and may be disconnected between them. Its zxid must
            // not advance yet, or its next attempt would skip the changes to the remaining watches.
            boolean restoresWatches = request.opcode == Opcodes.SET_WATCHES || request.opcode == Opcodes.SET_WATCHES_2;
            long replyZxid = restoresWatches ? request.bodyReader().i64() : zxid;
            JuteWriter out = Replies.begin(request.xid, replyZxid, Errors.OK).limit(settings.outputBytesMax());
            reads.respond(connection, request.opcode, request.bodyReader(), out);
            return out.frame();
        } catch (TreeError e) {
            return Replies.headerOnly(request.xid, zxid, e.code());
        } catch (JuteReader.Malformed e) {
            return Replies.headerOnly(request.xid, zxid, Errors.MARSHALLING_ERROR);
        }
    }

    /** Removes and returns the syncs for which no query has been sent yet. */
    List<Request> takeSyncs() {
        List<Request> taken = List.copyOf(unsentSyncs);
        unsentSyncs.clear();
        return taken;
    }

    /** Fails syncs whose query to the replicas failed. */
    void failSyncs(List<Request> requests) {
        requests.forEach(request -> request.error = Errors.CONNECTION_LOSS);
    }

    /** Replies to the syncs whose zxid the mirror has reached. */
    void completeSyncs() {
        for (long each : List.copyOf(syncingConnections)) {
            Connection connection = connections.get(each);
            if (connection != null) {
                sendReadyReplies(connection);
            }
            if (connection == null || connection.requests.stream().noneMatch(left -> left.opcode == Opcodes.SYNC)) {
                syncingConnections.remove(each);
            }
        }
    }

    /**
     * Applies the next event. As in ZooKeeper, watch notifications precede the reply to the write and to any later
     * read.
     */
    void applyEvent(TreeEvent event) {
        boolean isLocal = event.frontEndId() == settings.frontEndId();
        PendingWrite pending = isLocal ? pendingWrites.remove(event.writeId()) : null;
        if (pending != null && pending.request() != null) {
            replyBeforeWrite(pending.request(), connections.get(pending.connection()));
        }
        zxid = event.zxid();
        notifier.apply(event, mirror);
        boolean done = event.error() == Errors.OK;
        if (done && isLocal && (event.opcode() == Write.OPEN_SESSION || event.opcode() == Write.MOVE_SESSION)) {
            adoptSession(event.session(), mirror.session(event.session()).orElseThrow());
        }
        if (pending != null && pending.connect() != null) {
            completeConnect(pending.connection(), pending.connect(), event);
        } else if (pending != null && pending.request() != null) {
            completeWrite(connections.get(pending.connection()), pending.request(), event);
        }
        boolean moved = event.opcode() == Write.MOVE_SESSION && !isLocal;
        if (done && (moved || event.opcode() == Write.CLOSE_SESSION)) {
            dropSession(event.session());
        }
    }

    /**
     * Replies to all requests that precede a write, before the write is applied, so that no earlier read can observe it.
     *
     * <p>A sync among them need not wait for the replicas any longer. The write was submitted after the sync arrived, so it was
     * ordered after every write that had completed by then, and the mirror contains all of those writes.
     */
    private void replyBeforeWrite(Request write, @Nullable Connection connection) {
        if (connection == null) {
            return;
        }
        for (Request earlier : connection.requests) {
            if (earlier == write) {
                break;
            }
            if (earlier.opcode == Opcodes.SYNC) {
                earlier.syncZxid = zxid;
            }
        }
        sendReadyReplies(connection);
    }

    private void completeWrite(@Nullable Connection connection, Request request, TreeEvent event) {
        if (connection == null) {
            return;
        }
        if (event.error() == Errors.SESSION_EXPIRED || event.error() == Errors.SESSION_MOVED) {
            close(connection);
            return;
        }
        JuteWriter out = Replies.begin(request.xid, zxid, event.error());
        if (event.error() == Errors.OK) {
            WriteRequests.encodeReply(event, mirror, out);
        }
        request.reply = out.frame();
        sendReadyReplies(connection);
    }

    /** Drops a session that has ended or has moved to another front end. */
    private void dropSession(long id) {
        LocalSession session = sessions.remove(id);
        Connection connection = session == null ? null : connections.get(session.connection);
        if (connection != null) {
            close(connection);
        }
    }

    private void completeConnect(long number, ConnectRequest connect, TreeEvent event) {
        Connection connection = connections.get(number);
        if (event.error() != Errors.OK) {
            if (connection != null && event.error() == Errors.SESSION_EXPIRED) {
                send(
                        connection,
                        Replies.connectResponse(0, 0, ConnectRequest.zeroPassword(), connect.hasReadOnlyFlag()));
            }
            if (connection != null) {
                close(connection);
            }
            return;
        }
        LocalSession session =
                adoptSession(event.session(), mirror.session(event.session()).orElseThrow());
        Connection former = connections.get(session.connection);
        if (former != null) {
            close(former);
        }
        session.connection = -1;
        boolean foreign = connect.lastZxidSeen() > zxid;
        if (connection == null || connection.closing || foreign) {
            // The client never received the password of a new session, so it cannot resume the session.
            if (connect.session() == 0) {
                endSession(session);
            }
            if (connection != null && foreign) {
                effects.log("Closed the connection from " + connection.address + " because the client has seen"
                        + " a newer zxid than this cluster has. It probably belongs to a different cluster.");
                close(connection);
            }
            return;
        }
        session.connection = number;
        connection.session = session.id;
        connection.deadlineMillis = Long.MAX_VALUE;
        connection.timeoutMillis = session.timeoutMillis;
        connection.lastOpcode = Opcodes.CREATE_SESSION;
        connection.lastZxid = zxid;
        connection.lastReplyMillis = nowMillis;
        send(
                connection,
                Replies.connectResponse(
                        session.timeoutMillis, session.id, connect.password(), connect.hasReadOnlyFlag()));
        while (!connection.deferredFrames.isEmpty()) {
            onFrame(connection, connection.deferredFrames.remove());
        }
    }

    /**
     * Renews the session of each client whose connection may be paused, because its pings wait behind its unread requests.
     * The renewals stop when the outstanding requests have completed, so the session of a dead client expires.
     *
     * <p>A client disconnects if it receives nothing for two thirds of its session timeout, so a paused one gets a ping reply
     * after one third. That is a last resort, because some client libraries reject a reply that they did not request.
     *
     * <p>The caller must hold the lease.
     */
    void keepPausedClientsAlive() {
        for (LocalSession session : sessions.values()) {
            Connection connection = connections.get(session.connection);
            if (connection == null || connection.closing || session.closeQueued) {
                continue;
            }
            if (connection.isHeavyLoad(Connection.LIGHT_LOAD_BYTES)) {
                session.lastSeenMillis = nowMillis;
                if (connection.paused && nowMillis - connection.lastSentMillis >= session.timeoutMillis / 3) {
                    send(connection, Replies.headerOnly(Replies.PING_XID, zxid, Errors.OK));
                }
            }
        }
    }

    /** Closes the sessions whose clients have sent nothing within their timeout. */
    void expireIdleSessions() {
        for (LocalSession session : sessions.values()) {
            if (!session.closeQueued && nowMillis - session.lastSeenMillis > session.timeoutMillis) {
                endSession(session);
            }
        }
    }

    private void endSession(LocalSession session) {
        session.closeQueued = true;
        SessionWrite close =
                new SessionWrite(++lastWriteId, session.id, session.generation, List.of(), new Write.CloseSession());
        writes.add(close, TreeRequest.sizeOf(close));
    }

    /** Closes the connections of writes whose outcome is unknown. ZooKeeper clients report this as ConnectionLoss. */
    void closeOnUnknownOutcome(List<SessionWrite> lost) {
        for (SessionWrite write : lost) {
            PendingWrite pending = pendingWrites.remove(write.number());
            Connection connection = pending == null ? null : connections.get(pending.connection());
            if (connection != null) {
                close(connection);
            }
            LocalSession session = sessions.get(write.session());
            if (session != null) {
                session.closeQueued = false;
            }
        }
    }

    private void close(Connection connection) {
        if (!connection.closing) {
            connection.beginClosing(nowMillis);
            watches.removeAll(connection.number);
            effects.close(connection.number);
        }
    }

    private void reply(Connection connection, Request request, ByteBuffer frame) {
        traffic.recordLatency(nowMillis - request.receivedMillis);
        connection.traffic.recordLatency(nowMillis - request.receivedMillis);
        connection.lastOpcode = request.opcode;
        connection.lastXid = request.xid < 0 ? connection.lastXid : request.xid;
        connection.lastZxid = zxid;
        connection.lastReplyMillis = nowMillis;
        send(connection, frame);
    }

    private void send(Connection connection, ByteBuffer frame) {
        if (effects.isFull()) {
            close(connection);
        } else if (!connection.closing) {
            connection.lastSentMillis = nowMillis;
            connection.traffic.packetsSent++;
            traffic.packetsSent++;
            effects.send(connection.number, frame);
        }
    }

    private void sendEvent(SortedSet<Long> watchers, int type, String path, List<Acl> acl) {
        for (long each : watchers) {
            Connection connection = connections.get(each);
            if (connection != null && connection.caller(settings.client()).hasPermission(Acl.READ, acl)) {
                send(connection, Replies.watchEvent(zxid, type, path));
            }
        }
    }

    private void sendMissedEvent(Connection connection, int type, String path) {
        send(connection, Replies.watchEvent(-1, type, path));
    }
}
