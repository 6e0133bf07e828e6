package io.pbft.replica.server.net;

import java.net.InetSocketAddress;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Where a replica listens when nobody said so: at the address by which the others know it, where that can be. */
public final class ListenAddress {
    private static final Logger LOG = LoggerFactory.getLogger(ListenAddress.class);

    private ListenAddress() {}

    /**
     * Many systems, stock Debian among them, give a host's own name an address such as 127.0.1.1, which means the host to itself
     * and to nobody else. A replica that listened there would never be found. So it listens on every address then.
     */
    public static InetSocketAddress of(int id, String host, int port) {
        InetSocketAddress known = new InetSocketAddress(host, port);
        if (known.isUnresolved() || !known.getAddress().isLoopbackAddress() || saysLoopback(host)) {
            return known;
        }
        LOG.info(
                "replica {} listens on every address of this machine: its own name {} means {} here, where no other"
                        + " machine would find it. --listen chooses another one",
                id,
                host,
                known.getAddress().getHostAddress());
        return new InetSocketAddress(port);
    }

    /** Whether loopback was wanted: the name or the number itself stands in the configuration. */
    private static boolean saysLoopback(String host) {
        return host.equalsIgnoreCase("localhost") || host.contains(":") || host.matches("[0-9.]+");
    }
}
