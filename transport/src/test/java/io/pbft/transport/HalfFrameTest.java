package io.pbft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;

/** Tests where a partially received large frame is buffered. */
class HalfFrameTest {
    private static final int FRAME_BYTES = 1 << 20;

    private final TransportFixture net = new TransportFixture();

    /** Many clients could exhaust the heap, so their partial frames stay in Netty's buffers. */
    private final RecordingHandler handler = new RecordingHandler();

    @Test
    void partialClientFrameStaysOffTheHeap() {
        assertThat(isTaken(TransportFixture.C0)).isFalse();
    }

    @Test
    void partialReplicaFrameIsCopiedToTheHeap() {
        assertThat(isTaken(TransportFixture.R1)).isTrue();
    }

    @Test
    void partialFrameShowsThatAReplicaIsSending() {
        isTaken(TransportFixture.C0);
        isTaken(TransportFixture.R1);
        assertThat(handler.heard).containsExactly(TransportFixture.R1);
    }

    private boolean isTaken(NodeId peer) {
        TransportConfig config = net.config(TransportFixture.R0);
        PeerConnection connection = new PeerConnection(
                peer,
                false,
                config,
                new ConnectionRegistry(config.admission(), handler),
                new TransportCounters(),
                new SharedSendBudget(FRAME_BYTES),
                Bytes.EMPTY,
                false,
                ReplyGroupMember.NONE,
                () -> true);
        EmbeddedChannel channel = new EmbeddedChannel(connection);
        ByteBuf half = Unpooled.buffer().writeInt(FRAME_BYTES).writeZero(FRAME_BYTES / 2);
        channel.writeInbound(half);
        boolean taken = half.refCnt() == 0;
        channel.finishAndReleaseAll();
        return taken;
    }

    @Test
    void moreConnectionsDoNotLetAClientBufferMore() {
        TransportConfig config = net.config(TransportFixture.R0);
        ConnectionRegistry registry = new ConnectionRegistry(config.admission(), handler);
        registry.setLimits(config.withSessionsPerClient(64).admission());
        assertBuffersAtMost(ConnectionRegistry.CLIENT_BUFFER_BYTES_MAX, registry, i -> TransportFixture.C0);
    }

    @Test
    void moreClientsDoNotLetAReplicaBufferMore() {
        BufferLimit all = new BufferLimit(8 << 20);
        assertBuffersAtMost(
                8 << 20, new ConnectionRegistry(TransportConfig.AdmissionLimits.DEFAULT, handler, all), NodeId::client);
        assertThat(all.totalBytes()).isZero();
    }

    @Test
    void manySmallPartialFramesDoNotDisplaceALargerFrameOfADifferentClient() {
        ConnectionRegistry registry =
                new ConnectionRegistry(TransportConfig.AdmissionLimits.DEFAULT, handler, new BufferLimit(2 << 20));
        List<EmbeddedChannel> channels = new ArrayList<>();
        for (int i = 0; i < 28; i++) {
            channels.add(sendPartialFrame(connect(NodeId.client(1 + i % 7), registry), 100_000));
        }
        EmbeddedChannel correct = sendPartialFrame(connect(TransportFixture.C0, registry), 250_000);
        channels.add(correct);
        channels.forEach(EmbeddedChannel::runPendingTasks);

        assertThat(correct.isOpen()).isTrue();
        assertThat(registry.clientBuffers.totalBytes()).isBetween(2_000_000L, 2L << 20);
        channels.forEach(EmbeddedChannel::finishAndReleaseAll);
    }

    private static EmbeddedChannel sendPartialFrame(EmbeddedChannel channel, int bytes) {
        channel.writeInbound(Unpooled.buffer(bytes).writeInt(FRAME_BYTES).writeZero(bytes - Integer.BYTES));
        return channel;
    }

    private EmbeddedChannel connect(NodeId client, ConnectionRegistry registry) {
        return new EmbeddedChannel(new PeerConnection(
                client,
                false,
                net.config(TransportFixture.R0),
                registry,
                new TransportCounters(),
                SharedSendBudget.unlimited(),
                Bytes.EMPTY,
                false,
                ReplyGroupMember.NONE,
                () -> true));
    }

    private void assertBuffersAtMost(long bytesMax, ConnectionRegistry registry, IntFunction<NodeId> clients) {
        int size = TransportConfig.CLIENT_FRAME_BYTES_MAX;
        List<EmbeddedChannel> channels = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            channels.add(connect(clients.apply(i), registry));
        }
        assertThat(registry.size()).isEqualTo(20);

        channels.forEach(channel ->
                channel.writeInbound(Unpooled.buffer(size).writeInt(size).writeZero(size - Integer.BYTES)));
        channels.forEach(EmbeddedChannel::runPendingTasks);

        assertThat(registry.size()).isEqualTo((int) (bytesMax / size));
        channels.forEach(EmbeddedChannel::finishAndReleaseAll);
    }
}
