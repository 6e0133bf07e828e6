package io.pbft.replica.core.replicated;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.replica.core.InvariantViolation;
import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ByteQueueTest {
    private final ByteQueue queue = new ByteQueue();

    /** Compares the queue with an array that retains all bytes. */
    @Test
    void copyReturnsBytesAddedAtThatPosition() {
        Random random = new Random(1);
        byte[] all = new byte[20 * ByteQueue.CHUNK_BYTES];
        random.nextBytes(all);
        int gone = 0;
        int end = 0;
        while (end < all.length) {
            int more = Math.min(random.nextInt(2 * ByteQueue.CHUNK_BYTES), all.length - end);
            queue.add(ByteBuffer.wrap(all, end, more));
            end += more;
            assertThat(queue.endPosition()).isEqualTo(end);
            int from = gone + random.nextInt(end - gone + 1);
            int count = random.nextInt(end - from + 1);
            byte[] wanted = new byte[count];
            System.arraycopy(all, from, wanted, 0, count);
            assertThat(queue.copy(from, count)).isEqualTo(wanted);
            if (random.nextInt(3) == 0) {
                gone = from;
                queue.removeBefore(gone);
            }
        }
    }

    @Test
    void releasedChunksAreReused() {
        byte[] more = new byte[3 * ByteQueue.CHUNK_BYTES];
        for (int i = 0; i < 100; i++) {
            queue.add(ByteBuffer.wrap(more));
            queue.removeBefore(queue.endPosition() - more.length);
        }
        assertThat(queue.allocatedBytes()).isLessThanOrEqualTo(2L * more.length);
        queue.removeBefore(queue.endPosition());
        assertThat(queue.allocatedBytes()).isZero();
    }

    @Test
    void readingReleasedBytesFails() {
        queue.add(ByteBuffer.wrap(new byte[2 * ByteQueue.CHUNK_BYTES]));
        queue.removeBefore(ByteQueue.CHUNK_BYTES);
        assertThatThrownBy(() -> queue.copy(0, 1)).isInstanceOf(InvariantViolation.class);
    }

    /** A log of large batches behaves like this from one checkpoint to the next. */
    @Test
    void spareChunksAreRetainedUntilThroughputDrops() {
        byte[] much = new byte[10 * ByteQueue.CHUNK_BYTES];
        queue.add(ByteBuffer.wrap(new byte[ByteQueue.CHUNK_BYTES]));
        for (int i = 0; i < 3; i++) {
            queue.add(ByteBuffer.wrap(much));
            queue.removeBefore(queue.endPosition() - ByteQueue.CHUNK_BYTES);
            assertThat(queue.allocatedBytes()).isEqualTo(11L * ByteQueue.CHUNK_BYTES);
        }
        queue.add(ByteBuffer.wrap(new byte[ByteQueue.CHUNK_BYTES]));
        queue.removeBefore(queue.endPosition() - ByteQueue.CHUNK_BYTES);
        assertThat(queue.allocatedBytes()).isEqualTo(2L * ByteQueue.CHUNK_BYTES);
    }
}
