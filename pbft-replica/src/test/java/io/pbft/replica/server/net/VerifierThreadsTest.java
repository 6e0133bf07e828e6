package io.pbft.replica.server.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class VerifierThreadsTest {
    private final BlockingQueue<String> processed = new LinkedBlockingQueue<>();
    private final VerifierThreads<String> threads = new VerifierThreads<>(1, "test", processed::add);

    private void submitFloodAndOneOtherFrame() {
        List.of("a1", "a2", "a3").forEach(frame -> threads.submit(NodeId.client(0), frame));
        threads.submit(NodeId.client(1), "b1");
    }

    @Test
    void sendersAndTasksTakeTurns() throws InterruptedException {
        submitFloodAndOneOtherFrame();
        threads.execute(() -> processed.add("task"));
        threads.start();
        List<String> order = new ArrayList<>();
        while (order.size() < 5) {
            order.add(processed.take());
        }
        threads.close();
        assertThat(order).containsExactly("a1", "b1", "task", "a2", "a3");
    }

    @Test
    void unprocessedFramesAreDrainedInOrder() {
        submitFloodAndOneOtherFrame();
        threads.close();
        assertThat(threads.drain()).containsExactly("a1", "a2", "a3", "b1");
        assertThat(threads.drain()).isEmpty();
    }
}
