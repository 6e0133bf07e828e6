package io.pbft.guest.front;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.guest.GuestService;
import io.pbft.guest.image.RootFileSystem;
import io.pbft.guest.linux.TestGuests;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.LaunchSpec;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Connects real sockets to a guest of a real cluster, in which one replica falsifies its replies. */
@Timeout(120)
class ForwarderTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static TestCluster cluster;
    private static GuestClient guests;

    @BeforeAll
    static void startCluster() {
        cluster = TestCluster.of(
                        () -> Services.of(new KvStateMachine()).with(GuestRequest.SERVICE, GuestService.create()))
                .withClients(2)
                .withLiar(3, "lie-reply")
                .start();
        guests = new GuestClient(cluster.client());
    }

    @AfterAll
    static void stopCluster() {
        cluster.close();
    }

    @Test
    void connectionsOfTwoForwardersSurviveARestartOfThePrimary() throws Exception {
        start("shared");
        try (Forwarder first = forward("shared", 0);
                Forwarder second = forward("shared", 1);
                Socket one = connect(first);
                Socket other = connect(second)) {
            for (int expected = 1; expected <= 30; expected++) {
                if (expected == 10) {
                    cluster.restart(0);
                }
                assertThat(increment(expected % 2 == 0 ? one : other)).isEqualTo(expected);
            }
        }
    }

    @Test
    @Tag("slow")
    void outputLargerThanAllBuffersArrivesCompletelyAfterAHalfClose() throws Exception {
        int count = 100_000;
        start("bulk");
        try (Forwarder forwarder = forward("bulk", 0);
                Socket socket = connect(forwarder)) {
            CompletableFuture<Void> sent = CompletableFuture.runAsync(() -> {
                try {
                    socket.getOutputStream().write(new byte[count]);
                    socket.shutdownOutput();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
            LongBuffer values = ByteBuffer.wrap(socket.getInputStream().readAllBytes())
                    .order(ByteOrder.LITTLE_ENDIAN)
                    .asLongBuffer();
            sent.join();
            assertThat(values.remaining()).isEqualTo(count);
            for (int expected = 1; expected <= count; expected++) {
                assertThat(values.get()).isEqualTo(expected);
            }
        }
    }

    @Test
    void removalResetsConnectionsAndTheForwarderServesTheNextGuestOfThatName() throws Exception {
        start("replaced");
        try (Forwarder forwarder = forward("replaced", 0)) {
            try (Socket socket = connect(forwarder)) {
                assertThat(increment(socket)).isEqualTo(1);
                guests.remove("replaced");
                assertThatThrownBy(() -> increment(socket)).isInstanceOf(SocketException.class);
            }
            start("replaced");
            try (Socket socket = connect(forwarder)) {
                assertThat(increment(socket)).isEqualTo(1);
            }
        }
    }

    private static void start(String name) throws InterruptedException {
        RootFileSystem files =
                new RootFileSystem().addFile(TestGuests.PATH, 0755, Bytes.wrap(TestGuests.counterServer()));
        guests.start(name, new LaunchSpec(guests.upload(files), List.of(TestGuests.PATH), List.of(), 0));
        assertThat(guests.awaitListening(name, TIMEOUT).ports()).containsExactly(TestGuests.PORT);
    }

    @Test
    void closeReleasesThePort() throws IOException {
        InetSocketAddress address;
        try (Forwarder forwarder = forward("absent", 0)) {
            address = forwarder.address();
        }
        new ServerSocket(address.getPort(), 1, address.getAddress()).close();
    }

    private static Forwarder forward(String name, int client) throws IOException {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        return Forwarder.start(cluster.clientConfig(client), name, TestGuests.PORT, address);
    }

    private static Socket connect(Forwarder forwarder) throws IOException {
        Socket socket =
                new Socket(forwarder.address().getAddress(), forwarder.address().getPort());
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        return socket;
    }

    private static long increment(Socket socket) throws IOException {
        socket.getOutputStream().write(1);
        return Long.reverseBytes(new DataInputStream(socket.getInputStream()).readLong());
    }
}
