package io.pbft.trials.guest;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.compare.PbftService;
import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.compare.Services;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.cli.Main;
import io.pbft.cli.run.JavaCommand;
import io.pbft.replica.server.ReplicaStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/** Four replica processes with the JVM options of {@code pbft up}, and the forwarders of their guests. */
final class GuestCluster implements AutoCloseable {
    static final int REPLICAS = 4;

    /** The clients of the key-value comparison. */
    static final int CLIENTS = 4;

    private final Path directory;
    private final Path imageDirectory;
    private final Map<Integer, Subprocess> replicas = new TreeMap<>();
    private final Map<String, Subprocess> forwarders = new TreeMap<>();
    private final Map<String, Integer> forwarderPorts = new TreeMap<>();
    private final Optional<Path> otherJdk;

    /** The views and divergences that injected faults have caused. */
    private String expectedViewsAndDivergences = "";

    /** @param otherJdk the JDK of the replicas with odd IDs */
    GuestCluster(Path directory, Path imageDirectory, Optional<Path> otherJdk) {
        this.directory = directory;
        this.imageDirectory = imageDirectory;
        this.otherJdk = otherJdk;
    }

    Path directory() {
        return directory;
    }

    /** Starts the replicas. The last one is a {@link BitFlipReplicaCommand}. */
    void start() throws IOException, InterruptedException {
        Services.initCluster(directory, REPLICAS, CLIENTS, "--services=guest");
        for (int id = 0; id < REPLICAS; id++) {
            if (id == REPLICAS - 1) {
                launch(id, BitFlipReplicaCommand.class, List.of());
            } else {
                startReplica(id);
            }
        }
        for (int id = 0; id < REPLICAS; id++) {
            int replica = id;
            Shell.await("replica " + id + " runs", () -> {
                replica(replica).checkAlive();
                return status(replica).isPresent();
            });
        }
        recordBaseline();
    }

    void startReplica(int id, Object... options) throws IOException {
        launch(id, Main.class, Programs.commandLine("replica", "--end-with-input", options));
    }

    private void launch(int id, Class<?> main, List<String> arguments) throws IOException {
        Path jdk = otherJdk.filter(other -> id % 2 == 1).orElse(Path.of(System.getProperty("java.home")));
        List<String> command = new ArrayList<>(List.of(jdk.resolve("bin/java").toString()));
        command.addAll(JavaCommand.replicaJvmOptions());
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
        command.addAll(arguments);
        replicas.put(
                id, Subprocess.startLogged(Programs.commandLine(command, "--dir", directory, "--id", id), log(id)));
    }

    Path log(int id) {
        return directory.resolve("replica-" + id + ".log");
    }

    Subprocess replica(int id) {
        return Objects.requireNonNull(replicas.get(id));
    }

    Optional<ReplicaStatus> status(int id) {
        return PbftService.status(directory, id);
    }

    ReplicaStatus requireStatus(int id) throws IOException {
        return status(id).orElseThrow(() -> new IOException("Replica " + id + " does not respond; see " + log(id)));
    }

    /** Starts a guest with the commands that a user would type, and returns the local port of its forwarder. */
    int startGuest(GuestServer server) throws IOException, InterruptedException {
        String name = server.debianPackage();
        Integer running = forwarderPorts.get(name);
        if (running != null) {
            return running;
        }
        Shell.runPbft(
                "guest",
                "start",
                "--dir",
                directory,
                name,
                "--image",
                server.image(imageDirectory),
                "--",
                server.command());
        int port = Ports.reserveConsecutive(1).get(0);
        Path log = directory.resolve(name + "-forwarder-" + port + ".log");
        List<String> forward = Subprocess.pbftCommand(
                "guest", "forward", "--dir", directory, name, server.port(), "--listen", "127.0.0.1:" + port);
        forwarders.put(name, Subprocess.startLogged(forward, log));
        Shell.await(
                "the forwarder listens; see " + log, () -> Files.readString(log).contains("forwarding"));
        forwarderPorts.put(name, port);
        return port;
    }

    /** Runs a {@code pbft guest} command for a running server, and returns its output. */
    String runGuestCommand(String command, GuestServer server, Object... arguments)
            throws IOException, InterruptedException {
        return Shell.runPbft("guest", command, "--dir", directory, server.debianPackage(), arguments);
    }

    void remove(GuestServer server) throws IOException, InterruptedException {
        runGuestCommand("remove", server);
        forwarderPorts.remove(server.debianPackage());
        Objects.requireNonNull(forwarders.remove(server.debianPackage())).kill();
    }

    /** Waits until a replica has a stable checkpoint that is later than the present, with the same root as a peer. */
    void awaitAgreement(int id) throws IOException, InterruptedException {
        int peer = (id + 1) % REPLICAS;
        long now = requireStatus(peer).lastExecuted();
        Shell.await("replica " + id + " agrees with replica " + peer, () -> {
            replica(id).checkAlive();
            ReplicaStatus other = requireStatus(peer);
            return status(id)
                    .filter(own -> own.stableCheckpoint() > now && own.lastExecuted() > own.stableCheckpoint())
                    .filter(own -> own.transfer() == null && own.stateRoot().equals(other.stateRoot()))
                    .isPresent();
        });
    }

    long divergenceCount(int id) throws IOException {
        return requireStatus(id).events().getOrDefault("CHECKPOINT_DIVERGED", 0L);
    }

    private String viewsAndDivergences() throws IOException {
        StringBuilder text = new StringBuilder();
        for (int id = 0; id < REPLICAS; id++) {
            text.append("[view " + requireStatus(id).view() + ", " + divergenceCount(id) + " divergences]");
        }
        return text.toString();
    }

    void recordBaseline() throws IOException {
        expectedViewsAndDivergences = viewsAndDivergences();
    }

    /** Fails if a replica has diverged or the primary has changed without an injected fault. */
    void checkBaselineUnchanged() throws IOException {
        String now = viewsAndDivergences();
        Shell.check(
                now.equals(expectedViewsAndDivergences),
                "The replicas changed from " + expectedViewsAndDivergences + " to " + now);
    }

    @Override
    public void close() {
        forwarders.values().forEach(Subprocess::kill);
        replicas.values().forEach(Subprocess::kill);
    }
}
