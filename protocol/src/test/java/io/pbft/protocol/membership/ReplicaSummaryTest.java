package io.pbft.protocol.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ReplicaSummaryTest {
    private static final String NORMAL = "{'status':{'state':'NORMAL','halted':null}";

    private static Optional<ReplicaSummary> decode(String json, long expectedNonce) {
        Bytes frame = Bytes.fromHex("410000000000000007").concat(Bytes.utf8(json.replace('\'', '"')));
        return ReplicaSummary.decode(frame, expectedNonce);
    }

    @Test
    void readsServicesAndDropsInvalidNames() {
        assertThat(decode(NORMAL + ",'versions':{'service':'','services':{'a':[1],'b':[2],'\\u001b':[3]}}}", 7))
                .contains(summary(true, Map.of("a", List.of(1), "b", List.of(2))));
    }

    @Test
    void haltedOrIsolatedReplicaIsNotServing() {
        ReplicaSummary notServing = summary(false, Map.of());
        assertThat(decode("{'status':{'state':'NORMAL','halted':'disk full'}}", 7))
                .contains(notServing);
        assertThat(decode("{'status':{'state':'NO_QUORUM'}}", 7)).contains(notServing);
        assertThat(decode("{'status':{'state':'STUCK'}}", 7)).contains(notServing);
        assertThat(decode("{'status':{'state':'NORMAL','concerns':[{'kind':'DISK_STALLED'}]}}", 7))
                .contains(notServing);
    }

    @Test
    void ignoresMalformedAndUnrelatedFrames() {
        assertThat(decode(NORMAL + "}", 8)).isEmpty();
        for (String json : List.of("", " ", "null", "[]", "{}", NORMAL)) {
            assertThat(decode(json, 7)).as(json).isEmpty();
        }
    }

    private static ReplicaSummary summary(boolean serving, Map<String, List<Integer>> services) {
        return new ReplicaSummary(serving, services, ServiceReport.NONE, Optional.empty(), 0, "");
    }
}
