package io.pbft.cli.gateway;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.cli.cluster.ClientIdentityOptions;
import io.pbft.cli.kv.ClientOptions;
import io.pbft.cli.support.HostPort;
import io.pbft.cli.support.ServerToken;
import io.pbft.cli.support.ShutdownSignal;
import io.pbft.cli.text.Durations;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.NativeProvider;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.etcd.server.ServerTls;
import io.pbft.gateway.Access;
import io.pbft.gateway.Gateway;
import io.pbft.gateway.KeyInheritance;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.server.admin.BearerToken;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code pbft gateway}: serves HTTP until it is stopped. */
@Command(
        name = "gateway",
        description = {
            "Offer the operations, queries and events of all services over HTTP.",
            "Every caller must send the token, acts with this client's key and trusts the gateway, so each"
                    + " organization runs its own. A retry with the same Idempotency-Key header executes once, even"
                    + " after a restart."
        },
        footer = {
            "Examples:",
            "  pbft gateway --dir D",
            "  pbft gateway --dir D --public --allow-host registry.example",
            "  pbft gateway --dir D --listen 10.0.0.5:8700 --token-file token \\",
            "      --cert-file gateway.crt --key-file gateway.key"
        })
public final class GatewayCommand implements Callable<Integer> {
    private static final Logger LOG = LoggerFactory.getLogger(GatewayCommand.class);
    private static final int DEFAULT_PORT = 8_700;
    private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(30);

    @Mixin
    private ClientIdentityOptions identity;

    @Option(
            names = "--listen",
            paramLabel = "HOST:PORT",
            defaultValue = "127.0.0.1:8700",
            description = "Listen on this address (${DEFAULT-VALUE}). An address other than loopback requires TLS.")
    private String listen;

    @Option(names = "--cert-file", paramLabel = "FILE", description = "Serve TLS with this PEM certificate.")
    private Optional<Path> certificateFile = Optional.empty();

    @Option(names = "--key-file", paramLabel = "FILE", description = "Read the certificate's key from this PEM file.")
    private Optional<Path> keyFile = Optional.empty();

    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description = "Require the bearer token in FILE (default: the variable PBFT_GATEWAY_TOKEN, or else the file"
                    + " token in the --data directory, which the first start generates).")
    private Optional<Path> tokenFile = Optional.empty();

    @Option(
            names = "--public",
            description = "Serve only certified queries, to anyone and without the token. The client must be read-only"
                    + " and limited to named operations, which all become public.")
    private boolean isPublic;

    @Option(
            names = "--allow-host",
            paramLabel = "NAME",
            description = "Also accept this name in the Host header, for a proxy that forwards it. May be repeated.")
    private List<String> allowedHosts = new ArrayList<>();

    @Option(
            names = "--data",
            paramLabel = "DIR",
            description = "Store the idempotency keys in DIR (default: D/client-J/gateway). A client can use only"
                    + " one such directory.")
    private Optional<Path> data = Optional.empty();

    @Option(
            names = "--key-retention",
            paramLabel = "DURATION",
            defaultValue = "24h",
            description = "Remember an idempotency key for at least this long, such as 30m or 7d (${DEFAULT-VALUE}).")
    private String keyRetention;

    @Option(
            names = "--earlier-keys",
            paramLabel = "adopt|none",
            description = "Use once. Adopt the idempotency keys of a different cluster or client, such as after a"
                    + " restore, or confirm that a successor's gateway has none. A successor adopts its"
                    + " predecessor's keys by default.")
    private Optional<KeyInheritance.Choice> earlierKeys = Optional.empty();

    @Option(
            names = "--replace-log",
            paramLabel = "NAME",
            description = "Take over from the gateway whose log has this name, which a refused start reports. That"
                    + " gateway stops, and retries of its requests execute again here.")
    private Optional<String> replacedLog = Optional.empty();

    @Option(
            names = "--timeout",
            paramLabel = "SECONDS",
            defaultValue = "10",
            description = "Answer a request after at most this wait for the cluster (${DEFAULT-VALUE}).")
    private BigDecimal timeoutSeconds;

    @Override
    @SuppressWarnings("try")
    public Integer call() throws Exception {
        NativeProvider.register();
        Optional<ServerToken> given = ServerToken.given(tokenFile, "PBFT_GATEWAY_TOKEN");
        Optional<SSLContext> tls = tls();
        Duration timeout = ClientOptions.toTimeout(timeoutSeconds);
        ClientConfig config = identity.config().withDeadline(timeout);
        Path clientDirectory = identity.clusterDirectory().clientDirectory(config.clientId());
        Path standard = clientDirectory.resolve("gateway");
        // A request waits for the cluster twice if its receipt needs era transition proofs.
        Gateway.Settings settings = new Gateway.Settings(
                identity.clusterDirectory().configFile(),
                data.orElse(standard),
                Durations.parse("--key-retention", keyRetention, "1m", "99999d"),
                earlierKeys,
                replacedLog,
                TRANSFER_TIMEOUT.plus(timeout.multipliedBy(2)));
        // Two gateways of one client would not see each other's keys, so the default directory is locked as well.
        try (DirectoryLock keys = lock(settings.data());
                DirectoryLock client = Files.isWritable(clientDirectory)
                                && !(Files.exists(standard) && Files.isSameFile(standard, settings.data()))
                        ? lock(standard)
                        : null) {
            ServerToken token = given.orElseGet(() -> ServerToken.storedIn(settings.data()));
            Access access = access(tls, token);
            LOG.info("{} must send {}", isPublic ? "Readers of /metrics" : "Callers", token);
            CompletableFuture<Integer> end = new CompletableFuture<>();
            return ShutdownSignal.runWithStopHook(
                    () -> serve(config, access, settings, end), () -> end.complete(Exit.OK));
        }
    }

    private static int serve(
            ClientConfig config, Access access, Gateway.Settings settings, CompletableFuture<Integer> end) {
        String host = access.address().getHostString();
        try (Gateway gateway = new Gateway(config, access, settings)) {
            String scheme = access.tls().isPresent() ? "https" : "http";
            LOG.info(
                    "The gateway listens on {}://{} as client {}",
                    scheme,
                    Addresses.format(host, gateway.port()),
                    config.clientId());
            PbftClient.await(CompletableFuture.anyOf(end, gateway.failure()));
            return Exit.OK;
        } catch (IOException e) {
            throw CliException.usage(
                    "--listen: cannot listen on " + Addresses.format(access.address()) + ": " + e.getMessage()
                            + ". Use an address of this machine and a free port",
                    e);
        }
    }

    private static DirectoryLock lock(Path directory) {
        try {
            DurableFiles.createDirectories(
                    directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            return DirectoryLock.acquire(directory, "the gateway's directory");
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot create " + directory + ": " + Phrases.describeFileError(e)
                            + ". Check its permissions, or name a writable directory with --data and move any existing"
                            + " idempotency keys there",
                    e);
        } catch (StorageFailure e) {
            if (!e.isInUse()) {
                throw e;
            }
            throw CliException.usage(
                    "a gateway already uses " + directory + ". Stop it. An additional gateway needs its own client"
                            + " key and directory, and must not receive retries of the other's requests",
                    e);
        }
    }

    private Access access(Optional<SSLContext> tls, ServerToken token) {
        for (String host : allowedHosts) {
            if (!host.matches("[\\w.-]+|\\[[\\p{XDigit}:.]+]")) {
                throw CliException.usage(
                        "--allow-host: expected a name without a scheme, port or wildcard, found \"" + host + "\"");
            }
        }
        InetSocketAddress typed = HostPort.parse("--listen", listen, DEFAULT_PORT);
        try {
            return new Access(
                    new InetSocketAddress(typed.getHostString(), typed.getPort()),
                    tls,
                    new BearerToken(token.text()),
                    allowedHosts,
                    isPublic);
        } catch (IllegalArgumentException e) {
            throw CliException.usage("--listen: " + e.getMessage(), e);
        }
    }

    private Optional<SSLContext> tls() {
        if (certificateFile.isPresent() != keyFile.isPresent()) {
            throw CliException.usage("TLS requires both --cert-file and --key-file");
        }
        try {
            return keyFile.isPresent()
                    ? Optional.of(ServerTls.loadContext(certificateFile.orElseThrow(), keyFile.get()))
                    : Optional.empty();
        } catch (IOException e) {
            throw CliException.usage(String.valueOf(e.getMessage()), e);
        }
    }
}
