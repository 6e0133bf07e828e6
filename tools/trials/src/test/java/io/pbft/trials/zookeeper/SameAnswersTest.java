package io.pbft.trials.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Checks that the ZooKeeper client gets the same results from pbft as from ZooKeeper. */
class SameAnswersTest {
    private static final int SEEDS = 3;
    private static final int CALLS = 200;

    @Test
    void randomCallsHaveIdenticalResults() throws Exception {
        try (ServerPair both = new ServerPair()) {
            for (int seed = 0; seed < SEEDS; seed++) {
                assertThat(both.firstDifference(seed, CALLS, line -> {})).isEmpty();
            }
        }
    }
}
