package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.sites.Hosts;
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

    /** Returns the number of the server that is the primary or leader. Only services that run across sites have it. */
    default int leader() throws IOException {
        throw new UnsupportedOperationException("This service does not report its leader");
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
            case "etcd-front-end" ->
                FrontEndService.etcd(
                        PbftService.start(PbftService.Variant.of("pbft"), directory, clients),
                        directory,
                        Hosts.LOOPBACK,
                        0);
            case "front-end", "front-end-liar" -> {
                String replicas = name.replace("front-end", "pbft");
                PbftService cluster = PbftService.start(PbftService.Variant.of(replicas), directory, clients);
                yield FrontEndService.zooKeeper(cluster, directory);
            }
            default -> PbftService.start(PbftService.Variant.of(name), directory, clients);
        };
    }

    /** Starts a service with one server per site. A front end runs at the client's site. */
    static Service start(String name, Path directory, int clients, Hosts sites, int clientSite)
            throws IOException, InterruptedException {
        if (name.equals("etcd")) {
            return new EtcdService(directory, sites, clientSite);
        }
        Service cluster = new DistantPbftService(directory, siteCount(name), clients, sites);
        return switch (name) {
            case "etcd-front-end" -> FrontEndService.etcd(cluster, directory, sites, clientSite);
            case "etcd-front-end-trusting" ->
                FrontEndService.etcd(
                        cluster, directory, sites, clientSite, "--trust-replica", Integer.toString(clientSite));
            default -> cluster;
        };
    }

    /** @throws IllegalArgumentException if the service cannot run across sites */
    static int siteCount(String name) {
        if (name.matches("pbft-n\\d{1,2}")) {
            return PbftService.Variant.of(name).replicas();
        }
        return switch (name) {
            case "etcd" -> Services.SERVER_COUNT;
            case "pbft", "etcd-front-end", "etcd-front-end-trusting" -> 4;
            default ->
                throw new IllegalArgumentException(
                        "--services: across sites, expected pbft, pbft-nN, etcd or etcd-front-end[-trusting], found "
                                + name);
        };
    }
}
