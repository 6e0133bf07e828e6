package io.pbft.replica.server.admin;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Reply;
import java.time.Duration;
import java.util.Iterator;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;

/**
 * Measures the time from this replica's PRE-PREPARE or PREPARE for a batch to its first reply. It observes outgoing
 * messages, so that the core needs no clock. Thread-safe.
 */
final class AgreementTimer {
    /** Bounds the batches being tracked, because some never get a reply. It exceeds the largest window. */
    private static final int TRACKED_BATCHES_MAX = 2_048;

    private final Map<Long, Long> startNanosBySeq = new ConcurrentSkipListMap<>();
    private final Timer timer;

    AgreementTimer(MeterRegistry registry) {
        this.timer = Timer.builder("pbft.agreement")
                .description("Time from this replica's first message for a batch to its first reply")
                .serviceLevelObjectives(
                        Duration.ofMillis(1),
                        Duration.ofMillis(2),
                        Duration.ofMillis(5),
                        Duration.ofMillis(10),
                        Duration.ofMillis(25),
                        Duration.ofMillis(50),
                        Duration.ofMillis(100),
                        Duration.ofMillis(250),
                        Duration.ofSeconds(1),
                        Duration.ofSeconds(5))
                .register(registry);
    }

    void onSent(Message message, long nanos) {
        if (message instanceof ProposedBatch proposed) {
            startTimingBatch(proposed.prePrepare().statement().seq(), nanos);
        } else if (message instanceof Signed<?> signed && signed.statement() instanceof Prepare prepare) {
            startTimingBatch(prepare.seq(), nanos);
        } else if (message instanceof Reply reply
                && reply.type() == MessageType.REPLY
                && !reply.items().isEmpty()) {
            Long since = startNanosBySeq.remove(reply.items().get(0).leaf().seq());
            if (since != null) {
                timer.record(nanos - since, TimeUnit.NANOSECONDS);
            }
        }
    }

    /** Returns the number of timed batches and their total latency, from which a reader can compute recent means. */
    ObjectNode totals() {
        return JsonNodeFactory.instance
                .objectNode()
                .put("batches", timer.count())
                .put("latencySeconds", timer.totalTime(TimeUnit.SECONDS));
    }

    private void startTimingBatch(long seq, long nanos) {
        startNanosBySeq.putIfAbsent(seq, nanos);
        if (startNanosBySeq.size() > TRACKED_BATCHES_MAX) {
            Iterator<Long> oldest = startNanosBySeq.keySet().iterator();
            oldest.next();
            oldest.remove();
        }
    }
}
