package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signature;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.state.RequestQueue;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Verifies that the checker detects a client that crowds out other clients. */
class FairnessCheckTest {
    private static final Signature NONE = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);

    private final ViolationCollector findings = new ViolationCollector(() -> 0);
    private final List<Signed<Request>> requests = new ArrayList<>();

    private void add(int client, int count) {
        for (int i = 0; i < count; i++) {
            long number = requests.size() + 1L;
            requests.add(new Signed<>(new Request(client, 1, 1, number, -1, List.of(Bytes.utf8("op"))), NONE));
        }
    }

    private boolean isFair() {
        new FairnessCheck(findings).checkBatch(0, new Batch(1, requests));
        return findings.isEmpty();
    }

    @Test
    void singleClientMayFillABatch() {
        add(1, 100 * RequestQueue.CLIENT_IN_FLIGHT_MAX);
        assertThat(isFair()).isTrue();
    }

    @Test
    void sharedBatchLimitsRequestsPerClient() {
        add(1, RequestQueue.CLIENT_IN_FLIGHT_MAX);
        add(2, RequestQueue.CLIENT_IN_FLIGHT_MAX);
        assertThat(isFair()).isTrue();
        add(2, 1);
        assertThat(isFair()).isFalse();
        assertThat(findings.violations().get(0).text()).contains("9 requests of client 2");
    }
}
