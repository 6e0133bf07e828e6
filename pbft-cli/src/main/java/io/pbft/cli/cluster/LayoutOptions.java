package io.pbft.cli.cluster;

import io.pbft.cli.support.HostPort;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Limits;
import io.pbft.support.CliException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Options for the size, addresses and replica keys of a new cluster. */
public final class LayoutOptions {
    private static final int DEFAULT_PORT = 7_000;

    public static final String LEDGER_HELP =
            "Store every operation of the new cluster in a verifiable ledger. This cannot be disabled later.";

    public static final String SEVERAL_MACHINES_HELP =
            "For several machines, run 'pbft key generate' on each and pass the results with --public-key.";

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = "--replicas",
            paramLabel = "N",
            description = "Number of replicas, at least 4 (default: 4, or in a restore that of the old cluster).")
    private Optional<Integer> replicas = Optional.empty();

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
            names = "--public-key",
            paramLabel = "KEY",
            converter = PublicKeyConverter.class,
            description = "The public key that 'pbft key generate' printed on a replica's machine, or a PEM file with"
                    + " it. Repeat it for each replica, in order. By default, the private keys are generated in D.")
    private List<PublicKey> replicaKeys = List.of();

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
        return layout(Limits.REPLICAS_MIN);
    }

    /** Works like {@link #layout()}, with a different default for {@code --replicas}. */
    public ClusterDirectory.Layout layout(int defaultReplicas) {
        ClusterDirectory.Layout plan = addressLayout(defaultReplicas);
        int count = plan.replicaAddresses().size();
        long distinct = replicaKeys.stream().distinct().count();
        if (!replicaKeys.isEmpty() && (replicaKeys.size() != count || distinct != count)) {
            throw CliException.usage("--public-key: expected one key for each of the " + count + " replicas, found "
                    + replicaKeys.size() + (distinct < replicaKeys.size() ? " with duplicates" : "")
                    + "; run 'pbft key generate' once per replica");
        }
        return plan.withReplicas(plan.replicaAddresses(), replicaKeys).withLedger(ledger);
    }

    /** Reports invalid options before the default for {@code --replicas} is known. */
    public void check() {
        layout(Math.max(Limits.REPLICAS_MIN, replicaKeys.size()));
    }

    private ClusterDirectory.Layout addressLayout(int defaultReplicas) {
        if (addresses.isEmpty()) {
            return ClusterDirectory.Layout.of(replicas.orElse(defaultReplicas), clients, host, basePort);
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
