package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.sites.Hosts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** A running service with one local process per server. */
interface Service extends AutoCloseable {
    List<String> NAMES = List.of("pbft", "etcd");

    /** Returns the process IDs of the servers. */
    List<Long> pids() throws IOException;

    /** Returns the arguments that the load generator needs to connect. */
    List<String> clientArguments() throws IOException;

    /**
     * The files of one server.
     *
     * @param walDirectory the subdirectory of the write-ahead log
     */
    record Storage(Path directory, Path walDirectory) {}

    List<Storage> storage();

    /** Returns each server's count of view changes or leader elections. */
    List<Long> viewChanges() throws IOException, InterruptedException;

    /**
     * Sends SIGKILL to a server that is not the leader, and starts it again. Returns the seconds from that start until
     * the server has caught up and serves.
     */
    double measureRestartSeconds() throws IOException, InterruptedException;

    /** Returns the number of the server that is the primary or leader. */
    int leader() throws IOException, InterruptedException;

    @Override
    void close();

    /**
     * Starts a service in an empty directory.
     *
     * @param name one of {@link #NAMES}
     * @param clients the number of client identities
     */
    static Service start(String name, Path directory, int clients) throws IOException, InterruptedException {
        return name.equals("etcd") ? new EtcdService(directory) : PbftService.startSeparately(directory, clients);
    }

    /** Starts a service with one server per site. */
    static Service start(String name, Path directory, int clients, Hosts sites)
            throws IOException, InterruptedException {
        return name.equals("etcd")
                ? new EtcdService(directory, sites, SiteOptions.CLIENT_SITE)
                : PbftService.startAcross(sites, directory, clients);
    }

    static int siteCount(String name) {
        return name.equals("etcd") ? EtcdService.MEMBERS : PbftService.REPLICAS;
    }
}
