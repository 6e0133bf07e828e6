package io.pbft.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ComingFrameTest {
    @Test
    void reassemblesAFrameFromArbitraryPieces() {
        Random random = new Random(1);
        for (int size : new int[] {0, 1, ComingFrame.FIRST_BYTES, ComingFrame.FIRST_BYTES + 1, 2_000_000}) {
            byte[] sent = new byte[size + 10];
            random.nextBytes(sent);
            ByteBuf all = Unpooled.wrappedBuffer(sent);
            ComingFrame frame = new ComingFrame(size, random.nextInt(100_000));
            while (!frame.take(all.readSlice(Math.min(all.readableBytes(), random.nextInt(100_000))))) {
                assertThatThrownBy(frame::whole).isInstanceOf(IllegalStateException.class);
            }
            assertThat(frame.whole()).isEqualTo(Arrays.copyOf(sent, size));
        }
    }

    @Test
    void doesNotConsumeTheNextFrame() {
        ByteBuf in = Unpooled.wrappedBuffer(new byte[] {1, 2, 3, 4, 5});
        assertThat(new ComingFrame(3, 5).take(in)).isTrue();
        assertThat(in.readableBytes()).isEqualTo(2);
    }

    @Test
    void allocationFollowsReceivedBytesNotTheAnnouncedSize() {
        ComingFrame frame = new ComingFrame(100 << 20, 10);
        assertThat(frame.take(Unpooled.wrappedBuffer(new byte[100_000]))).isFalse();
        assertThat(frame.allocated()).isLessThanOrEqualTo(400_000);
    }

    @Test
    void growingCopiesAThirdOfAFrameAtMost() {
        for (int size : new int[] {ComingFrame.FIRST_BYTES + 1, 300_000, 1 << 20, (1 << 20) + 4_000}) {
            ComingFrame frame = new ComingFrame(size, 0);
            int copied = 0;
            boolean whole = false;
            while (!whole) {
                int before = frame.allocated();
                whole = frame.take(Unpooled.wrappedBuffer(new byte[1_000]));
                copied += frame.allocated() == before ? 0 : before;
            }
            assertThat(copied).as("of %d bytes", size).isLessThanOrEqualTo(size / 3);
        }
    }
}
