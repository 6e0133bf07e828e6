package io.pbft.simulator.junit;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.kv.KvStateMachine;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.TestInstance;

@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SeedsTest {
    private final List<Long> seen = new ArrayList<>();

    /** Tests the built-in key-value service. Half of its operations are random, mostly invalid bytes. */
    @Seeds(first = 3, last = 6)
    void everySeedIsATest(long seed) {
        SimulatedCluster.Summary summary = SimulatedCluster.of(KvStateMachine::new)
                .operations((number, random) -> {
                    if (number % 2 == 0) {
                        return new KvOperation.Put(Bytes.utf8("k" + random.nextInt(3)), Bytes.utf8("v" + number))
                                .encode();
                    }
                    byte[] bytes = new byte[1 + random.nextInt(12)];
                    random.nextBytes(bytes);
                    bytes[0] = (byte) random.nextInt(8);
                    return Bytes.wrap(bytes);
                })
                .operationsPerSeed(12)
                .check(seed, seed);
        assertThat(summary.seeds()).isEqualTo(1);
        seen.add(seed);
    }

    @AfterAll
    void assertAllSeedsRan() {
        assertThat(seen).containsExactly(3L, 4L, 5L, 6L);
    }
}
