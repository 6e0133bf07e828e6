package io.pbft.replica.server.net;

import io.pbft.protocol.ConfigException;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Finds free TCP ports for a local cluster. Thread-safe.
 *
 * <p>A chosen port is unbound until its replica starts, and again whenever the replica is down. To keep concurrent
 * callers, such as tests in parallel JVMs, from choosing it too, this class holds the UDP port of the same number as a
 * reservation. The operating system releases the reservation when the process exits.
 */
public final class FreePorts {
    /**
     * The range lies below the ephemeral ports, because an outgoing connection could occupy the port of a stopped
     * replica. It also excludes the ports of the recorded clusters that tests restart, whose addresses are signed.
     */
    private static final int PORT_MIN = 10_000;

    private static final int PORT_MAX = 28_000;
    private static final int ATTEMPTS_MAX = 1_000;

    /** Bounds the file descriptors in use. Beyond it, the oldest reservation is released. */
    private static final int RESERVATIONS_MAX = 128;

    private static final Deque<DatagramSocket> RESERVATIONS = new ArrayDeque<>();

    private FreePorts() {}

    /**
     * Reserves {@code count} distinct ports on {@code host}.
     *
     * @throws ConfigException if there are not enough free ports
     */
    public static List<Integer> reserveOn(String host, int count) {
        List<Integer> ports = new ArrayList<>();
        for (int i = 0; i < ATTEMPTS_MAX && ports.size() < count; i++) {
            int port = ThreadLocalRandom.current().nextInt(PORT_MIN, PORT_MAX);
            if (reserve(new InetSocketAddress(host, port))) {
                ports.add(port);
            }
        }
        if (ports.size() < count) {
            throw new ConfigException(
                    "new cluster",
                    "replicas",
                    "cannot find " + count + " free ports on " + host + " between " + PORT_MIN + " and " + PORT_MAX
                            + ". Check that this process may listen on that address.");
        }
        return ports;
    }

    /** Reserves one port. Returns false if it is in use or already reserved. */
    public static synchronized boolean reserve(InetSocketAddress address) {
        DatagramSocket reservation;
        try {
            // Reserve first, because probing a port that another caller has reserved could make its replica fail to
            // bind.
            reservation = new DatagramSocket(address);
        } catch (IOException e) {
            return false;
        }
        try (ServerSocket probe = new ServerSocket()) {
            probe.bind(address);
        } catch (IOException e) {
            reservation.close();
            return false;
        }
        RESERVATIONS.add(reservation);
        if (RESERVATIONS.size() > RESERVATIONS_MAX) {
            RESERVATIONS.remove().close();
        }
        return true;
    }
}
