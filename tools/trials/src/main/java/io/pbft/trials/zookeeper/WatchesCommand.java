package io.pbft.trials.zookeeper;

import io.pbft.cli.load.ProcessUsage;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import io.pbft.zookeeper.ZookeeperFrontEnd;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/trials/run watches}. */
@Command(
        name = "watches",
        mixinStandardHelpOptions = true,
        description = {
            "Measure the latency from a write to its watch notification, with both"
                    + " clients on one front end and on two. Then measure the CPU cost of sessions that only send"
                    + " heartbeats.",
            "The four replicas, the front ends and the clients all run in this process."
        })
@SuppressWarnings("try") // ZooKeeper.close() throws InterruptedException.
public final class WatchesCommand implements Callable<Integer> {
    private static final int SESSION_MILLIS = 40_000;
    private static final String PATH = "/watched";

    @Option(names = "--events", paramLabel = "N", description = "Watches of each kind (${DEFAULT-VALUE}).")
    private int events = 1_000;

    @Option(
            names = "--sessions",
            paramLabel = "N",
            description = "Idle sessions; each uses two file descriptors (${DEFAULT-VALUE}).")
    private int sessions = 9_000;

    @Option(names = "--seconds", paramLabel = "S", description = "Duration of the idle measurement (${DEFAULT-VALUE}).")
    private int seconds = 20;

    @Override
    public Integer call() throws Exception {
        InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        try (TestCluster cluster = TestCluster.of(
                                () -> Services.of(new KvStateMachine()).with(TreeRequest.SERVICE, new TreeMachine()))
                        .withClients(2)
                        .start();
                ZookeeperFrontEnd first = ZookeeperFrontEnd.start(cluster.clientConfig(0), anyPort)) {
            try (ZookeeperFrontEnd second = ZookeeperFrontEnd.start(cluster.clientConfig(1), anyPort);
                    ZooKeeper writer = connect(first);
                    ZooKeeper near = connect(first);
                    ZooKeeper far = connect(second)) {
                writer.create(PATH, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
                measureWatchLatency(writer, near);
                print("at the writer's front end", measureWatchLatency(writer, near));
                measureWatchLatency(writer, far);
                print("at another front end", measureWatchLatency(writer, far));
            }
            measureIdleCpu("no session", seconds);
            long begun = System.nanoTime();
            try (IdleSessions heartbeats = new IdleSessions(first.address(), sessions)) {
                while (heartbeats.replyCount() < sessions) {
                    TimeUnit.MILLISECONDS.sleep(100);
                }
                System.out.printf(
                        Locale.ROOT, "%d sessions began within %.1f s%n", sessions, (System.nanoTime() - begun) / 1e9);
                measureIdleCpu(sessions + " sessions", seconds);
                // Throws if a session was lost during the measurement.
                heartbeats.replyCount();
            }
        }
        return 0;
    }

    private static ZooKeeper connect(ZookeeperFrontEnd frontEnd) throws IOException {
        return new ZooKeeper("127.0.0.1:" + frontEnd.address().getPort(), SESSION_MILLIS, event -> {});
    }

    private Histogram measureWatchLatency(ZooKeeper writer, ZooKeeper watcher) throws Exception {
        Histogram micros = new Histogram(3);
        for (int i = 0; i < events; i++) {
            CompletableFuture<Long> told = new CompletableFuture<>();
            watcher.sync(PATH, (code, path, context) -> {}, null);
            watcher.getData(PATH, event -> told.complete(System.nanoTime()), null);
            long begun = System.nanoTime();
            writer.setData(PATH, new byte[0], -1);
            micros.recordValue((told.join() - begun) / 1_000);
        }
        return micros;
    }

    private static void print(String what, Histogram micros) {
        System.out.printf(
                Locale.ROOT,
                "a watch %s: p50 %.1f ms, p99 %.1f ms%n",
                what,
                micros.getValueAtPercentile(50) / 1e3,
                micros.getValueAtPercentile(99) / 1e3);
    }

    private static void measureIdleCpu(String what, int seconds) throws Exception {
        long self = ProcessHandle.current().pid();
        TimeUnit.SECONDS.sleep(2);
        ProcessUsage before = ProcessUsage.of(self);
        TimeUnit.SECONDS.sleep(seconds);
        double busy = ProcessUsage.of(self).since(before).cpuSeconds() / seconds;
        System.out.printf(Locale.ROOT, "%s: %.1f %% of a processor%n", what, 100 * busy);
    }
}
