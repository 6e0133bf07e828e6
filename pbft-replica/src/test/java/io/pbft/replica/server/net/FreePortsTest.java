package io.pbft.replica.server.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Test;

class FreePortsTest {
    @Test
    void reservedPortAcceptsAListenerButNoSecondReservation() throws IOException {
        InetSocketAddress address = new InetSocketAddress(
                "127.0.0.1", FreePorts.reserveOn("127.0.0.1", 1).get(0));
        assertThat(FreePorts.reserve(address)).isFalse();
        try (ServerSocket listener = new ServerSocket()) {
            listener.bind(address);
            assertThat(listener.isBound()).isTrue();
        }
    }

    @Test
    void portWithAListenerIsNotReserved() throws IOException {
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            assertThat(FreePorts.reserve((InetSocketAddress) listener.getLocalSocketAddress()))
                    .isFalse();
        }
    }
}
