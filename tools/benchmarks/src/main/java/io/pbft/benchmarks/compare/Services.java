package io.pbft.benchmarks.compare;

import io.pbft.cli.Main;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Starts the comparison systems with their default settings. */
public final class Services {
    static final List<String> DEFAULT_NAMES = List.of("pbft", "zookeeper", "ratis", "floor");

    /** The number of servers that a crash-tolerant system needs to survive one failure. */
    static final int SERVER_COUNT = 3;

    private static final int PORTS_PER_ZOOKEEPER_SERVER = 3;

    /** ZooKeeper and Ratis use the JVM's default collector and get more heap than a pbft replica. */
    private static final List<String> OTHER_JVM_OPTIONS = List.of("-Xmx1g");

    /** The heap size and collector that {@code pbft up} uses for a replica. */
    private static final List<String> UNREPLICATED_JVM_OPTIONS = List.of("-Xmx256m", "-XX:+UseSerialGC");

    private Services() {}

    static Service startZooKeeper(Path directory) throws IOException {
        List<Integer> ports = Ports.reserveConsecutive(SERVER_COUNT * PORTS_PER_ZOOKEEPER_SERVER);
        List<Integer> forClients = IntStream.range(0, SERVER_COUNT)
                .mapToObj(i -> ports.get(PORTS_PER_ZOOKEEPER_SERVER * i))
                .toList();
        return startServers("zookeeper", SERVER_COUNT, ports, forClients, directory);
    }

    static Service startRatis(Path directory) throws IOException {
        List<Integer> ports = Ports.reserveConsecutive(SERVER_COUNT);
        return startServers("ratis", SERVER_COUNT, ports, ports, directory);
    }

    /** Starts a single unreplicated server with the key of replica 0. */
    static Service startUnreplicated(Path directory, int clients) throws IOException {
        initCluster(directory, 4, clients);
        List<String> arguments = List.of("serve", "--service", "floor", "--dir", directory.toString());
        Subprocess server = Subprocess.startLogged(
                Subprocess.javaCommand(UNREPLICATED_JVM_OPTIONS, arguments), directory.resolve("server.log"));
        List<String> forClients = List.of("--service", "floor", "--dir", directory.toString());
        return new RunningService(List.of(server), List.of(directory.resolve("replica-0")), forClients);
    }

    private static Service startServers(
            String name, int count, List<Integer> ports, List<Integer> forClients, Path directory) throws IOException {
        List<Subprocess> servers = new ArrayList<>();
        List<Path> directories = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            directories.add(directory.resolve("server-" + i));
            List<String> arguments = List.of(
                    "serve",
                    "--service",
                    name,
                    "--id",
                    Integer.toString(i),
                    "--ports",
                    joinPorts(ports),
                    "--dir",
                    directories.get(i).toString());
            servers.add(Subprocess.startLogged(
                    Subprocess.javaCommand(OTHER_JVM_OPTIONS, arguments), directory.resolve("server-" + i + ".log")));
        }
        return new RunningService(servers, directories, List.of("--service", name, "--ports", joinPorts(forClients)));
    }

    private static String joinPorts(List<Integer> ports) {
        return String.join(",", ports.stream().map(String::valueOf).toList());
    }

    /** Generates the keys and {@code cluster.json} for a local cluster. */
    public static void initCluster(Path directory, int replicas, int clients, String... options) {
        Stream<String> arguments = Stream.of(
                "init",
                "--dir",
                directory.toString(),
                "--replicas",
                Integer.toString(replicas),
                "--clients",
                Integer.toString(clients),
                "--base-port",
                Integer.toString(Ports.reserveConsecutive(replicas).get(0)));
        if (Main.run(Stream.concat(arguments, Stream.of(options)).toArray(String[]::new)) != 0) {
            throw new IllegalStateException("Cannot create a cluster in " + directory);
        }
    }

    private record RunningService(List<Subprocess> servers, List<Path> directories, List<String> clientArguments)
            implements Service {
        @Override
        public List<Storage> storage() {
            return directories.stream()
                    .map(directory -> new Storage(directory, Optional.empty()))
                    .toList();
        }

        /** Reads ZooKeeper's epoch, which each election increments. The other services have no such file. */
        @Override
        public List<Long> viewChanges() throws IOException {
            Path epoch = directories.get(0).resolve("version-2/currentEpoch");
            return Files.exists(epoch)
                    ? List.of(Long.valueOf(Files.readString(epoch).strip()))
                    : List.of();
        }

        @Override
        public List<Long> pids() {
            return servers.stream().map(Subprocess::pid).toList();
        }

        @Override
        public void close() {
            servers.forEach(Subprocess::kill);
        }
    }
}
