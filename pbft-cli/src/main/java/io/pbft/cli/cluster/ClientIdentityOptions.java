package io.pbft.cli.cluster;

import io.pbft.cli.probe.ClientKey;
import io.pbft.cli.probe.ClusterProbe;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Failures;
import io.pbft.client.ClientConfig;
import io.pbft.client.NotAuthorisedException;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.replica.server.status.ProbeResult;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Options that select the cluster and the client identity for a command. */
public final class ClientIdentityOptions {
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

    @Mixin
    private ClusterDirOption dir;

    @Option(
            names = "--client",
            paramLabel = "J",
            defaultValue = "0",
            description = "The client to act as (${DEFAULT-VALUE}).")
    private int client;

    public ClusterDirectory clusterDirectory() {
        return dir.clusterDirectory();
    }

    /** @throws CliException if the client is not in {@code cluster.json} or its key does not match */
    public ClientConfig config() {
        ClusterDirectory directory = dir.clusterDirectory();
        ClusterConfig cluster = directory.readNewestConfig();
        if (!cluster.has(NodeId.client(client)) && !cluster.charter().exists()) {
            throw CliException.usage("--client: there is no client " + client + " in " + directory.configFile()
                    + ", which lists " + Failures.pluralize(cluster.clients().size(), "client") + " (IDs start at 0)");
        }
        Path key = directory.clientDirectory(client).resolve("key.pem");
        try {
            return ClientConfig.of(cluster, client, key);
        } catch (NotAuthorisedException e) {
            throw CliException.usage(
                    "the keys do not match: " + key + " is not the key that " + directory.configFile()
                            + " lists for client " + client
                            + ". Copy both files from the same cluster. If the key was rotated, copy the"
                            + " current cluster.json",
                    e);
        }
    }

    /**
     * Returns a connection problem that affects enough replicas to prevent a quorum, or empty if no single problem
     * does.
     */
    public Optional<String> connectionProblem() {
        ClientConfig config = config();
        Map<String, Long> problems =
                ClusterProbe.queryAll(new ClientKey(client, config.privateKey()), config.cluster(), PROBE_TIMEOUT)
                        .stream()
                        .filter(seen -> seen.news() == null)
                        .collect(Collectors.groupingBy(ProbeResult::problem, TreeMap::new, Collectors.counting()));
        int replicas = config.cluster().replicas().size();
        return problems.entrySet().stream()
                .filter(problem -> replicas - problem.getValue()
                        < config.cluster().quorum().quorum())
                .map(problem ->
                        "Problem with " + problem.getValue() + " of " + replicas + " replicas: " + problem.getKey())
                .findFirst();
    }
}
