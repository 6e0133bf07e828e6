package io.pbft.benchmarks.floor;

import io.pbft.benchmarks.Driver;
import io.pbft.client.ClientConfig;
import io.pbft.client.core.ClientCoreConfig;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.VerifierContext;
import io.pbft.protocol.VerifierResult;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * Drives clients of a {@link UnreplicatedServer}. Like a pbft client, each client keeps a few signed requests in flight,
 * batches waiting operations into the next request, and verifies the signature of every reply.
 */
public final class UnreplicatedDriver implements Driver {
    private static final int CONNECT_SECONDS_MAX = 60;
    private static final NodeId SERVER = NodeId.replica(0);

    private final List<Client> clients = new ArrayList<>();
    private volatile int activeClientCount = 1;

    public UnreplicatedDriver(Path directory, int activeClientCount) throws InterruptedException {
        for (int i = 0; i < activeClientCount; i++) {
            clients.add(new Client(ClientConfig.fromDirectory(directory, i)));
        }
        for (Client client : clients) {
            client.transport.start();
        }
        for (Client client : clients) {
            if (!client.connected.await(CONNECT_SECONDS_MAX, TimeUnit.SECONDS)) {
                throw new IllegalStateException("the server does not answer; see its log");
            }
        }
    }

    @Override
    public void prepare(int workers, int among) {
        activeClientCount = among;
        put(0, Bytes.EMPTY).join();
    }

    @Override
    public CompletableFuture<?> put(int worker, Bytes key, Bytes value) {
        return clients.get(worker % activeClientCount).submit(new KvOperation.Put(key, value).encode());
    }

    @Override
    public void close() {
        clients.forEach(Client::close);
    }

    /** An operation and the future for its result. */
    private record Call(Bytes operation, CompletableFuture<Bytes> result) {}

    private static final class Client implements FrameHandler {
        private final int id;
        private final Sealer sealer;
        private final Verifier verifier;
        private final Transport transport;
        private final CountDownLatch connected = new CountDownLatch(1);
        private final ExecutorService thread = Executors.newSingleThreadExecutor(task -> {
            Thread own = new Thread(task, "floor-client");
            own.setDaemon(true);
            return own;
        });
        private final long epoch = System.currentTimeMillis() << 20;

        // Accessed only by the client's thread.
        private final Deque<Call> queuedCalls = new ArrayDeque<>();
        private final Map<Long, Call> inFlight = new HashMap<>();
        private final TreeMap<Long, Integer> unansweredByRequest = new TreeMap<>();
        private long nextOperationNumber = 1;

        Client(ClientConfig config) {
            this.id = config.clientId();
            ClusterConfig cluster = config.cluster();
            NodeId self = NodeId.client(id);
            Ed25519 scheme = new Ed25519();
            this.sealer = new Sealer(cluster.clusterId(), self, scheme.signer(config.privateKey()));
            this.verifier = new Verifier(VerifierContext.of(cluster).withSelf(self), scheme, 1_024);
            ClusterConfig.ReplicaInfo server = cluster.replicas().get(SERVER.index());
            Map<NodeId, PublicKey> keys = new TreeMap<>(Map.of(SERVER, server.publicKey(), self, cluster.key(self)));
            Map<NodeId, InetSocketAddress> addresses =
                    Map.of(SERVER, InetSocketAddress.createUnresolved(server.host(), server.port()));
            this.transport = new Transport(
                    TransportConfig.client(self, config.privateKey(), new TreeMap<>(addresses), keys), this);
        }

        CompletableFuture<Bytes> submit(Bytes operation) {
            CompletableFuture<Bytes> done = new CompletableFuture<>();
            thread.execute(() -> {
                queuedCalls.add(new Call(operation, done));
                sendQueued();
            });
            return done;
        }

        private void sendQueued() {
            if (unansweredByRequest.size() >= ClientCoreConfig.DEFAULT_REQUESTS_MAX || queuedCalls.isEmpty()) {
                return;
            }
            List<Bytes> operations = new ArrayList<>();
            long first = nextOperationNumber;
            int bytes = 0;
            while (!queuedCalls.isEmpty()
                    && operations.size() < Limits.REQUEST_OPERATIONS_MAX
                    && bytes + queuedCalls.element().operation().size() <= Limits.REQUEST_BYTES_MAX) {
                Call call = queuedCalls.remove();
                operations.add(call.operation());
                bytes += call.operation().size();
                inFlight.put(nextOperationNumber++, call);
            }
            unansweredByRequest.put(first, operations.size());
            long lowest = unansweredByRequest.firstKey();
            Request request = new Request(id, epoch, lowest, first, -1, operations);
            transport.send(
                    SERVER,
                    Lane.BULK,
                    Bytes.wrap(Codec.encode(sealer.seal(request).message())));
        }

        @Override
        public void onFrame(InboundConnection from, Bytes frame) {
            thread.execute(() -> handleReply(from.peer(), frame));
        }

        private void handleReply(NodeId from, Bytes frame) {
            VerifierResult verdict;
            try {
                verdict = verifier.verify(from, Codec.decode(frame));
            } catch (MalformedMessage e) {
                throw new IllegalStateException("The server sent a malformed message", e);
            }
            if (!(verdict instanceof VerifierResult.Accepted accepted)) {
                throw new IllegalStateException("The server sent an invalid reply: " + verdict);
            }
            for (Reply.Item item : accepted.message().message(Reply.class).items()) {
                long number = item.leaf().number();
                Call call = inFlight.remove(number);
                if (call != null) {
                    unansweredByRequest.computeIfPresent(
                            unansweredByRequest.floorKey(number), (first, open) -> open == 1 ? null : open - 1);
                    call.result().completeAsync(() -> item.result().orElse(Bytes.EMPTY));
                }
            }
            sendQueued();
        }

        @Override
        public void onPeerConnection(NodeId peer, boolean up) {
            if (up) {
                connected.countDown();
            }
        }

        void close() {
            transport.close();
            thread.shutdownNow();
        }
    }
}
