package io.pbft.benchmarks.attack;

import io.pbft.client.ClientConfig;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Request;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** An authorized client with a valid key that violates the protocol. */
final class RogueClient implements FrameHandler, AutoCloseable {
    private static final int VALUE_BYTES = 100;
    private static final int LARGE_VALUE_BYTES = 200_000;
    private static final Bytes KEY = Bytes.utf8("rogue");
    private static final int REQUESTS_PER_PAUSE = 64;
    private static final int EPOCH_RANDOM_BITS = 20;

    /** The client's misbehavior. */
    enum Behavior {
        /** Sends valid single-operation requests as fast as it can sign them. */
        FLOOD,
        /** Floods the replicas with requests that have invalid signatures. */
        FORGED,
        /** Sends each replica a different operation with the same request number. */
        SPLIT,
        /** Signs requests without sending them, to measure the cost of sharing the machine. */
        SILENT,
        /** Repeatedly requests a large value and never reads the replies. */
        DEAF,
        /** Reads a small value as often as it can. */
        READS,
        /** Reads a large value as often as it can. */
        LARGE_READS;

        static Behavior of(String name) {
            return valueOf(name.toUpperCase(Locale.ROOT));
        }
    }

    private final Behavior behavior;
    private final int client;
    private final List<NodeId> replicas;
    private final Sealer sealer;
    private final Transport transport;
    private final Thread thread = new Thread(this::attack, "rogue");
    private final long epoch = System.currentTimeMillis() << EPOCH_RANDOM_BITS;
    private final CountDownLatch connected;
    private volatile boolean attacking = true;

    private RogueClient(ClientConfig config, Behavior behavior) {
        this.behavior = behavior;
        this.client = config.clientId();
        ClusterConfig cluster = config.cluster();
        NodeId self = NodeId.client(client);
        this.sealer = new Sealer(cluster.clusterId(), self, new Ed25519().signer(config.privateKey()));
        TransportConfig known = TransportConfig.client(cluster, self, cluster.key(self), config.privateKey());
        this.replicas = List.copyOf(known.replicaAddresses().keySet());
        this.connected = new CountDownLatch(replicas.size());
        this.transport = new Transport(known, this);
        thread.setDaemon(true);
    }

    /** Connects to all replicas and starts the attack. */
    static RogueClient connect(ClientConfig config, Behavior way) throws InterruptedException {
        RogueClient rogue = new RogueClient(config, way);
        rogue.transport.start();
        rogue.connected.await();
        rogue.thread.start();
        return rogue;
    }

    private void attack() {
        if (behavior == Behavior.DEAF || behavior == Behavior.LARGE_READS) {
            broadcast(signRequest(1, new KvOperation.Put(KEY, Bytes.wrap(new byte[LARGE_VALUE_BYTES]))));
        }
        for (long number = 1; attacking; number++) {
            switch (behavior) {
                case FLOOD -> broadcast(signRequest(number, putOperation(0)));
                case FORGED -> {
                    Signed<Request> valid = signRequest(number, putOperation(0));
                    broadcast(new Signed<>(valid.statement(), VoteFlood.corruptSignature(valid.signature())));
                }
                case SPLIT -> {
                    for (NodeId replica : replicas) {
                        sendTo(replica, Codec.encode(signRequest(number, putOperation(replica.index()))));
                    }
                }
                case SILENT -> {
                    for (NodeId replica : replicas) {
                        var unused = Codec.encode(signRequest(number, putOperation(replica.index())));
                    }
                }
                case DEAF, READS, LARGE_READS -> {
                    ReadRequest read = new ReadRequest(number, false, true, new KvOperation.Get(KEY).encode());
                    replicas.forEach(replica -> sendTo(replica, Codec.encode(read)));
                }
            }
            if (number % REQUESTS_PER_PAUSE == 0) {
                pause();
            }
        }
    }

    private static KvOperation putOperation(int what) {
        byte[] value = new byte[VALUE_BYTES];
        value[0] = (byte) what;
        return new KvOperation.Put(KEY, Bytes.wrap(value));
    }

    private Signed<Request> signRequest(long number, KvOperation operation) {
        // The client never waits for results, so each request acknowledges all earlier ones.
        Request request = new Request(client, epoch, number, number, -1, List.of(operation.encode()));
        return sealer.seal(request).message();
    }

    private void broadcast(Signed<Request> request) {
        byte[] frame = Codec.encode(request);
        replicas.forEach(replica -> sendTo(replica, frame));
    }

    private void sendTo(NodeId replica, byte[] frame) {
        transport.send(replica, Lane.BULK, Bytes.wrap(frame));
    }

    private static void pause() {
        try {
            TimeUnit.MILLISECONDS.sleep(1);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void onFrame(InboundConnection from, Bytes frame) {
        if (behavior == Behavior.DEAF) {
            from.pauseReading();
        }
    }

    @Override
    public void onPeerConnection(NodeId peer, boolean up) {
        // Only the initial connections matter. The attack continues if a peer disconnects.
        connected.countDown();
    }

    @Override
    public void close() {
        attacking = false;
        transport.close();
    }
}
