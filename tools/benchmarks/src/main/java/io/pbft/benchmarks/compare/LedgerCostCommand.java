package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.programs.JvmCpuTime;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.cli.load.LoadGenerator;
import io.pbft.cli.load.ProcessUsage;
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
            "Compare the voters' CPU time per write in two clusters that run at the same time. One of them has a",
            "ledger and two observers. Exits with 1 if that cluster needs more than 110%% of the other's CPU time."
        })
public final class LedgerCostCommand implements Callable<Integer> {
    private static final double RATIO_MAX = 1.1;
    private static final int OBSERVERS = 2;
    private static final int INTERVAL_SECONDS = 10;
    private static final Poll CATCH_UP = Poll.everyMillis(100, Duration.ofSeconds(5));

    @Option(names = "--dir", required = true, paramLabel = "DIR", description = "An empty or missing directory.")
    private Path directory;

    @Option(
            names = "--warm-up",
            paramLabel = "S",
            defaultValue = "150",
            description = "Seconds of load before the measurement (${DEFAULT-VALUE}).")
    private int warmUpSeconds;

    @Option(
            names = "--seconds",
            paramLabel = "S",
            defaultValue = "60",
            description = "Seconds to measure (${DEFAULT-VALUE}).")
    private int seconds;

    @Option(
            names = "--rate",
            paramLabel = "R",
            description = "Writes per second in each cluster (default: a closed loop with 1,000 in flight).")
    private double rate;

    /** The totals of one cluster. The CPU time is that of all voters, without their JIT compilers. */
    private record Sample(double cpuSeconds, long writes) {
        static Sample of(LoadedCluster cluster, LoadGenerator load) throws IOException {
            return new Sample(
                    cluster.service.pids().stream()
                            .mapToDouble(pid -> ProcessUsage.of(pid).cpuSeconds() - JvmCpuTime.compilerSeconds(pid))
                            .sum(),
                    load.completedCount());
        }

        double microsPerWriteSince(Sample earlier) {
            return 1e6 * (cpuSeconds - earlier.cpuSeconds) / (writes - earlier.writes);
        }
    }

    private record Samples(Sample plain, Sample ledger) {
        double ratioSince(Samples earlier) {
            return ledger.microsPerWriteSince(earlier.ledger) / plain.microsPerWriteSince(earlier.plain);
        }

        String describeSince(Samples earlier, int seconds) {
            return String.format(
                    Locale.ROOT,
                    "%.1f us per write at %,d/s without a ledger, %.1f us at %,d/s with it (%.3fx)",
                    plain.microsPerWriteSince(earlier.plain),
                    (plain.writes - earlier.plain.writes) / seconds,
                    ledger.microsPerWriteSince(earlier.ledger),
                    (ledger.writes - earlier.ledger.writes) / seconds,
                    ratioSince(earlier));
        }
    }

    @Override
    public Integer call() {
        return Verdict.print(directory, this::measure);
    }

    private Verdict measure() throws Exception {
        NativeProvider.register();
        List<Subprocess> observers = new ArrayList<>();
        try (LoadedCluster plain = new LoadedCluster(directory.resolve("plain"));
                LoadedCluster ledger = new LoadedCluster(directory.resolve("ledger"), "--ledger");
                LoadGenerator plainLoad = plain.newLoad();
                LoadGenerator ledgerLoad = ledger.newLoad()) {
            for (int i = 0; i < OBSERVERS; i++) {
                observers.add(startObserver(ledger, observerData(i)));
            }
            start(plainLoad);
            start(ledgerLoad);
            Callable<Samples> sampler = () -> new Samples(Sample.of(plain, plainLoad), Sample.of(ledger, ledgerLoad));
            Samples first = sampleFor("warm-up", warmUpSeconds, sampler);
            Samples last = sampleFor("measured", seconds, sampler);
            String figures = "the voters used " + last.describeSince(first, seconds);
            try {
                requireObserversKeptUp(ledger);
            } catch (IOException e) {
                return new Verdict(false, figures + ". " + e.getMessage());
            }
            return new Verdict(last.ratioSince(first) <= RATIO_MAX, figures);
        } finally {
            observers.forEach(Subprocess::kill);
        }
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

    private void start(LoadGenerator load) {
        if (rate > 0) {
            load.startOpenLoop(rate, LoadedCluster.IN_FLIGHT);
        } else {
            load.startClosedLoop(LoadedCluster.IN_FLIGHT);
        }
    }

    /** Prints each interval, so that a reader can see whether the ratio is steady, and returns the last samples. */
    private static Samples sampleFor(String label, int seconds, Callable<Samples> sampler) throws Exception {
        Samples latest = sampler.call();
        for (int left = seconds; left > 0; left -= INTERVAL_SECONDS) {
            int interval = Math.min(left, INTERVAL_SECONDS);
            TimeUnit.SECONDS.sleep(interval);
            Samples earlier = latest;
            latest = sampler.call();
            System.out.println(label + ": " + latest.describeSince(earlier, interval));
        }
        return latest;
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
