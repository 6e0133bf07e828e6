package io.pbft.benchmarks.compare;

import io.pbft.cli.Main;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** Starts the comparison systems with their default settings. */
public final class Services {
    static final List<String> NAMES = List.of("pbft", "zookeeper", "ratis", "floor");

    /** The number of servers that a crash-tolerant system needs to survive one failure. */
    static final int SERVERS = 3;

    private static final int ZOOKEEPER_PORTS = 3;

    /** ZooKeeper and Ratis use the JVM's default collector and get more heap than a pbft replica. */
    private static final List<String> RIVAL_JVM = List.of("-Xmx1g");

    /** The heap size and collector that {@code pbft up} uses for a replica. */
    private static final List<String> FLOOR_JVM = List.of("-Xmx256m", "-XX:+UseSerialGC");

    private Services() {}

    static Service zooKeeper(Path directory) throws IOException {
        List<Integer> ports = Ports.free(SERVERS * ZOOKEEPER_PORTS);
        List<Integer> forClients = IntStream.range(0, SERVERS)
                .mapToObj(i -> ports.get(ZOOKEEPER_PORTS * i))
                .toList();
        return servers("zookeeper", SERVERS, ports, forClients, directory);
    }

    static Service ratis(Path directory) throws IOException {
        List<Integer> ports = Ports.free(SERVERS);
        return servers("ratis", SERVERS, ports, ports, directory);
    }

    /** Starts a single unreplicated server with the key of replica 0. */
    static Service floor(Path directory, int clients) throws IOException {
        initCluster(directory, 4, clients);
        List<String> arguments = List.of("serve", "--service", "floor", "--dir", directory.toString());
        Child server = Child.server(Child.java(FLOOR_JVM, arguments), directory.resolve("server.log"));
        List<String> forClients = List.of("--service", "floor", "--dir", directory.toString());
        return new Running(List.of(server), List.of(directory.resolve("replica-0")), forClients);
    }

    private static Service servers(
            String name, int count, List<Integer> ports, List<Integer> forClients, Path directory) throws IOException {
        List<Child> servers = new ArrayList<>();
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
                    list(ports),
                    "--dir",
                    directories.get(i).toString());
            servers.add(Child.server(Child.java(RIVAL_JVM, arguments), directory.resolve("server-" + i + ".log")));
        }
        return new Running(servers, directories, List.of("--service", name, "--ports", list(forClients)));
    }

    private static String list(List<Integer> ports) {
        return String.join(",", ports.stream().map(String::valueOf).toList());
    }

    /** Generates the keys and {@code cluster.json} for a local cluster. */
    public static void initCluster(Path directory, int replicas, int clients) {
        int exit = Main.run(
                "init",
                "--dir",
                directory.toString(),
                "--replicas",
                Integer.toString(replicas),
                "--clients",
                Integer.toString(clients),
                "--base-port",
                Integer.toString(Ports.free(replicas).get(0)));
        if (exit != 0) {
            throw new IllegalStateException("Cannot create a cluster in " + directory);
        }
    }

    private record Running(List<Child> servers, List<Path> directories, List<String> clientArguments)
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
            return servers.stream().map(Child::pid).toList();
        }

        @Override
        public void close() {
            servers.forEach(Child::kill);
        }
    }
}
