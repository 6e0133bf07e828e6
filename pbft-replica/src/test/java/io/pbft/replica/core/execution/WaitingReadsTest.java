package io.pbft.replica.core.execution;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.ReplicaHeap;
import org.junit.jupiter.api.Test;

class WaitingReadsTest {
    private static final Bytes LARGE = Bytes.wrap(new byte[Limits.OPERATION_BYTES_MAX]);

    private final WaitingReads reads = new WaitingReads(ReplicaHeap.LARGEST.reads());

    private int add(int client, long afterSeq, Bytes operation, int times) {
        int added = 0;
        for (int nonce = 0; nonce < times; nonce++) {
            ReadRequest request = new ReadRequest(nonce, true, true, operation);
            added += reads.add(new WaitingReads.PendingRead(afterSeq, client, request)) ? 1 : 0;
        }
        return added;
    }

    private int polled(long executedSeq) {
        int polled = 0;
        while (reads.poll(executedSeq) != null) {
            polled++;
        }
        return polled;
    }

    @Test
    void clientAtItsLimitDoesNotAffectOtherClients() {
        int most = (int) (WaitingReads.CLIENT_BYTES_MAX / (LARGE.size() + WaitingReads.READ_OVERHEAD_BYTES));
        assertThat(add(1, 5, LARGE, 1_000)).isEqualTo(most);
        assertThat(add(2, 6, Bytes.utf8("q"), 4_000)).isEqualTo(4_000);
        assertThat(polled(4)).isZero();
        assertThat(polled(5)).isEqualTo(most);
        assertThat(add(1, 7, LARGE, 1_000)).isEqualTo(most);
        assertThat(polled(7)).isEqualTo(4_000 + most);
        assertThat(add(2, 8, LARGE, 1_000)).isEqualTo(most);
    }

    @Test
    void totalSizeIsLimited() {
        int added = 0;
        for (int client = 0; client < 100; client++) {
            added += add(client, 1, LARGE, 100);
        }
        assertThat(added)
                .isEqualTo((int) (ReplicaHeap.LARGEST.reads() / (LARGE.size() + WaitingReads.READ_OVERHEAD_BYTES)));
        assertThat(polled(1)).isEqualTo(added);
        assertThat(add(7, 2, LARGE, 1)).isEqualTo(1);
    }
}
