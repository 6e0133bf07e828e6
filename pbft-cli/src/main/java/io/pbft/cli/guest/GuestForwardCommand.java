package io.pbft.cli.guest;

import io.pbft.cli.support.HostPort;
import io.pbft.cli.support.RiskOptions;
import io.pbft.cli.support.ShutdownSignal;
import io.pbft.crypto.NativeProvider;
import io.pbft.guest.front.Forwarder;
import io.pbft.guest.front.GuestClient;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft guest forward}: runs a forwarder until it is stopped. */
@Command(
        name = "forward",
        description = {
            "Forward local TCP connections to a port of a guest.",
            "The forwarder delivers only output that f + 1 replicas agree on. Its clients trust it, so run it on the"
                    + " same machine as they do. A guest runs only while it has a forwarder."
        },
        footer = {
            "Examples:",
            "  pbft guest forward --dir D cache 6379",
            "  pbft guest forward --dir D web 80 --listen 127.0.0.1:8080"
        })
public final class GuestForwardCommand extends GuestClientCommand {
    @Parameters(index = "0", paramLabel = "NAME", description = "The guest's name.")
    private String name;

    @Parameters(index = "1", paramLabel = "PORT", description = "The port on which the guest listens.")
    private int port;

    @Option(
            names = "--listen",
            paramLabel = "HOST[:PORT]",
            defaultValue = "127.0.0.1",
            description = "The local address (${DEFAULT-VALUE}, with the guest's port). Its connections are neither"
                    + " encrypted nor authenticated.")
    private String listen;

    @Mixin
    private RiskOptions risks;

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        CliException.checkRange("PORT", port, 1, 0xFFFF);
        InetSocketAddress listenAddress = HostPort.parse("--listen", listen, port);
        InetSocketAddress address = new InetSocketAddress(listenAddress.getHostString(), listenAddress.getPort());
        if (address.isUnresolved()) {
            throw CliException.usage("--listen: cannot resolve the host " + listenAddress.getHostString());
        }
        risks.confirmListening(listenAddress, "connect to the guest as a local client");
        // The client that checks the guest is closed first, because replicas send each reply to all of a client's
        // connections.
        super.call();
        return forward(listenAddress.getHostString(), address);
    }

    @Override
    int run(GuestClient guests, PrintWriter out) throws Exception {
        List<Integer> ports = guests.status(requireValidName(name)).ports();
        if (!ports.contains(port)) {
            err().println("pbft: " + name + " does not listen on port " + port + " at the moment. Its ports are "
                    + ports);
        }
        return Exit.OK;
    }

    private int forward(String host, InetSocketAddress address) throws Exception {
        CompletableFuture<Integer> end = new CompletableFuture<>();
        return ShutdownSignal.runWithStopHook(
                () -> {
                    try (Forwarder forwarder = start(address)) {
                        out().println("forwarding "
                                + Addresses.format(host, forwarder.address().getPort()) + " to port " + port + " of "
                                + name);
                        out().flush();
                        var unused = forwarder
                                .ended()
                                .whenComplete(
                                        (done, cause) -> end.complete(cause == null ? Exit.OK : Exit.NEGATIVE_RESULT));
                        return end.join();
                    }
                },
                () -> end.complete(Exit.OK));
    }

    private Forwarder start(InetSocketAddress address) {
        try {
            return Forwarder.start(identity().config(), name, port, address);
        } catch (IOException e) {
            throw CliException.usage(
                    "Cannot listen on " + Addresses.format(address) + ": " + e.getMessage()
                            + ". Choose a different address with --listen",
                    e);
        }
    }
}
