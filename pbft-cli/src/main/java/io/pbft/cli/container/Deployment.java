package io.pbft.cli.container;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** A container platform for which {@code pbft init} writes files. */
public interface Deployment {
    /** The port on which every replica listens. */
    int PORT = 7_000;

    /**
     * The data that the containers receive.
     *
     * @param clusterJson the content of {@code cluster.json}
     * @param faultyMax the number of replicas that may be unavailable
     * @param packs the pack of each replica, in the order of their IDs
     * @param clientKey the private key of client 0, in PEM format
     */
    record Content(String clusterId, String clusterJson, int faultyMax, List<String> packs, String clientKey) {}

    /** Returns the name of the directory for the files. */
    String directoryName();

    /** Returns the host name of a replica. */
    String host(int replica);

    /** Returns the content of each file, by relative path. */
    Map<String, String> renderFiles(Content content);

    /** Returns the commands that start the new cluster from the files in {@code directory}, one per line. */
    String firstStartCommands(Path directory, int replicas);
}
