package io.pbft.benchmarks.compare;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.benchmarks.programs.JvmCpuTime;
import io.pbft.benchmarks.sites.Hosts;
import io.pbft.benchmarks.sites.Sites;
import io.pbft.checkpoint.io.Directories;
import io.pbft.cli.load.ProcessUsage;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the rounds of a comparison. In each round, every service is started, warmed up to a steady throughput, measured
 * in all cells and stopped. Interleaving the services exposes them equally to drift in machine performance.
 */
final class Comparison {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Across sites, 100 operations in flight would complete too slowly to warm up the JIT compilers. */
    private static final int WARM_UP_IN_FLIGHT_ACROSS_SITES = 1_000;

    /** A result counts as disturbed if unrelated processes used more than this fraction of all CPUs. */
    private static final double UNRELATED_CPU_SHARE_MAX = 0.1;

    private final CompareCommand.Plan plan;
    private final ResultStore results;
    private final Consumer<String> progress;

    Comparison(CompareCommand.Plan plan, ResultStore results, Consumer<String> progress) {
        this.plan = plan;
        this.results = results;
        this.progress = progress;
    }

    void run() throws Exception {
        for (int round = 1; round <= plan.rounds(); round++) {
            for (String service : plan.services()) {
                if (!missingCells(round, service).isEmpty()) {
                    measureService(round, service);
                }
            }
        }
    }

    private List<WorkloadCell> missingCells(int round, String service) {
        return plan.cells().stream()
                .filter(cell -> !results.has(round, service, cell))
                .toList();
    }

    private void measureService(int round, String name) throws Exception {
        Path directory = Files.createTempDirectory("pbft-compare-");
        progress.accept("round " + round + ": " + name + " starts");
        WorkloadCell.Distance distance = plan.cells().get(0).distance();
        try (Sites sites = distance == null ? null : new Sites(Service.siteCount(name), distance.link());
                Service service = sites == null
                        ? Service.start(name, directory, plan.clients())
                        : Service.start(name, directory, plan.clients(), sites);
                Subprocess client = startLoadClient(service, directory, sites == null ? Hosts.LOOPBACK : sites)) {
            client.awaitLine("READY");
            for (long pid : service.pids()) {
                if (!ProcessHandle.of(pid).map(ProcessHandle::isAlive).orElse(false)) {
                    throw new IOException("a server of " + name + " has ended; its log is in " + directory);
                }
            }
            warmUpService(client, sites == null ? 100 : WARM_UP_IN_FLIGHT_ACROSS_SITES);
            for (WorkloadCell cell : missingCells(round, name)) {
                measure(round, name, service, client, cell, sites);
            }
        }
        try (DirectoryStream<Path> logs = Files.newDirectoryStream(directory, "*.log")) {
            for (Path log : logs) {
                Files.copy(
                        log,
                        results.diagnosticsDirectory(round, name).resolve(log.getFileName()),
                        StandardCopyOption.REPLACE_EXISTING);
            }
        }
        Directories.delete(directory);
    }

    private Subprocess startLoadClient(Service service, Path directory, Hosts hosts) throws IOException {
        List<String> arguments = new ArrayList<>(List.of("load"));
        arguments.addAll(service.clientArguments());
        arguments.addAll(List.of("--clients", Integer.toString(plan.clients())));
        service.pids().forEach(pid -> arguments.add("--server-pid=" + pid));
        return Subprocess.startPiped(
                hosts,
                SiteOptions.CLIENT_SITE,
                Subprocess.javaCommand(List.of("-Xmx1g", JvmCpuTime.KEEP_COMPILER_THREADS), arguments),
                directory.resolve("client.log"));
    }

    private void warmUpService(Subprocess client, int inFlight) throws IOException {
        WorkloadCell hot = new WorkloadCell(100, plan.clients(), Math.max(inFlight, plan.clients()), 0);
        client.sendLine(plan.warmUpSecondsMax() + " 0.1 " + hot.encode());
        String[] steady = client.awaitLine("STEADY").split(" ", -1);
        client.sendLine("go");
        double perSecond =
                JSON.readTree(client.awaitLine("RESULT")).get("perSecond").asDouble();
        progress.accept(String.format(
                Locale.ROOT, "  warm after %s s (%.0f operations/s, steady: %s)", steady[1], perSecond, steady[0]));
    }

    private void measure(
            int round, String name, Service service, Subprocess client, WorkloadCell cell, @Nullable Sites sites)
            throws Exception {
        try (FootprintMeter meter = new FootprintMeter(service)) {
            ObjectNode line = runLoad(service, client, cell, sites);
            boolean restart = plan.measureRestart()
                    && cell.equals(plan.cells().get(plan.cells().size() - 1));
            Footprint footprint = meter.finish(
                    line.path("writes").asLong(), line.path("dataBytes").asLong(), restart);
            line.put("round", round).put("service", name);
            line.set("cell", JSON.valueToTree(cell));
            line.set("footprint", JSON.valueToTree(footprint));
            Outcome outcome = JSON.treeToValue((JsonNode) line, Outcome.class);
            results.add(outcome);
            progress.accept("  " + describe(outcome));
        }
    }

    private ObjectNode runLoad(Service service, Subprocess client, WorkloadCell cell, @Nullable Sites sites)
            throws Exception {
        WorkloadCell.Distance distance = cell.distance();
        if (sites != null && distance != null) {
            sites.setLink(distance.link());
        }
        client.sendLine(plan.warmUpSecondsMax() + " " + plan.seconds() + " " + cell.encode());
        String[] steady = client.awaitLine("STEADY").split(" ", -1);
        List<Long> pids = service.pids();
        String started = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString();
        MachineCpuUsage machineBefore = MachineCpuUsage.now();
        ProcessUsage serversBefore = ProcessUsage.ofAll(pids);
        ProcessUsage clientBefore = ProcessUsage.of(client.pid());
        Path data = Path.of(System.getProperty("java.io.tmpdir"));
        long deviceBefore = BlockDevice.writtenBytes(data);
        ProcessUsage harnessBefore = ProcessUsage.of(ProcessHandle.current().pid());
        boolean cutOff = distance != null && distance.cutOff();
        if (sites != null) {
            sites.takeLatenessMicros();
            if (cutOff) {
                sites.setCutOff(leaderAwayFromClient(service), true);
            }
        }
        long from = System.nanoTime();
        client.sendLine(cutOff ? "drain" : "go");
        client.awaitLine("END");
        ProcessUsage servers = ProcessUsage.ofAll(pids).since(serversBefore);
        long deviceBytes = BlockDevice.writtenBytes(data) - deviceBefore;
        ProcessUsage own = ProcessUsage.of(client.pid()).since(clientBefore);
        double busy = MachineCpuUsage.now().utilizationSince(machineBefore);
        double processorSeconds =
                (System.nanoTime() - from) / 1e9 * Runtime.getRuntime().availableProcessors();
        long resident = pids.stream()
                .mapToLong(pid -> ProcessUsage.of(pid).residentBytes())
                .max()
                .orElse(0);
        ObjectNode line = (ObjectNode) JSON.readTree(client.awaitLine("RESULT"));
        double used = servers.cpuSeconds() + own.cpuSeconds();
        if (sites != null) {
            double emulator = ProcessUsage.of(ProcessHandle.current().pid())
                    .since(harnessBefore)
                    .cpuSeconds();
            used += emulator;
            line.put("emulatorShare", emulator / processorSeconds)
                    .put("emulatorLateMillis", sites.takeLatenessMicros().getValueAtPercentile(99) / 1e3);
        }
        return line.put("started", started)
                .put("steady", Boolean.parseBoolean(steady[0]))
                .put("warmUpSeconds", Long.parseLong(steady[1]))
                .put("servers", pids.size())
                .put("serverCpuSeconds", servers.cpuSeconds())
                .put("serverResidentBytes", resident)
                .put("contextSwitches", servers.voluntarySwitches() + servers.involuntarySwitches())
                .put("writtenBytes", servers.writtenBytes())
                .put("deviceBytes", deviceBytes)
                .put("clientCpuSeconds", own.cpuSeconds())
                .put("foreignShare", Math.max(0, busy - used / processorSeconds));
    }

    private static int leaderAwayFromClient(Service service) throws IOException, InterruptedException {
        int leader = service.leader();
        if (leader == SiteOptions.CLIENT_SITE) {
            throw new IOException("Cannot cut off the primary, because it has moved to the client's site."
                    + " Run the same command again to resume.");
        }
        return leader;
    }

    private static String describe(Outcome outcome) {
        long viewChanges = outcome.footprint().viewChanges();
        return String.format(
                        Locale.ROOT,
                        "%s: %.0f/s, p50 %.2f ms, p99 %.2f ms, longest %.0f ms, %.0f us CPU per server and operation",
                        outcome.cell().describe(),
                        outcome.perSecond(),
                        outcome.p50Millis(),
                        outcome.p99Millis(),
                        outcome.maxMillis(),
                        outcome.serverMicrosPerOperation())
                + (outcome.readP50Millis() == null
                        ? ""
                        : String.format(
                                Locale.ROOT,
                                ", p50 of reads %.2f ms, of writes %.2f ms",
                                outcome.readP50Millis(),
                                outcome.writeP50Millis()))
                + (viewChanges == 0 ? "" : ", " + viewChanges + " view changes")
                + (outcome.errors().isEmpty() ? "" : ", failed: " + outcome.errors())
                + (outcome.steady() ? "" : ", not steady")
                + (outcome.foreignShare() > UNRELATED_CPU_SHARE_MAX ? ", disturbed by other processes" : "");
    }
}
