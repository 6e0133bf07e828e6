package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.replica.frontend.SessionClock;
import io.pbft.zookeeper.core.Connection.Request;
import io.pbft.zookeeper.mirror.TreeMirror;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.TreeRequest.SessionWrite;
import io.pbft.zookeeper.tree.internal.ChangeNotice;
import io.pbft.zookeeper.tree.internal.TreeEvent;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The deterministic core of a front end. It connects ZooKeeper clients to the replicas:
 *
 * <pre>
 *   clients -> ClientHandler -> WriteQueue -> replicas -> EventFeed -> Mirror, Watches -> clients
 * </pre>
 *
 * <p>Inputs carry the time of a monotonic clock in milliseconds. The caller must call {@link #processPending} after each input
 * or batch of inputs. Not thread-safe.
 */
public final class FrontEnd {
    /** The interval for polling the event log if the cluster provides no change notifications. */
    private static final int POLL_MILLIS = 20;

    private static final int RETRY_MILLIS = 1_000;
    private static final int TIMEOUT_CHECK_MILLIS = 500;

    /**
     * The identity and memory limits of a front end.
     *
     * @param frontEndId a random positive number that identifies this run of the front end
     * @param client the front end's client ID in the cluster
     * @param treeBytesMax the memory that the tree may use
     * @param watchBytesMax the memory of all watches
     * @param writeBytesMax the memory of the queued writes
     * @param outputBytesMax the size of one reply, and of all output that waits for the lease
     */
    public record Settings(
            long frontEndId,
            int client,
            long treeBytesMax,
            long watchBytesMax,
            long writeBytesMax,
            long outputBytesMax) {}

    /** Signals that the tree exceeds the front end's memory limit. */
    public static final class TreeTooLarge extends RuntimeException {
        private static final long serialVersionUID = 1L;

        TreeTooLarge(long bytesMax) {
            super("The tree exceeds this front end's memory limit of " + (bytesMax >> 20)
                    + " MiB. Restart it with a larger Java heap, for example -Xmx2g.");
        }
    }

    /** Generates session passwords. */
    public interface PasswordGenerator {
        /** Returns 16 cryptographically random bytes. */
        Bytes password();
    }

    private enum RequestKind {
        WRITES,
        HEARTBEAT,
        PROBE,
        PAGE,
        SYNC
    }

    /**
     * An operation that is in flight to the replicas. If it is a sync, it lists the client requests that wait for it.
     */
    private record PendingRequest(RequestKind kind, List<Request> syncs) {}

    private final Settings settings;
    private final PasswordGenerator passwordGenerator;
    private final Effects effects;
    private final OutputGate gate;
    private final EventFeed feed = new EventFeed(this::query);
    private final ServingLease lease = new ServingLease();
    private final WriteQueue writes;
    private final TreeMap<Long, Connection> connections = new TreeMap<>();
    private final TreeMap<Long, PendingRequest> inFlight = new TreeMap<>();
    private final TrafficStats traffic = new TrafficStats();
    private long timeoutsCheckedMillis = Long.MIN_VALUE / 2;
    private long lastRequestId;
    private long lastWriteId;
    private int frontEndCount = 1;
    private boolean subscribed;
    private long polledMillis = Long.MIN_VALUE / 2;
    private long sessionsCheckedMillis = Long.MIN_VALUE / 2;
    private String lastFailure = "";

    /** The memory of the frames that have arrived since the gate closed, including those of closed connections. */
    private long deferredBytes;

    /** Null while the tree is being loaded. */
    private @Nullable ClientHandler clients;

    public FrontEnd(Settings settings, PasswordGenerator passwordGenerator, Effects effects) {
        this.settings = settings;
        this.passwordGenerator = passwordGenerator;
        this.effects = effects;
        this.gate = new OutputGate(effects, settings.outputBytesMax());
        this.writes = new WriteQueue(settings.frontEndId(), settings.writeBytesMax());
    }

    /** @param address the client's IP address in text form */
    public void onConnected(long connection, String address, int port, long nowMillis) {
        connections.put(connection, new Connection(connection, address, port, nowMillis));
    }

    public void onDisconnected(long connection, long nowMillis) {
        Connection closed = connections.remove(connection);
        if (closed != null && clients != null) {
            clients.setTime(nowMillis);
            clients.onDisconnected(closed);
        }
    }

    /** @param frame the frame without its length prefix */
    public void onFrame(long connection, byte[] frame, long nowMillis) {
        Connection from = connections.get(connection);
        if (from == null) {
            return;
        }
        if (from.traffic.packetsReceived == 0 && !from.closing) {
            // The session now depends on the cluster. No client waits for it longer than its session timeout.
            from.deadlineMillis = nowMillis + ConnectRequest.TIMEOUT_MILLIS_MAX;
        }
        from.traffic.packetsReceived++;
        traffic.packetsReceived++;
        updateGate(nowMillis);
        if (gate.isOpen() && clients != null) {
            clients.onFrame(from, frame);
        } else {
            from.deferredFrames.add(frame);
            deferredBytes += Connection.REQUEST_OVERHEAD_BYTES + frame.length;
        }
    }

    /**
     * Returns whether reading from a connection must pause, because it has too many outstanding requests. The decision holds
     * until the next call, which is due after each frame from or to that connection.
     */
    public boolean decidePause(long connection) {
        Connection from = connections.get(connection);
        if (from == null) {
            return false;
        }
        from.paused = from.isFull()
                || (!gate.isOpen() && from.deferredFrames.size() >= Connection.DEFERRED_FRAMES_MAX)
                || from.isHeavyLoad(writes.pipelineBytesMax(deferredBytes));
        return from.paused;
    }

    /** Returns the memory of a connection's outstanding requests and identities. */
    public long requestBytes(long connection) {
        Connection from = connections.get(connection);
        return from == null ? 0 : from.requestBytes() + from.identityBytes;
    }

    /** Processes the result of an operation or query. */
    public void onResponse(long requestId, Bytes result, long nowMillis) {
        PendingRequest pending = inFlight.remove(requestId);
        if (pending == null) {
            return;
        }
        updateGate(nowMillis);
        switch (pending.kind()) {
            case WRITES -> {
                writes.onCompleted();
                feed.onWriteResult(TreeResult.WriteResult.decode(result));
            }
            case HEARTBEAT -> {
                TreeResult.WriteResult written = TreeResult.WriteResult.decode(result);
                frontEndCount = written.frontEndCount();
                lease.onHeartbeatExecuted(written.zxid());
                feed.onWriteResult(written);
                if (!feed.isStarted()) {
                    feed.start();
                }
            }
            case PROBE -> {
                lease.onProbeEnded(true);
                feed.observeZxid(TreeResult.Page.decode(result).zxid());
            }
            case PAGE -> {
                if (!feed.onPage(TreeResult.Page.decode(result))) {
                    reload(nowMillis);
                }
            }
            case SYNC -> {
                long zxid = TreeResult.Page.decode(result).zxid();
                feed.observeZxid(zxid);
                pending.syncs().forEach(request -> request.syncZxid = zxid);
            }
        }
    }

    /** Sets whether {@link #onTreeChanged} is called for every change. If it is not, the front end polls the replicas. */
    public void setSubscribed(boolean available) {
        subscribed = available;
        if (available) {
            // The subscription does not cover changes from before it started.
            feed.poll();
        }
    }

    /** Processes a change notification from the cluster. */
    public void onTreeChanged(ChangeNotice notice) {
        if (notice.frontEndId() != settings.frontEndId()) {
            feed.observeZxid(notice.zxid());
        }
    }

    /** Processes the permanent failure of an operation or query. The operation may or may not have been executed. */
    public void onFailure(long requestId, String reason, long nowMillis) {
        PendingRequest pending = inFlight.remove(requestId);
        if (pending == null) {
            return;
        }
        updateGate(nowMillis);
        if (!reason.equals(lastFailure)) {
            effects.log("A request to the cluster failed: " + reason);
            lastFailure = reason;
        }
        switch (pending.kind()) {
            case WRITES -> {
                List<SessionWrite> lost = writes.onFailed();
                if (clients != null) {
                    clients.closeOnUnknownOutcome(lost);
                }
            }
            case HEARTBEAT -> lease.onHeartbeatFailed();
            case PROBE -> lease.onProbeEnded(false);
            case PAGE -> feed.onQueryFailed();
            case SYNC -> {
                if (clients != null) {
                    clients.failSyncs(pending.syncs());
                }
            }
        }
    }

    /** Runs the timers. Call it every few milliseconds. */
    public void tick(long nowMillis) {
        updateGate(nowMillis);
        if (lease.isHeartbeatDue(nowMillis) && !isIdle()) {
            submit(
                    RequestKind.HEARTBEAT,
                    new TreeRequest.Beat(settings.frontEndId(), lease.onHeartbeatSent(nowMillis)));
        } else if (lease.isProbeDue(nowMillis) && isIdle()) {
            lease.onProbeSent(nowMillis);
            readZxid(new PendingRequest(RequestKind.PROBE, List.of()));
        }
        long pause = feed.hasQueryFailed() ? RETRY_MILLIS : POLL_MILLIS;
        if (((frontEndCount > 1 && !subscribed) || feed.hasQueryFailed()) && nowMillis - polledMillis >= pause) {
            polledMillis = nowMillis;
            feed.poll();
        }
        if (gate.isOpen() && clients != null && nowMillis - sessionsCheckedMillis >= TIMEOUT_CHECK_MILLIS) {
            sessionsCheckedMillis = nowMillis;
            clients.keepPausedClientsAlive();
            clients.expireIdleSessions();
        }
        if (nowMillis - timeoutsCheckedMillis >= TIMEOUT_CHECK_MILLIS) {
            timeoutsCheckedMillis = nowMillis;
            abortOverdueConnections(nowMillis);
        }
    }

    /** Returns whether no front end has a session, no node is due to expire, and no client is asking for a session. */
    private boolean isIdle() {
        return clients != null
                && !clients.mirror().needsClock()
                // Only the clock evicts stopped front ends, whose records would otherwise use up the limit.
                && frontEndCount <= SessionClock.FRONT_ENDS_MAX / 2
                && writes.size() == 0
                && connections.values().stream().allMatch(connection -> connection.traffic.packetsReceived == 0);
    }

    /** Bypasses the gate, so that connections without a session cannot accumulate during an outage. */
    private void abortOverdueConnections(long nowMillis) {
        for (Connection connection : List.copyOf(connections.values())) {
            if (nowMillis >= connection.deadlineMillis) {
                onDisconnected(connection.number, nowMillis);
                effects.abort(connection.number);
            }
        }
    }

    /**
     * Applies the available events and submits the queued syncs and writes.
     *
     * @throws TreeTooLarge if the tree exceeds the memory limit, in which case the front end must stop
     */
    public void processPending(long nowMillis) {
        if (Math.max(feed.entryBytes(), clients == null ? 0 : clients.mirror().estimatedHeapBytes())
                > settings.treeBytesMax()) {
            throw new TreeTooLarge(settings.treeBytesMax());
        }
        Optional<TreeEvent> event = feed.next();
        if (clients == null && feed.isLoaded()) {
            startServing(nowMillis);
            event = feed.next();
        }
        if (clients == null) {
            return;
        }
        while (event.isPresent()) {
            clients.applyEvent(event.get());
            event = feed.next();
        }
        lease.onZxidReached(feed.deliveredZxid());
        updateGate(nowMillis);
        clients.completeSyncs();
        List<Request> syncs = clients.takeSyncs();
        if (!syncs.isEmpty()) {
            readZxid(new PendingRequest(RequestKind.SYNC, syncs));
        }
        writes.nextOperation().ifPresent(next -> submit(RequestKind.WRITES, next));
    }

    private void startServing(long nowMillis) {
        TreeMirror mirror = new TreeMirror(feed.takeEntries());
        clients = new ClientHandler(
                settings,
                passwordGenerator,
                gate,
                writes,
                connections,
                traffic,
                mirror,
                lastWriteId,
                feed.deliveredZxid(),
                nowMillis);
        effects.log("Loaded the tree with " + mirror.nodeCount() + " nodes and " + mirror.sessionCount() + " sessions");
    }

    /**
     * Reloads the tree after events were missed. Watches and replies depend on those events, so all connections are
     * closed. Clients then reconnect, resume their sessions and restore their watches.
     */
    private void reload(long nowMillis) {
        effects.log("Reloading the tree because this front end fell too far behind the cluster");
        if (clients != null) {
            lastWriteId = clients.lastWriteId();
        }
        clients = null;
        gate.setOpen(false);
        for (Connection connection : connections.values()) {
            connection.beginClosing(nowMillis);
            effects.close(connection.number);
        }
        feed.start();
    }

    /**
     * Opens or closes the gate according to the lease. When it opens, processes the frames that arrived in the
     * meantime.
     */
    private void updateGate(long nowMillis) {
        if (clients == null) {
            return;
        }
        clients.setTime(nowMillis);
        boolean opens = lease.isValid(nowMillis) && !gate.isOpen();
        gate.setOpen(lease.isValid(nowMillis));
        if (opens) {
            deferredBytes = 0;
            clients.resetSessionTimers();
            for (Connection connection : new ArrayList<>(connections.values())) {
                boolean waits = connection.connectReceived && connection.session == 0;
                List<byte[]> frames = waits ? List.of() : List.copyOf(connection.deferredFrames);
                if (!waits) {
                    connection.deferredFrames.clear();
                }
                for (byte[] frame : frames) {
                    clients.onFrame(connection, frame);
                }
            }
        }
    }

    /** Returns the zxid of the last applied event. */
    long appliedZxid() {
        return feed.deliveredZxid();
    }

    private void readZxid(PendingRequest pending) {
        effects.read(trackInFlight(pending), new TreeRequest.Log(Long.MAX_VALUE, 0).encode(), true);
    }

    private void query(TreeRequest request) {
        effects.read(trackInFlight(new PendingRequest(RequestKind.PAGE, List.of())), request.encode(), false);
    }

    private void submit(RequestKind kind, TreeRequest request) {
        effects.submit(trackInFlight(new PendingRequest(kind, List.of())), request.encode());
    }

    private long trackInFlight(PendingRequest pending) {
        inFlight.put(++lastRequestId, pending);
        return lastRequestId;
    }

    /** Returns the response to a four-letter command. */
    public String fourLetterResponse(String word, ProcessInfo process, long nowMillis) {
        updateGate(nowMillis);
        return new FourLetterWords(
                        gate.isOpen() || lease.isClusterAvailable(nowMillis) ? clients : null,
                        connections.values(),
                        traffic,
                        process,
                        settings.client(),
                        feed.deliveredZxid(),
                        writes.size(),
                        nowMillis)
                .respond(word);
    }
}
