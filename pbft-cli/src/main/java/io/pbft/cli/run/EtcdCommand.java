package io.pbft.cli.run;

import io.pbft.cli.cluster.ClientIdentityOptions;
import io.pbft.cli.cluster.TrustOption;
import io.pbft.cli.support.HostPort;
import io.pbft.cli.support.ShutdownSignal;
import io.pbft.cli.text.Durations;
import io.pbft.client.ClientConfig;
import io.pbft.crypto.NativeProvider;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.server.EtcdServer;
import io.pbft.etcd.server.ListenOptions;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft etcd}: runs an etcd-compatible front end until it is stopped. */
@Command(
        name = "etcd",
        description = {
            "Run an etcd-compatible front end for the cluster.",
            "The front end serves etcd's v3 API as gRPC and as JSON, and returns only results that"
                    + " enough replicas agree on. etcd clients trust it, so run it on the same machine as they do."
                    + " The client that it acts as needs unrestricted permissions."
        },
        footer = {
            "Examples:",
            "  pbft etcd --dir my-cluster",
            "  pbft etcd --dir my-cluster --listen 127.0.0.1:2380 --auto-compaction 1h",
            "",
            "Then: etcdctl put greeting hello"
        })
public final class EtcdCommand implements Callable<Integer> {
    private static final int DEFAULT_PORT = 2_379;
    private static final String TLS_OPTIONS = "--cert-file, --key-file and --trusted-ca-file";

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClientIdentityOptions identity;

    @Mixin
    private TrustOption trust;

    @Option(
            names = "--listen",
            paramLabel = "HOST:PORT",
            defaultValue = "127.0.0.1:2379",
            description = "Listen for etcd clients on this address (${DEFAULT-VALUE}). An address other than"
                    + " loopback requires TLS or --allow-plaintext.")
    private String listen;

    @Option(names = "--cert-file", paramLabel = "FILE", description = "Serve TLS with this PEM certificate.")
    private @Nullable Path certificateFile;

    @Option(names = "--key-file", paramLabel = "FILE", description = "Read the certificate's key from this PEM file.")
    private @Nullable Path keyFile;

    @Option(
            names = "--trusted-ca-file",
            paramLabel = "FILE",
            description = "Accept only clients with a certificate from an authority in this PEM file.")
    private @Nullable Path trustedCaFile;

    @Option(
            names = "--allow-plaintext",
            description = "Listen without TLS on any address. Anyone who can connect can read and write all keys.")
    private boolean allowPlaintext;

    @Option(
            names = "--advertise-url",
            paramLabel = "URL",
            description = "Report this URL in the member list. Default: the address that the client connected to.")
    private @Nullable URI advertisedUrl;

    @Option(
            names = "--members",
            paramLabel = "URL",
            split = ",",
            description = "List these front ends as the members, for clients that replace their endpoints with the"
                    + " member list. Include this front end. Default: only this front end.")
    @SuppressWarnings("FieldCanBeFinal") // picocli assigns it.
    private List<URI> memberUrls = new ArrayList<>();

    @Option(
            names = "--auto-compaction",
            paramLabel = "RETENTION",
            description = "Discard older history. Give a duration, such as 30m or 1h, or a number of revisions,"
                    + " such as 10000rev. Default: keep the history until a client compacts it.")
    private @Nullable String compactionRetention;

    @Option(
            names = "--watch-progress-interval",
            paramLabel = "DURATION",
            defaultValue = "10m",
            description = "Notify idle watchers that request progress at this interval (${DEFAULT-VALUE}).")
    private String progressInterval;

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        ListenOptions listenOptions = listenOptions();
        if (!memberUrls.isEmpty() && !memberUrls.contains(listenOptions.ownUrl())) {
            throw CliException.usage("--members: the list does not contain this front end, " + listenOptions.ownUrl()
                    + ". Add that URL, or set --advertise-url to the listed URL of this front end");
        }
        ClusterEtcd.Options options = frontEndOptions();
        ClientConfig config = trust.applyTo(identity.config());
        CompletableFuture<Integer> end = new CompletableFuture<>();
        return ShutdownSignal.runWithStopHook(
                () -> {
                    try (EtcdServer server = EtcdServer.start(config, options, listenOptions)) {
                        PrintWriter out = spec.commandLine().getOut();
                        out.println("listening for etcd clients on "
                                + (listenOptions.tls() == null ? "http://" : "https://")
                                + Addresses.format(
                                        listenOptions.address().getHostString(),
                                        server.address().getPort()));
                        out.flush();
                        CompletableFuture<?> unused = server.ready().exceptionally(failure -> {
                            end.completeExceptionally(failure);
                            return null;
                        });
                        unused = server.crashCause().thenApply(error -> end.complete(Exit.NEGATIVE_RESULT));
                        return end.join();
                    } catch (CompletionException e) {
                        throw CliException.usage(
                                String.valueOf(
                                        Objects.requireNonNull(e.getCause()).getMessage()),
                                e);
                    } catch (IOException e) {
                        throw CliException.usage(String.valueOf(e.getMessage()), e);
                    }
                },
                () -> end.complete(Exit.OK));
    }

    private ListenOptions listenOptions() {
        InetSocketAddress typed = HostPort.parse("--listen", listen, DEFAULT_PORT);
        InetSocketAddress address = new InetSocketAddress(typed.getHostString(), typed.getPort());
        if (address.isUnresolved()) {
            throw CliException.usage("--listen: cannot resolve the host " + typed.getHostString());
        }
        if (advertisedUrl != null) {
            checkUrl("--advertise-url", advertisedUrl);
        }
        memberUrls.forEach(url -> checkUrl("--members", url));
        ListenOptions.Tls tls = tls();
        try {
            return new ListenOptions(address, tls, allowPlaintext, advertisedUrl, memberUrls);
        } catch (IllegalArgumentException e) {
            throw CliException.usage(
                    "--listen: " + e.getMessage() + ". Add " + TLS_OPTIONS + ", or accept this with --allow-plaintext",
                    e);
        }
    }

    private static void checkUrl(String option, URI url) {
        if (!url.toString().matches("https?://[^/?#]+")) {
            throw CliException.usage(option + ": expected a URL such as https://10.0.0.1:2379, found \"" + url + "\"");
        }
    }

    private ListenOptions.@Nullable Tls tls() {
        if (certificateFile != null && keyFile != null && trustedCaFile != null) {
            return new ListenOptions.Tls(certificateFile, keyFile, trustedCaFile);
        }
        if (certificateFile != null || keyFile != null || trustedCaFile != null) {
            throw CliException.usage("TLS requires all of " + TLS_OPTIONS
                    + ", because client certificates are the only means of authentication");
        }
        return null;
    }

    private ClusterEtcd.Options frontEndOptions() {
        Duration progress = Durations.parse("--watch-progress-interval", progressInterval, "1s", "99999d");
        if (compactionRetention == null) {
            return new ClusterEtcd.Options(progress, 0, Duration.ZERO);
        }
        if (compactionRetention.matches("[1-9]\\d{0,14}rev")) {
            return new ClusterEtcd.Options(
                    progress, Long.parseLong(compactionRetention.replace("rev", "")), Duration.ZERO);
        }
        return new ClusterEtcd.Options(
                progress, 0, Durations.parse("--auto-compaction", compactionRetention, "1s", "99999d"));
    }
}
