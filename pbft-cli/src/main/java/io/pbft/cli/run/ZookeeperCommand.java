package io.pbft.cli.run;

import io.pbft.cli.cluster.ClientIdentityOptions;
import io.pbft.cli.cluster.TrustOption;
import io.pbft.cli.support.HostPort;
import io.pbft.cli.support.RiskOptions;
import io.pbft.cli.support.ShutdownSignal;
import io.pbft.client.ClientConfig;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.zookeeper.ZookeeperFrontEnd;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft zookeeper}: runs a ZooKeeper-compatible front end until it is stopped. */
@Command(
        name = "zookeeper",
        description = {
            "Run a ZooKeeper-compatible front end for the cluster.",
            "The front end returns only results that f + 1 replicas agree on. ZooKeeper clients"
                    + " trust it, so run it on the same machine as they do."
                    + " The client that it acts as needs unrestricted permissions."
        },
        footer = {
            "Examples:",
            "  pbft zookeeper --dir my-cluster",
            "  pbft zookeeper --dir my-cluster --client 3 --listen 127.0.0.1:2182",
            "",
            "Then: zkCli.sh -server 127.0.0.1:2181"
        })
public final class ZookeeperCommand implements Callable<Integer> {
    private static final int DEFAULT_PORT = 2_181;

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClientIdentityOptions identity;

    @Mixin
    private TrustOption trust;

    @Mixin
    private RiskOptions risks;

    @Option(
            names = "--listen",
            paramLabel = "HOST:PORT",
            defaultValue = "127.0.0.1:2181",
            description =
                    "The address for ZooKeeper clients (${DEFAULT-VALUE}). These connections are not" + " encrypted.")
    private String listen;

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        InetSocketAddress listenAddress = HostPort.parse("--listen", listen, DEFAULT_PORT);
        InetSocketAddress address = new InetSocketAddress(listenAddress.getHostString(), listenAddress.getPort());
        if (address.isUnresolved()) {
            throw CliException.usage("--listen: cannot resolve the host " + listenAddress.getHostString());
        }
        risks.confirmListening(listenAddress, "change every node that has an open ACL");
        ClientConfig config = trust.applyTo(identity.config());
        CompletableFuture<Integer> end = new CompletableFuture<>();
        return ShutdownSignal.runWithStopHook(
                () -> {
                    try (ZookeeperFrontEnd frontEnd = start(config, address)) {
                        PrintWriter out = spec.commandLine().getOut();
                        out.println("listening for ZooKeeper clients on "
                                + Addresses.format(
                                        listenAddress.getHostString(),
                                        frontEnd.address().getPort()));
                        out.flush();
                        var unused = frontEnd.ended()
                                .whenComplete(
                                        (done, cause) -> end.complete(cause == null ? Exit.OK : reportFailure(cause)));
                        return end.join();
                    }
                },
                () -> end.complete(Exit.OK));
    }

    private int reportFailure(Throwable cause) {
        spec.commandLine().getErr().println("pbft: " + cause.getMessage());
        return Exit.NEGATIVE_RESULT;
    }

    private static ZookeeperFrontEnd start(ClientConfig config, InetSocketAddress address) {
        try {
            return ZookeeperFrontEnd.start(config, address);
        } catch (IOException e) {
            throw CliException.usage(
                    "--listen: cannot listen on " + Addresses.format(address) + ": " + e.getMessage()
                            + ". If the port is in use, choose a different one",
                    e);
        }
    }
}
