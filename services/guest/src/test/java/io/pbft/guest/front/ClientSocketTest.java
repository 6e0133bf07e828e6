package io.pbft.guest.front;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.channel.EventLoopGroup;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.pbft.transport.BufferLimit;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ClientSocketTest {
    /** A graceful close would make the truncated output look complete. */
    @Test
    @SuppressWarnings("deprecation")
    void outputBeyondTheCommonLimitResetsTheConnection() throws Exception {
        EventLoopGroup group = new io.netty.channel.nio.NioEventLoopGroup(1);
        BufferLimit limit = new BufferLimit(1_000);
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            NioSocketChannel channel = new NioSocketChannel();
            group.register(channel).sync();
            channel.connect(listener.getLocalSocketAddress()).sync();
            try (Socket client = listener.accept()) {
                client.setSoTimeout(30_000);
                ClientSocket socket = new ClientSocket(1, channel, limit, () -> 0, () -> {});
                group.submit(() -> socket.send(ByteBuffer.allocate(1_001))).sync();
                assertThatThrownBy(() -> client.getInputStream().read()).isInstanceOf(SocketException.class);
                assertThat(limit.totalBytes()).isZero();
            }
        } finally {
            group.shutdownGracefully(0, 0, TimeUnit.SECONDS).sync();
        }
    }
}
