package io.pbft.benchmarks.compare;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** A running service with one local process per server. */
interface Service extends AutoCloseable {
    /** Returns the process IDs of the servers. */
    List<Long> pids() throws IOException;

    /** Returns the arguments that the load generator needs to connect. */
    List<String> clientArguments() throws IOException;

    /**
     * The files of one server.
     *
     * @param walDirectory the subdirectory of the write-ahead log, if the service has one
     */
    record Storage(Path directory, Optional<Path> walDirectory) {}

    List<Storage> storage();

    /** Returns each server's count of view changes or leader elections, or an empty list if they are unknown. */
    default List<Long> viewChanges() throws IOException, InterruptedException {
        return List.of();
    }

    /**
     * Sends SIGKILL to a server that is not the leader, and starts it again. Returns the seconds from that start until
     * the server has caught up and serves, or empty if the service does not support this measurement.
     */
    default Optional<Double> measureRestartSeconds() throws IOException, InterruptedException {
        return Optional.empty();
    }

    /** Called when the load is steady, immediately before the measurement. */
    default void beforeMeasuring() throws Exception {
        // Most services need no preparation.
    }

    /** Called immediately after the measurement. Returns an optional note for the progress output. */
    default Optional<String> afterMeasuring() {
        return Optional.empty();
    }

    @Override
    void close();

    /**
     * Starts a service in an empty directory.
     *
     * @param name one of {@link Services#DEFAULT_NAMES}, or a pbft variant such as {@code pbft-n7}, {@code pbft-dead} or {@code
     *     pbft-transfer}
     * @param clients the number of client identities
     */
    static Service start(String name, Path directory, int clients) throws IOException, InterruptedException {
        return switch (name) {
            case "zookeeper" -> Services.startZooKeeper(directory);
            case "etcd" -> new EtcdService(directory);
            case "ratis" -> Services.startRatis(directory);
            case "floor" -> Services.startUnreplicated(directory, clients);
            case "front-end", "front-end-liar" -> {
                String replicas = name.replace("front-end", "pbft");
                PbftService cluster = PbftService.start(PbftService.Variant.of(replicas), directory, clients);
                yield FrontEndService.of(cluster, directory);
            }
            default -> PbftService.start(PbftService.Variant.of(name), directory, clients);
        };
    }
}
