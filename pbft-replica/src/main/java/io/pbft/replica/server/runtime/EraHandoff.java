package io.pbft.replica.server.runtime;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.replica.server.disk.SharedStorage;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Transport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Carries a replica's storage, connections and unprocessed messages from one era to the next. During the switch, each
 * connection is paused after its next frame. The new era treats all carried messages as newly received and verifies
 * them under its own rules.
 *
 * <p>Thread-safe.
 */
public final class EraHandoff implements FrameHandler {
    /** A frame whose connection is paused until the switch completes. */
    private record PausedFrame(InboundConnection from, Bytes frame) {}

    private record UnprocessedFrame(NodeId from, Bytes frame) {}

    private final Transport transport;
    private final Map<Integer, PublicKey> clientKeys;
    private final Map<NodeId, Bytes> greetings;

    /** The greetings of the connections that were opened during the switch. */
    @GuardedBy("this")
    private final Map<NodeId, Bytes> newGreetings = new TreeMap<>();

    @GuardedBy("this")
    private final List<UnprocessedFrame> unprocessedFrames = new ArrayList<>();

    @GuardedBy("this")
    private final List<PausedFrame> pausedFrames = new ArrayList<>();

    @GuardedBy("this")
    private @Nullable FrameHandler nextHandler;

    @GuardedBy("this")
    private @Nullable SharedStorage sharedStorage;

    @GuardedBy("this")
    private @Nullable OutOfMemoryError dialerFailure;

    /**
     * Creates a handoff, which buffers frames once {@link #startBuffering} is called.
     *
     * @param clientKeys the clients of the previous era and their keys, which carry over to the next
     * @param greetings the last greeting of each replica, which an open connection does not repeat
     */
    EraHandoff(Transport transport, Map<Integer, PublicKey> clientKeys, Map<NodeId, Bytes> greetings) {
        this.transport = transport;
        this.clientKeys = clientKeys;
        this.greetings = greetings;
    }

    EraHandoff startBuffering() {
        transport.setHandler(this);
        return this;
    }

    Transport transport() {
        return transport;
    }

    Map<Integer, PublicKey> clientKeys() {
        return clientKeys;
    }

    Map<NodeId, Bytes> greetings() {
        return greetings;
    }

    /** Returns the open storage if it is at the next era's initial state. Otherwise, that era must reopen it. */
    synchronized Optional<SharedStorage> sharedStorage() {
        return Optional.ofNullable(sharedStorage);
    }

    synchronized void handOverStorage(SharedStorage open) {
        sharedStorage = open;
    }

    /** Adds a frame that the previous era received but did not process. */
    synchronized void addUnprocessedFrame(NodeId from, Bytes frame) {
        unprocessedFrames.add(new UnprocessedFrame(from, frame));
    }

    @Override
    public synchronized void onFrame(InboundConnection from, Bytes frame) {
        if (nextHandler == null) {
            from.pauseReading();
            pausedFrames.add(new PausedFrame(from, frame));
        } else {
            nextHandler.onFrame(from, frame);
        }
    }

    @Override
    public synchronized void onGreeting(NodeId peer, Bytes greeting) {
        if (nextHandler != null) {
            nextHandler.onGreeting(peer, greeting);
        } else if (peer.isReplica()) {
            newGreetings.put(peer, greeting);
        }
    }

    @Override
    public void onPeerConnection(NodeId peer, boolean up) {
        // The next handler is notified of the connected peers when it takes over.
    }

    @Override
    public synchronized void onDialerFailed(OutOfMemoryError cause) {
        dialerFailure = cause;
        if (nextHandler != null) {
            nextHandler.onDialerFailed(cause);
        }
    }

    /** Releases the resources if the next era cannot start. */
    public void close() {
        transport.close();
        sharedStorage().ifPresent(SharedStorage::close);
    }

    /**
     * Hands over to the next era.
     *
     * @param handler receives all further frames
     * @param before first receives the frames left by the previous era
     */
    void complete(FrameHandler handler, BiConsumer<NodeId, Bytes> before) {
        synchronized (this) {
            newGreetings.forEach(handler::onGreeting);
            unprocessedFrames.forEach(each -> before.accept(each.from(), each.frame()));
            unprocessedFrames.clear();
            nextHandler = handler;
            if (dialerFailure != null) {
                handler.onDialerFailed(dialerFailure);
            }
            for (PausedFrame each : pausedFrames) {
                // Resume first, because the handler may pause again. Frames read in the meantime wait for the lock.
                each.from().resumeReading();
                handler.onFrame(each.from(), each.frame());
            }
            pausedFrames.clear();
        }
        transport.setHandler(handler);
    }
}
