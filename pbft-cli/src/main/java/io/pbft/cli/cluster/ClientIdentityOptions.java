package io.pbft.cli.cluster;

import io.pbft.cli.probe.ClusterProbe;
import io.pbft.client.ClientConfig;
import io.pbft.client.NotAuthorisedException;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.CliException;
import io.pbft.support.cluster.ClientKey;
import io.pbft.support.text.Phrases;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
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
            description = "The client to act as (default: the only one with a key in D, or else 0).")
    private Optional<Integer> chosenClient = Optional.empty();

    public ClusterDirectory clusterDirectory() {
        return dir.clusterDirectory();
    }

    /** @throws CliException if the client is not in {@code cluster.json} or its key does not match */
    public ClientConfig config() {
        ClusterDirectory directory = dir.clusterDirectory();
        ClusterConfig cluster = directory.readNewestConfig();
        int client = chosenClient.orElseGet(() -> defaultClient(directory, cluster));
        if (!cluster.has(NodeId.client(client)) && !cluster.charter().exists()) {
            throw CliException.usage("--client: there is no client " + client + " in " + directory.configFile()
                    + ", which lists " + Phrases.pluralize(cluster.clients().size(), "client") + " (IDs start at 0)");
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

    private static int defaultClient(ClusterDirectory directory, ClusterConfig cluster) {
        List<Integer> clients = directory.localClientIds();
        if (clients.isEmpty() && cluster.charter().exists()) {
            throw CliException.usage(directory.path() + " has no client key, and an operator key cannot access data."
                    + " Use a client's directory, or register a client with 'pbft client add'");
        }
        if (clients.size() > 1 && clients.get(0) != 0) {
            throw CliException.usage(
                    directory.path() + " has the keys of the clients " + clients + ". Choose one with --client");
        }
        return clients.isEmpty() ? 0 : clients.get(0);
    }

    /**
     * Returns a connection problem that affects enough replicas to prevent a quorum, or empty if no single problem
     * does.
     */
    public Optional<String> connectionProblem() {
        ClientConfig config = config();
        Map<String, Long> problems = ClusterProbe.queryAll(
                        new ClientKey(config.clientId(), config.privateKey()), config.cluster(), PROBE_TIMEOUT)
                .stream()
                .filter(probe -> probe.report() == null)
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
