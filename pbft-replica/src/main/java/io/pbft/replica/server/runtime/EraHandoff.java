package io.pbft.replica.server.runtime;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.replica.server.disk.OpenDisk;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.Inbound;
import io.pbft.transport.Transport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * What a replica takes along from one era to the next: its disk, its connections, and what has come over them and was not served
 * yet. While nobody is there to serve them, each connection is read from up to its next frame, and its sender waits. To the next
 * era all that waited is as if it came just then: it is verified anew, by that era's rules.
 *
 * <p>Thread-safe.
 */
public final class EraHandoff implements FrameHandler {
    /** One that came over a connection that is not read from meanwhile. */
    private record Held(Inbound from, Bytes frame) {}

    private record Waiting(NodeId from, Bytes frame) {}

    private final Transport transport;
    private final Map<Integer, PublicKey> served;

    @GuardedBy("this")
    private final List<Waiting> waiting = new ArrayList<>();

    @GuardedBy("this")
    private final List<Held> held = new ArrayList<>();

    @GuardedBy("this")
    private @Nullable FrameHandler next;

    @GuardedBy("this")
    private @Nullable OpenDisk disk;

    /**
     * From {@link #begin} on it keeps what comes.
     *
     * @param served the clients of the era before, and their keys: they are those of the next
     */
    EraHandoff(Transport transport, Map<Integer, PublicKey> served) {
        this.transport = transport;
        this.served = served;
    }

    EraHandoff begin() {
        transport.handle(this);
        return this;
    }

    Transport transport() {
        return transport;
    }

    Map<Integer, PublicKey> served() {
        return served;
    }

    /** The disk, where it stands at what the next era begins with: otherwise that reads it anew. */
    synchronized Optional<OpenDisk> disk() {
        return Optional.ofNullable(disk);
    }

    synchronized void leave(OpenDisk open) {
        disk = open;
    }

    /** What the era before has taken in and not served. */
    synchronized void add(NodeId from, Bytes frame) {
        waiting.add(new Waiting(from, frame));
    }

    @Override
    public synchronized void onFrame(Inbound from, Bytes frame) {
        if (next == null) {
            from.pauseReading();
            held.add(new Held(from, frame));
        } else {
            next.onFrame(from, frame);
        }
    }

    @Override
    public void onPeer(NodeId peer, boolean up) {
        // Whoever is next is told who is there.
    }

    /** There is no next era here after all. */
    public void close() {
        transport.close();
        disk().ifPresent(OpenDisk::close);
    }

    /**
     * The next era is there.
     *
     * @param handler takes what comes from now on
     * @param before takes what waited, first
     */
    void end(FrameHandler handler, BiConsumer<NodeId, Bytes> before) {
        synchronized (this) {
            waiting.forEach(each -> before.accept(each.from(), each.frame()));
            waiting.clear();
            next = handler;
            for (Held each : held) {
                // In this order: the handler may pause it again. What is read meanwhile waits for this to end.
                each.from().resumeReading();
                handler.onFrame(each.from(), each.frame());
            }
            held.clear();
        }
        transport.handle(handler);
    }
}
