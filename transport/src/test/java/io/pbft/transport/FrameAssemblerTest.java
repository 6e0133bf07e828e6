package io.pbft.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class FrameAssemblerTest {
    @Test
    void reassemblesAFrameFromArbitraryPieces() {
        Random random = new Random(1);
        for (int size : new int[] {0, 1, FrameAssembler.INITIAL_BYTES, FrameAssembler.INITIAL_BYTES + 1, 2_000_000}) {
            byte[] sent = new byte[size + 10];
            random.nextBytes(sent);
            ByteBuf all = Unpooled.wrappedBuffer(sent);
            FrameAssembler frame = new FrameAssembler(size, random.nextInt(100_000));
            while (!frame.readFrom(all.readSlice(Math.min(all.readableBytes(), random.nextInt(100_000))))) {
                assertThatThrownBy(frame::completeFrame).isInstanceOf(IllegalStateException.class);
            }
            assertThat(frame.completeFrame()).isEqualTo(Arrays.copyOf(sent, size));
        }
    }

    @Test
    void doesNotConsumeTheNextFrame() {
        ByteBuf in = Unpooled.wrappedBuffer(new byte[] {1, 2, 3, 4, 5});
        assertThat(new FrameAssembler(3, 5).readFrom(in)).isTrue();
        assertThat(in.readableBytes()).isEqualTo(2);
    }

    @Test
    void allocationFollowsReceivedBytesNotTheAnnouncedSize() {
        FrameAssembler frame = new FrameAssembler(100 << 20, 10);
        assertThat(frame.readFrom(Unpooled.wrappedBuffer(new byte[100_000]))).isFalse();
        assertThat(frame.allocatedBytes()).isLessThanOrEqualTo(400_000);
    }

    @Test
    void growingCopiesAThirdOfAFrameAtMost() {
        for (int size : new int[] {FrameAssembler.INITIAL_BYTES + 1, 300_000, 1 << 20, (1 << 20) + 4_000}) {
            FrameAssembler frame = new FrameAssembler(size, 0);
            int copied = 0;
            boolean whole = false;
            while (!whole) {
                int before = frame.allocatedBytes();
                whole = frame.readFrom(Unpooled.wrappedBuffer(new byte[1_000]));
                copied += frame.allocatedBytes() == before ? 0 : before;
            }
            assertThat(copied).as("of %d bytes", size).isLessThanOrEqualTo(size / 3);
        }
    }
}
