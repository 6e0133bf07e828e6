package io.pbft.benchmarks.compare;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.benchmarks.Driver;
import io.pbft.benchmarks.floor.FloorDriver;
import io.pbft.benchmarks.rival.EtcdDriver;
import io.pbft.benchmarks.rival.RatisDriver;
import io.pbft.benchmarks.rival.ZooKeeperDriver;
import io.pbft.cli.load.KeySpace;
import io.pbft.cli.load.Load;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.NativeProvider;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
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
 * in:   min max seconds cell      warm up until steady, for min to max seconds
 * out:  STEADY true|false s       false if not steady within max; the load continues
 * in:   (any line)                start measuring
 * out:  END                       the measurement time is over
 * out:  RESULT {...}
 * </pre>
 *
 * <p>If a cell has a key space, its missing keys are inserted before the warm-up, in ascending order because that is
 * fastest. An INSERT cell instead inserts them in scattered order and measures that.
 */
@Command(name = "load", hidden = true)
public final class LoadCommand implements Callable<Integer> {
    /**
     * The load is steady if the throughput of two consecutive windows differs by at most {@link #STEADY_SHARE}. A
     * window lasts this many seconds or a fifth of the minimum warm-up, whichever is longer.
     */
    static final int STEADY_SECONDS = 3;

    static final double STEADY_SHARE = 0.05;

    private static final int WRITE = 0;
    private static final int READ = 1;

    /** The concurrency with which keys are inserted if no cell measures it. */
    private static final int LOAD_OUTSTANDING = 1_000;

    private static final ObjectMapper JSON = new ObjectMapper();

    @Option(names = "--service", required = true)
    private String service;

    @Option(names = "--ports", split = ",")
    private List<Integer> ports = List.of();

    @Option(names = "--dir")
    private Path dir;

    @Option(names = "--clients", required = true)
    private int clients;

    private final BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    private final PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);

    /** The number of keys of the key space that exist. */
    private int loaded;

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        try (Driver driver = connect()) {
            driver.prepare(1, 1);
            out.println("READY");
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                String[] words = line.split(" ", 4);
                run(driver, Cell.decode(words[3]), Integer.parseInt(words[0]), Integer.parseInt(words[1]), words[2]);
            }
        }
        return 0;
    }

    private Driver connect() throws IOException, InterruptedException {
        return switch (service) {
            case "etcd" -> new EtcdDriver(ports.get(0), clients);
            case "ratis" -> new RatisDriver(ports, clients);
            case "zookeeper" -> new ZooKeeperDriver(ports, clients);
            case "floor" -> new FloorDriver(dir, clients);
            case "pbft" -> new PbftDriver(dir);
            default -> throw new IllegalArgumentException("--service: unknown service " + service);
        };
    }

    private void run(Driver driver, Cell cell, int min, int max, String seconds) throws Exception {
        driver.prepare(cell.outstanding(), cell.clients());
        if (cell.operation() == Cell.Operation.INSERT) {
            out.println("STEADY true 0");
            if (in.readLine() != null) {
                report(insertMissingKeys(driver, cell, KeySpace::key), cell);
            }
            return;
        }
        KeySpace space = cell.keySpace();
        if (cell.keys() > loaded) {
            insertMissingKeys(
                    driver,
                    new Cell(Cell.Operation.INSERT, cell.size(), 1, LOAD_OUTSTANDING, 0, space, 0),
                    KeySpace.ascending(loaded, cell.keys()));
        }
        try (Load load = new Load(2, space == null ? ownKeys(driver, cell) : randomKeys(driver, cell, space))) {
            if (cell.rate() > 0) {
                load.startOpen(cell.rate(), cell.outstanding());
            } else {
                load.startClosed(cell.outstanding());
            }
            long begun = System.nanoTime();
            boolean steady = warmUp(load, min, max);
            out.println("STEADY " + steady + " " + TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begun));
            if (in.readLine() == null) {
                return;
            }
            load.beginMeasuring();
            TimeUnit.NANOSECONDS.sleep((long) (Double.parseDouble(seconds) * 1e9));
            if (space != null) {
                // Without the operations in flight, the longest wait would miss a stall at the end of the interval.
                load.stop();
            }
            report(load.endMeasuring(), cell);
        }
    }

    private void report(Load.IntervalResult measured, Cell cell) throws IOException {
        ObjectNode document = document(measured)
                .put("writes", measured.latencyMicros().get(WRITE).getTotalCount())
                .put("dataBytes", (long) loaded * (KeySpace.KEY_BYTES + cell.size()));
        out.println("END");
        out.println("RESULT " + JSON.writeValueAsString(document));
    }

    private Load.IntervalResult insertMissingKeys(Driver driver, Cell cell, IntFunction<Bytes> keys)
            throws IOException {
        AtomicInteger next = new AtomicInteger(loaded);
        Load.Source inserts = worker -> new Load.PendingOperation(
                WRITE, driver.insert(worker, keys.apply(next.getAndIncrement()), KeySpace.randomValue(cell.size())));
        try (Load load = new Load(1, inserts)) {
            load.beginMeasuring();
            load.startClosed(cell.outstanding(), (long) cell.keys() - loaded);
            load.ended().join();
            Load.IntervalResult measured = load.endMeasuring();
            if (next.get() < cell.keys()) {
                throw new IOException("Cannot insert all keys, because too many writes failed: " + measured.errors());
            }
            loaded = cell.keys();
            return measured;
        }
    }

    private static Load.Source randomKeys(Driver driver, Cell cell, KeySpace space) {
        return worker -> ThreadLocalRandom.current().nextDouble() < cell.readShare()
                ? new Load.PendingOperation(READ, driver.read(worker, space.randomKey(), Driver.Mode.FAST))
                : new Load.PendingOperation(
                        WRITE, driver.put(worker, space.randomKey(), KeySpace.randomValue(cell.size())));
    }

    private static Load.Source ownKeys(Driver driver, Cell cell) {
        Bytes value = KeySpace.randomValue(cell.size());
        if (cell.operation() != Cell.Operation.PUT) {
            for (int i = 0; i < cell.outstanding(); i++) {
                driver.put(i, value).join();
            }
        }
        return worker -> begin(driver, cell, worker, value);
    }

    private static Load.PendingOperation begin(Driver driver, Cell cell, int worker, Bytes value) {
        return switch (cell.operation()) {
            case PUT -> new Load.PendingOperation(WRITE, driver.put(worker, value));
            case FAST_READ ->
                new Load.PendingOperation(READ, driver.read(worker, Driver.key(worker), Driver.Mode.FAST));
            case ORDERED_READ ->
                new Load.PendingOperation(READ, driver.read(worker, Driver.key(worker), Driver.Mode.ORDERED));
            case CREATE -> new Load.PendingOperation(WRITE, driver.create(worker, value));
            case INSERT -> throw new IllegalArgumentException("INSERT needs a key space");
        };
    }

    /** Returns whether the load became steady. */
    private static boolean warmUp(Load load, int min, int max) throws InterruptedException {
        Deque<Long> answered = new ArrayDeque<>(List.of(load.completedCount()));
        int window = Math.max(STEADY_SECONDS, min / 5);
        for (int i = 1; i <= max; i++) {
            TimeUnit.SECONDS.sleep(1);
            answered.addLast(load.completedCount());
            if (answered.size() > 2 * window + 1) {
                answered.removeFirst();
                if (i >= min
                        && isSteady(answered.stream().mapToLong(Long::longValue).toArray())) {
                    return true;
                }
            }
        }
        return false;
    }

    /** @param answered the cumulative number of completed operations, sampled every second */
    static boolean isSteady(long[] answered) {
        int middle = answered.length / 2;
        double before = answered[middle] - answered[0];
        double after = answered[answered.length - 1] - answered[middle];
        return before > 0 && after > 0 && Math.abs(after - before) <= STEADY_SHARE * before;
    }

    private static ObjectNode document(Load.IntervalResult measured) {
        Histogram micros = measured.all();
        ObjectNode document = JSON.createObjectNode();
        document.put("seconds", measured.seconds());
        document.put("operations", micros.getTotalCount());
        document.put("perSecond", measured.perSecond());
        document.put("meanMillis", micros.getMean() / 1e3);
        document.put("p50Millis", micros.getValueAtPercentile(50) / 1e3);
        document.put("p90Millis", micros.getValueAtPercentile(90) / 1e3);
        document.put("p99Millis", micros.getValueAtPercentile(99) / 1e3);
        document.put("p999Millis", micros.getValueAtPercentile(99.9) / 1e3);
        document.put("maxMillis", micros.getMaxValue() / 1e3);
        ObjectNode errors = document.putObject("errors");
        measured.errors().forEach(errors::put);
        return document;
    }
}
