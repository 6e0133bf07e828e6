package io.pbft.cli.cluster;

import io.pbft.cli.support.CliException;
import io.pbft.cli.support.HostPort;
import java.util.List;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** What a new cluster is to be. */
public final class PlanOptions {
    private static final int DEFAULT_PORT = 7_000;

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = "--replicas",
            paramLabel = "N",
            defaultValue = "4",
            description = "Replicas, at least 4 (${DEFAULT-VALUE}).")
    private int replicas;

    @Option(names = "--clients", paramLabel = "N", defaultValue = "1", description = "Clients (${DEFAULT-VALUE}).")
    private int clients;

    @Option(
            names = "--replica",
            paramLabel = "HOST[:PORT]",
            description = "The address of a replica; repeat it for each, the first is replica 0.")
    private List<String> addresses = List.of();

    @Option(
            names = "--host",
            paramLabel = "HOST",
            defaultValue = "127.0.0.1",
            description = "Where the replicas listen (${DEFAULT-VALUE}).")
    private String host;

    @Option(
            names = "--base-port",
            paramLabel = "PORT",
            defaultValue = "7000",
            description = "The port of replica 0 (${DEFAULT-VALUE}).")
    private int basePort;

    /** @throws CliException when there can be no such cluster */
    public ClusterFolder.Plan plan() {
        if (addresses.isEmpty()) {
            return ClusterFolder.Plan.of(replicas, clients, host, basePort);
        }
        for (String other : List.of("--replicas", "--host", "--base-port")) {
            if (spec.commandLine().getParseResult().hasMatchedOption(other)) {
                throw CliException.usage(other + ": --replica says where each replica is; leave one of them out");
            }
        }
        return ClusterFolder.Plan.of(
                addresses.stream()
                        .map(text -> HostPort.parse("--replica", text, DEFAULT_PORT))
                        .toList(),
                clients);
    }
}
