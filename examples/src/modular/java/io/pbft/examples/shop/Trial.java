package io.pbft.examples.shop;

import io.pbft.client.service.TypedClient;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.simulator.junit.SimulatedCluster;
import io.pbft.testing.TestCluster;
import io.pbft.zookeeper.ZookeeperFrontEnd;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/**
 * Runs the shop on a simulated cluster, then on a real cluster together with the ZooKeeper service, and prints the
 * results.
 */
public final class Trial {
    private Trial() {}

    public static void main(String[] args) throws Exception {
        SimulatedCluster.Summary summary = SimulatedCluster.ofJars(PinnedJar.ofClass("shop", 1, Till.class))
                .operationsPerSeed(12)
                .check(1, 2);
        System.out.println("seeds " + summary.seeds());
        try (TestCluster cluster = TestCluster.of(() -> Services.of(new KvStateMachine())
                        .with("shop", new Till().create())
                        .with(TreeRequest.SERVICE, new TreeMachine()))
                .withClients(2)
                .withLiar(3, "lie-reply")
                .start()) {
            TypedClient shop = new TypedClient(cluster.client(), "shop");
            System.out.println("sold " + shop.call(new Till.Buy("tea", 3)));
            InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
            try (ZookeeperFrontEnd frontEnd = ZookeeperFrontEnd.start(cluster.clientConfig(1), anyPort)) {
                String answer = ask(frontEnd);
                while (!answer.equals("imok")) {
                    answer = ask(frontEnd);
                }
                System.out.println(answer);
            }
        }
    }

    /** Sends a health check. The front end replies {@code imok} once it has loaded the tree. */
    private static String ask(ZookeeperFrontEnd frontEnd) throws IOException {
        try (Socket socket =
                new Socket(frontEnd.address().getAddress(), frontEnd.address().getPort())) {
            socket.getOutputStream().write("ruok".getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
        }
    }
}
