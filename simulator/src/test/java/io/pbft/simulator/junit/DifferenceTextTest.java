package io.pbft.simulator.junit;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import org.junit.jupiter.api.Test;

class DifferenceTextTest {
    private static final Bytes PREFIX = Service.prefix("billing");
    private static final Operation OPERATION = Operation.of(PREFIX.concat(Bytes.utf8("{\"type\":\"Issue\"}")));

    private static Outcome storing(String number) {
        State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();
        return Outcome.of(OPERATION, state, own -> {
            own.put(PREFIX.concat(Bytes.utf8("equal")), Bytes.EMPTY);
            own.put(PREFIX.concat(Bytes.utf8("invoice")), Bytes.utf8("x".repeat(900) + number + "y".repeat(900)));
            return Bytes.EMPTY;
        });
    }

    @Test
    void findingShowsOnlyTheFirstDifferenceAsText() {
        DivergenceDetector detector = new DivergenceDetector();
        detector.compare(OPERATION, storing("\nN-1"), "r0", storing("\nN-2"), "r1");
        detector.compare(OPERATION, storing("\nN-1"), "r0", storing("\nN-3"), "r2");
        assertThat(detector.findings())
                .singleElement()
                .asString()
                .contains("the operation {\"type\":\"Issue\"}", "\\x0aN-1y", "\\x0aN-2y", "the key \"invoice\"")
                .doesNotContain("equal")
                .hasSizeLessThan(500);
    }
}
