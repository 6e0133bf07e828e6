package io.pbft.transport;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/** Finds out why a bind failed. NIO reports all causes with one exception type, whose message depends on the locale. */
final class ListenFailures {
    private static final int FIRST_UNPRIVILEGED_PORT = 1024;

    private ListenFailures() {}

    /** Returns whether the port must be in use, because it needs no privilege and the host accepts a different one. */
    static boolean isPortTaken(InetSocketAddress address) {
        if (address.isUnresolved() || address.getPort() < FIRST_UNPRIVILEGED_PORT) {
            return false;
        }
        try (Socket probe = new Socket()) {
            probe.bind(new InetSocketAddress(address.getAddress(), 0));
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
