package io.pbft.benchmarks.compare;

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
            "Services: pbft (this project, 4 replicas), zookeeper and ratis (3 servers each), floor (the same service",
            "on one server); pbft-nN (N replicas), pbft-liar (one Byzantine replica), pbft-dead (f killed),",
            "pbft-transferM (state transfer of M MB, default 200), pbft-followed (a client receives all events),",
            "pbft-no-events (no events stored); front-end and front-end-liar (pbft zookeeper in front of such",
            "clusters, accessed with the ZooKeeper client).",
            "The service etcd (3 members) is downloaded from Debian on first use, and etcd-front-end is pbft etcd.",
            "OUT/raw.jsonl has one line per cell (workload). An interrupted run resumes from that file.",
            "OUT/report.json, OUT/report.md and OUT/report.html have the medians.",
            "PBFT_JAVA_OPTS passes JVM options to the replicas."
        },
        footer = {
            "Examples:",
            "  tools/benchmarks/run compare --out report                        everything: about an hour",
            "  tools/benchmarks/run compare --quick --out report                a sample: a few minutes",
            "  tools/benchmarks/run compare --preset identities --out report    see --preset",
            "  tools/benchmarks/run compare --keys 1000000 --out report         a large key space, beside etcd",
            "  tools/benchmarks/run compare --preset sites --out report         distant sites, beside etcd",
        })
public final class CompareCommand implements Callable<Integer> {
    private static final int OUTSTANDING_MAX = 16_384;

    /** The workloads reported in tools/benchmarks/README.md. Explicit options override the values of a preset. */
    enum Preset {
        /** 100 clients, each with its own key and one outstanding operation. */
        IDENTITIES,
        /** One shared client versus one client per outstanding operation (1, 10, 100 and 1,000), in two rounds. */
        SHARING,
        /** Throughput with f crashed replicas. */
        DEAD,
        /** Throughput while a replica that lost its disk fetches 200 MB of state. */
        TRANSFER,
        /** Fast reads versus ordered operations. */
        READS,
        /** Latencies at half of the saturation rate. */
        LATENCY,
        /** Throughput with larger clusters. */
        GROWTH,
        /** Memory use after half an hour of load. */
        MEMORY,
        /** Latency, throughput, large values and the loss of the primary across distant sites, beside etcd. */
        SITES
    }

    @Option(
            names = "--out",
            required = true,
            paramLabel = "DIR",
            description = "Directory for the report and the raw results.")
    private Path out;

    @Option(names = "--preset", description = "One of: ${COMPLETION-CANDIDATES}.")
    private @Nullable Preset preset;

    @Option(names = "--services", split = ",", description = "Services to compare (pbft,zookeeper,ratis,floor).")
    private @Nullable List<String> services;

    @Option(names = "--rounds", paramLabel = "N", description = "Number of runs per service (5).")
    private @Nullable Integer rounds;

    @Option(names = "--sizes", split = ",", paramLabel = "B", description = "Value sizes in bytes (0,100,1024,4096).")
    private @Nullable List<Integer> valueSizes;

    @Option(
            names = "--outstanding",
            split = ",",
            paramLabel = "O",
            description = "Outstanding operations across all clients (1,10,50,100,200,1000).")
    private @Nullable List<Integer> outstanding;

    @Option(names = "--clients", paramLabel = "C", description = "Identities in the client process (1).")
    private @Nullable Integer clients;

    @Option(names = "--operations", split = ",", description = "Any of: ${COMPLETION-CANDIDATES} (PUT).")
    private @Nullable List<WorkloadCell.Operation> operations;

    @Option(names = "--seconds", paramLabel = "S", description = "Seconds to measure per cell (5).")
    private @Nullable Integer seconds;

    @Option(
            names = "--at-share",
            paramLabel = "P",
            description =
                    "Add an open loop at this fraction of the last cell's throughput, timed from each scheduled start.")
    private @Nullable Double openLoopShare;

    @Option(
            names = "--rates",
            split = ",",
            paramLabel = "R",
            description = "Add open loops at these operations per second, the same for all services.")
    private List<Integer> rates = List.of();

    @Option(
            names = "--warm-up-min",
            paramLabel = "S",
            defaultValue = "45",
            description = "Seconds for which the JIT compilers of the servers warm up at least (${DEFAULT-VALUE}).")
    private int warmUpMin;

    @Option(
            names = "--warm-up-max",
            paramLabel = "S",
            defaultValue = "75",
            description = "Seconds after which a load is measured even if it is not steady (${DEFAULT-VALUE}).")
    private int warmUpMax;

    @Option(
            names = "--cell-warm-up-max",
            paramLabel = "S",
            defaultValue = "10",
            description = "The same limit for the additional warm-up of each cell (${DEFAULT-VALUE}).")
    private int cellWarmUpMax;

    @Option(
            names = "--keys",
            paramLabel = "N",
            description = "Run --phases over N keys. The default services are then pbft, etcd and zookeeper.")
    private @Nullable Integer keys;

    @Option(
            names = "--phases",
            split = ",",
            paramLabel = "PHASE",
            description = "Cells to run in this order on one cluster (hot:1000,insert:1000,uniform:1000,uniform:100)."
                    + " A phase is KIND:OUTSTANDING or KIND:RATE/s, optionally followed by :READ_SHARE. The kinds"
                    + " are hot (uniform over 1,000 keys), insert (each missing key once), uniform and zipfian.")
    private @Nullable List<String> phases;

    @Option(
            names = "--restart",
            description = "After the last cell, kill one server of pbft or etcd and measure its restart.")
    private boolean restart;

    @Option(
            names = "--record",
            description = "Write a flight recording of two pbft replicas for each cell. This slows them down.")
    private boolean flightRecordings;

    @Option(names = "--budget", paramLabel = "S", description = "Do not start a cell that would end after S seconds.")
    private @Nullable Integer budget;

    @Option(names = "--quick", description = "One round, 100 B, 1 and 100 outstanding, 3 s each.")
    private boolean quick;

    @Option(names = "--report-only", description = "Generate the report from existing results.")
    private boolean reportOnly;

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
        Comparison comparison = new Comparison(plan, results, System.err::println);
        boolean complete = reportOnly || comparison.run();
        Report report = new Report(results.outcomes());
        report.write(out);
        System.out.print(report.markdown());
        System.err.println("report: " + out.resolve("report.html"));
        if (!complete) {
            System.err.println("The comparison is incomplete. Run the same command again to resume it.");
        }
        return 0;
    }

    /**
     * The measurements to run.
     *
     * @param openLoopShare the open-loop rate as a fraction of the measured throughput, or 0 for no open loop
     * @param budgetSeconds the time limit of the run
     */
    record Plan(
            List<String> services,
            int rounds,
            List<WorkloadCell> cells,
            int clients,
            double openLoopShare,
            int seconds,
            int warmUpSecondsMin,
            int warmUpSecondsMax,
            int cellWarmUpSecondsMax,
            int budgetSeconds,
            boolean measureRestart,
            boolean flightRecordings) {
        Plan {
            services = List.copyOf(services);
            cells = List.copyOf(cells);
        }
    }

    private Plan plan() {
        Defaults defaults = Defaults.of(preset, quick);
        int identities = orDefault(clients, defaults.clients());
        List<WorkloadCell> cells = keys == null ? buildCells(defaults, identities) : cellsForPhases(keys, identities);
        cells = preset == Preset.SITES ? sitesPreset(identities) : sites.place(cells, identities);
        List<String> defaultServices = keys == null ? defaults.services() : List.of("pbft", "etcd", "zookeeper");
        List<String> names = orDefault(services, sites.hasRoundTrip() ? List.of("pbft", "etcd") : defaultServices);
        WorkloadCell.Distance distance = cells.get(0).distance();
        if (distance != null) {
            checkSites(names, distance.clientSite(), orDefault(openLoopShare, defaults.openLoopShare()));
        }
        if (cells.stream().anyMatch(cell -> cell.outstanding() > OUTSTANDING_MAX)) {
            throw new IllegalArgumentException("At most " + OUTSTANDING_MAX + " operations can be outstanding");
        }
        if (restart && orDefault(openLoopShare, defaults.openLoopShare()) > 0) {
            throw new IllegalArgumentException("--restart cannot be combined with --at-share or its preset");
        }
        return new Plan(
                names,
                orDefault(rounds, defaults.rounds()),
                cells,
                identities,
                orDefault(openLoopShare, defaults.openLoopShare()),
                orDefault(seconds, defaults.seconds()),
                Math.min(warmUpMin, warmUpMax),
                warmUpMax,
                cellWarmUpMax,
                orDefault(budget, Integer.MAX_VALUE),
                restart,
                flightRecordings);
    }

    private List<WorkloadCell> sitesPreset(int identities) {
        if (operations != null || valueSizes != null || outstanding != null || !rates.isEmpty()) {
            throw new IllegalArgumentException(
                    "--preset sites has fixed workloads. To choose others, use --round-trip without the preset.");
        }
        return sites.preset(identities);
    }

    private void checkSites(List<String> names, int clientSite, double share) {
        if (restart || share > 0) {
            throw new IllegalArgumentException("--restart and --at-share are not available across sites");
        }
        for (String name : names) {
            int count = Service.siteCount(name);
            if (clientSite < 0 || clientSite >= count) {
                throw new IllegalArgumentException(
                        "--client-site: " + name + " has the sites 0 to " + (count - 1) + ", found " + clientSite);
            }
        }
    }

    private List<WorkloadCell> cellsForPhases(int keyCount, int identities) {
        if (preset != null || operations != null || outstanding != null || openLoopShare != null || !rates.isEmpty()) {
            throw new IllegalArgumentException("With --keys, use --phases instead of --preset, --operations,"
                    + " --outstanding, --at-share or --rates");
        }
        List<Integer> size = orDefault(valueSizes, List.of(100));
        if (size.size() != 1) {
            throw new IllegalArgumentException("--keys accepts only one value in --sizes");
        }
        return new PhaseParser(keyCount, size.get(0), identities).parse(orDefault(phases, PhaseParser.DEFAULT));
    }

    private List<WorkloadCell> buildCells(Defaults defaults, int identities) {
        if (phases != null
                || orDefault(operations, List.<WorkloadCell.Operation>of()).contains(WorkloadCell.Operation.INSERT)) {
            throw new IllegalArgumentException("--phases and the operation INSERT require --keys");
        }
        boolean sharing = preset == Preset.SHARING;
        List<WorkloadCell> cells = new ArrayList<>();
        for (WorkloadCell.Operation operation : orDefault(operations, defaults.operations())) {
            for (int size : orDefault(valueSizes, defaults.valueSizes())) {
                for (int many : orDefault(outstanding, defaults.inFlightCounts())) {
                    cells.add(new WorkloadCell(operation, size, sharing ? 1 : identities, many, 0));
                    if (sharing && many > 1) {
                        cells.add(new WorkloadCell(operation, size, Math.min(many, identities), many, 0));
                    }
                }
                for (int rate : rates) {
                    cells.add(WorkloadCell.atRate(operation, size, identities, rate));
                }
            }
        }
        return cells;
    }

    private static <T> T orDefault(@Nullable T chosen, T otherwise) {
        return chosen == null ? otherwise : chosen;
    }

    private record Defaults(
            List<String> services,
            int rounds,
            List<WorkloadCell.Operation> operations,
            List<Integer> valueSizes,
            List<Integer> inFlightCounts,
            int clients,
            double openLoopShare,
            int seconds) {
        static Defaults of(@Nullable Preset preset, boolean quick) {
            int rounds = quick ? 1 : 5;
            int seconds = quick ? 3 : 5;
            List<WorkloadCell.Operation> puts = List.of(WorkloadCell.Operation.PUT);
            List<Integer> small = List.of(100);
            List<Integer> many = List.of(100);
            if (preset == null) {
                return new Defaults(
                        Services.DEFAULT_NAMES,
                        rounds,
                        puts,
                        quick ? small : List.of(0, 100, 1_024, 4_096),
                        quick ? List.of(1, 100) : List.of(1, 10, 50, 100, 200, 1_000),
                        1,
                        0,
                        seconds);
            }
            return switch (preset) {
                case IDENTITIES -> new Defaults(List.of("pbft", "ratis"), rounds, puts, small, many, 100, 0, seconds);
                case SHARING ->
                    new Defaults(
                            List.of("pbft"), quick ? 1 : 2, puts, small, List.of(1, 10, 100, 1_000), 1_000, 0, seconds);
                case DEAD -> new Defaults(List.of("pbft", "pbft-dead"), rounds, puts, small, many, 1, 0, seconds);
                case TRANSFER ->
                    new Defaults(List.of("pbft", "pbft-transfer"), rounds, puts, small, many, 1, 0, 2 * seconds);
                case READS ->
                    new Defaults(
                            List.of("pbft"),
                            rounds,
                            List.of(
                                    WorkloadCell.Operation.PUT,
                                    WorkloadCell.Operation.FAST_READ,
                                    WorkloadCell.Operation.ORDERED_READ),
                            small,
                            List.of(100, 1_000),
                            1,
                            0,
                            seconds);
                case LATENCY ->
                    new Defaults(
                            List.of("pbft", "zookeeper", "ratis"),
                            rounds,
                            puts,
                            small,
                            List.of(1, 1_000),
                            1,
                            0.5,
                            2 * seconds);
                case GROWTH ->
                    new Defaults(
                            List.of("pbft", "pbft-n7", "pbft-n10", "pbft-n13"),
                            rounds,
                            puts,
                            small,
                            many,
                            1,
                            0,
                            seconds);
                case SITES -> new Defaults(List.of("pbft", "etcd"), 1, puts, small, many, 1, 0, 2 * seconds);
                case MEMORY -> new Defaults(List.of("pbft"), 1, puts, small, many, 1, 0, quick ? 60 : 1_800);
            };
        }
    }
}
