package io.pbft.protocol.wire;

import java.net.InetSocketAddress;

/** Formats and parses network addresses of the form {@code host:7000} or {@code [::1]:7000}. */
public final class Addresses {
    private Addresses() {}

    /** Puts an IPv6 address in brackets, because the port would otherwise read as its last group. */
    public static String format(String host, int port) {
        return (host.contains(":") && !host.startsWith("[") ? "[" + host + "]" : host) + ":" + port;
    }

    public static String format(InetSocketAddress address) {
        return format(address.getHostString(), address.getPort());
    }

    /**
     * Parses an address without resolving it. Brackets are optional, because earlier versions stored none.
     *
     * @throws IllegalArgumentException if the address has no valid port
     */
    public static InetSocketAddress parse(String address) {
        int colon = address.lastIndexOf(':');
        if (colon < 0) {
            throw new IllegalArgumentException("expected HOST:PORT, found \"" + address + "\"");
        }
        String host = address.substring(0, colon);
        boolean bracketed = host.startsWith("[") && host.endsWith("]");
        return InetSocketAddress.createUnresolved(
                bracketed ? host.substring(1, host.length() - 1) : host,
                Integer.parseInt(address.substring(colon + 1)));
    }
}
