package io.pbft.transport;

import static io.pbft.transport.TransportFixture.C0;
import static io.pbft.transport.TransportFixture.R0;
import static io.pbft.transport.TransportFixture.R1;
import static io.pbft.transport.TransportFixture.R2;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a slow reader affects only its own connection. */
class LanesTest {
    private static final int CHUNK_BYTES = 64 << 10;

    private final TransportFixture net = new TransportFixture();

    @AfterEach
    void closeAll() {
        net.close();
    }

    /** Stops reading at its first frame. */
    private static final class StallingHandler extends RecordingHandler {
        private boolean stalled;

        @Override
        public void onFrame(InboundConnection from, Bytes frame) {
            if (!stalled) {
                stalled = true;
                from.pauseReading();
            }
            super.onFrame(from, frame);
        }
    }

    private static Bytes chunk(int number) {
        byte[] bytes = new byte[CHUNK_BYTES];
        bytes[0] = (byte) (number >> 8);
        bytes[1] = (byte) number;
        return Bytes.wrap(bytes);
    }

    private static int number(Bytes chunk) {
        return (chunk.get(0) & 0xff) << 8 | (chunk.get(1) & 0xff);
    }

    @Test
    @Tag("slow")
    void priorityFrameOvertakesQueuedBulkFrames() throws Exception {
        StallingHandler receiver = new StallingHandler();
        RecordingHandler sending = new RecordingHandler();
        net.start(R0, receiver);
        Transport sender = net.start(R1, sending);
        sending.await(R0, true);
        int chunks = 768; // 48 MB, which far exceeds the socket buffers.
        assertThat(sender.send(R0, Lane.BULK, chunk(0))).isTrue();
        assertThat(number(receiver.takeFrame().content())).isZero();
        for (int i = 1; i < chunks; i++) {
            assertThat(sender.send(R0, Lane.BULK, chunk(i))).isTrue();
        }
        assertThat(sender.send(R0, Lane.PRIORITY, Bytes.utf8("view change"))).isTrue();
        receiver.lastInbound.get().resumeReading();
        int expected = 1;
        int before = -1;
        for (int i = 1; i <= chunks; i++) {
            Bytes content = receiver.takeFrame().content();
            if (content.size() == CHUNK_BYTES) {
                assertThat(number(content)).isEqualTo(expected++);
            } else {
                before = expected;
            }
        }
        assertThat(before).as("bulk frames before the priority frame").isBetween(1, chunks - 1);
        assertThat(sender.stats().count(Incident.DROPPED_BULK_FULL)).isZero();
    }

    @Test
    @Tag("slow")
    void slowPeerLosesItsOldestFramesWithoutDelayingOtherPeers() throws Exception {
        StallingHandler slow = new StallingHandler();
        RecordingHandler quick = new RecordingHandler();
        RecordingHandler sending = new RecordingHandler();
        net.start(R0, slow);
        net.start(R1, quick);
        TransportConfig.QueueLimits small = new TransportConfig.QueueLimits(16 * CHUNK_BYTES, 1_000);
        Transport sender = net.start(R2, sending, config -> config.withQueues(small, small));
        sending.awaitUp(R0, R1);
        assertThat(sender.send(R0, Lane.BULK, chunk(0))).isTrue();
        slow.takeFrame();
        int chunks = 1_600; // 100 MB to a peer that reads nothing, through a queue of 1 MB.
        for (int i = 1; i <= chunks; i++) {
            assertThat(sender.send(R0, Lane.BULK, chunk(i))).isTrue();
            assertThat(sender.send(R1, Lane.BULK, Bytes.utf8("to the quick " + i)))
                    .isTrue();
            assertThat(quick.takeFrame().content()).isEqualTo(Bytes.utf8("to the quick " + i));
        }
        long dropped = sender.stats().count(Incident.DROPPED_BULK_FULL);
        assertThat(dropped).isPositive();
        slow.lastInbound.get().resumeReading();
        int last = 0;
        int received = 0;
        while (last < chunks) {
            int number = number(slow.takeFrame().content());
            assertThat(number).as("in order").isGreaterThan(last);
            last = number;
            received++;
        }
        assertThat(received + sender.stats().count(Incident.DROPPED_BULK_FULL)).isEqualTo(chunks);
    }

    /** Replies to each frame with the chunk that has the same number. */
    private static final class RespondingHandler extends RecordingHandler {
        @Override
        public void onFrame(InboundConnection from, Bytes frame) {
            from.respond(Lane.BULK, chunk(number(frame)));
        }
    }

    @Test
    @Tag("slow")
    void slowClientReceivesAllReplies() throws Exception {
        TransportConfig.QueueLimits small = new TransportConfig.QueueLimits(16 * CHUNK_BYTES, 1_000);
        Transport replica = net.start(R0, new RespondingHandler(), config -> config.withQueues(small, small));
        StallingHandler late = new StallingHandler();
        Transport client = net.start(C0, late);
        late.await(R0, true);
        int questions = 1_600; // The replies total 100 MB.
        for (int i = 0; i < questions; i++) {
            assertThat(client.send(R0, Lane.BULK, Bytes.wrap(new byte[] {(byte) (i >> 8), (byte) i})))
                    .isTrue();
        }
        assertThat(number(late.takeFrame().content())).isZero();
        late.lastInbound.get().resumeReading();
        for (int i = 1; i < questions; i++) {
            assertThat(number(late.takeFrame().content())).isEqualTo(i);
        }
        assertThat(replica.stats().count(Incident.DROPPED_BULK_FULL)).isZero();
    }

    @Test
    void aClientThatNeverReadsLosesItsConnection() throws Exception {
        RespondingHandler answering = new RespondingHandler();
        Transport replica = net.start(
                R0, answering, config -> config.withTiming(new TransportConfig.Timing(60_000, 50, 3_000, 10, 100)));
        ByteBuffer questions = ByteBuffer.allocate(1_600 * (Integer.BYTES + 2)); // The replies total 100 MB.
        while (questions.hasRemaining()) {
            questions.putInt(2).putShort((short) 1);
        }
        try (RawPeer deaf = RawPeer.dial(replica.listenAddress(), C0, TransportFixture.seed(C0))) {
            deaf.out.write(questions.array());
            answering.await(C0, true);
            answering.await(C0, false);
        }
        assertThat(replica.stats().count(Incident.CLOSED_UNREAD)).isEqualTo(1);
        assertThat(answering.deaf).containsExactly(C0);
    }

    @Test
    void framesQueuedAtCloseAreCountedAsDropped() throws Exception {
        StallingHandler receiver = new StallingHandler();
        RecordingHandler sending = new RecordingHandler();
        Transport receiving = net.start(R0, receiver);
        Transport sender = net.start(R1, sending);
        sending.await(R0, true);
        for (int i = 0; i < 768; i++) {
            assertThat(sender.send(R0, Lane.BULK, chunk(i))).isTrue();
        }
        receiver.takeFrame();
        receiving.close();
        sending.await(R0, false);
        assertThat(sender.stats().count(Incident.DROPPED_CONNECTION_CLOSED)).isPositive();
    }
}
