package io.pbft.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SocketHandlersTest {
    /** More than Java's default backlog of 50. */
    private static final int CLIENTS = 120;

    /** If the backlog is full, a connection attempt hangs instead of failing. */
    private static final int CONNECT_TIMEOUT_MILLIS = 20_000;

    @Test
    @SuppressWarnings("deprecation")
    void backlogHoldsABurstOfConnections() throws Exception {
        EventLoopGroup group = new io.netty.channel.nio.NioEventLoopGroup(1);
        try {
            Semaphore accepted = new Semaphore(0);
            Channel listener = Acceptor.bind(
                    group, new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), channel -> accepted.release());
            for (int i = 0; i < CLIENTS; i++) {
                try (Socket client = new Socket()) {
                    client.connect(listener.localAddress(), CONNECT_TIMEOUT_MILLIS);
                }
            }
            listener.config().setAutoRead(true);
            accepted.acquire(CLIENTS);
        } finally {
            group.shutdownGracefully(0, 0, TimeUnit.SECONDS).sync();
        }
    }

    @Test
    void backsOffAfterAcceptFailureAndResumes() {
        EmbeddedChannel listener = new EmbeddedChannel(new Acceptor());
        listener.freezeTime();
        listener.pipeline().fireExceptionCaught(new IOException("Too many open files"));
        listener.advanceTimeBy(Acceptor.BACKOFF_MILLIS - 1, TimeUnit.MILLISECONDS);
        listener.runPendingTasks();
        assertThat(listener.config().isAutoRead()).isFalse();
        listener.advanceTimeBy(1, TimeUnit.MILLISECONDS);
        listener.runPendingTasks();
        assertThat(listener.config().isAutoRead()).isTrue();
    }

    @Test
    void fourLetterCommandIsValidOnlyInsteadOfTheFirstFrame() {
        byte[] command = {'r', 'u', 'o', 'k', '\n'};
        EmbeddedChannel first = new EmbeddedChannel(new FrameDecoder());
        first.writeInbound(Unpooled.wrappedBuffer(command));
        assertThat(first.inboundMessages()).containsExactly("ruok");

        EmbeddedChannel later = new EmbeddedChannel(new FrameDecoder());
        for (int part : new int[] {0, 0, 0, 2, 7, 8}) {
            later.writeInbound(Unpooled.buffer().writeByte(part));
        }
        assertThat(later.<byte[]>readInbound()).containsExactly(7, 8);
        assertThatThrownBy(() -> later.writeInbound(Unpooled.wrappedBuffer(command)))
                .hasMessageContaining("Invalid frame length");
    }
}
