package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.benchmarks.programs.EtcdCluster;
import io.pbft.cli.load.LoadGenerator;
import io.pbft.cli.load.ProcessUsage;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/**
 * Measures puts and linearizable reads of random keys through gRPC: first on the leader of three etcd members, and then
 * on a front end of four replicas. Both tolerate one fault and sync their logs.
 */
final class ThroughputTrial implements Trial {
    private static final int KEYS = 100_000;
    private static final int IN_FLIGHT_OPERATIONS = 100;
    private static final Bytes VALUE = Bytes.utf8("v".repeat(100));

    private record Rates(double puts, double reads) {}

    private final int warmUpSeconds;
    private final int seconds;

    ThroughputTrial(int warmUpSeconds, int seconds) throws IOException, InterruptedException {
        this.warmUpSeconds = warmUpSeconds;
        this.seconds = seconds;
        EtcdCluster.installBinaries();
    }

    @Override
    public void run(Steps steps) throws Exception {
        Rates etcd;
        try (EtcdCluster cluster = EtcdCluster.start(steps.file("etcd"), 3)) {
            etcd = measure(steps, "etcd", leader(cluster), cluster.pids(), List.of());
        }
        Rates pbft;
        try (ProcessCluster cluster = new ProcessCluster(steps)) {
            String url = cluster.startWithUp(4);
            pbft = measure(steps, "pbft", url, cluster.replicaPids(), cluster.frontEndPids());
        }
        steps.report(String.format(
                Locale.ROOT,
                "ratio to etcd: puts %.2f, reads %.2f",
                pbft.puts() / etcd.puts(),
                pbft.reads() / etcd.reads()));
    }

    private static String leader(EtcdCluster cluster) throws IOException {
        for (String url : cluster.endpoints()) {
            JsonNode status = Http.post(url + "/v3/maintenance/status", "{}");
            if (status.path("leader").equals(status.at("/header/member_id"))) {
                return url;
            }
        }
        throw new IOException("etcd has no leader");
    }

    private Rates measure(Steps steps, String name, String url, List<Long> servers, List<Long> frontEnds)
            throws Exception {
        int port = URI.create(url).getPort();
        AtomicInteger filled = new AtomicInteger();
        Supplier<Bytes> nextKey = () -> key(filled.get() < KEYS ? filled.getAndIncrement() : randomIndex());
        double puts;
        try (UnaryGrpcClient client = new UnaryGrpcClient(port, "/etcdserverpb.KV/Put");
                LoadGenerator load = start(() -> client.call(nextKey.get(), VALUE))) {
            steps.await(name + " has " + KEYS + " keys", () -> filled.get() >= KEYS);
            puts = measure(steps, name + " puts", load, servers, frontEnds);
        }
        try (UnaryGrpcClient client = new UnaryGrpcClient(port, "/etcdserverpb.KV/Range");
                LoadGenerator load = start(() -> client.call(key(randomIndex())))) {
            return new Rates(puts, measure(steps, name + " reads", load, servers, frontEnds));
        }
    }

    private double measure(Steps steps, String label, LoadGenerator load, List<Long> servers, List<Long> frontEnds)
            throws Exception {
        List<List<Long>> groups =
                List.of(servers, frontEnds, List.of(ProcessHandle.current().pid()));
        TimeUnit.SECONDS.sleep(warmUpSeconds);
        List<ProcessUsage> before = groups.stream().map(ProcessUsage::ofAll).toList();
        load.beginMeasuring();
        TimeUnit.SECONDS.sleep(seconds);
        LoadGenerator.IntervalResult measured = load.endMeasuring();
        double[] micros = new double[groups.size()];
        for (int i = 0; i < micros.length; i++) {
            micros[i] =
                    ProcessUsage.ofAll(groups.get(i)).since(before.get(i)).cpuSeconds() * 1e6 / measured.operations();
        }
        steps.check(
                String.format(
                        Locale.ROOT,
                        "%s: %.0f/s without errors, p99 %.1f ms; CPU us: servers %.0f, front end %.0f, client %.0f",
                        label,
                        measured.operationsPerSecond(),
                        measured.combinedLatencyMicros().getValueAtPercentile(99) / 1e3,
                        micros[0],
                        micros[1],
                        micros[2]),
                measured.errorCounts().isEmpty() && measured.operations() > 0,
                measured.errorCounts());
        return measured.operationsPerSecond();
    }

    private static LoadGenerator start(Supplier<CompletableFuture<?>> operation) {
        LoadGenerator load = new LoadGenerator(1, worker -> new LoadGenerator.PendingOperation(0, operation.get()));
        load.startClosedLoop(IN_FLIGHT_OPERATIONS);
        return load;
    }

    private static int randomIndex() {
        return ThreadLocalRandom.current().nextInt(KEYS);
    }

    private static Bytes key(int index) {
        return Bytes.utf8("bench/" + index);
    }
}
