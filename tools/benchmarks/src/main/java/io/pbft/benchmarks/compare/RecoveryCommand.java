package io.pbft.benchmarks.compare;

import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code tools/benchmarks/run recovery}. */
@Command(
        name = "recovery",
        mixinStandardHelpOptions = true,
        description = {
            "Measure recovery time after SIGKILL for several journal sizes. Writes data to four replicas, then",
            "kills and restarts one. Reports the median time from process start until the replica responds,",
            "and until it is voting and has caught up with its peers.",
            "A journal contains the requests ordered since the last stable checkpoint, at most 40 MiB."
        },
        footer = {"Example:", "  tools/benchmarks/run recovery --dir /tmp/recovery --megabytes 0,10,20,35"})
public final class RecoveryCommand implements Callable<Integer> {
    private static final int RESTARTED_REPLICA = 3;
    private static final int VALUE_BYTES = 250_000;
    private static final int TIMEOUT_SECONDS = 60;

    @Option(
            names = "--dir",
            required = true,
            paramLabel = "DIR",
            description = "An empty or missing directory for the clusters, on the disk to measure.")
    private Path directory;

    @Option(
            names = "--megabytes",
            split = ",",
            paramLabel = "MB",
            defaultValue = "0,10,20,35",
            description = "Megabytes to write before killing the replica (${DEFAULT-VALUE}).")
    private List<Integer> megabytes;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            defaultValue = "5",
            description = "Number of restarts (${DEFAULT-VALUE}).")
    private int rounds;

    /** The milliseconds from a restart until the replica responded, and until it had caught up. */
    private record RestartTimes(double responseMillis, double caughtUpMillis) {}

    @Override
    public Integer call() throws Exception {
        for (int many : megabytes) {
            measure(directory.resolve(many + "-mb"), many);
        }
        return 0;
    }

    private void measure(Path cluster, int many) throws Exception {
        try (PbftService service = PbftService.start(PbftService.Variant.of("pbft"), cluster, 1)) {
            PbftService.writeFillerData(cluster, many, VALUE_BYTES);
            List<RestartTimes> starts = new ArrayList<>();
            long journalBytes = 0;
            awaitCaughtUp(cluster, System.nanoTime());
            service.kill(RESTARTED_REPLICA);
            for (int round = 0; round < rounds; round++) {
                journalBytes = directoryBytes(
                        ReplicaFolder.of(cluster, RESTARTED_REPLICA).journal());
                long begin = System.nanoTime();
                Subprocess replica = service.restartReplica(RESTARTED_REPLICA, List.of(), "again.log");
                try {
                    double answers = awaitResponse(cluster, begin);
                    starts.add(new RestartTimes(answers, awaitCaughtUp(cluster, begin)));
                } finally {
                    service.kill(RESTARTED_REPLICA);
                    replica.kill();
                }
            }
            System.out.printf(
                    Locale.ROOT,
                    "%d MB written, %.1f MB of journal: responds after %.0f ms, caught up after %.0f ms%n",
                    many,
                    journalBytes / 1e6,
                    median(starts.stream().map(RestartTimes::responseMillis).toList()),
                    median(starts.stream().map(RestartTimes::caughtUpMillis).toList()));
        }
    }

    private static double median(List<Double> values) {
        return values.stream().sorted().toList().get(values.size() / 2);
    }

    private static long directoryBytes(Path folder) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            long bytes = 0;
            for (Path file : files.toList()) {
                bytes += Files.size(file);
            }
            return bytes;
        }
    }

    private static double awaitResponse(Path cluster, long begin) throws Exception {
        while (lastExecuted(cluster, RESTARTED_REPLICA) < 0) {
            sleepOrTimeOut(begin);
        }
        return (System.nanoTime() - begin) / 1e6;
    }

    private static double awaitCaughtUp(Path cluster, long begin) throws Exception {
        while (lastExecuted(cluster, RESTARTED_REPLICA) < lastExecuted(cluster, 0)) {
            sleepOrTimeOut(begin);
        }
        return (System.nanoTime() - begin) / 1e6;
    }

    private static void sleepOrTimeOut(long begin) throws IOException, InterruptedException {
        if (System.nanoTime() - begin > TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS)) {
            throw new IOException(
                    "replica " + RESTARTED_REPLICA + " did not catch up within " + TIMEOUT_SECONDS + " s");
        }
        TimeUnit.MILLISECONDS.sleep(2);
    }

    /** Returns the last executed sequence number, or -1 if the replica does not respond or is not voting. */
    private static long lastExecuted(Path cluster, int id) {
        return PbftService.status(cluster, id)
                .filter(status -> status.state().equals("NORMAL"))
                .map(ReplicaStatus::lastExecuted)
                .orElse(-1L);
    }
}
