package io.pbft.trials.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.pbft.client.kv.FencedValue;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import io.pbft.zookeeper.ZookeeperFrontEnd;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Collection;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.HostProvider;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests ZooKeeper clients on two front ends of a cluster with one Byzantine replica. */
@Timeout(300)
@SuppressWarnings("try") // ZooKeeper.close() throws InterruptedException.
class FrontEndsTest {
    private static final int SESSION_MILLIS = 40_000;
    private static final int LIAR = 3;

    private static TestCluster cluster;
    private static ZookeeperFrontEnd second;

    @BeforeAll
    static void start() throws IOException {
        cluster = TestCluster.of(() -> Services.of(new KvStateMachine()).with(TreeRequest.SERVICE, new TreeMachine()))
                .withClients(3)
                .withLiar(LIAR, "lie-reply,lie-read,lie-events")
                .start();
        second = frontEnd(1);
    }

    @AfterAll
    static void stop() {
        second.close();
        cluster.close();
    }

    private static ZookeeperFrontEnd frontEnd(int client) throws IOException {
        return ZookeeperFrontEnd.start(
                cluster.clientConfig(client), new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    }

    private static String address(ZookeeperFrontEnd frontEnd) {
        return "127.0.0.1:" + frontEnd.address().getPort();
    }

    private static ZooKeeper connect(String servers) throws IOException {
        CompletableFuture<KeeperState> connected = new CompletableFuture<>();
        ZooKeeper client = new ZooKeeper(servers, SESSION_MILLIS, event -> connected.complete(event.getState()));
        assertThat(connected.join()).isEqualTo(KeeperState.SyncConnected);
        return client;
    }

    /** Connects to {@code initial} until a session exists, and then to {@code later}, instead of at random. */
    private static HostProvider inOrder(InetSocketAddress initial, InetSocketAddress later) {
        return new HostProvider() {
            private boolean connected;

            @Override
            public int size() {
                return 2;
            }

            @Override
            public InetSocketAddress next(long spinDelay) {
                return connected ? later : initial;
            }

            @Override
            public void onConnected() {
                connected = true;
            }

            @Override
            public boolean updateServerList(Collection<InetSocketAddress> servers, InetSocketAddress current) {
                throw new UnsupportedOperationException();
            }
        };
    }

    private static String create(ZooKeeper client, String path, CreateMode mode) throws Exception {
        return client.create(path, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, mode);
    }

    @Test
    void watchFiresForAWriteThroughAnotherFrontEnd() throws Exception {
        try (ZookeeperFrontEnd first = frontEnd(0);
                ZooKeeper one = connect(address(first));
                ZooKeeper other = connect(address(second))) {
            for (int i = 0; i < 10; i++) {
                String path = "/watched-" + i;
                CompletableFuture<String> created = new CompletableFuture<>();
                assertThat(one.exists(path, event -> created.complete(event.getPath())))
                        .isNull();
                create(other, path, CreateMode.PERSISTENT);
                assertThat(created.join()).isEqualTo(path);
                assertThat(one.exists(path, false)).isNotNull();
            }
        }
    }

    @Test
    void halfClosedClientGetsItsAnswerAndCloseReleasesAllSockets() throws IOException {
        ZookeeperFrontEnd first = frontEnd(0);
        int port = first.address().getPort();
        try (Socket idle = new Socket(InetAddress.getLoopbackAddress(), port);
                Socket asking = new Socket(InetAddress.getLoopbackAddress(), port)) {
            asking.getOutputStream().write(Bytes.utf8("ruok\n").toByteArray());
            asking.shutdownOutput();
            assertThat(asking.getInputStream()).hasContent("imok");
            first.close();
            assertThatIllegalStateException().isThrownBy(first::address);
            idle.setSoTimeout(SESSION_MILLIS);
            assertThat(idle.getInputStream()).isEmpty();
        } finally {
            first.close();
        }
    }

    @Test
    void readingResumesAfterABurstOfRequestsAndLargeReplies() throws Exception {
        try (ZooKeeper client = connect(address(second))) {
            client.create("/large", new byte[10_000], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
            // The reads queue up behind the write.
            client.setData("/large", new byte[10_000], -1, (code, path, context, stat) -> {}, null);
            for (int i = 0; i < 3_000; i++) {
                client.getData("/large", false, (code, path, context, data, stat) -> {}, null);
            }
            assertThat(client.exists("/large", false).getVersion()).isOne();
        }
    }

    @Test
    void sessionSurvivesTheLossOfAFrontEnd() throws Exception {
        ZookeeperFrontEnd first = frontEnd(0);
        BlockingQueue<KeeperState> states = new LinkedBlockingQueue<>();
        String servers = address(first) + "," + address(second);
        HostProvider hosts = inOrder(first.address(), second.address());
        try (ZooKeeper client =
                new ZooKeeper(servers, SESSION_MILLIS, event -> states.add(event.getState()), false, hosts)) {
            assertThat(states.take()).isEqualTo(KeeperState.SyncConnected);
            long session = client.getSessionId();
            create(client, "/mine", CreateMode.EPHEMERAL);

            first.close();

            assertThat(states.take()).isEqualTo(KeeperState.Disconnected);
            assertThat(states.take()).isEqualTo(KeeperState.SyncConnected);
            create(client, "/mine-after-failover", CreateMode.EPHEMERAL);
            try (ZooKeeper other = connect(address(second))) {
                assertThat(other.exists("/mine", false).getEphemeralOwner()).isEqualTo(session);
                assertThat(other.exists("/mine-after-failover", false).getEphemeralOwner())
                        .isEqualTo(session);
            }
        } finally {
            first.close();
        }
    }

    @Test
    void readsAndSyncsSucceedWithAByzantineAndAPausedReplica() throws Exception {
        try (ZooKeeper one = connect(address(second))) {
            String path = create(one, "/read", CreateMode.PERSISTENT);
            cluster.pause(2);
            try {
                CompletableFuture<Integer> synced = new CompletableFuture<>();
                one.sync(path, (code, synchronised, context) -> synced.complete(code), null);
                assertThat(synced.join()).isZero();
                assertThat(one.getData(path, false, null)).isEmpty();
            } finally {
                cluster.resume(2);
            }
        }
    }

    @Test
    void fencingTokenRejectsThePreviousLockHolder() throws Exception {
        FencedValue value = new FencedValue(new KvClient(cluster.client(2)), Bytes.utf8("written under /lock"));
        long before;
        try (ZooKeeper holder = connect(address(second))) {
            create(holder, "/lock", CreateMode.EPHEMERAL);
            before = holder.exists("/lock", false).getCzxid();
            assertThat(value.put(before, Bytes.utf8("first"))).isTrue();
        }
        try (ZooKeeper holder = connect(address(second))) {
            create(holder, "/lock", CreateMode.EPHEMERAL);
            long now = holder.exists("/lock", false).getCzxid();
            assertThat(now).isGreaterThan(before);
            assertThat(value.put(now, Bytes.utf8("second"))).isTrue();
            assertThat(value.put(before, Bytes.utf8("late"))).isFalse();
        }
    }
}
