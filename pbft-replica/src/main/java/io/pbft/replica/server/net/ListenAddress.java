package io.pbft.replica.server.net;

import java.net.InetSocketAddress;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Chooses the default bind address of a replica, which is normally its address in the configuration. */
public final class ListenAddress {
    private static final Logger LOG = LoggerFactory.getLogger(ListenAddress.class);

    private ListenAddress() {}

    /**
     * Returns the address to bind. Many systems, including Debian, resolve their own host name to a loopback address
     * such as 127.0.1.1. Peers could not reach that address, so the replica binds all interfaces instead.
     */
    public static InetSocketAddress of(int id, String host, int port) {
        InetSocketAddress known = new InetSocketAddress(host, port);
        if (known.isUnresolved() || !known.getAddress().isLoopbackAddress() || isExplicitLoopback(host)) {
            return known;
        }
        LOG.info(
                "replica {} listens on all interfaces, because its host name {} resolves to the"
                        + " loopback address {}. Use --listen to override this",
                id,
                host,
                known.getAddress().getHostAddress());
        return new InetSocketAddress(port);
    }

    /** Returns whether the configuration names loopback explicitly, as "localhost" or as an IP literal. */
    private static boolean isExplicitLoopback(String host) {
        return host.equalsIgnoreCase("localhost") || host.contains(":") || host.matches("[0-9.]+");
    }
}
