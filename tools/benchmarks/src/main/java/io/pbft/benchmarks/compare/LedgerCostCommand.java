package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.programs.JvmCpuTime;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.cli.load.LoadGenerator;
import io.pbft.crypto.NativeProvider;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/benchmarks/run ledger-cost}. */
@Command(
        name = "ledger-cost",
        mixinStandardHelpOptions = true,
        description = {
            "Compare the voters' CPU time per write in two clusters that take turns under load. One of them has a",
            "ledger and two observers. Exits with 1 if the ratio exceeds its limit in most rounds."
        })
public final class LedgerCostCommand implements Callable<Integer> {
    private static final double RATIO_MAX = 1.29;
    private static final int OBSERVERS = 2;
    private static final int MEASURED_SECONDS = 12;

    /** The start of a turn, in which the cluster reaches its rate and the other one finishes its background work. */
    private static final int UNMEASURED_SECONDS = 6;

    private static final Poll CATCH_UP = Poll.everyMillis(100, Duration.ofSeconds(5));

    @Option(names = "--dir", required = true, paramLabel = "DIR", description = "An empty or missing directory.")
    private Path directory;

    @Option(
            names = "--warm-up-rounds",
            paramLabel = "N",
            defaultValue = "6",
            description = "Turns of each cluster before the measurement (${DEFAULT-VALUE}).")
    private int warmUpRounds;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            defaultValue = "11",
            description = "Measured turns of each cluster (${DEFAULT-VALUE}).")
    private int rounds;

    @Option(
            names = "--rate",
            paramLabel = "R",
            description = "Writes per second in each cluster (default: a closed loop with 1,000 in flight).")
    private double rate;

    /** One cluster's turn. The CPU time is that of all voters, without their JIT compilers. */
    private record Turn(double cpuSeconds, long writes) {
        double microsPerWrite() {
            return 1e6 * cpuSeconds / writes;
        }
    }

    private record Round(Turn plain, Turn ledger) {
        double ratio() {
            return ledger.microsPerWrite() / plain.microsPerWrite();
        }

        String describe() {
            return String.format(
                    Locale.ROOT,
                    "%.1f us per write at %,d/s without a ledger, %.1f us at %,d/s with it (%.3fx)",
                    plain.microsPerWrite(),
                    plain.writes / MEASURED_SECONDS,
                    ledger.microsPerWrite(),
                    ledger.writes / MEASURED_SECONDS,
                    ratio());
        }
    }

    @Override
    public Integer call() {
        return Verdict.print(directory, this::measure);
    }

    private Verdict measure() throws Exception {
        if (rounds < 1 || warmUpRounds < 0) {
            return new Verdict(false, "--rounds must be at least 1, and --warm-up-rounds at least 0.");
        }
        NativeProvider.register();
        List<Subprocess> observers = new ArrayList<>();
        try (LoadedCluster plain = new LoadedCluster(directory.resolve("plain"));
                LoadedCluster ledger = new LoadedCluster(directory.resolve("ledger"), "--ledger")) {
            for (int i = 0; i < OBSERVERS; i++) {
                observers.add(startObserver(ledger, observerData(i)));
            }
            List<Double> ratios = new ArrayList<>();
            for (int i = -warmUpRounds; i < rounds; i++) {
                Round round = new Round(takeTurn(plain), takeTurn(ledger));
                System.out.println((i < 0 ? "warm-up: " : "measured: ") + round.describe());
                if (i >= 0) {
                    requireObserversKeptUp(ledger);
                    ratios.add(round.ratio());
                }
            }
            return judge(ratios);
        } finally {
            observers.forEach(Subprocess::kill);
        }
    }

    /**
     * Applies a sign test, because the median of a cost near the limit would exceed it in every second run.
     * Nine of eleven independent rounds do so by chance in 3% of the runs.
     */
    static Verdict judge(List<Double> ratios) {
        List<Double> sorted = ratios.stream().sorted().toList();
        int count = sorted.size();
        long above = sorted.stream().filter(ratio -> ratio > RATIO_MAX).count();
        return new Verdict(
                above <= 0.8 * count,
                String.format(
                        Locale.ROOT,
                        "the median ratio is %.2f (%.2f to %.2f), and %d of %d rounds exceed the limit of %.2f",
                        sorted.get(count / 2),
                        sorted.get(0),
                        sorted.get(count - 1),
                        above,
                        count,
                        RATIO_MAX));
    }

    private Path observerData(int observer) {
        return directory.resolve("observer-" + observer);
    }

    private static Subprocess startObserver(LoadedCluster cluster, Path data) throws IOException, InterruptedException {
        String client = cluster.administer("client", "add", "--observer");
        Path log = Path.of(data + ".log");
        Subprocess observer = Subprocess.startLogged(
                List.of(
                        Subprocess.launcherPath(),
                        "observer",
                        "--data=" + data,
                        "--genesis=" + cluster.genesis,
                        "--client=" + client,
                        "--key=" + cluster.directory.resolve("client-" + client + "/key.pem"),
                        "--http=127.0.0.1:" + Ports.reserveConsecutive(1).get(0)),
                log);
        PbftService.awaitLine(log, "serves on");
        return observer;
    }

    private Turn takeTurn(LoadedCluster cluster) throws IOException, InterruptedException {
        try (LoadGenerator load = cluster.newLoad()) {
            if (rate > 0) {
                load.startOpenLoop(rate, LoadedCluster.IN_FLIGHT);
            } else {
                load.startClosedLoop(LoadedCluster.IN_FLIGHT);
            }
            TimeUnit.SECONDS.sleep(UNMEASURED_SECONDS);
            double cpuBefore = cpuSeconds(cluster);
            long writesBefore = load.completedCount();
            TimeUnit.SECONDS.sleep(MEASURED_SECONDS);
            return new Turn(cpuSeconds(cluster) - cpuBefore, load.completedCount() - writesBefore);
        }
    }

    private static double cpuSeconds(LoadedCluster cluster) throws IOException {
        return cluster.service.pids().stream().mapToDouble(JvmCpuTime::seconds).sum();
    }

    /** An observer that stopped copying would make the ledger look cheaper than it is. */
    private void requireObserversKeptUp(LoadedCluster cluster) throws IOException, InterruptedException {
        long seq = HeadFile.read(cluster.directory.resolve("replica-0/ledger/head"))
                .seq();
        for (int i = 0; i < OBSERVERS; i++) {
            Path head = observerData(i).resolve("ledger/head");
            CATCH_UP.until(
                    "observer " + i + " has caught up",
                    () -> Files.exists(head) && HeadFile.read(head).seq() >= seq);
        }
    }
}
