package io.pbft.simulator.world;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class KeyedRandomTest {
    private static List<Long> fired(FaultPlan plan) {
        KeyedRandom keyed = new KeyedRandom(42, plan);
        List<Long> keys = new ArrayList<>();
        for (long key = 0; key < 1_000; key++) {
            if (keyed.shouldInjectFault(RandomDecisionKind.DROP, 0.1, key, 0, key)) {
                keys.add(key);
            }
        }
        return keys;
    }

    @Test
    void removingADecisionPreservesAllOtherDecisions() {
        FaultPlan plan = new FaultPlan();
        List<Long> all = fired(plan);
        assertThat(all).hasSizeBetween(60, 140);
        assertThat(plan.fired()).hasSameSizeAs(all);

        FaultPlan.FiredFault third = plan.fired().get(2);
        List<Long> without = fired(new FaultPlan(new TreeSet<>(List.of(third.id()))));

        List<Long> expected = new ArrayList<>(all);
        expected.remove(2);
        assertThat(without).isEqualTo(expected);
    }

    @Test
    void decisionsAreIndependentOfCallOrder() {
        KeyedRandom one = new KeyedRandom(7, new FaultPlan());
        KeyedRandom two = new KeyedRandom(7, new FaultPlan());
        long first = one.randomBits(RandomDecisionKind.LATENCY, 5, 0);
        one.randomBits(RandomDecisionKind.LATENCY, 6, 0);
        assertThat(two.randomBits(RandomDecisionKind.LATENCY, 6, 0))
                .isEqualTo(one.randomBits(RandomDecisionKind.LATENCY, 6, 0));
        assertThat(two.randomBits(RandomDecisionKind.LATENCY, 5, 0)).isEqualTo(first);
        assertThat(new KeyedRandom(8, new FaultPlan()).randomBits(RandomDecisionKind.LATENCY, 5, 0))
                .isNotEqualTo(first);
    }
}
