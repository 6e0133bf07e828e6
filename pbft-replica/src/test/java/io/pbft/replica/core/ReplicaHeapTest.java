package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Limits;
import io.pbft.protocol.membership.HeapEstimate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReplicaHeapTest {
    @ParameterizedTest
    @ValueSource(longs = {192, 244, 384, 1_000, 2_048, 65_536})
    void allQueuesTogetherFitThePartThatTheEstimateLeavesThem(long mebibytes) {
        ReplicaHeap heap = new ReplicaHeap(mebibytes << 20);

        long sum = heap.requests()
                + heap.framesFromClients()
                + heap.framesToClients()
                + heap.framesToPeer()
                + heap.subscriptions()
                + 2 * heap.reads()
                + 3 * heap.unconfirmed();

        assertThat(sum).isLessThanOrEqualTo(heap.heapBytes() / HeapEstimate.QUEUES_DIVISOR);
    }

    @Test
    void tinyHeapStillFitsTheLargestItemsAndTheQuotaOfOneClient() {
        ReplicaHeap heap = new ReplicaHeap(16 << 20);

        assertThat(heap.requests()).isGreaterThan(16L * Limits.REQUEST_BYTES_MAX);
        assertThat(heap.framesToPeer()).isGreaterThan(2L * Limits.BATCH_BYTES_MAX);
        assertThat(heap.framesToClients()).isGreaterThan(4 << 20);
        assertThat(heap.reads() / 2).isGreaterThan(Limits.OPERATION_BYTES_MAX);
    }
}
