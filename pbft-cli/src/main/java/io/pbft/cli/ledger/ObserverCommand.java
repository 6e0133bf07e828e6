package io.pbft.cli.ledger;

import io.pbft.audit.observer.Observer;
import io.pbft.audit.observer.ObserverDirectory;
import io.pbft.audit.observer.ObserverEndpoint;
import io.pbft.audit.observer.VoterSources;
import io.pbft.cli.support.HostPort;
import io.pbft.cli.support.RiskOptions;
import io.pbft.cli.support.ServerToken;
import io.pbft.cli.support.ShutdownSignal;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.server.admin.BearerToken;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.TerminalText;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URLEncoder;
import java.nio.channels.UnresolvedAddressException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft observer}: follows a cluster until it is stopped. */
@Command(
        name = "observer",
        description = {
            "Follow a cluster without voting, keep its ledger, and serve reads and proofs.",
            "The observer copies from the replicas with --client, from other observers with --from, or from both."
                    + " Its HTTP server reveals every operation to callers with its token."
        },
        footer = {
            "Examples:",
            "  pbft observer --data observer --genesis genesis.json \\",
            "      --client 5 --key my-cluster/client-5/key.pem",
            "  pbft observer --data mirror --genesis genesis.json \\",
            "      --from http://127.0.0.1:8080 --http 127.0.0.1:8081"
        })
public final class ObserverCommand implements Callable<Integer> {
    private static final Logger LOG = LoggerFactory.getLogger(ObserverCommand.class);
    private static final int DEFAULT_PORT = 8080;

    @Spec
    private CommandSpec spec;

    @Option(
            names = "--data",
            paramLabel = "DIR",
            required = true,
            description = "The directory for the observer's ledger and state. It is created if necessary.")
    private Path data;

    @Option(
            names = "--genesis",
            paramLabel = "FILE",
            required = true,
            description = "The cluster's genesis or first cluster.json, from a source that you trust.")
    private Path genesisFile;

    @Option(names = "--client", paramLabel = "J", description = "The ID that 'pbft client add --observer' printed.")
    private Optional<Integer> client = Optional.empty();

    @Option(names = "--key", paramLabel = "FILE", description = "The private key of that client.")
    private Optional<Path> keyFile = Optional.empty();

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description = "A recent cluster.json. Needed only if all replicas have moved to new addresses.")
    private Optional<Path> configFile = Optional.empty();

    @Option(
            names = "--from",
            paramLabel = "DIR|URL",
            description = "Copy from this observer or copy of the ledger. Repeat it for several sources.")
    private List<String> locations = List.of();

    @Option(
            names = "--http",
            paramLabel = "HOST:PORT",
            description = "Serve the page, the files and the proofs at this address (default: 127.0.0.1:8080).")
    private String http = "127.0.0.1:" + DEFAULT_PORT;

    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description =
                    "Require the bearer token in FILE (default: the variable PBFT_OBSERVER_TOKEN, or else the file"
                            + " token in the --data directory, which the first start generates).")
    private Optional<Path> tokenFile = Optional.empty();

    @Mixin
    private ReplayOptions replayOptions;

    @Mixin
    private RiskOptions risks;

    @Mixin
    private PredecessorOptions predecessor;

    @Override
    public Integer call() throws Exception {
        if (client.isPresent() != keyFile.isPresent() || (client.isEmpty() && locations.isEmpty())) {
            throw CliException.usage("specify a source: --client together with --key, or --from");
        }
        client.ifPresent(id -> CliException.checkRange("--client", id, 0, Administrators.FIRST_ID - 1));
        NativeProvider.register();
        // The JDK's server writes headers and body separately, which would delay each small response by 40 ms.
        System.setProperty("sun.net.httpserver.nodelay", "true");
        InetSocketAddress address = HostPort.parse("--http", http, DEFAULT_PORT);
        InetAddress host = new InetSocketAddress(address.getHostString(), 0).getAddress();
        if (host != null && !host.isLoopbackAddress()) {
            risks.confirmStart("The observer serves " + Addresses.format(address) + " without TLS, so the network can"
                    + " read its token and every operation. Listen on 127.0.0.1, behind a proxy with TLS.");
        }
        ClusterConfig genesis = ClusterConfig.read(genesisFile, new Ed25519());
        ClusterConfig peers =
                configFile.map(file -> ClusterConfig.read(file, new Ed25519())).orElse(genesis);
        if (genesis.era().number() != 0 || !peers.clusterId().equals(genesis.clusterId())) {
            throw CliException.usage("--genesis must describe era 0, and --config must belong to the same cluster");
        }
        predecessor.check(genesis).lines().forEach(LOG::info);
        Optional<Bytes> privateKey = keyFile.map(KeyFiles::readPrivate);
        Optional<ServerToken> given = ServerToken.given(tokenFile, "PBFT_OBSERVER_TOKEN");
        List<LedgerSource> otherCopies =
                locations.stream().map(LedgerOptions::open).toList();
        return new ObserverDirectory(data, genesis, replayOptions::open)
                .run(
                        otherCopies,
                        () -> privateKey.map(key -> new VoterSources(peers, client.orElseThrow(), key)),
                        (observer, files) -> serve(observer, address, given, files));
    }

    private int serve(Observer observer, InetSocketAddress address, Optional<ServerToken> given, LedgerFiles files)
            throws Exception {
        ServerToken token = given.orElseGet(() -> ServerToken.storedIn(data));
        CompletableFuture<Void> ended = observer.start();
        return ShutdownSignal.runWithStopHook(
                () -> {
                    try (observer;
                            ObserverEndpoint endpoint = listen(address, token, observer, files)) {
                        announce(Addresses.format(address.getHostString(), endpoint.port()), token);
                        LedgerReader.await(ended);
                        return Exit.OK;
                    }
                },
                () -> ended.complete(null));
    }

    /** The link contains the token, so it must not reach a log. A browser sends the fragment of a URL to no server. */
    private void announce(String address, ServerToken token) {
        LOG.info("Callers must send {}", token);
        LOG.info("The observer serves on http://{}", address);
        if (TerminalText.isTerminal()) {
            String encoded = URLEncoder.encode(token.text(), StandardCharsets.UTF_8);
            spec.commandLine().getOut().println("Open http://" + address + "/#token=" + encoded);
            spec.commandLine().getOut().flush();
        }
    }

    private static ObserverEndpoint listen(
            InetSocketAddress address, ServerToken token, Observer observer, LedgerFiles files) {
        try {
            return new ObserverEndpoint(
                    new InetSocketAddress(address.getHostString(), address.getPort()),
                    new BearerToken(token.text()),
                    observer,
                    files);
        } catch (IOException | UnresolvedAddressException e) {
            throw CliException.usage(
                    "--http: cannot listen on " + Addresses.format(address) + ": " + e.getMessage()
                            + ". Use an address of this machine and a free port",
                    e);
        }
    }
}
