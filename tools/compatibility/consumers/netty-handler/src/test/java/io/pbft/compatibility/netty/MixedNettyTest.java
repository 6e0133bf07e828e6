package io.pbft.compatibility.netty;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.testing.TestCluster;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class MixedNettyTest {
    @Test
    void clientWorksWithJarsFromBothNettyLines() {
        assertNull(getClass().getResource("/io/netty/channel/IoHandler.class"), "expected Netty 4.1");
        assertNotNull(getClass().getResource("/io/netty/channel/epoll/EpollIoHandler.class"), "expected epoll 4.2");

        try (TestCluster cluster = TestCluster.start(KvStateMachine::new)) {
            assertEquals(3, new KvClient(cluster.client()).increment(Bytes.utf8("count"), 3));
        }
    }
}
