package io.pbft.benchmarks.compare;

import io.pbft.cli.Main;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Creates local clusters. */
public final class Services {
    private Services() {}

    /** Generates the keys and {@code cluster.json} for a local cluster. */
    public static void initCluster(Path directory, int replicas, int clients, String... options) {
        Stream<String> arguments = Stream.of(
                "init",
                "--dir",
                directory.toString(),
                "--services=kv,zookeeper,etcd",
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
}
