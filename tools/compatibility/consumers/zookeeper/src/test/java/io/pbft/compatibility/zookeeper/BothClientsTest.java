package io.pbft.compatibility.zookeeper;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import io.pbft.zookeeper.ZookeeperFrontEnd;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import java.net.InetSocketAddress;
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class BothClientsTest {
    @Test
    void bothClientsWorkOnOneClassPath() throws Exception {
        assertNull(getClass().getResource("/io/netty/channel/IoHandler.class"), "expected Netty 4.1");

        try (TestCluster cluster = TestCluster.of(
                                () -> Services.of(new KvStateMachine()).with(TreeRequest.SERVICE, new TreeMachine()))
                        .withClients(2)
                        .start();
                ZookeeperFrontEnd frontEnd =
                        ZookeeperFrontEnd.start(cluster.clientConfig(1), new InetSocketAddress("127.0.0.1", 0));
                ZooKeeper zookeeper = connect(frontEnd.address())) {
            assertEquals(3, new KvClient(cluster.client()).increment(Bytes.utf8("count"), 3));
            assertEquals("/a", zookeeper.create("/a", new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT));
        }
    }

    private static ZooKeeper connect(InetSocketAddress address) throws Exception {
        CountDownLatch connected = new CountDownLatch(1);
        Watcher watcher = event -> {
            if (event.getState() == Watcher.Event.KeeperState.SyncConnected) {
                connected.countDown();
            }
        };
        ZooKeeper zookeeper = new ZooKeeper("127.0.0.1:" + address.getPort(), 30_000, watcher);
        connected.await();
        return zookeeper;
    }
}
