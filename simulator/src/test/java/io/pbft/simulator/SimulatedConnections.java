package io.pbft.simulator;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.runtime.ClientClock;
import io.pbft.client.runtime.Network;
import io.pbft.client.runtime.TickTimer;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.CompactReplyCodec;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.InFlightMessage;
import io.pbft.simulator.world.SimNetwork;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Runs a whole {@link PbftClient} in a simulated world, in virtual time. Each connection has a limited bandwidth, and a send
 * queue like that of a real replica: it drops its oldest frames, and stops the replica's reading while it is half full.
 *
 * <p>The simulation's thread is the client's own thread, so a call never waits for capacity. Not thread-safe.
 */
public final class SimulatedConnections implements Network, SimNetwork.Endpoint {
    private static final int QUEUE_BYTES_MAX = 4 << 20;

    private final World world;
    private final int bytesPerMicro;
    private final int endpoint;
    private final ScheduledExecutorService executor;
    private final TickTimer tickTimer;

    /** The connections by replica ID. A connection that is down is null. */
    private final Connection[] connections;

    private Listener listener;

    /** @param bytesPerMicro the bandwidth from each replica, in MB/s */
    public SimulatedConnections(World world, int bytesPerMicro) {
        this.world = world;
        this.bytesPerMicro = bytesPerMicro;
        this.connections = new Connection[world.options().replicas()];
        this.endpoint = world.network().addEndpoint(this);
        InvocationHandler scheduler = (proxy, method, args) -> {
            long micros = method.getName().equals("schedule") ? ((TimeUnit) args[2]).toMicros((long) args[1]) : 0;
            world.eventQueue().scheduleAfter(micros, (Runnable) args[0]);
            return null;
        };
        this.executor = (ScheduledExecutorService) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {ScheduledExecutorService.class}, scheduler);
        ClientClock clock = new ClientClock(
                () -> 1_000 * world.now(),
                () -> World.START_WALL_MILLIS + world.now() / 1_000,
                new Random(world.options().seed()));
        this.tickTimer = new TickTimer(executor, clock);
    }

    public PbftClient connect(ClientConfig config) {
        try {
            Method connect = PbftClient.class.getDeclaredMethod("connect", ClientConfig.class, Network.class);
            connect.setAccessible(true);
            return (PbftClient) connect.invoke(null, config.withCallbacks(Runnable::run), this);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot connect the client to the simulated network", e);
        }
    }

    /** Opens or breaks the connection to a replica. A broken connection loses its queued frames. */
    public void setConnected(int replica, boolean up) {
        connections[replica] = up ? new Connection(replica) : null;
        if (up) {
            listener.onHandshake();
            listener.onEraAnnounced(replica, 0);
        }
        listener.onConnection(replica, up);
    }

    private final class Connection {
        private final int replica;
        private final Deque<Bytes> queue = new ArrayDeque<>();
        private final List<Message> unread = new ArrayList<>();
        private long queuedBytes;
        private boolean isWriting;
        private boolean isBacklogged;

        Connection(int replica) {
            this.replica = replica;
        }

        void sendToReplica(Message message) {
            if (isBacklogged) {
                unread.add(message);
            } else {
                world.network().send(endpoint, NodeId.replica(replica), message, 0);
            }
        }

        void sendToClient(Bytes frame) {
            while (!queue.isEmpty() && queuedBytes + frame.size() > QUEUE_BYTES_MAX) {
                queuedBytes -= queue.remove().size();
            }
            queue.add(frame);
            queuedBytes += frame.size();
            isBacklogged |= queuedBytes >= QUEUE_BYTES_MAX / 2;
            if (!isWriting) {
                writeNext();
            }
        }

        private void writeNext() {
            isWriting = !queue.isEmpty();
            if (!isWriting) {
                return;
            }
            Bytes frame = queue.remove();
            queuedBytes -= frame.size();
            if (isBacklogged && queuedBytes < QUEUE_BYTES_MAX / 4) {
                isBacklogged = false;
                unread.forEach(this::sendToReplica);
                unread.clear();
            }
            world.eventQueue().scheduleAfter(frame.size() / bytesPerMicro, () -> {
                if (connections[replica] == this) {
                    listener.onFrame(replica, frame);
                    writeNext();
                }
            });
        }
    }

    @Override
    public void start(Listener to) {
        listener = to;
        for (int replica = 0; replica < connections.length; replica++) {
            setConnected(replica, true);
        }
    }

    @Override
    public boolean send(int replica, Bytes frame) {
        if (connections[replica] != null && EraProofChain.decodeRequest(frame).isEmpty()) {
            connections[replica].sendToReplica(Codec.decode(frame));
        }
        return connections[replica] != null;
    }

    @Override
    public void deliver(InFlightMessage parcel) {
        Connection connection = connections[parcel.from().index()];
        if (connection != null) {
            connection.sendToClient(
                    parcel.message() instanceof Reply reply
                            ? CompactReplyCodec.encode(reply)
                            : Codec.encodeShared(parcel.message()));
        }
    }

    /** The client handles frames in no virtual time, so its backlog never lasts. */
    @Override
    public void pauseReading(int replica) {}

    @Override
    public void resumeReading(int replica) {}

    @Override
    public void switchMembership(ClusterConfig next) {
        throw new UnsupportedOperationException("these connections stay in era 0");
    }

    @Override
    public ScheduledExecutorService executor() {
        return executor;
    }

    @Override
    public TickTimer tickTimer() {
        return tickTimer;
    }

    @Override
    public boolean isOnExecutor() {
        return true;
    }

    @Override
    public void close() {}

    @Override
    public NodeId node() {
        return NodeId.client(0);
    }

    @Override
    public String name() {
        return "c0";
    }

    @Override
    public boolean isReachableFrom(int from, long now) {
        return true;
    }

    @Override
    public void verifyCorrupted(InFlightMessage parcel) {}

    @Override
    public boolean faulty() {
        return false;
    }
}
