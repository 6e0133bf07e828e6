package io.pbft.benchmarks.compare;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A pbft cluster behind {@code pbft zookeeper}, for ZooKeeper clients. */
final class FrontEndService implements Service {
    private final PbftService cluster;
    private final Subprocess frontEnd;
    private final int port;

    private FrontEndService(PbftService cluster, Subprocess frontEnd, int port) {
        this.cluster = cluster;
        this.frontEnd = frontEnd;
        this.port = port;
    }

    /**
     * Starts a front end.
     *
     * @param cluster the cluster, which is closed together with the front end
     * @param directory the cluster directory
     */
    static FrontEndService of(PbftService cluster, Path directory) throws IOException, InterruptedException {
        int port = Ports.reserveConsecutive(1).get(0);
        Path log = directory.resolve("zookeeper.log");
        List<String> command = List.of(
                Subprocess.launcherPath(), "zookeeper", "--dir", directory.toString(), "--listen", "127.0.0.1:" + port);
        Subprocess frontEnd = Subprocess.startLogged(command, log);
        FrontEndService service = new FrontEndService(cluster, frontEnd, port);
        try {
            PbftService.awaitLine(log, "ZooKeeper clients on 127.0.0.1:" + port);
            return service;
        } catch (IOException | InterruptedException | RuntimeException e) {
            service.close();
            throw e;
        }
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
        return List.of("--service", "zookeeper", "--ports", Integer.toString(port));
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
