package io.pbft.benchmarks.compare;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.client.ClientConfig;
import io.pbft.client.Follower;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.admin.AdminEndpoint;
import java.io.File;
import java.io.IOException;
import java.net.Proxy;
import java.net.URI;
import java.net.URLConnection;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Runs pbft with {@code pbft up}, which starts one process per replica. */
public final class PbftService implements Service {
    private static final int START_SECONDS_MAX = 120;
    private static final long POLL_MILLIS = 50;
    private static final int FILL_VALUE_BYTES = 4_000;
    private static final int FILL_IN_FLIGHT = 100;
    private static final int STATUS_TIMEOUT_MILLIS = 2_000;
    private static final String BYZANTINE_BEHAVIORS = "lie-reply,lie-read,lie-events";
    private static final ObjectMapper JSON = new ObjectMapper();

    /**
     * The configuration of a pbft run.
     *
     * @param byzantine whether the last replica falsifies results, reads and events
     * @param killsBackups whether f backups are killed before the load starts
     * @param transferMegabytes the size of the state that a replica with a lost disk fetches during the measurement, or
     *     0 for no state transfer
     */
    record Variant(int replicas, boolean byzantine, boolean killsBackups, int transferMegabytes, EventMode events) {
        /** How the events of write operations are handled. */
        enum EventMode {
            /** Replicas store events, but no client subscribes. */
            KEPT,
            /** Replicas do not store events. */
            NONE,
            /** A client subscribes to all events. */
            FOLLOWED
        }

        private static final Pattern NAME_PATTERN =
                Pattern.compile("pbft(-n(?<n>\\d+))?(?<liar>-liar)?(?<dead>-dead)?(-transfer(?<transfer>\\d*))?"
                        + "(?<events>-no-events|-followed)?");

        private static final int DEFAULT_TRANSFER_MEGABYTES = 200;

        boolean hasStateTransfer() {
            return transferMegabytes > 0;
        }

        static Variant of(String name) {
            Matcher matcher = NAME_PATTERN.matcher(name);
            if (!matcher.matches()) {
                throw new IllegalArgumentException("--services: expected some of " + Services.DEFAULT_NAMES
                        + ", or etcd, pbft-nN, pbft-liar, pbft-dead, pbft-transfer, pbft-no-events, pbft-followed,"
                        + " found " + name);
            }
            String megabytes = matcher.group("transfer");
            int replicas = matcher.group("n") == null ? 4 : Integer.parseInt(matcher.group("n"));
            return new Variant(
                    replicas,
                    matcher.group("liar") != null,
                    matcher.group("dead") != null,
                    megabytes == null
                            ? 0
                            : megabytes.isEmpty() ? DEFAULT_TRANSFER_MEGABYTES : Integer.parseInt(megabytes),
                    matcher.group("events") == null
                            ? EventMode.KEPT
                            : matcher.group("events").equals("-followed") ? EventMode.FOLLOWED : EventMode.NONE);
        }
    }

    private final Variant variant;
    private final Path directory;
    private final ClusterConfig cluster;
    private final Subprocess upProcess;

    /** Replicas that were restarted. */
    private final List<Subprocess> restartedReplicas = new ArrayList<>();

    /** The client that subscribes to all events, if any. */
    private Optional<PbftClient> subscriber = Optional.empty();

    private final AtomicLong receivedEvents = new AtomicLong();

    private PbftService(Variant variant, Path directory, ClusterConfig cluster, Subprocess upProcess) {
        this.variant = variant;
        this.directory = directory;
        this.cluster = cluster;
        this.upProcess = upProcess;
    }

    static PbftService start(Variant variant, Path directory, int clients, String... initOptions)
            throws IOException, InterruptedException {
        Services.initCluster(directory, variant.replicas(), clients, initOptions);
        if (variant.events() == Variant.EventMode.NONE) {
            disableEvents(directory.resolve("cluster.json").toFile());
        }
        Path log = directory.resolve("up.log");
        Subprocess up =
                Subprocess.startLogged(List.of(Subprocess.launcherPath(), "up", "--dir", directory.toString()), log);
        try {
            awaitLine(log, "are up");
            ClusterConfig cluster = ClusterConfig.read(directory.resolve("cluster.json"), new Ed25519());
            PbftService service = new PbftService(variant, directory, cluster, up);
            for (int i = 0; variant.killsBackups() && i < cluster.quorum().faulty(); i++) {
                service.kill(variant.replicas() - 1 - i);
            }
            if (variant.byzantine()) {
                service.restartAsByzantine(variant.replicas() - 1);
            }
            if (variant.events() == Variant.EventMode.FOLLOWED) {
                service.subscribe();
            }
            if (variant.hasStateTransfer()) {
                writeFillerData(directory, variant.transferMegabytes(), FILL_VALUE_BYTES);
            }
            return service;
        } catch (IOException | InterruptedException | RuntimeException e) {
            up.close();
            throw e;
        }
    }

    private static void disableEvents(File configuration) throws IOException {
        ObjectNode document = (ObjectNode) JSON.readTree(configuration);
        document.withObject("/parameters").put("eventBytesMax", 0);
        JSON.writeValue(configuration, document);
    }

    private void subscribe() {
        PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(directory, 0));
        subscriber = Optional.of(client);
        var unused = client.follow(Bytes.EMPTY, Place.NOW, new Follower<Emitted>() {
            @Override
            public void onEvents(List<Emitted> events) {
                receivedEvents.addAndGet(events.size());
            }

            @Override
            public void onEnd(PbftException why) {
                System.err.println("  the event subscription ended: " + why.getMessage());
            }
        });
    }

    /** Writes the given amount of data in values of {@code valueBytes} each. */
    static void writeFillerData(Path directory, int megabytes, int valueBytes) {
        byte[] bytes = new byte[valueBytes];
        new SplittableRandom(megabytes).nextBytes(bytes);
        Bytes value = Bytes.wrap(bytes);
        Deque<CompletableFuture<Reply>> puts = new ArrayDeque<>();
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(directory, 0))) {
            for (long i = 0; i < megabytes * 1_000_000L / valueBytes; i++) {
                if (puts.size() == FILL_IN_FLIGHT) {
                    puts.remove().join();
                }
                puts.add(client.submit(new KvOperation.Put(Bytes.utf8("filler/" + i), value).encode()));
            }
            puts.forEach(CompletableFuture::join);
        }
    }

    private void restartAsByzantine(int id) throws IOException, InterruptedException {
        kill(id);
        restartedReplicas.add(
                restartReplica(id, List.of("--byzantine", BYZANTINE_BEHAVIORS, "--i-know-this-is-a-test"), "liar.log"));
        awaitLine(directory.resolve("liar.log"), "replica " + id + " serves");
    }

    static void awaitLine(Path log, String words) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS_MAX);
        while (!Files.readString(log).contains(words)) {
            if (System.nanoTime() > deadline) {
                throw new IOException("the replicas did not start within " + START_SECONDS_MAX + " s; see " + log);
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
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

    /** Returns only the replicas that run for the whole measurement. */
    @Override
    public List<Long> pids() throws IOException {
        List<Long> pids = new ArrayList<>();
        for (int i = 0; i < measuredReplicaCount(); i++) {
            pids.add(pid(i));
        }
        return pids;
    }

    private int measuredReplicaCount() {
        int away = variant.hasStateTransfer()
                ? 1
                : variant.killsBackups() ? cluster.quorum().faulty() : 0;
        return variant.replicas() - away;
    }

    @Override
    public List<Storage> storage() {
        return IntStream.range(0, measuredReplicaCount())
                .mapToObj(id -> new Storage(
                        directory.resolve("replica-" + id),
                        Optional.of(ReplicaFolder.of(directory, id).journal())))
                .toList();
    }

    @Override
    public List<Long> viewChanges() throws IOException, InterruptedException {
        List<Long> changes = new ArrayList<>();
        for (int id = 0; id < measuredReplicaCount(); id++) {
            changes.add(awaitStatus(id, "report its status", any -> true).viewChanges());
        }
        return changes;
    }

    /** Restarts a backup with the command line that {@code pbft up} gave it, so that it has the same heap size. */
    @Override
    public Optional<Double> measureRestartSeconds() throws IOException, InterruptedException {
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
        return Optional.of((System.nanoTime() - begun) / 1e9);
    }

    List<String> commandLine(int id) throws IOException {
        ProcessHandle.Info process = ProcessHandle.of(pid(id)).orElseThrow().info();
        List<String> command = new ArrayList<>(List.of(process.command().orElseThrow()));
        command.addAll(List.of(process.arguments().orElseThrow()));
        return command;
    }

    void restart(List<String> command) throws IOException {
        restartedReplicas.add(Subprocess.startLogged(command, directory.resolve("restart.log")));
    }

    ReplicaStatus awaitStatus(int id, String goal, Predicate<ReplicaStatus> reached)
            throws IOException, InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS_MAX);
        while (true) {
            Optional<ReplicaStatus> status = status(directory, id).filter(reached);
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

    @Override
    public void beforeMeasuring() throws IOException, InterruptedException {
        if (!variant.hasStateTransfer()) {
            return;
        }
        int id = variant.replicas() - 1;
        kill(id);
        Path folder = directory.resolve("replica-" + id);
        deleteRecursively(folder.resolve("journal"));
        deleteRecursively(folder.resolve("state"));
        restartedReplicas.add(restartReplica(id, List.of("--rejoin"), "rejoin.log"));
        awaitStatus(id, "start a state transfer", PbftService::hasStartedTransfer);
    }

    /** Restarts a killed replica in a new process. */
    Subprocess restartReplica(int id, List<String> options, String log) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                Subprocess.launcherPath(),
                "replica",
                "--dir",
                directory.toString(),
                "--id",
                Integer.toString(id),
                "--end-with-input"));
        command.addAll(options);
        return Subprocess.startLogged(command, directory.resolve(log));
    }

    /** Returns whether the transfer has started. Process startup can take as long as a short measurement. */
    private static boolean hasStartedTransfer(ReplicaStatus status) {
        return status.transfer() != null || status.lastExecuted() > 0;
    }

    /** Reports the progress of the state transfer or event subscription. */
    @Override
    public Optional<String> afterMeasuring() {
        if (variant.events() == Variant.EventMode.FOLLOWED) {
            return Optional.of("followed " + receivedEvents.get() + " events so far");
        }
        if (!variant.hasStateTransfer()) {
            return Optional.empty();
        }
        int id = variant.replicas() - 1;
        String far = status(directory, id)
                .map(status -> status.state() + ", executed up to " + status.lastExecuted() + ", "
                        + (status.transfer() == null
                                ? "no transfer in progress"
                                : "fetched " + status.transfer().bytesReceived() / 1_000_000 + " MB"))
                .orElse("does not answer yet");
        return Optional.of("replica " + id + ": " + far);
    }

    /** Returns a replica's status, or empty if the replica does not respond. */
    public static Optional<ReplicaStatus> status(Path directory, int id) {
        try {
            AdminEndpoint.Address address =
                    AdminEndpoint.readAddress(ReplicaFolder.of(directory, id).admin());
            URLConnection connection = URI.create("http://127.0.0.1:" + address.port() + "/status")
                    .toURL()
                    .openConnection(Proxy.NO_PROXY);
            connection.setConnectTimeout(STATUS_TIMEOUT_MILLIS);
            connection.setReadTimeout(STATUS_TIMEOUT_MILLIS);
            return Optional.of(JSON.readValue(connection.getInputStream(), ReplicaStatus.class));
        } catch (IOException e) {
            // The replica is not running yet.
            return Optional.empty();
        }
    }

    public static void deleteRecursively(Path folder) throws IOException {
        if (!Files.exists(folder)) {
            return;
        }
        Files.walkFileTree(folder, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                Files.delete(file);
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException error) throws IOException {
                Files.delete(directory);
                return FileVisitResult.CONTINUE;
            }
        });
    }

    @Override
    public void close() {
        subscriber.ifPresent(PbftClient::close);
        restartedReplicas.forEach(Subprocess::kill);
        // The replicas would exit when "up" closes their standard input, but not immediately.
        List<ProcessHandle> replicas = upProcess.children();
        upProcess.kill();
        replicas.forEach(replica -> {
            replica.destroyForcibly();
            replica.onExit().join();
        });
    }
}
