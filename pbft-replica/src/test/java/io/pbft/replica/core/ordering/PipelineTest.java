package io.pbft.replica.core.ordering;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signature;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PipelineTest {
    private static final int DEPTH = 8;
    private static final int OPERATIONS_MAX = 1_000;
    private static final int BYTES_MAX = 1 << 20;
    private static final int QUEUE_TICKS = 12;

    private final Pipeline pipeline = new Pipeline(DEPTH, OPERATIONS_MAX, BYTES_MAX, QUEUE_TICKS);
    private long seq;
    private long tick;

    private static Batch batch(int operations) {
        return batch(operations, Bytes.utf8("x"));
    }

    private static Batch batch(int operations, Bytes each) {
        Request request = new Request(0, 1, 1, 1, -1, Collections.nCopies(operations, each));
        return new Batch(
                1, List.of(new Signed<>(request, Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE))));
    }

    private void propose(int operations) {
        pipeline.onProposed(++seq, batch(operations), tick);
    }

    private boolean worth(long operations) {
        return pipeline.shouldPropose(operations, operations, tick);
    }

    /** Runs batches one at a time, each of which takes {@code ticks}. */
    private void oneByOne(int batches, int ticks) {
        for (int i = 0; i < batches; i++) {
            propose(1);
            tick += ticks;
            pipeline.onExecuted(seq, tick);
        }
    }

    /** Offers one operation per tick and returns the number of batches that were proposed. */
    private int underWayAfter(int ticks) {
        int proposed = 0;
        for (int i = 0; i < ticks; i++) {
            if (worth(1)) {
                propose(1);
                proposed++;
            }
            tick++;
        }
        return proposed;
    }

    @Test
    void emptyPipelineProposesImmediately() {
        assertThat(worth(1)).isTrue();
        propose(1);
        assertThat(worth(1)).isFalse();
        pipeline.onExecuted(seq, tick);
        assertThat(worth(1)).isTrue();
    }

    @Test
    void concurrentBatchMustReachMinimumAndMatchOperationsInFlight() {
        propose(1);
        assertThat(worth(Pipeline.OVERLAP_OPERATIONS_MIN - 1)).isFalse();
        assertThat(worth(Pipeline.OVERLAP_OPERATIONS_MIN)).isTrue();
        propose(100);
        assertThat(worth(100)).isFalse();
        assertThat(worth(101)).isTrue();
    }

    /** Null requests can follow each other without a gap on the way to an awaited checkpoint. */
    @Test
    void nullRequestsDoNotDelayClients() {
        pipeline.onProposed(++seq, Batch.NULL, tick);
        pipeline.onProposed(++seq, Batch.NULL, tick);
        assertThat(worth(1)).isTrue();
        propose(1);
        assertThat(worth(1)).isFalse();
    }

    @Test
    void fullBatchIsProposed() {
        propose(OPERATIONS_MAX);
        propose(OPERATIONS_MAX);
        assertThat(worth(OPERATIONS_MAX)).isTrue();
        assertThat(pipeline.shouldPropose(1, BYTES_MAX, tick)).isTrue();
    }

    @Test
    void highLatencySpacesSmallBatchesEvenly() {
        int way = 24;
        oneByOne(1, way);
        assertThat(underWayAfter(way)).isEqualTo(DEPTH);
    }

    @Test
    void overloadIsNotMistakenForLatency() {
        oneByOne(1, 0);
        // The replicas are saturated, so each batch takes as long as all overlapping batches together.
        for (int i = 0; i < 100; i++) {
            propose(100);
            propose(200);
            tick += 50;
            pipeline.onExecuted(seq, tick);
        }
        assertThat(underWayAfter(100)).isEqualTo(1);
    }

    @Test
    void singleSlowBatchDoesNotRaiseLatencyEstimate() {
        oneByOne(3, 0);
        oneByOne(1, 100);
        assertThat(underWayAfter(100)).isEqualTo(1);
    }

    @Test
    void periodicLoneBatchCorrectsLatencyEstimate() {
        // Everything is slow in the first seconds after startup.
        oneByOne(1, Pipeline.HIGH_LATENCY_TICKS);
        propose(1);
        while (seq <= Pipeline.LONE_BATCH_INTERVAL) {
            tick++;
            assertThat(worth(1)).isTrue();
            propose(1);
            // From now on each batch takes one tick and always overlaps with the next.
            pipeline.onExecuted(seq - 1, tick);
        }
        assertThat(underWayAfter(100)).isZero();
        assertThat(worth(OPERATIONS_MAX))
                .as("one batch runs alone despite the load")
                .isFalse();
        pipeline.onExecuted(seq, tick);
        oneByOne(1, 1);
        propose(1);
        assertThat(underWayAfter(100)).isZero();
    }

    @Test
    void distantPipelineIsNeverDrained() {
        pipeline.setDistanceTicks(8);
        oneByOne(1, 100);
        for (int i = 0; i < 2 * Pipeline.LONE_BATCH_INTERVAL; i++) {
            assertThat(worth(OPERATIONS_MAX)).isTrue();
            propose(1);
            pipeline.onExecuted(seq - 1, tick);
        }
    }

    @ParameterizedTest
    @CsvSource({"0, 81", "13, 74", "40, 25"})
    void distantPaceFollowsTheLatencyWithoutRoundingToTicks(int sampleTicks, int batches) {
        pipeline.setDistanceTicks(8);
        tick = 100;
        oneByOne(sampleTicks == 0 ? 0 : 1, sampleTicks);
        assertThat(underWayAfter(120)).isEqualTo(batches);
    }

    @Test
    void queueOnADistantLinkDoesNotRaiseTheBytesInFlight() {
        pipeline.setDistanceTicks(8);
        for (int round = 0; round < 10; round++) {
            assertThat(fill()).isEqualTo(2);
            for (long done = seq - 1; done <= seq; done++) {
                tick += 3 * QUEUE_TICKS;
                pipeline.onExecuted(done, tick);
            }
        }
    }

    /** Proposes full batches until the pipeline declines, and returns their number. */
    private int fill() {
        int proposed = 0;
        while (pipeline.shouldPropose(1, BYTES_MAX, tick)) {
            pipeline.onProposed(++seq, batch(1, Bytes.wrap(new byte[BYTES_MAX])), tick);
            proposed++;
        }
        return proposed;
    }

    @Test
    void bytesInFlightFollowMeasuredThroughput() {
        List<Integer> rounds = new ArrayList<>();
        for (int round = 0; round < 4; round++) {
            rounds.add(fill());
            pipeline.onExecuted(seq, ++tick);
        }
        assertThat(rounds).containsExactly(2, 2, 4, 8);

        assertThat(fill()).isEqualTo(16);
        for (long done = seq - 15; done <= seq; done++) {
            tick += 2 * QUEUE_TICKS;
            pipeline.onExecuted(done, tick);
            assertThat(pipeline.shouldPropose(1, BYTES_MAX, tick)).isEqualTo(done >= seq - 1);
        }
        assertThat(fill()).isEqualTo(2);
    }

    @Test
    void newViewStartsWithEmptyPipeline() {
        propose(500);
        pipeline.clear();
        assertThat(worth(1)).isTrue();
        propose(1);
        assertThat(worth(Pipeline.OVERLAP_OPERATIONS_MIN)).isTrue();
    }
}
