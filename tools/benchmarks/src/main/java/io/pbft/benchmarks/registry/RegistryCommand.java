package io.pbft.benchmarks.registry;

import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.compare.Verdict;
import io.pbft.cli.load.LoadGenerator;
import io.pbft.cli.load.LoadGenerator.IntervalResult;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.NativeProvider;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/benchmarks/run registry}. */
@Command(
        name = "registry",
        mixinStandardHelpOptions = true,
        showDefaultValues = true,
        description = "Compare the registry with puts, and the gateway with Java. Exits with 1 if either is too slow.")
public final class RegistryCommand implements Callable<Integer> {
    /** The floors detect regressions and are not targets. The README lists the runs from which they are derived. */
    private static final double RATIO_MIN = 0.6;

    /** Large batches make the protocol cheap, so the slower execution of a transfer lowers the ratio. */
    private static final double SATURATED_RATIO_MIN = 0.4;

    private static final double GATEWAY_RATIO_MIN = 0.4;

    private static final double BASELINE_RATIO_MIN = 0.9;

    @Option(
            names = "--baseline",
            paramLabel = "CHECKOUT",
            description = "Compare only the transfers with those of this release.")
    private @Nullable Path baseline;

    @Option(names = "--unconfirmed", description = "Compare only the transfers with those under --no-confirm-outcomes.")
    private boolean unconfirmed;

    @Option(names = "--gateway-only", description = "Compare only the gateway's transfers with those from Java.")
    private boolean gatewayOnly;

    @Option(names = "--dir", required = true, paramLabel = "DIR", description = "An empty or missing directory.")
    private Path directory;

    @Option(names = "--warm-up-rounds", paramLabel = "N", description = "Rounds before Java, and before the gateway.")
    private int warmUpRounds = 20;

    @Option(names = "--rounds", paramLabel = "N", description = "Measured rounds of each workload.")
    private int rounds = 5;

    @Option(names = "--turn-millis", paramLabel = "MS", description = "The measured time of a service in each round.")
    private int turnMillis = 2_400;

    /** Two workloads that take turns. */
    private record Pair(
            String name, IntFunction<CompletableFuture<?>> tested, IntFunction<CompletableFuture<?>> baseline) {
        static Pair ofServices(Writes writes) {
            return new Pair(writes.route() + ", registry against puts,", writes.transfer(), writes.put());
        }
    }

    private record Round(IntervalResult tested, IntervalResult baseline) {
        double ratio() {
            return tested.operationsPerSecond() / baseline.operationsPerSecond();
        }

        String describe() {
            return String.format(
                    Locale.ROOT, "%s against %s, ratio %.2f", describe(tested), describe(baseline), ratio());
        }

        private static String describe(IntervalResult turn) {
            Histogram micros = turn.combinedLatencyMicros();
            return String.format(
                    Locale.ROOT,
                    "%,.0f/s (p50 %.1f ms, p99 %.1f ms)",
                    turn.operationsPerSecond(),
                    micros.getValueAtPercentile(50) / 1e3,
                    micros.getValueAtPercentile(99) / 1e3);
        }
    }

    @Override
    public Integer call() {
        return Verdict.print(directory, this::compare);
    }

    private Verdict compare() throws IOException, InterruptedException {
        if (rounds < 1 || turnMillis < 1 || warmUpRounds < 0) {
            return new Verdict(
                    false, "--rounds and --turn-millis must be at least 1, and --warm-up-rounds at least 0.");
        }
        NativeProvider.register();
        RegistryCluster cluster = new RegistryCluster(
                Path.of(Subprocess.launcherPath()),
                directory,
                Ports.reserveConsecutive(1).get(0));
        cluster.start("");
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(directory.resolve("client-0"), 0))) {
            Writes java = Writes.fromJava(client);
            if (baseline != null) {
                return compareClusters(java, baseline.toAbsolutePath().resolve("pbft"), "", BASELINE_RATIO_MIN);
            }
            if (unconfirmed) {
                return compareClusters(java, cluster.launcher(), "--no-confirm-outcomes", 0);
            }
            Writes gateway = Writes.throughGateway(cluster.gatewayPort());
            List<Verdict> verdicts = new ArrayList<>();
            Pair routes = new Pair("gateway against Java", gateway.transfer(), java.transfer());
            if (gatewayOnly) {
                runRounds("warm-up", routes, Writes.ASSETS, warmUpRounds);
                runRounds("warm-up", routes, 100, warmUpRounds / 2);
            } else {
                verdicts.addAll(compareServices(Pair.ofServices(java), Pair.ofServices(gateway)));
            }
            verdicts.add(measure(routes, 100, GATEWAY_RATIO_MIN));
            verdicts.add(measure(routes, Writes.ASSETS, 0));
            return Verdict.all("the ratios of the rates", verdicts);
        }
    }

    private Verdict compareClusters(Writes tested, Path launcher, String activation, double ratioMin)
            throws IOException, InterruptedException {
        Path other = Files.createDirectory(directory.resolve("baseline"));
        new RegistryCluster(launcher, other, Ports.reserveConsecutive(1).get(0)).start(activation);
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(other.resolve("client-0"), 0))) {
            Pair pair = new Pair(
                    "this checkout against the baseline",
                    tested.transfer(),
                    Writes.fromJava(client).transfer());
            runRounds("warm-up", pair, Writes.ASSETS, warmUpRounds);
            runRounds("warm-up", pair, 1, warmUpRounds / 4);
            return Verdict.all(
                    "the ratios of the rates", List.of(measure(pair, 1, 0), measure(pair, Writes.ASSETS, ratioMin)));
        }
    }

    private List<Verdict> compareServices(Pair java, Pair gateway) throws IOException, InterruptedException {
        // All warm-ups come first, because the compilers fall behind under the heaviest load.
        runRounds("warm-up", java, Writes.ASSETS, warmUpRounds);
        runRounds("warm-up", java, 1, warmUpRounds / 4);
        runRounds("warm-up", gateway, 100, warmUpRounds);
        runRounds("warm-up", java, 100, warmUpRounds / 2);
        return List.of(
                measure(gateway, 100, RATIO_MIN),
                measure(gateway, 1, RATIO_MIN),
                measure(java, 1, RATIO_MIN),
                measure(java, 100, RATIO_MIN),
                measure(java, Writes.ASSETS, SATURATED_RATIO_MIN));
    }

    private List<Round> runRounds(String phase, Pair pair, int inFlight, int count)
            throws IOException, InterruptedException {
        List<Round> all = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            all.add(new Round(takeTurn(pair.tested(), inFlight), takeTurn(pair.baseline(), inFlight)));
            System.out.println(
                    phase + ": " + name(pair, inFlight) + ": " + all.get(i).describe());
        }
        return all;
    }

    private static String name(Pair pair, int inFlight) {
        return pair.name() + " with " + inFlight + " in flight";
    }

    private Verdict measure(Pair pair, int inFlight, double ratioMin) throws IOException, InterruptedException {
        String name = name(pair, inFlight);
        List<Round> measured = runRounds("measured", pair, inFlight, rounds);
        measured.sort(Comparator.comparingDouble(Round::ratio));
        Round median = measured.get(rounds / 2);
        System.out.println("median: " + name + ": " + median.describe());
        return new Verdict(median.ratio() >= ratioMin, String.format(Locale.ROOT, "%s %.2f", name, median.ratio()));
    }

    private IntervalResult takeTurn(IntFunction<CompletableFuture<?>> write, int inFlight)
            throws IOException, InterruptedException {
        try (LoadGenerator load = new LoadGenerator(1, id -> new LoadGenerator.PendingOperation(0, write.apply(id)))) {
            load.startClosedLoop(inFlight);
            Thread.sleep(turnMillis / 10);
            load.beginMeasuring();
            Thread.sleep(turnMillis);
            // Without the writes in flight, the result would miss a stall at the end of the turn.
            load.stop();
            IntervalResult result = load.endMeasuring();
            if (!result.errorCounts().isEmpty()) {
                throw new IOException("Writes failed: " + result.errorCounts() + ". See the logs in " + directory);
            }
            return result;
        }
    }
}
