package io.pbft.benchmarks.compare;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class LedgerCostCommandTest {
    @Test
    void noiseAroundTheLimitPasses() {
        assertThat(LedgerCostCommand.judge(List.of(1.55, 0.93, 1.2, 1.29, 1.3, 1.3, 1.35, 1.4, 1.4, 1.4, 1.5)))
                .isEqualTo(new Verdict(
                        true, "the median ratio is 1.35 (0.93 to 1.55), and 8 of 11 rounds exceed the limit of 1.29"));
    }

    @Test
    void riseInNineOfElevenRoundsFails() {
        assertThat(LedgerCostCommand.judge(List.of(1.55, 0.93, 1.2, 1.3, 1.3, 1.3, 1.35, 1.4, 1.4, 1.4, 1.5))
                        .passed())
                .isFalse();
    }
}
