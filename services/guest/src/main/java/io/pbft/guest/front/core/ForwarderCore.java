package io.pbft.guest.front.core;

import io.pbft.crypto.Bytes;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.SocketInput;
import io.pbft.guest.wire.SocketOutput;
import io.pbft.guest.wire.StepResult;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Turns the traffic of client connections into steps of a guest.
 *
 * <p>Only one step is outstanding, because the cluster may reorder concurrent operations. Input that arrives in the
 * meantime forms the next step. Steps are numbered, so a step whose outcome is unknown can be sent again without
 * repeating its input. If a result is lost for good, all connections are reset, so that no client sees a gap.
 *
 * <p>Each step has a high fixed cost. Clients that wait for their responses would split into two groups that take turns,
 * so the next step waits briefly for the clients that have just received output.
 *
 * <p>Times are milliseconds on a monotonic clock. Not thread-safe.
 */
public final class ForwarderCore {
    static final long HEARTBEAT_MILLIS = 1_000;
    static final long TIMER_MILLIS_MIN = 50;

    /** The delay before a step is sent again after the cluster failed to return its result. */
    static final long RETRY_MILLIS = 1_000;

    static final long WARNING_INTERVAL_MILLIS = 10_000;

    /** A step waits for more input for at most this long, and for at most a third of the previous step's duration. */
    static final long GATHER_MILLIS_MAX = 5;

    /** Above this total of unaccepted input, the forwarder reads only connections that have none. */
    static final int INPUT_BYTES_MAX = 16 << 20;

    private final String guest;
    private final int port;
    private final Effects effects;
    private final NavigableMap<Integer, Connection> connections = new TreeMap<>();

    /** The connections that may belong into the next step, so that idle connections cost nothing. */
    private final NavigableSet<Integer> activeConnections = new TreeSet<>();

    private final NavigableSet<Integer> blockedConnections = new TreeSet<>();

    /** The connections that received output from the last step and have been silent since. */
    private final NavigableSet<Integer> awaitingInput = new TreeSet<>();

    /** The unaccepted input of all connections. */
    private long inputBytes;

    private long arrivalCount;
    private long session;
    private long nextStepNumber;

    /** The step whose outcome is not known yet. */
    private GuestRequest.@Nullable Step unresolvedStep;

    private boolean stepInFlight;

    /** Whether the guest has work or output waiting. */
    private boolean guestBusy;

    private long submittedMillis;
    private long gatherUntilMillis;
    private long dueMillis = Long.MIN_VALUE;
    private long backoffUntilMillis = Long.MIN_VALUE;
    private long nextWarningMillis = Long.MIN_VALUE;

    /** The connection that the last step served last. The next step starts after it. */
    private int lastServedConnection;

    private boolean stopping;
    private boolean stopped;

    public ForwarderCore(String guest, int port, Effects effects) {
        this.guest = GuestLimits.requireName(guest);
        this.port = port;
        this.effects = effects;
        this.session = effects.newSessionId();
    }

    /** Returns whether a new client may use this number. */
    public boolean isConnectionIdFree(int connection) {
        return !connections.containsKey(connection);
    }

    /** Registers a new client, and returns false if there are too many. */
    public boolean onConnected(int connection) {
        if (connections.size() >= GuestLimits.CONNECTIONS_MAX) {
            return false;
        }
        Connection added = new Connection(connection);
        added.arrivalOrder = ++arrivalCount;
        connections.put(connection, added);
        activeConnections.add(connection);
        return true;
    }

    public void onReceived(int connection, Bytes data) {
        Connection known = activate(connection);
        if (known != null) {
            known.append(data);
            inputBytes += data.size();
        }
    }

    /** Reports that a client will send no more. It may still be waiting for output. */
    public void onInputEnded(int connection) {
        Connection known = activate(connection);
        if (known != null) {
            known.endInput();
        }
    }

    /** Reports that a client's socket has failed. */
    public void onDisconnected(int connection) {
        Connection known = activate(connection);
        if (known != null) {
            known.disconnect();
        }
    }

    private @Nullable Connection activate(int connection) {
        Connection known = connections.get(connection);
        if (known != null) {
            known.arrivalOrder = known.hasInput() ? known.arrivalOrder : ++arrivalCount;
            activeConnections.add(connection);
            awaitingInput.remove(connection);
        }
        return known;
    }

    /** Returns whether the driver should read from this client. */
    public boolean wantsInput(int connection) {
        Connection known = connections.get(connection);
        return known != null && known.wantsInput() && (inputBytes < INPUT_BYTES_MAX || known.pendingBytes() == 0);
    }

    /** Reports whether a client has so much unwritten output that further output should stay in the guest. */
    public void setBlocked(int connection, boolean isBlocked) {
        if (isBlocked && connections.containsKey(connection)) {
            blockedConnections.add(connection);
        } else if (blockedConnections.remove(connection)) {
            guestBusy = true;
        }
    }

    /** Reports the key of an event of the guest service. */
    public void onEvent(Bytes key) {
        guestBusy |= key.equals(GuestRequest.outputEventKey(session));
    }

    /** Makes the next step end the session, so that the guest sees its connections close immediately. */
    public void stop() {
        stopping = true;
    }

    public boolean isStopped() {
        return stopped;
    }

    /** Submits a step if one is needed. Returns the time by which it must be called again, unless an input arrives. */
    public long poll(long nowMillis) {
        if (stepInFlight || stopped) {
            return Long.MAX_VALUE;
        }
        if (nowMillis < backoffUntilMillis) {
            return backoffUntilMillis;
        }
        if (unresolvedStep == null) {
            if (!guestBusy && !stopping) {
                if (nowMillis < dueMillis && !hasInput()) {
                    return dueMillis;
                }
                if (nowMillis < gatherUntilMillis && !awaitingInput.isEmpty()) {
                    return gatherUntilMillis;
                }
            }
            guestBusy = false;
            List<SocketInput> inputs = nextStepNumber == 0 ? List.of() : takeInputs();
            unresolvedStep = new GuestRequest.Step(
                    guest, session, nextStepNumber, inputs, List.copyOf(blockedConnections), stopping);
        }
        stepInFlight = true;
        submittedMillis = nowMillis;
        effects.submit(unresolvedStep);
        return Long.MAX_VALUE;
    }

    private boolean hasInput() {
        return activeConnections.stream().map(connections::get).anyMatch(known -> known != null && known.hasInput());
    }

    private List<SocketInput> takeInputs() {
        List<Integer> candidates = new ArrayList<>(activeConnections.tailSet(lastServedConnection, false));
        candidates.addAll(activeConnections.headSet(lastServedConnection, true));
        NavigableMap<Long, SocketInput> inputs = new TreeMap<>();
        int space = GuestLimits.STEP_BYTES_MAX;
        for (int number : candidates) {
            Connection connection = connections.get(number);
            if (connection == null || !(connection.hasInput() || connection.isGuestBufferFull())) {
                activeConnections.remove(number);
                continue;
            }
            if (space == 0 || inputs.size() == GuestLimits.STEP_CONNECTIONS_MAX) {
                break;
            }
            SocketInput input = connection.nextInput(port, space);
            inputs.put(connection.arrivalOrder, input);
            space -= input.data().size();
            lastServedConnection = number;
            if (input.end() == SocketInput.End.CLOSE) {
                removeConnection(number);
            }
        }
        return List.copyOf(inputs.values());
    }

    /** Reports the result of the outstanding step, as confirmed by f + 1 replicas. */
    public void onStepCompleted(StepResult result, long nowMillis) {
        if (result.equals(StepResult.DEFERRED)) {
            stepInFlight = false;
            return;
        }
        if (!result.executed()) {
            resetSession("Its session has expired, or a result was lost", nowMillis);
            return;
        }
        stopped = unresolvedStep != null && unresolvedStep.endsSession();
        stepInFlight = false;
        unresolvedStep = null;
        nextStepNumber++;
        guestBusy |= result.hasMoreWork();
        dueMillis = nowMillis + Math.min(HEARTBEAT_MILLIS, Math.max(TIMER_MILLIS_MIN, result.millisUntilTimer()));
        gatherUntilMillis = nowMillis + Math.min(GATHER_MILLIS_MAX, (nowMillis - submittedMillis) / 3);
        awaitingInput.clear();
        result.outputs().forEach(output -> deliver(output, nowMillis));
    }

    private void deliver(SocketOutput output, long nowMillis) {
        int number = output.connection();
        Connection connection = activate(number);
        if (connection == null) {
            return;
        }
        connection.acknowledge(output);
        inputBytes -= output.acceptedBytes();
        if (!output.data().isEmpty() && !connection.isDisconnected()) {
            effects.write(number, output.data());
            if (!connection.hasInput()) {
                awaitingInput.add(number);
            }
        }
        switch (output.end()) {
            case NONE -> {}
            case SHUTDOWN -> effects.shutdown(number);
            case CLOSE -> {
                removeConnection(number);
                effects.close(number);
            }
            case REFUSED -> {
                removeConnection(number);
                effects.abort(number);
                warn(
                        "The guest " + guest + " refused a connection to port " + port
                                + ". To see its ports and connections, run: pbft guest status",
                        nowMillis);
            }
        }
    }

    /** Reports that the outstanding step has no known result. It is sent again under the same number. */
    public void scheduleRetry(long nowMillis) {
        stepInFlight = false;
        backoffUntilMillis = nowMillis + RETRY_MILLIS;
    }

    /** Reports that the service has rejected the outstanding step, for example because the guest was removed. */
    public void onStepRejected(String reason, long nowMillis) {
        resetSession(reason, nowMillis);
        backoffUntilMillis = nowMillis + HEARTBEAT_MILLIS;
    }

    private void resetSession(String reason, long nowMillis) {
        warn(
                "Cannot continue to forward to the guest " + guest + ". " + reason + ". All connections were reset",
                nowMillis);
        connections.keySet().forEach(effects::abort);
        connections.clear();
        inputBytes = 0;
        activeConnections.clear();
        blockedConnections.clear();
        awaitingInput.clear();
        stopped = stopping;
        stepInFlight = false;
        unresolvedStep = null;
        session = effects.newSessionId();
        nextStepNumber = 0;
        dueMillis = nowMillis;
    }

    private void removeConnection(int connection) {
        Connection removed = connections.remove(connection);
        inputBytes -= removed == null ? 0 : removed.pendingBytes();
        activeConnections.remove(connection);
        blockedConnections.remove(connection);
        awaitingInput.remove(connection);
    }

    private void warn(String message, long nowMillis) {
        if (nowMillis >= nextWarningMillis) {
            nextWarningMillis = nowMillis + WARNING_INTERVAL_MILLIS;
            effects.warn(message);
        }
    }
}
