package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.sites.Hosts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A pbft cluster behind {@code pbft zookeeper} or {@code pbft etcd}. Closing it also closes the cluster. */
final class FrontEndService implements Service {
    private final Service cluster;
    private final Subprocess frontEnd;
    private final String protocol;
    private final int port = Ports.reserveConsecutive(1).get(0);

    private FrontEndService(Service cluster, String protocol, Path directory, Hosts hosts, int host, String... options)
            throws IOException, InterruptedException {
        this.cluster = cluster;
        this.protocol = protocol;
        Path log = directory.resolve(protocol + ".log");
        List<String> command = new ArrayList<>(List.of(
                Subprocess.launcherPath(), protocol, "--dir", directory.toString(), "--listen", "127.0.0.1:" + port));
        command.addAll(List.of(options));
        frontEnd = Subprocess.startLogged(hosts, host, command, log);
        try {
            PbftService.awaitLine(log, "127.0.0.1:" + port);
        } catch (IOException | InterruptedException | RuntimeException e) {
            close();
            throw e;
        }
    }

    static Service zooKeeper(Service cluster, Path directory) throws IOException, InterruptedException {
        return new FrontEndService(cluster, "zookeeper", directory, Hosts.LOOPBACK, 0);
    }

    static Service etcd(Service cluster, Path directory, Hosts hosts, int host, String... options)
            throws IOException, InterruptedException {
        return new FrontEndService(cluster, "etcd", directory, hosts, host, options);
    }

    @Override
    public int leader() throws IOException {
        return cluster.leader();
    }

    /** Returns the process IDs of the replicas and the front end. */
    @Override
    public List<Long> pids() throws IOException {
        List<Long> pids = new ArrayList<>(cluster.pids());
        pids.add(frontEnd.pid());
        return pids;
    }

    @Override
    public List<String> clientArguments() {
        return List.of("--service", protocol, "--ports", Integer.toString(port));
    }

    @Override
    public List<Storage> storage() {
        return cluster.storage();
    }

    @Override
    public List<Long> viewChanges() throws IOException, InterruptedException {
        return cluster.viewChanges();
    }

    @Override
    public void close() {
        frontEnd.kill();
        cluster.close();
    }
}
