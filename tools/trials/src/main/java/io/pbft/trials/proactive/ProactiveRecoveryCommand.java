package io.pbft.trials.proactive;

import io.pbft.benchmarks.compare.Services;
import io.pbft.checkpoint.io.Directories;
import io.pbft.cli.Main;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.RecoveryPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/trials/run proactive-recovery}. */
@Command(
        name = "proactive-recovery",
        mixinStandardHelpOptions = true,
        description = {
            "Recover every replica of a cluster repeatedly while 100 writes are outstanding, with real agents.",
            "Prints the longest pause and the throughput relative to the time before the first recovery.",
            "Also prints the CPU time that each kind of process used in each slot.",
            "Exits with 1 if an operation failed, was lost or was executed twice, or if a recovery is missing."
        })
public final class ProactiveRecoveryCommand implements Callable<Integer> {
    private static final int CLIENTS = 5;

    @Option(names = "--replicas", paramLabel = "N", defaultValue = "4", description = "Number of replicas (4).")
    private int replicas;

    @Option(names = "--rounds", paramLabel = "N", defaultValue = "3", description = "Recoveries per replica (3).")
    private int rounds;

    @Option(names = "--slot", paramLabel = "S", defaultValue = "60", description = "Seconds between recoveries (60).")
    private int slotSeconds;

    @Option(
            names = "--warm-up",
            paramLabel = "S",
            defaultValue = "45",
            description = "Seconds of load before the baseline, which takes a third as long (45).")
    private int warmUpSeconds;

    private final List<RecoveringHost> hosts = new ArrayList<>();

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (rounds < 1
                || slotSeconds < 4
                || warmUpSeconds < 3
                || 2L * warmUpSeconds / 3 > (long) replicas * slotSeconds) {
            System.err.println("Expected at least 1 round, 4 s per slot, and a warm-up from 3 s to 1.5 rounds.");
            return 2;
        }
        Path directory = Files.createTempDirectory("pbft-proactive-");
        Path operator = directory.resolve("operator");
        System.err.println("The data and logs are in " + directory);
        Services.initCluster(operator, replicas, CLIENTS);
        Optional<String> problem;
        try {
            List<String> enable = new ArrayList<>(List.of(
                    "recover",
                    "enable",
                    "--accept-risks",
                    "--dir",
                    operator.toString(),
                    "--period",
                    replicas * slotSeconds + "s"));
            for (int id = 0; id < replicas; id++) {
                hosts.add(new RecoveringHost(directory.resolve("host-" + id), operator, id));
            }
            for (int id = 0; id < replicas; id++) {
                enable.addAll(List.of("--agent", id + "=" + hosts.get(id).initAgent()));
            }
            for (RecoveringHost host : hosts) {
                host.startAgent();
            }
            try (CounterLoad load = new CounterLoad(operator)) {
                // The first recovery follows half a period after the next step, which is part of the warm-up.
                sleepUntil(System.currentTimeMillis()
                        + 1_000L * warmUpSeconds
                        + baselineMillis()
                        - 500L * replicas * slotSeconds);
                if (Main.run(enable.toArray(String[]::new)) != 0) {
                    return 1;
                }
                problem = measure(load, operator);
            }
        } finally {
            hosts.forEach(RecoveringHost::close);
        }
        System.out.println(
                problem.map(text -> "FAILED: " + text).orElse("No operation failed, was lost or was executed twice."));
        if (problem.isEmpty()) {
            Directories.delete(directory);
        }
        return problem.isEmpty() ? 0 : 1;
    }

    private long baselineMillis() {
        return 1_000L * warmUpSeconds / 3;
    }

    private Optional<String> measure(CounterLoad load, Path operator) throws InterruptedException {
        long slotMillis = 1_000L * slotSeconds;
        RecoveryPolicy policy =
                ClientConfig.fromDirectory(operator, 0).cluster().era().recovery();
        long begin = (policy.nextRenewalMillis(policy.agents().get(0)) + slotMillis - 1) / slotMillis * slotMillis;
        sleepUntil(begin - baselineMillis());
        CpuMeter cpu = new CpuMeter(hosts);
        cpu.describeInterval();
        double baseline = measureThroughput(load, begin);
        System.out.printf(
                Locale.ROOT,
                "baseline: %.0f writes/s for %d s%n  %s%n",
                baseline,
                baselineMillis() / 1_000,
                cpu.describeInterval());
        var unused = load.takeLongestPauseMillis();
        double sum = 0;
        double longest = 0;
        int slots = rounds * replicas;
        for (int slot = 1; slot <= slots; slot++) {
            // The last measurement ends just before the next round would start.
            double rate = measureThroughput(load, begin + slot * slotMillis - (slot == slots ? 200 : 0));
            double pause = load.takeLongestPauseMillis();
            System.out.printf(
                    Locale.ROOT,
                    "recovery %d: %.0f writes/s, longest pause %.0f ms%n  %s%n",
                    slot,
                    rate,
                    pause,
                    cpu.describeInterval());
            if (hosts.stream().mapToLong(RecoveringHost::restartCount).sum() < slot) {
                return Optional.of("recovery " + slot + " did not happen in its slot");
            }
            sum += rate;
            longest = Math.max(longest, pause);
        }
        hosts.forEach(RecoveringHost::stopAgent);
        System.out.printf(
                Locale.ROOT,
                "longest pause: %.0f ms (target: at most 1000)%nthroughput ratio: %.2f (target: at least 0.8)%n",
                longest,
                sum / slots / baseline);
        // This client has been offline all along, so its configuration has none of the current keys.
        try (PbftClient away = PbftClient.connect(ClientConfig.fromDirectory(operator, CLIENTS - 1))) {
            return load.stopAndCheck(new KvClient(away)).or(() -> missingRecoveries(away.cluster()));
        }
    }

    /** Enabling recovery starts era 1, and each recovery starts another. */
    private Optional<String> missingRecoveries(ClusterConfig last) {
        List<Long> restarts = hosts.stream().map(RecoveringHost::restartCount).toList();
        long renewals = last.era().number() - 1;
        return renewals == (long) rounds * replicas && restarts.stream().allMatch(count -> count == rounds)
                ? Optional.empty()
                : Optional.of(
                        "there were " + renewals + " new keys, and the replicas restarted " + restarts + " times");
    }

    private static double measureThroughput(CounterLoad load, long untilMillis) throws InterruptedException {
        long before = load.completedCount();
        long start = System.nanoTime();
        sleepUntil(untilMillis);
        return (load.completedCount() - before) * 1e9 / (System.nanoTime() - start);
    }

    private static void sleepUntil(long millis) throws InterruptedException {
        Thread.sleep(Math.max(0, millis - System.currentTimeMillis()));
    }
}
