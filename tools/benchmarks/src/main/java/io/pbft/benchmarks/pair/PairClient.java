package io.pbft.benchmarks.pair;

import io.pbft.benchmarks.compare.PbftDriver;
import io.pbft.cli.load.LoadGenerator;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.NativeProvider;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Scanner;

/**
 * The client process of one side. It runs on that side's jar, so it may use only API that the previous release has.
 *
 * <pre>
 * in:  KEYS IN_FLIGHT    out:  STARTED
 * in:  count             out:  WRITES n MICROS (the median latency since the previous count)
 * in:  stop              out:  FAILURES {exception=n, ...}
 * </pre>
 */
final class PairClient {
    private static final Bytes VALUE = Bytes.utf8("v".repeat(100));

    private PairClient() {}

    public static void main(String[] args) {
        NativeProvider.register();
        Scanner in = new Scanner(System.in, StandardCharsets.UTF_8);
        while (in.hasNext()) {
            int keys = in.nextInt();
            int inFlight = in.nextInt();
            // Each workload has its own connections, so that it does not pay for the idle ones of another.
            try (PbftDriver driver = new PbftDriver(Path.of(args[0]), PbftDriver.Callbacks.valueOf(args[1]));
                    LoadGenerator load = new LoadGenerator(
                            1, worker -> new LoadGenerator.PendingOperation(0, driver.put(worker, VALUE)))) {
                driver.prepare(inFlight, keys);
                load.startClosedLoop(inFlight);
                System.out.println("STARTED");
                while (in.next().equals("count")) {
                    long median = load.endMeasuring().combinedLatencyMicros().getValueAtPercentile(50);
                    load.beginMeasuring();
                    System.out.println("WRITES " + load.completedCount() + " " + median);
                }
                load.stop();
                System.out.println("FAILURES " + load.endMeasuring().errorCounts());
            }
        }
    }
}
