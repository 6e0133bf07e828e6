package io.pbft.benchmarks.compare;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.benchmarks.Driver;
import io.pbft.benchmarks.programs.JvmCpuTime;
import io.pbft.benchmarks.rival.EtcdDriver;
import io.pbft.cli.load.KeySpace;
import io.pbft.cli.load.LoadGenerator;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.NativeProvider;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import org.HdrHistogram.Histogram;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * The load generator, which is the same for all services. It reads one cell per line from standard input and uses this
 * protocol with its parent process:
 *
 * <pre>
 * in:   max seconds cell          warm up until steady, for at most max seconds
 * out:  STEADY true|false s       false if not steady within max; the load continues
 * in:   go|drain                  start measuring; drain includes the operations in flight at the end
 * out:  END                       the measurement time is over
 * out:  RESULT {...}
 * </pre>
 *
 * <p>If a cell has a key space, its missing keys are inserted before the warm-up, in ascending order because that is
 * fastest.
 */
@Command(name = "load", hidden = true)
public final class LoadCommand implements Callable<Integer> {
    /**
     * The load is steady if the throughput of two consecutive windows differs by at most {@link #STEADY_TOLERANCE}, and
     * the JIT compilers used less than {@link #STEADY_COMPILER_CPUS}. The rate alone can look steady while they work.
     */
    static final int STEADY_WINDOW_SECONDS = 5;

    static final double STEADY_TOLERANCE = 0.05;
    static final double STEADY_COMPILER_CPUS = 0.1;

    private static final int WRITE_KIND = 0;
    private static final int READ_KIND = 1;

    /** The concurrency with which keys are inserted. */
    private static final int PRELOAD_IN_FLIGHT = 1_000;

    private static final ObjectMapper JSON = new ObjectMapper();

    @Option(names = "--service", required = true)
    private String service;

    @Option(names = "--port")
    private int port;

    @Option(names = "--dir")
    private Path dir;

    @Option(names = "--clients", required = true)
    private int clients;

    @Option(names = "--server-pid")
    private List<Long> serverPids = List.of();

    private final BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    private final PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);

    /** The number of keys of the key space that exist. */
    private int insertedKeyCount;

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        try (Driver driver = connect()) {
            driver.prepare(1, 1);
            out.println("READY");
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                String[] words = line.split(" ", 3);
                run(driver, WorkloadCell.decode(words[2]), Integer.parseInt(words[0]), words[1]);
            }
        }
        return 0;
    }

    private Driver connect() throws IOException, InterruptedException {
        return switch (service) {
            case "etcd" -> new EtcdDriver(port, clients);
            case "pbft" -> new PbftDriver(dir, PbftDriver.Callbacks.DIRECT);
            default -> throw new IllegalArgumentException("--service: unknown service " + service);
        };
    }

    private void run(Driver driver, WorkloadCell cell, int max, String seconds) throws Exception {
        driver.prepare(cell.outstanding(), cell.clients());
        KeySpace space = cell.keySpace();
        if (cell.keyCount() > insertedKeyCount) {
            insertMissingKeys(driver, cell);
        }
        try (LoadGenerator load = new LoadGenerator(
                2, space == null ? perWorkerKeys(driver, cell) : randomKeyOperations(driver, cell, space))) {
            if (cell.rate() > 0) {
                load.startOpenLoop(cell.rate(), cell.outstanding());
            } else {
                load.startClosedLoop(cell.outstanding());
            }
            long begun = System.nanoTime();
            boolean steady = warmUp(load, max);
            out.println("STEADY " + steady + " " + TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun));
            String start = in.readLine();
            if (start == null) {
                return;
            }
            load.beginMeasuring();
            TimeUnit.NANOSECONDS.sleep((long) (Double.parseDouble(seconds) * 1e9));
            if (space != null || start.equals("drain")) {
                // Without the operations in flight, the longest wait would miss a stall at the end of the interval.
                load.stop();
            }
            report(load.endMeasuring(), cell);
        }
    }

    private void report(LoadGenerator.IntervalResult measured, WorkloadCell cell) throws IOException {
        ObjectNode document = toJson(measured)
                .put("writes", measured.latencyMicros().get(WRITE_KIND).getTotalCount())
                .put("dataBytes", (long) insertedKeyCount * (KeySpace.KEY_BYTES + cell.size()));
        if (cell.readShare() > 0) {
            List<Histogram> micros = measured.latencyMicros();
            document.put("readP50Millis", micros.get(READ_KIND).getValueAtPercentile(50) / 1e3);
            document.put("writeP50Millis", micros.get(WRITE_KIND).getValueAtPercentile(50) / 1e3);
        }
        out.println("END");
        out.println("RESULT " + JSON.writeValueAsString(document));
    }

    private void insertMissingKeys(Driver driver, WorkloadCell cell) throws IOException {
        IntFunction<Bytes> keys = KeySpace.keysInAscendingOrder(insertedKeyCount, cell.keyCount());
        AtomicInteger next = new AtomicInteger(insertedKeyCount);
        LoadGenerator.OperationSource inserts = worker -> new LoadGenerator.PendingOperation(
                WRITE_KIND, driver.put(worker, keys.apply(next.getAndIncrement()), KeySpace.randomValue(cell.size())));
        try (LoadGenerator load = new LoadGenerator(1, inserts)) {
            load.beginMeasuring();
            load.startClosedLoop(PRELOAD_IN_FLIGHT, (long) cell.keyCount() - insertedKeyCount);
            load.completion().join();
            LoadGenerator.IntervalResult measured = load.endMeasuring();
            if (next.get() < cell.keyCount()) {
                throw new IOException(
                        "Cannot insert all keys, because too many writes failed: " + measured.errorCounts());
            }
            insertedKeyCount = cell.keyCount();
        }
    }

    private static LoadGenerator.OperationSource randomKeyOperations(Driver driver, WorkloadCell cell, KeySpace space) {
        return worker -> ThreadLocalRandom.current().nextDouble() < cell.readShare()
                ? new LoadGenerator.PendingOperation(READ_KIND, driver.read(worker, space.randomKey()))
                : new LoadGenerator.PendingOperation(
                        WRITE_KIND, driver.put(worker, space.randomKey(), KeySpace.randomValue(cell.size())));
    }

    private static LoadGenerator.OperationSource perWorkerKeys(Driver driver, WorkloadCell cell) {
        Bytes value = KeySpace.randomValue(cell.size());
        return worker -> new LoadGenerator.PendingOperation(WRITE_KIND, driver.put(worker, value));
    }

    /** Returns whether the load became steady. */
    private boolean warmUp(LoadGenerator load, int max) throws InterruptedException {
        List<Progress> samples = new ArrayList<>();
        for (int i = 0; i <= max; i++) {
            TimeUnit.SECONDS.sleep(1);
            double compilers =
                    JvmCpuTime.compilerSeconds(ProcessHandle.current().pid())
                            + serverPids.stream()
                                    .mapToDouble(JvmCpuTime::compilerSeconds)
                                    .sum();
            samples.add(new Progress(load.completedCount(), compilers));
            int first = i - 2 * STEADY_WINDOW_SECONDS;
            if (first >= 0 && isSteady(samples.get(first), samples.get(i - STEADY_WINDOW_SECONDS), samples.get(i))) {
                return true;
            }
        }
        return false;
    }

    /** The totals at the start or end of a window. The compilers' time is NaN if the system does not report it. */
    record Progress(long answered, double compilerSeconds) {}

    static boolean isSteady(Progress first, Progress middle, Progress last) {
        double before = middle.answered - first.answered;
        double after = last.answered - middle.answered;
        boolean compiling =
                last.compilerSeconds - first.compilerSeconds >= STEADY_COMPILER_CPUS * 2 * STEADY_WINDOW_SECONDS;
        return !compiling && before > 0 && Math.abs(after - before) <= STEADY_TOLERANCE * before;
    }

    private static ObjectNode toJson(LoadGenerator.IntervalResult measured) {
        Histogram micros = measured.combinedLatencyMicros();
        ObjectNode document = JSON.createObjectNode();
        document.put("seconds", measured.seconds());
        document.put("operations", micros.getTotalCount());
        document.put("perSecond", measured.operationsPerSecond());
        document.put("meanMillis", micros.getMean() / 1e3);
        document.put("p50Millis", micros.getValueAtPercentile(50) / 1e3);
        document.put("p90Millis", micros.getValueAtPercentile(90) / 1e3);
        document.put("p99Millis", micros.getValueAtPercentile(99) / 1e3);
        document.put("p999Millis", micros.getValueAtPercentile(99.9) / 1e3);
        document.put("maxMillis", micros.getMaxValue() / 1e3);
        ObjectNode errors = document.putObject("errors");
        measured.errorCounts().forEach(errors::put);
        return document;
    }
}
