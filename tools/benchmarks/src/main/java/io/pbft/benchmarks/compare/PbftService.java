package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.programs.JvmCpuTime;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.benchmarks.sites.Hosts;
import io.pbft.cli.Main;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.admin.AdminEndpoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Runs pbft with one process per replica. */
public final class PbftService implements Service {
    static final int REPLICAS = 4;

    private static final int START_SECONDS_MAX = 120;
    private static final long POLL_MILLIS = 50;
    private static final Duration STATUS_TIMEOUT = Duration.ofSeconds(2);

    private final Path directory;
    private final Hosts hosts;

    /** The process of {@code pbft up}, if any, and the replicas that were started without it. */
    private final List<Subprocess> processes;

    private PbftService(Path directory, Hosts hosts, List<Subprocess> processes) {
        this.directory = directory;
        this.hosts = hosts;
        this.processes = new ArrayList<>(processes);
    }

    /** Runs the replicas on loopback with {@code pbft up}. */
    static PbftService start(Path directory, int clients, String... initOptions)
            throws IOException, InterruptedException {
        return start(directory, clients, List.of(), initOptions);
    }

    static PbftService start(Path directory, int clients, List<String> upOptions, String... initOptions)
            throws IOException, InterruptedException {
        Services.initCluster(directory, REPLICAS, clients, initOptions);
        Path log = directory.resolve("up.log");
        String options = launcherOptions();
        List<String> command =
                new ArrayList<>(List.of("env", options, Subprocess.launcherPath(), "up", "--dir=" + directory));
        command.addAll(upOptions);
        Subprocess up = Subprocess.startLogged(command, log);
        try {
            awaitLine(log, "are up");
            return new PbftService(directory, Hosts.LOOPBACK, List.of(up));
        } catch (IOException | InterruptedException | RuntimeException e) {
            up.close();
            throw e;
        }
    }

    /** Runs the replicas on loopback like a production deployment, each with {@code pbft replica}. */
    static PbftService startSeparately(Path directory, int clients) throws IOException, InterruptedException {
        Services.initCluster(directory, REPLICAS, clients);
        return startReplicas(Hosts.LOOPBACK, directory);
    }

    /** Runs replica i at site i. */
    static PbftService startAcross(Hosts sites, Path directory, int clients) throws IOException, InterruptedException {
        List<String> init = new ArrayList<>(List.of("init", "--dir=" + directory, "--clients=" + clients));
        init.addAll(List.of("--services=kv", "--accept-risks"));
        IntStream.range(0, REPLICAS).forEach(id -> init.add("--replica=" + sites.address(id)));
        if (Main.run(init.toArray(String[]::new)) != 0) {
            throw new IOException("Cannot create a cluster in " + directory);
        }
        return startReplicas(sites, directory);
    }

    private static PbftService startReplicas(Hosts sites, Path directory) throws IOException, InterruptedException {
        List<Subprocess> replicas = new ArrayList<>();
        for (int id = 0; id < REPLICAS; id++) {
            List<String> command = List.of(
                    "env", launcherOptions(), Subprocess.launcherPath(), "replica", "--dir=" + directory, "--id=" + id);
            replicas.add(Subprocess.startLogged(sites, id, command, directory.resolve("replica-" + id + ".log")));
        }
        PbftService service = new PbftService(directory, sites, replicas);
        for (int id = 0; id < REPLICAS; id++) {
            // A replica logs that it serves before it writes admin.json, from which pids() reads.
            service.awaitStatus(id, "start", any -> true);
        }
        return service;
    }

    /** Returns an argument for {@code env} that keeps the compilers' CPU time measurable, and adds the user's options. */
    private static String launcherOptions() {
        return "PBFT_JAVA_OPTS=" + JvmCpuTime.KEEP_COMPILER_THREADS + " "
                + Objects.requireNonNullElse(System.getenv("PBFT_JAVA_OPTS"), "");
    }

    static void awaitLine(Path log, String words) throws IOException, InterruptedException {
        Poll.everyMillis(POLL_MILLIS, Duration.ofSeconds(START_SECONDS_MAX))
                .until(
                        log + " contains '" + words + "'",
                        () -> Files.readString(log).contains(words));
    }

    /** Sends SIGKILL and waits for the replica to exit. */
    void kill(int id) throws IOException {
        ProcessHandle.of(pid(id)).ifPresent(process -> {
            process.destroyForcibly();
            process.onExit().join();
        });
    }

    private long pid(int id) throws IOException {
        return AdminEndpoint.readAddress(ReplicaFolder.of(directory, id).admin())
                .pid();
    }

    @Override
    public List<Long> pids() throws IOException {
        List<Long> pids = new ArrayList<>();
        for (int i = 0; i < REPLICAS; i++) {
            pids.add(pid(i));
        }
        return pids;
    }

    @Override
    public List<Storage> storage() {
        return IntStream.range(0, REPLICAS)
                .mapToObj(id -> new Storage(
                        directory.resolve("replica-" + id),
                        ReplicaFolder.of(directory, id).journal()))
                .toList();
    }

    @Override
    public List<Long> viewChanges() throws IOException, InterruptedException {
        List<Long> changes = new ArrayList<>();
        for (int id = 0; id < REPLICAS; id++) {
            changes.add(awaitStatus(id, "report its status", any -> true).viewChanges());
        }
        return changes;
    }

    @Override
    public int leader() throws IOException, InterruptedException {
        for (int id = 0; id < REPLICAS; id++) {
            if (awaitStatus(id, "report its status", any -> true).role().equals("primary")) {
                return id;
            }
        }
        throw new IOException("No replica is the primary; see the logs in " + directory);
    }

    /** Restarts a backup with its previous command line. */
    @Override
    public double measureRestartSeconds() throws IOException, InterruptedException {
        ReplicaStatus first = awaitStatus(0, "report its status", any -> true);
        int id = first.role().equals("primary") ? 1 : 0;
        List<String> command = commandLine(id);
        kill(id);
        long begun = System.nanoTime();
        restart(command);
        awaitStatus(
                id,
                "catch up after its restart",
                status -> status.state().equals("NORMAL") && status.lastExecuted() >= first.lastExecuted());
        return (System.nanoTime() - begun) / 1e9;
    }

    List<String> commandLine(int id) throws IOException {
        ProcessHandle.Info process = ProcessHandle.of(pid(id)).orElseThrow().info();
        List<String> command = new ArrayList<>(List.of(process.command().orElseThrow()));
        command.addAll(List.of(process.arguments().orElseThrow()));
        return command;
    }

    void restart(List<String> command) throws IOException {
        processes.add(Subprocess.startLogged(command, directory.resolve("restart.log")));
    }

    ReplicaStatus awaitStatus(int id, String goal, Predicate<ReplicaStatus> reached)
            throws IOException, InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS_MAX);
        while (true) {
            Optional<ReplicaStatus> status =
                    hosts.call(id, () -> status(directory, id)).filter(reached);
            if (status.isPresent()) {
                return status.get();
            }
            if (System.nanoTime() > deadline) {
                throw new IOException("replica " + id + " did not " + goal + " within " + START_SECONDS_MAX
                        + " s; see the logs in " + directory);
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }

    @Override
    public List<String> clientArguments() {
        return List.of("--service", "pbft", "--dir", directory.toString());
    }

    /** Returns a replica's status, or empty if the replica does not respond. */
    public static Optional<ReplicaStatus> status(Path directory, int id) {
        try {
            AdminEndpoint.Address address =
                    AdminEndpoint.readAddress(ReplicaFolder.of(directory, id).admin());
            return Optional.of(LocalAdminClient.get(address.port(), "/status", STATUS_TIMEOUT, ReplicaStatus.class));
        } catch (IOException e) {
            // The replica is not running yet.
            return Optional.empty();
        }
    }

    @Override
    public void close() {
        processes.forEach(Subprocess::killWithChildren);
    }
}
