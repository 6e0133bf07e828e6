package io.pbft.replica.server.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Status;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class NextEraFramesTest {
    /** The era is stored in the high bits of a view. */
    private static final int VIEW_BITS = 40;

    private final NextEraFrames early = new NextEraFrames(2);
    private final List<String> kept = new ArrayList<>();

    private void offer(NodeId from, long era, String frame) {
        early.offer(from, new Status(era << VIEW_BITS, false, 0, 0, true, 0), Bytes.utf8(frame));
    }

    private List<String> drain() {
        kept.clear();
        early.drain((from, frame) -> kept.add(from + ": " + frame.toUtf8()));
        return kept;
    }

    @Test
    void peerFramesForTheNextEraAreBufferedInOrder() {
        offer(NodeId.replica(1), 3, "first");
        offer(NodeId.replica(0), 3, "of another");
        offer(NodeId.replica(1), 3, "second");
        offer(NodeId.replica(1), 2, "of this era");
        offer(NodeId.replica(1), 4, "of a later one");
        offer(NodeId.client(1), 3, "of a client");
        assertThat(drain()).containsExactly("replica-0: of another", "replica-1: first", "replica-1: second");
        assertThat(drain()).isEmpty();
    }

    @Test
    void bufferIsBoundedPerPeer() {
        for (int i = 0; i < 1_000; i++) {
            offer(NodeId.replica(3), 3, "flood");
        }
        early.offer(
                NodeId.replica(2), new Status(3L << VIEW_BITS, false, 0, 0, true, 0), Bytes.wrap(new byte[5 << 20]));
        offer(NodeId.replica(1), 3, "honest");
        assertThat(drain())
                .hasSizeLessThan(100)
                .contains("replica-1: honest")
                .noneMatch(said -> said.startsWith("replica-2"));
    }
}
