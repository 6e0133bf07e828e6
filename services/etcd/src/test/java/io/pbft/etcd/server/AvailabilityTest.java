package io.pbft.etcd.server;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import io.pbft.etcd.server.EtcdServerTest.Create;
import io.pbft.etcd.server.GrpcTestClient.Stream;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class AvailabilityTest {
    record Empty() {}

    record Status(ResponseHeader header, String version, long dbSize, long leader) {}

    @Test
    @Tag("slow")
    void beforeTheFirstHeartbeatStatusAnswersAndAWatchThatRequiresALeaderWaits() throws Exception {
        ListenOptions listen = ListenOptions.loopback(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        try (TestCluster cluster = TestCluster.start(
                () -> Services.of(new KvStateMachine()).with(EtcdMachine.SERVICE, new EtcdMachine()))) {
            cluster.pause(2);
            cluster.pause(3);
            try (EtcdServer server = EtcdServer.start(cluster.clientConfig(0), ClusterEtcd.Options.DEFAULT, listen);
                    GrpcTestClient grpc = new GrpcTestClient(server.address())) {
                Stream watch = grpc.open("etcdserverpb.Watch/Watch", "hasleader", "true")
                        .send(new Create(WatchCreateRequest.of(Bytes.utf8("k"), Bytes.EMPTY, 0)));
                // The server handles frames in order, so it has received the watch when it answers this.
                grpc.ping(1);
                Status status = grpc.call("etcdserverpb.Maintenance/Status", new Empty(), Status.class);
                assertThat(status.leader()).isZero();
                // etcdctl 3.6 divides by the size.
                assertThat(status.dbSize()).isPositive();
                cluster.resume(2);
                cluster.resume(3);
                assertThat(watch.next(WatchResponse.class).created()).isTrue();
            }
        }
    }

    /** Waits for the timeout of a heartbeat, which is 15 seconds. */
    @Test
    @Tag("long")
    void revokedFrontEndLogsThatItsKeyIsRejected() throws Exception {
        CompletableFuture<String> rejection = new CompletableFuture<>();
        AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
            @Override
            protected void append(ILoggingEvent line) {
                if (line.getLevel() == Level.WARN && line.getFormattedMessage().contains("revoked")) {
                    rejection.complete(line.getFormattedMessage());
                }
            }
        };
        appender.start();
        Logger logger = (Logger) LoggerFactory.getLogger("io.pbft.etcd");
        logger.addAppender(appender);
        ListenOptions listen = ListenOptions.loopback(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        try (TestCluster cluster = TestCluster.of(
                                () -> Services.of(new KvStateMachine()).with(EtcdMachine.SERVICE, new EtcdMachine()))
                        .withClients(2)
                        .start();
                EtcdServer server = EtcdServer.start(cluster.clientConfig(1), ClusterEtcd.Options.DEFAULT, listen);
                AdminClient admin = AdminClient.fromDirectory(cluster.directory())) {
            server.ready().get(60, TimeUnit.SECONDS);
            admin.revokeClient(1);
            assertThat(rejection.get(60, TimeUnit.SECONDS)).contains("the replicas reject this client's key");
        } finally {
            logger.detachAppender(appender);
        }
    }
}
