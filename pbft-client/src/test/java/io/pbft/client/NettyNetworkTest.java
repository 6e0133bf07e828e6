package io.pbft.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.runtime.Network;
import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class NettyNetworkTest {
    private static final long PATIENCE_SECONDS = 60;

    private final BlockingQueue<String> news = new LinkedBlockingQueue<>();

    private final Network.Listener listener = new Network.Listener() {
        @Override
        public void onFrame(int replica, Bytes frame) {}

        @Override
        public void onConnection(int replica, boolean up) {
            news.add(replica + (up ? " up" : " down"));
        }
    };

    private List<String> four() throws InterruptedException {
        List<String> heard = new ArrayList<>();
        while (heard.size() < 4) {
            heard.add(news.poll(PATIENCE_SECONDS, TimeUnit.SECONDS));
        }
        return heard;
    }

    @Test
    void reconfigurationRetainsConnectionsToUnchangedReplicas() throws InterruptedException {
        try (NetworkedReplicas replicas = NetworkedReplicas.correct(new FakeNetwork(new TestCluster(4)))) {
            NettyNetwork network = new NettyNetwork(replicas.client(), Optional.empty());
            try {
                network.start(listener);
                assertThat(four()).containsExactlyInAnyOrder("0 up", "1 up", "2 up", "3 up");
                network.switchMembership(replicas.config());
                assertThat(network.send(2, Bytes.utf8("still there")))
                        .as("sent immediately on the existing connection")
                        .isTrue();
                assertThat(four()).containsExactlyInAnyOrder("0 up", "1 up", "2 up", "3 up");
            } finally {
                network.close();
            }
        }
    }
}
