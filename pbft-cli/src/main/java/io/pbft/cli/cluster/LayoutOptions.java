package io.pbft.cli.cluster;

import io.pbft.cli.support.HostPort;
import io.pbft.support.CliException;
import java.util.List;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Options for the size and addresses of a new cluster. */
public final class LayoutOptions {
    private static final int DEFAULT_PORT = 7_000;

    public static final String LEDGER_HELP =
            "Store every operation of the new cluster in a verifiable ledger. This cannot be disabled later.";

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = "--replicas",
            paramLabel = "N",
            defaultValue = "4",
            description = "Number of replicas, at least 4 (${DEFAULT-VALUE}).")
    private int replicas;

    @Option(
            names = "--clients",
            paramLabel = "N",
            defaultValue = "1",
            description = "Number of clients (${DEFAULT-VALUE}).")
    private int clients;

    @Option(
            names = "--replica",
            paramLabel = "HOST[:PORT]",
            description = "A replica's address. Repeat for each replica, starting with replica 0.")
    private List<String> addresses = List.of();

    @Option(
            names = "--host",
            paramLabel = "HOST",
            defaultValue = "127.0.0.1",
            description = "The host on which all replicas listen (${DEFAULT-VALUE}).")
    private String host;

    @Option(
            names = "--base-port",
            paramLabel = "PORT",
            defaultValue = "7000",
            description = "The port of replica 0 (${DEFAULT-VALUE}).")
    private int basePort;

    @Option(names = "--ledger", description = LEDGER_HELP)
    private boolean ledger;

    /** @throws CliException if the options are invalid or conflict */
    public ClusterDirectory.Layout layout() {
        return addressLayout().withLedger(ledger);
    }

    private ClusterDirectory.Layout addressLayout() {
        if (addresses.isEmpty()) {
            return ClusterDirectory.Layout.of(replicas, clients, host, basePort);
        }
        for (String other : List.of("--replicas", "--host", "--base-port")) {
            if (spec.commandLine().getParseResult().hasMatchedOption(other)) {
                throw CliException.usage(
                        other + " cannot be combined with --replica, which sets each replica's address");
            }
        }
        return ClusterDirectory.Layout.of(
                addresses.stream()
                        .map(text -> HostPort.parse("--replica", text, DEFAULT_PORT))
                        .toList(),
                clients);
    }
}
