package io.pbft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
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
}
