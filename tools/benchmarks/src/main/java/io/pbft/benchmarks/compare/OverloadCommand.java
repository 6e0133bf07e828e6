package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.programs.Poll;
import io.pbft.cli.load.KeySpace;
import io.pbft.client.ClientConfig;
import io.pbft.client.ClientThreads;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.server.ReplicaStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/benchmarks/run overload}. The replicas end with this JVM. */
@Command(
        name = "overload",
        mixinStandardHelpOptions = true,
        showDefaultValues = true,
        description =
                "Overload four replicas with correct clients. Exits with 1 if a replica halts or does not recover.")
public final class OverloadCommand implements Callable<Integer> {
    private static final int NORMAL_IN_FLIGHT = 1_000;
    private static final int KEYS_PER_CLIENT = 20;
    private static final Duration LIGHT_PAUSE = Duration.ofMillis(200);
    private static final Poll RECOVERY = Poll.everyMillis(200, Duration.ofMinutes(2));

    @Option(names = "--dir", required = true, paramLabel = "DIR", description = "An empty or missing directory.")
    private Path directory;

    @Option(names = "--heap", paramLabel = "SIZE", description = "The -Xmx of each replica.")
    private String heap = "256m";

    @Option(names = "--seconds", paramLabel = "S", description = "The duration of the overload.")
    private int seconds = 300;

    @Option(names = "--normal-seconds", paramLabel = "S", description = "The duration of each phase of normal load.")
    private int normalSeconds = 30;

    @Option(names = "--clients", paramLabel = "N", description = "The number of busy clients.")
    private int clients = 32;

    @Option(names = "--outstanding", paramLabel = "N", description = "The operations that each keeps outstanding.")
    private int outstanding = 4_000;

    @Option(names = "--value-bytes", paramLabel = "N", description = "The size of the value of each put.")
    private int valueBytes = 2_000;

    private final List<Subprocess> replicas = new ArrayList<>();
    private final List<KvClient> stores = new ArrayList<>();

    @Override
    public Integer call() {
        return Verdict.print(directory, this::measure);
    }

    private Verdict measure() throws IOException, InterruptedException {
        startCluster();
        measureNormalRate(); // warms up the JIT compilers
        double rateBefore = measureNormalRate();
        long viewBefore = highestView();

        System.out.println("The overload starts.");
        Load overload = new Load(outstanding);
        long[] millis = measureLightClient();
        double rate = overload.stop();
        long stopped = System.nanoTime();
        long halts = replicas.stream().filter(replica -> !replica.isAlive()).count();
        if (halts > 0) {
            return new Verdict(false, halts + " replicas halted; see the logs in " + directory);
        }
        overload.awaitOutstanding();
        RECOVERY.until("all replicas have executed the same batches", this::haveReplicasConverged);
        double recoverySeconds = (System.nanoTime() - stopped) / 1e9;
        long viewChanges = highestView() - viewBefore;
        double rateAfter = measureNormalRate();
        for (Subprocess replica : replicas) {
            replica.checkAlive();
        }
        return new Verdict(
                true,
                String.format(
                        Locale.ROOT,
                        "heap %s, %d s: 0 halts, %d view changes, %.0f ops/s (%.0f%% of the better normal rate, %.0f"
                                + " before and %.0f after), %d calls failed, light client p50 %d ms, p99 %d ms,"
                                + " max %d ms, recovered in %.1f s",
                        heap,
                        seconds,
                        viewChanges,
                        rate,
                        100 * rate / Math.max(rateBefore, rateAfter),
                        rateBefore,
                        rateAfter,
                        overload.failed.sum(),
                        millis[millis.length / 2],
                        millis[millis.length * 99 / 100],
                        millis[millis.length - 1],
                        recoverySeconds));
    }

    private double measureNormalRate() throws IOException, InterruptedException {
        Load load = new Load(Math.ceilDiv(NORMAL_IN_FLIGHT, clients));
        Thread.sleep(Duration.ofSeconds(normalSeconds));
        double rate = load.stop();
        load.awaitOutstanding();
        return rate;
    }

    /** Writes one value at a time until the overload ends or a replica halts, and returns the sorted latencies. */
    private long[] measureLightClient() throws InterruptedException {
        LongStream.Builder millis = LongStream.builder();
        Bytes key = Bytes.utf8("light");
        long end = System.nanoTime() + Duration.ofSeconds(seconds).toNanos();
        do {
            Thread.sleep(LIGHT_PAUSE);
            long start = System.nanoTime();
            // A put that fails counts with the time until its deadline.
            millis.add(stores.getFirst()
                    .putAsync(key, key)
                    .handle((_, _) -> (System.nanoTime() - start) / 1_000_000)
                    .join());
        } while (System.nanoTime() - end < 0 && replicas.stream().allMatch(Subprocess::isAlive));
        return millis.build().sorted().toArray();
    }

    /** Keeps a fixed number of operations outstanding on each busy client. Half are puts, and half increments. */
    private final class Load {
        final LongAdder failed = new LongAdder();
        private final LongAdder succeeded = new LongAdder();
        private final AtomicInteger active = new AtomicInteger();
        private final Bytes value = KeySpace.randomValue(valueBytes);
        private final long started = System.nanoTime();
        private volatile boolean stopped;

        Load(int perClient) {
            active.set(clients * perClient);
            for (int client = 1; client <= clients; client++) {
                int id = client;
                Thread.ofVirtual().start(() -> IntStream.range(0, perClient).forEach(slot -> submit(id, slot)));
            }
        }

        private void submit(int client, int number) {
            if (stopped) {
                active.decrementAndGet();
                return;
            }
            KvClient store = stores.get(client);
            CompletableFuture<?> call = number % 2 == 0
                    ? store.incrementAsync(Bytes.utf8(client + "/counter"), 1)
                    : store.putAsync(Bytes.utf8(client + "/" + number % KEYS_PER_CLIENT), value);
            var unused = call.whenComplete((_, failure) -> {
                (failure == null ? succeeded : failed).increment();
                submit(client, number + 1);
            });
        }

        /** Returns the successful operations per second. */
        double stop() {
            stopped = true;
            return succeeded.sum() * 1e9 / (System.nanoTime() - started);
        }

        void awaitOutstanding() throws IOException, InterruptedException {
            RECOVERY.until("all calls have ended", () -> active.get() == 0);
        }
    }

    private List<ReplicaStatus> statuses() {
        return IntStream.range(0, PbftService.REPLICAS)
                .mapToObj(id -> PbftService.status(directory, id))
                .flatMap(Optional::stream)
                .toList();
    }

    private long highestView() {
        return statuses().stream().mapToLong(ReplicaStatus::view).max().orElseThrow();
    }

    private boolean haveReplicasConverged() throws IOException {
        for (Subprocess replica : replicas) {
            replica.checkAlive();
        }
        List<Long> executed =
                statuses().stream().map(ReplicaStatus::lastExecuted).toList();
        return executed.size() == replicas.size()
                && executed.stream().distinct().count() == 1;
    }

    private void startCluster() throws IOException, InterruptedException {
        Services.initCluster(directory, PbftService.REPLICAS, clients + 1);
        String options = "PBFT_JAVA_OPTS=-Xmx" + heap + " " + System.getenv().getOrDefault("PBFT_JAVA_OPTS", "");
        for (int id = 0; id < PbftService.REPLICAS; id++) {
            List<String> command =
                    List.of("env", options, Subprocess.launcherPath(), "replica", "--dir=" + directory, "--id=" + id);
            replicas.add(Subprocess.startLogged(command, directory.resolve("replica-" + id + ".log")));
        }
        RECOVERY.until("all replicas have started", this::haveReplicasConverged);
        ClientThreads threads =
                ClientThreads.of(Math.max(1, Runtime.getRuntime().availableProcessors() / 2));
        for (int id = 0; id <= clients; id++) {
            KvClient store = new KvClient(PbftClient.connect(ClientConfig.fromDirectory(directory, id), threads));
            store.putAsync(Bytes.utf8("first"), Bytes.EMPTY).join();
            stores.add(store);
        }
    }
}
