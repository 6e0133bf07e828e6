package io.pbft.etcd.server;

import static io.pbft.etcd.server.GrpcTestClient.TIMEOUT_SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.Lease.LeaseKeepAliveRequest;
import io.pbft.etcd.api.Lease.LeaseKeepAliveResponse;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import io.pbft.etcd.server.GrpcTestClient.Stream;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import io.pbft.transport.BufferLimit;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Blocks the front end's executor, so that its queue shrinks only if the threads of the connections process it. */
@Tag("slow")
class BackpressureTest {
    private static final String WATCH = "etcdserverpb.Watch/Watch";
    private static final int SMALL_REQUESTS = 10_000;

    private static TestCluster cluster;

    private final ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor();
    private final CompletableFuture<Void> unblocked = new CompletableFuture<>();
    private final EventLoopGroup loops = new MultiThreadIoEventLoopGroup(4, NioIoHandler.newFactory());
    private ClusterEtcd etcd;
    private InetSocketAddress address;

    record Create(WatchCreateRequest createRequest) {}

    record Empty() {}

    record Progress(Empty createRequest, Empty cancelRequest, Empty progressRequest) {}

    @BeforeAll
    static void startCluster() {
        cluster = TestCluster.of(() -> Services.of(new KvStateMachine()).with(EtcdMachine.SERVICE, new EtcdMachine()))
                .start();
    }

    @AfterAll
    static void stopCluster() {
        cluster.close();
    }

    @BeforeEach
    void start() throws IOException {
        executor.execute(unblocked::join);
        etcd = ClusterEtcd.start(cluster.clientConfig(0), executor, ClusterEtcd.Options.DEFAULT);
        ListenOptions listen = ListenOptions.loopback(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        address = EtcdServer.bind(loops, etcd, listen, null, new BufferLimit(64 << 20));
    }

    @AfterEach
    void stop() {
        unblocked.complete(null);
        etcd.close();
        executor.shutdown();
        loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
    }

    @ParameterizedTest
    @CsvSource({"grpc, 10000, 0", "grpc, 3, 900000", "json, 10000, 0", "json, 3, 900000"})
    void manyOrLargeRequestsDoNotAccumulateInTheQueue(String protocol, int count, int keyBytes) throws Exception {
        // The core rejects this request as soon as it leaves the queue.
        CompletableFuture<?> oldest = etcd.put(PutRequest.of(Bytes.EMPTY, Bytes.EMPTY, 0));
        byte[] key = new byte[keyBytes];
        if (protocol.equals("grpc")) {
            try (GrpcTestClient client = new GrpcTestClient(address)) {
                flood(client, create(Bytes.wrap(key)), count);
            }
        } else {
            String request =
                    "{\"create_request\":{\"key\":\"" + Base64.getEncoder().encodeToString(key) + "\"}}";
            HttpRequest post = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + address.getPort() + "/v3/watch"))
                    .POST(HttpRequest.BodyPublishers.ofString(request.repeat(count) + "malformed"))
                    .build();
            assertThat(HttpClient.newHttpClient()
                            .send(post, HttpResponse.BodyHandlers.ofString())
                            .body())
                    .contains("cannot decode");
        }
        assertThat(oldest).isCompletedExceptionally();
    }

    @Test
    void correctClientKeepsItsLeaseAndWatchWhileOthersFillTheQueue() throws Exception {
        AtomicBoolean done = new AtomicBoolean();
        ExecutorService threads = Executors.newCachedThreadPool();
        try (GrpcTestClient first = new GrpcTestClient(address);
                GrpcTestClient second = new GrpcTestClient(address);
                GrpcTestClient correct = new GrpcTestClient(address)) {
            List<Future<Object>> floods = List.of(first, second).stream()
                    .map(client -> threads.submit(() -> {
                        while (!done.get()) {
                            flood(client, new Progress(null, null, new Empty()), SMALL_REQUESTS);
                        }
                        return null;
                    }))
                    .toList();
            renewAndWatch(correct);
            done.set(true);
            for (Future<?> flood : floods) {
                flood.get();
            }
        } finally {
            threads.shutdownNow();
        }
    }

    private static void renewAndWatch(GrpcTestClient client) throws Exception {
        Bytes key = Bytes.utf8("leased");
        long lease = client.call(
                        "etcdserverpb.Lease/LeaseGrant",
                        new LeaseGrantRequest(TIMEOUT_SECONDS, 0),
                        LeaseGrantResponse.class)
                .id();
        Stream renewals = client.open("etcdserverpb.Lease/LeaseKeepAlive");
        Stream watch = client.open(WATCH).send(create(key));
        assertThat(watch.next(WatchResponse.class).created()).isTrue();
        for (int i = 0; i < 5; i++) {
            renewals.send(new LeaseKeepAliveRequest(lease));
            assertThat(renewals.next(LeaseKeepAliveResponse.class).ttl()).isEqualTo(TIMEOUT_SECONDS);
            PutResponse put = client.call("etcdserverpb.KV/Put", PutRequest.of(key, key, lease), PutResponse.class);
            assertThat(watch.next(WatchResponse.class).events())
                    .extracting(event -> event.kv().modRevision())
                    .containsExactly(put.header().revision());
        }
    }

    private static Create create(Bytes key) {
        return new Create(WatchCreateRequest.of(key, Bytes.EMPTY, 0));
    }

    /** Returns when the server has accepted all requests, because it has rejected a truncated last request. */
    private static void flood(GrpcTestClient client, Object request, int count) throws Exception {
        byte[] frame = GrpcTestClient.frame(request);
        ByteArrayOutputStream frames = new ByteArrayOutputStream();
        for (int i = 0; i < count; i++) {
            frames.writeBytes(frame);
        }
        frames.write(0);
        assertThat(client.open(WATCH).sendBytes(frames.toByteArray()).end().status())
                .isEqualTo("13 unexpected EOF");
    }
}
