package io.pbft.etcd;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.ClientConfig;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.api.Watch.WatchResponse;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.replica.Releases;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** Runs front ends on a real cluster in which one replica sends false replies, reads and events. */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ClusterEtcdTest {
    private static TestCluster cluster;
    private static ScheduledExecutorService loop;

    @BeforeAll
    static void start() {
        loop = Executors.newSingleThreadScheduledExecutor();
        // Version 1 has no etcd service, so it rejects the front end in the same way as an inactive service.
        cluster = TestCluster.of(() -> Releases.of("all", 1, Services.of(new KvStateMachine()))
                        .with(
                                2,
                                Services.of(new KvStateMachine()).with(EtcdMachine.SERVICE, new EtcdMachine()),
                                state -> {}))
                .withClients(2)
                .withLiar(3, "lie-reply,lie-read,lie-events")
                .start();
    }

    @AfterAll
    static void stop() {
        cluster.close();
        loop.shutdown();
    }

    private static ClusterEtcd frontEnd(ClientConfig config) {
        return ClusterEtcd.start(config, loop, ClusterEtcd.Options.DEFAULT);
    }

    private static <T> T await(CompletableFuture<T> future) throws Exception {
        return future.get(60, TimeUnit.SECONDS);
    }

    @Test
    @Order(1) // It activates the service.
    void frontEndsShareTheStoreOnceTheServiceIsActive() throws Exception {
        Bytes key = utf8("k");
        Bytes value = utf8("0123456".repeat(100_000));
        Responses responses = new Responses();
        try (ClusterEtcd writer = frontEnd(cluster.clientConfig(0))) {
            assertThatThrownBy(() -> await(writer.ready())).hasMessageContaining("upgrade activate --service etcd=2");
            cluster.activate("all", 2);
            ClusterEtcd reader = frontEnd(cluster.clientConfig(1));
            try (reader) {
                await(reader.ready());
                reader.watch(responses).send(Watch.WatchCreateRequest.of(key, Bytes.EMPTY, 0));
                assertThat(responses.next().created()).isTrue();
                assertThat(await(writer.put(PutRequest.of(key, value, 0)))
                                .header()
                                .revision())
                        .isEqualTo(2);
                assertThat(await(reader.range(RangeRequest.of(key)))
                                .kvs()
                                .get(0)
                                .value())
                        .isEqualTo(value);
                assertThat(responses.next().events().get(0).kv().value()).isEqualTo(value);
            }
            assertThat(await(responses.error)).isEqualTo(EtcdError.STOPPED);
            assertThatThrownBy(() -> await(reader.status())).hasMessageContaining(EtcdError.STOPPED.text());
        }
    }

    /** An error must not leave a front end that reports good health but no longer runs. */
    @Test
    void errorStopsTheFrontEndAndIsReported() throws Exception {
        Error thrown = new OutOfMemoryError("thrown by a test");
        Responses failing = new Responses() {
            @Override
            public void onResponse(WatchResponse response) {
                throw thrown;
            }
        };
        try (ClusterEtcd etcd = frontEnd(cluster.clientConfig(0))) {
            await(etcd.ready());
            etcd.watch(failing).send(Watch.WatchCreateRequest.of(utf8("k"), Bytes.EMPTY, 0));
            assertThat(await(etcd.crashCause())).isSameAs(thrown);
            assertThat(await(failing.error)).isEqualTo(EtcdError.STOPPED);
            assertThatThrownBy(() -> await(etcd.status())).hasMessageContaining(EtcdError.STOPPED.text());
        }
    }

    @Test
    void secondErrorWhileStoppingStillEndsHealthAndQueuedCalls() throws Exception {
        try (ClusterEtcd etcd = frontEnd(cluster.clientConfig(0))) {
            CompletableFuture<CompletableFuture<?>> queued = new CompletableFuture<>();
            Watch.Listener failing = new Watch.Listener() {
                @Override
                public void onResponse(WatchResponse response) {
                    queued.complete(etcd.status());
                    throw new OutOfMemoryError("thrown by a test");
                }

                @Override
                public void onError(EtcdException cause) {
                    throw new OutOfMemoryError("thrown by a test again");
                }
            };
            await(etcd.ready());
            etcd.watch(failing).send(Watch.WatchCreateRequest.of(utf8("k"), Bytes.EMPTY, 0));
            await(etcd.crashCause());
            // The loop runs this task after the round that failed.
            await(CompletableFuture.runAsync(() -> {}, loop));
            assertThat(etcd.hasLeader()).isFalse();
            assertThat(await(queued)).isCompletedExceptionally();
        }
    }

    /** etcd's Go client reconnects a watch after "server stopped", but closes it after "no leader". */
    @Test
    void stoppingFrontEndDoesNotReportALostLeader() throws Exception {
        CompletableFuture<Void> lost = new CompletableFuture<>();
        ClusterEtcd etcd = frontEnd(cluster.clientConfig(0));
        try (etcd) {
            await(etcd.ready());
            etcd.onLeaderLost(() -> lost.complete(null));
        }
        await(CompletableFuture.runAsync(() -> {}, loop));
        assertThat(lost).isNotDone();
    }

    private static class Responses implements Watch.Listener {
        final CompletableFuture<EtcdError> error = new CompletableFuture<>();
        private final BlockingQueue<WatchResponse> queue = new LinkedBlockingQueue<>();

        @Override
        public void onResponse(WatchResponse response) {
            queue.add(response);
        }

        @Override
        public void onError(EtcdException cause) {
            error.complete(cause.error());
        }

        WatchResponse next() throws InterruptedException {
            return queue.poll(60, TimeUnit.SECONDS);
        }
    }
}
