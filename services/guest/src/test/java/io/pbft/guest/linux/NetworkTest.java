package io.pbft.guest.linux;

import static io.pbft.guest.linux.TestGuests.PORT;
import static io.pbft.guest.linux.TestProcess.BUFFER;
import static io.pbft.guest.linux.TestProcess.NONBLOCK;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.guest.linux.TestProcess.Call;
import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.Test;

class NetworkTest {
    private static final long EDGE_TRIGGERED = 1L << 31;

    private final TestProcess process = new TestProcess();
    private final long listener = process.listen();

    private long accept(long id) {
        assertThat(process.guest.connect(id, PORT, 0x0102)).isTrue();
        return process.call(Call.ACCEPT, listener, 0, 0);
    }

    @Test
    void peerAddressIdentifiesTheClient() {
        assertThat(process.guest.listeningPorts()).containsExactly(PORT);
        assertThat(process.guest.connect(1, PORT + 1, 0)).isFalse();
        process.call(Call.GETPEERNAME, accept(1), BUFFER, new long[] {16});
        assertThat(process.buffer(8).substring(4).chars()).containsExactly(127, 0, 1, 3);
        assertThat(process.guest.connect(1, PORT, 0)).isFalse();
    }

    @Test
    void halfClosedConnectionStillCarriesOutput() {
        long fd = accept(1);
        process.guest.sendInput(1, "ping".getBytes(ISO_8859_1));
        process.guest.endInput(1);
        assertThat(process.buffer(process.call(Call.READ, fd, BUFFER, 100))).isEqualTo("ping");
        assertThat(process.call(Call.READ, fd, BUFFER, 100)).isZero();
        process.call(Call.WRITE, fd, "pong", 4);
        process.call(Call.CLOSE, fd);
        assertThat(process.guest.connectionsWithOutput()).containsExactly(1L);
        assertThat(process.guest.isSocketClosed(1)).isTrue();
        assertThat(process.guest.isOutputEnded(1)).isFalse();
        assertThat(process.guest.takeOutput(1, 100)).asString(ISO_8859_1).isEqualTo("pong");
        assertThat(process.guest.isOutputEnded(1)).isTrue();
    }

    @Test
    void blockingWriteContinuesAcrossRestores() {
        byte[] sent = new byte[1 << 20];
        new Random(1).nextBytes(sent);
        process.guest.kernel.addressSpace.write(BUFFER, sent);
        process.block(Call.WRITE, accept(1), BUFFER, sent.length);
        ByteBuffer received = ByteBuffer.allocate(sent.length);
        for (int i = 0; i < 11; i++) {
            process.snapshotAndRestore();
            received.put(process.guest.takeOutput(1, 100_000));
            process.run(0);
        }
        assertThat(process.result()).isEqualTo(sent.length);
        assertThat(received.flip()).isEqualTo(ByteBuffer.wrap(sent));
    }

    @Test
    void writeToAClosedConnectionRaisesSigpipe() {
        long fd = accept(1);
        process.guest.close(1);
        assertThat(process.call(Call.WRITE, fd, "x", 1)).isEqualTo(-Errno.EPIPE);
        process.run(0);
        assertThat(process.guest.exitStatus().status()).isEqualTo(128 + 13);
    }

    @Test
    void edgeTriggerReportsInputOnceAndLevelTriggerRepeatedly() {
        long epoll = process.call(Call.EPOLL_CREATE, 0);
        process.call(Call.EPOLL_CTL, epoll, 1, accept(1), new long[] {1 | EDGE_TRIGGERED, 11});
        long level = accept(2);
        process.call(Call.EPOLL_CTL, epoll, 1, level, new long[] {1, 22});
        process.block(Call.EPOLL_WAIT, epoll, BUFFER, 8, -1);
        process.snapshotAndRestore();
        assertThat(process.guest.isRunnable()).isFalse();
        process.guest.sendInput(1, new byte[1]);
        process.guest.sendInput(2, new byte[1]);
        process.run(0);
        assertThat(process.result()).isEqualTo(2);
        assertThat(process.call(Call.EPOLL_WAIT, epoll, BUFFER, 8, 0)).isEqualTo(1);
        assertThat(process.guest.memory().readLong(BUFFER + 8)).isEqualTo(22);
        process.call(Call.CLOSE, level);
        assertThat(process.call(Call.EPOLL_WAIT, epoll, BUFFER, 8, 0)).isZero();
    }

    @Test
    void epollReportsInputInOrderOfArrival() {
        long epoll = process.call(Call.EPOLL_CREATE, 0);
        for (long id = 1; id <= 3; id++) {
            process.call(Call.EPOLL_CTL, epoll, 1, accept(id), new long[] {1, id});
        }
        for (long id : new long[] {3, 1, 2}) {
            process.guest.sendInput(id, new byte[1]);
        }
        for (long expected : new long[] {3, 1, 2, 3}) {
            process.snapshotAndRestore();
            process.call(Call.EPOLL_WAIT, epoll, BUFFER, 1, 0);
            assertThat(process.guest.memory().readLong(BUFFER + 8)).isEqualTo(expected);
        }
    }

    @Test
    void outgoingConnectionsReachOnlyTheGuestItself() {
        long fd = process.call(Call.SOCKET, 2, 1, 0);
        assertThat(process.call(Call.CONNECT, fd, TestProcess.address(0xc0000201, PORT), 16))
                .isEqualTo(-Errno.ENETUNREACH);
        assertThat(process.call(Call.CONNECT, fd, TestProcess.address(0x7f000001, 1), 16))
                .isEqualTo(-Errno.ECONNREFUSED);
        assertThat(process.call(Call.CONNECT, fd, TestProcess.address(0x7f000001, PORT), 16))
                .isZero();
    }

    @Test
    void exitEndsConnectionsAndKeepsTheirOutput() {
        process.call(Call.WRITE, accept(1), "bye", 3);
        process.guest.connect(2, PORT, 0);
        process.guest.sendSignal(Guest.SIGKILL);
        process.snapshotAndRestore();
        assertThat(process.guest.connectionsWithOutput()).containsExactly(1L, 2L);
        assertThat(process.guest.takeOutput(1, 10)).asString(ISO_8859_1).isEqualTo("bye");
        assertThat(process.guest.listeningPorts()).isEmpty();
    }

    @Test
    void connectionsAndTheirInputAreLimited() {
        byte[] input = new byte[1 << 20];
        long accepted = 0;
        for (int id = 0; process.guest.connect(id, PORT, 0); id++) {
            accepted += process.guest.sendInput(id, input);
        }
        assertThat(process.guest.connections()).hasSize(Network.CONNECTIONS_MAX);
        assertThat(accepted).isBetween(2L << 20, 3L << 20);
        assertThat(process.guest.inputCapacity(Network.CONNECTIONS_MAX - 1)).isZero();
        // Once the guest has read its input, every connection has its full window again.
        for (int id = 0; id < Network.CONNECTIONS_MAX; id++) {
            process.call(Call.READ, process.call(Call.ACCEPT, listener, 0, 0), BUFFER, input.length);
        }
        assertThat(process.guest.sendInput(Network.CONNECTIONS_MAX - 1, input)).isEqualTo(64 << 10);
    }

    @Test
    void descriptorsAndTheirBuffersAreLimited() {
        long buffered = 0;
        long result;
        while ((result = process.call(Call.SOCKETPAIR, 1, 1 | NONBLOCK, 0, BUFFER)) == 0) {
            for (int i = 0; i < 2; i++) {
                buffered += process.call(Call.WRITE, process.guest.memory().readInt(BUFFER + 4L * i), BUFFER, 1 << 20);
            }
        }
        assertThat(result).isEqualTo(-Errno.ENFILE);
        assertThat(buffered).isBetween(4L << 20, 9L << 20);
        process.restart();
        assertThat(process.guest.kernel.network.bufferedOutputBytes).isZero();
    }
}
