package io.pbft.cli.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.cluster.ClientKey;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportThreads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests status queries with slow replicas or an outdated {@code cluster.json}. */
class ClusterProbeTest {
    private static final int ERAS = 3;
    private static final Duration PATIENCE = Duration.ofMinutes(1);

    private final List<Signer> replicas =
            IntStream.range(0, 4).mapToObj(id -> signer("replica " + id)).toList();
    private final Signer administrator = signer("administrator");
    private final List<Link> links = new CopyOnWriteArrayList<>();
    private final AtomicInteger questions = new AtomicInteger();

    /** Completes when a replica receives a follow-up query. */
    private final CompletableFuture<Void> askedForMore = new CompletableFuture<>();

    private static Bytes key(String whose) {
        return Digest.of(Bytes.utf8(whose)).toBytes();
    }

    private static Signer signer(String whose) {
        return new Ed25519().signer(key(whose));
    }

    private ClusterConfig cluster(List<Transport> servers) {
        return clusterAt(id -> servers.get(id).listenAddress().getPort());
    }

    private ClusterConfig clusterAt(IntUnaryOperator ports) {
        return new ClusterConfig(
                Digest.of(Bytes.utf8("a cluster")),
                IntStream.range(0, 4)
                        .mapToObj(id -> new ReplicaInfo(
                                id,
                                "127.0.0.1",
                                ports.applyAsInt(id),
                                replicas.get(id).publicKey()))
                        .toList(),
                List.of(new ClientInfo(0, signer("client").publicKey())),
                ProtocolParameters.DEFAULT,
                new Administrators(1, List.of(administrator.publicKey())));
    }

    /** Returns a transition to the next era with the same replicas. */
    private Link link(ClusterConfig from) {
        Plan plan = new Plan(from.era().number() + 1, from.replicas(), from.parameters(), 0, Long.MAX_VALUE);
        long seq = from.era().base().seq() + 320;
        List<Signed<Checkpoint>> proof = new ArrayList<>();
        for (int id = 0; id < 3; id++) {
            proof.add(new Sealer(from.clusterId(), NodeId.replica(id), replicas.get(id))
                    .in(from.era())
                    .seal(new Checkpoint(
                            seq,
                            Digest.ZERO,
                            id,
                            from.era().number(),
                            Optional.of(new Checkpoint.Boundary(seq, plan.digest()))))
                    .message());
        }
        return new Link(
                plan.approve(from.clusterId(), List.of(administrator)),
                new CheckpointCertificate(seq, Digest.ZERO, proof));
    }

    /** Reports the newest era and returns {@code shown} links per response, once {@code begins} has completed. */
    private final class Replica implements FrameHandler {
        private final int shown;
        private final CompletableFuture<Void> begins;

        Replica(int shown, CompletableFuture<Void> begins) {
            this.shown = shown;
            this.begins = begins;
        }

        @Override
        public void onFrame(InboundConnection from, Bytes frame) {
            Optional<EraProofChain.KnownEra> known = EraProofChain.decodeRequest(frame);
            if (known.isEmpty()) {
                from.respond(Lane.PRIORITY, status(frame.asReadOnlyBuffer().getLong(1)));
                return;
            }
            questions.incrementAndGet();
            int first = (int) known.get().era();
            if (first > 0) {
                askedForMore.complete(null);
            }
            var unused = begins.thenRun(() -> EraProofChain.encodeResponse(
                            known.get(), links.subList(first, Math.min(first + shown, ERAS)), List.of())
                    .ifPresent(answer -> from.respond(Lane.BULK, answer)));
        }

        private static Bytes status(long nonce) {
            byte[] news = ("{\"status\":{\"state\":\"NORMAL\",\"era\":" + ERAS
                            + "},\"ready\":true,\"notReady\":\"\",\"version\":\"\"}")
                    .getBytes(StandardCharsets.UTF_8);
            return Bytes.wrap(ByteBuffer.allocate(1 + Long.BYTES + news.length)
                    .put((byte) 65)
                    .putLong(nonce)
                    .put(news)
                    .array());
        }

        @Override
        public void onPeerConnection(NodeId peer, boolean up) {}
    }

    /** Sends its status with a delay, which starts once it has the query and {@code after} has completed. */
    private record DelayedReplica(CompletableFuture<Void> after, int seconds, CompletableFuture<Void> responded)
            implements FrameHandler {
        DelayedReplica(CompletableFuture<Void> after, int seconds) {
            this(after, seconds, new CompletableFuture<>());
        }

        @Override
        public void onFrame(InboundConnection from, Bytes frame) {
            if (EraProofChain.decodeRequest(frame).isEmpty()) {
                Bytes status = Replica.status(frame.asReadOnlyBuffer().getLong(1));
                Runnable respond = () -> {
                    from.respond(Lane.PRIORITY, status);
                    responded.complete(null);
                };
                var unused = after.thenRunAsync(respond, CompletableFuture.delayedExecutor(seconds, TimeUnit.SECONDS));
            }
        }

        @Override
        public void onPeerConnection(NodeId peer, boolean up) {}
    }

    private Transport server(int id, FrameHandler handler) {
        Transport server = new Transport(
                TransportConfig.replica(
                        NodeId.replica(id),
                        key("replica " + id),
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        Map.of(),
                        Map.of(
                                NodeId.replica(id), replicas.get(id).publicKey(),
                                NodeId.client(0), signer("client").publicKey())),
                handler);
        server.start();
        return server;
    }

    /** Returns the era that a client reaches from the initial configuration. */
    private long followed(int shown) {
        Replica replica = new Replica(shown, CompletableFuture.completedFuture(null));
        return followed(List.of(replica, replica, replica, replica));
    }

    private long followed(List<Replica> handlers) {
        List<Transport> servers = new ArrayList<>();
        try {
            for (int id = 0; id < handlers.size(); id++) {
                servers.add(server(id, handlers.get(id)));
            }
            ClusterConfig first = cluster(servers);
            for (ClusterConfig newest = first; links.size() < ERAS; newest = newest.next(links.get(links.size() - 1))) {
                links.add(link(newest));
            }
            return ClusterProbe.discoverConfig(new ClientKey(0, key("client")), first, PATIENCE)
                    .era()
                    .number();
        } finally {
            servers.forEach(Transport::close);
        }
    }

    /** A command that starts slowly receives only the first response before its timeout. */
    @Test
    void timeoutOfSlowReplicasStartsAtFirstResponse() {
        DelayedReplica first = new DelayedReplica(CompletableFuture.completedFuture(null), 4);
        DelayedReplica later = new DelayedReplica(first.responded(), 3);
        DelayedReplica silent = new DelayedReplica(new CompletableFuture<>(), 0);
        List<Transport> servers = List.of(server(0, first), server(1, later), server(2, later), server(3, silent));
        try {
            List<ProbeResult> results =
                    ClusterProbe.queryAll(new ClientKey(0, key("client")), cluster(servers), Duration.ofMillis(6_900));
            assertThat(results).extracting(result -> result.report() != null).containsExactly(true, true, true, false);
            assertThat(results.get(3).silent()).isTrue();
        } finally {
            servers.forEach(Transport::close);
        }
    }

    @Test
    void unknownClientKeyIsReportedAsRejected() {
        try (Transport server = server(0, new DelayedReplica(new CompletableFuture<>(), 0));
                TransportThreads threads = new TransportThreads("test", 1);
                ReplicaQuery query = new ReplicaQuery(
                        clusterAt(id -> server.listenAddress().getPort() + id),
                        new ClientKey(0, key("revoked")),
                        0,
                        threads)) {
            query.start(Optional.empty());
            assertThat(awaitFailure(query)).isEqualTo(ProbeResult.CLIENT_KEY_REJECTED);
        }
    }

    /** The relay closes the connection like a replica whose handshake timeout expires before the client's certificate arrives. */
    @Test
    void unfinishedHandshakeIsNotReportedAsARejectedKey() throws IOException {
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (Transport server = server(0, new DelayedReplica(new CompletableFuture<>(), 0));
                ServerSocket relay = new ServerSocket(0, 1_000, loopback);
                TransportThreads threads = new TransportThreads("test", 1);
                ReplicaQuery query = new ReplicaQuery(
                        clusterAt(id -> relay.getLocalPort() + id), new ClientKey(0, key("client")), 0, threads)) {
            query.start(Optional.empty());
            try (Socket client = relay.accept();
                    Socket replica = new Socket(loopback, server.listenAddress().getPort())) {
                relayRecord(client, replica);
                var unused = CompletableFuture.runAsync(() -> relayAll(replica, client));
                // Only the client's certificate and signature are this long.
                assertThat(client.getInputStream().readNBytes(200)).hasSize(200);
                client.shutdownOutput();
                assertThat(awaitFailure(query)).isEqualTo(ProbeResult.CLOSED_BEFORE_ACCEPTED);
            }
        }
    }

    private static void relayRecord(Socket from, Socket to) throws IOException {
        byte[] header = from.getInputStream().readNBytes(5);
        to.getOutputStream().write(header);
        int length = ByteBuffer.wrap(header).getShort(3);
        to.getOutputStream().write(from.getInputStream().readNBytes(length));
    }

    private static void relayAll(Socket from, Socket to) {
        try {
            from.getInputStream().transferTo(to.getOutputStream());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the first diagnosis after the handshake has ended. */
    private static String awaitFailure(ReplicaQuery query) {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        String problem;
        do {
            problem = query.await(System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(100))
                    .problem();
        } while (problem.equals(ProbeResult.UNRESPONSIVE) && System.nanoTime() < deadline);
        return problem;
    }

    @Test
    void longHistoryIsFetchedInSeveralResponses() {
        assertThat(followed(1)).isEqualTo(ERAS);
        assertThat(questions).as("to each replica").hasValue(replicas.size() * ERAS);
    }

    /** Uses more queries than a pool sized by the CPU count has threads. */
    @Test
    void allQueriesRunConcurrently() {
        int replicas = 2 * Runtime.getRuntime().availableProcessors() + 2;
        CountDownLatch notAsked = new CountDownLatch(replicas);
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        List<Boolean> allWereAsked = ClusterProbe.runConcurrently(
                IntStream.range(0, replicas).boxed().toList(), replica -> {
                    notAsked.countDown();
                    return isOver(notAsked, deadline);
                });
        assertThat(allWereAsked).hasSize(replicas).containsOnly(true);
    }

    private static boolean isOver(CountDownLatch latch, long deadline) {
        try {
            return latch.await(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Former members may be offline or faulty. */
    @Test
    void slowReplicaDoesNotDelayOtherQueries() {
        Replica late = new Replica(1, askedForMore);
        Replica prompt = new Replica(1, CompletableFuture.completedFuture(null));
        assertThat(followed(List.of(late, late, late, prompt))).isEqualTo(ERAS);
    }

    @Test
    void completeHistoryNeedsOnlyOneQuery() {
        assertThat(followed(ERAS)).isEqualTo(ERAS);
        assertThat(questions).as("to each replica").hasValue(replicas.size());
    }
}
