package io.pbft.benchmarks.compare;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Implements {@code tools/benchmarks/run compare}. */
@Command(
        name = "compare",
        mixinStandardHelpOptions = true,
        description = {
            "Run each service under the same load and report the medians of all rounds.",
            "The services are pbft (4 replicas) and etcd (3 members), which is downloaded from Debian on first use.",
            "OUT/raw.jsonl has one line per cell (workload). An interrupted run resumes from that file.",
            "OUT/report.md has the medians.",
            "PBFT_JAVA_OPTS passes JVM options to the replicas."
        })
public final class CompareCommand implements Callable<Integer> {
    private static final int OUTSTANDING_MAX = 16_384;

    @Option(
            names = "--out",
            required = true,
            paramLabel = "DIR",
            description = "Directory for the report and the raw results.")
    private Path out;

    @Option(names = "--services", split = ",", description = "Services to compare (pbft,etcd).")
    private List<String> services = Service.NAMES;

    @Option(names = "--rounds", paramLabel = "N", description = "Number of runs per service (5).")
    private int rounds = 5;

    @Option(names = "--sizes", split = ",", paramLabel = "B", description = "Value sizes in bytes (100).")
    private List<Integer> valueSizes = List.of(100);

    @Option(
            names = "--outstanding",
            split = ",",
            paramLabel = "O",
            description = "Outstanding operations across all clients (1,100,1000).")
    private @Nullable List<Integer> outstanding;

    @Option(names = "--clients", paramLabel = "C", description = "Identities in the client process (1).")
    private int clients = 1;

    @Option(names = "--seconds", paramLabel = "S", description = "Seconds to measure per cell (5).")
    private int seconds = 5;

    @Option(
            names = "--rates",
            split = ",",
            paramLabel = "R",
            description = "Add open loops at these operations per second, the same for all services.")
    private List<Integer> rates = List.of();

    @Option(
            names = "--warm-up-max",
            paramLabel = "S",
            defaultValue = "300",
            description = "Seconds after which a load is measured even if it is not steady (${DEFAULT-VALUE}).")
    private int warmUpMax;

    @Option(names = "--keys", paramLabel = "N", description = "Run --phases over N keys.")
    private @Nullable Integer keys;

    @Option(
            names = "--phases",
            split = ",",
            paramLabel = "PHASE",
            description = "Cells to run in this order on one cluster (uniform:1000,uniform:100)."
                    + " A phase is uniform:OUTSTANDING or zipfian:OUTSTANDING, optionally followed by :READ_SHARE.")
    private @Nullable List<String> phases;

    @Option(names = "--restart", description = "After the last cell, kill one server and measure its restart.")
    private boolean restart;

    @Mixin
    private SiteOptions sites;

    @Spec
    private CommandSpec spec;

    @Override
    public Integer call() throws Exception {
        Plan plan;
        try {
            plan = plan();
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), e.getMessage(), e);
        }
        ResultStore results = ResultStore.open(out);
        new Comparison(plan, results, System.err::println).run();
        String report = Report.markdown(results.outcomes());
        Files.writeString(out.resolve("report.md"), report);
        System.out.print(report);
        return 0;
    }

    /** The measurements to run. */
    record Plan(
            List<String> services,
            int rounds,
            List<WorkloadCell> cells,
            int clients,
            int seconds,
            int warmUpSecondsMax,
            boolean measureRestart) {
        Plan {
            services = List.copyOf(services);
            cells = List.copyOf(cells);
        }
    }

    private Plan plan() {
        if (!Service.NAMES.containsAll(services)) {
            throw new IllegalArgumentException("--services: expected some of " + Service.NAMES + ", found " + services);
        }
        if (restart && sites.hasRoundTrip()) {
            throw new IllegalArgumentException("--restart is not available across sites");
        }
        List<WorkloadCell> cells = sites.place(keys == null ? buildCells() : cellsForPhases(keys), clients);
        if (cells.stream().anyMatch(cell -> cell.outstanding() > OUTSTANDING_MAX)) {
            throw new IllegalArgumentException("At most " + OUTSTANDING_MAX + " operations can be outstanding");
        }
        return new Plan(services, rounds, cells, clients, seconds, warmUpMax, restart);
    }

    private List<WorkloadCell> cellsForPhases(int keyCount) {
        if (outstanding != null || !rates.isEmpty()) {
            throw new IllegalArgumentException("With --keys, use --phases instead of --outstanding or --rates");
        }
        if (valueSizes.size() != 1) {
            throw new IllegalArgumentException("--keys accepts only one value in --sizes");
        }
        return new PhaseParser(keyCount, valueSizes.get(0), clients)
                .parse(phases == null ? PhaseParser.DEFAULT : phases);
    }

    private List<WorkloadCell> buildCells() {
        if (phases != null) {
            throw new IllegalArgumentException("--phases requires --keys");
        }
        List<WorkloadCell> cells = new ArrayList<>();
        for (int size : valueSizes) {
            for (int inFlight : outstanding == null ? List.of(1, 100, 1_000) : outstanding) {
                cells.add(new WorkloadCell(size, clients, inFlight, 0));
            }
            rates.forEach(rate -> cells.add(WorkloadCell.atRate(size, clients, rate)));
        }
        return cells;
    }
}
