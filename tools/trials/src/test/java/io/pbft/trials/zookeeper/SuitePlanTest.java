package io.pbft.trials.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Tests the exclusion list for ZooKeeper's tests. */
class SuitePlanTest {
    @Test
    void classesAndTestsAreLeftOutByTheirNames() throws IOException {
        SuitePlan plan = SuitePlan.read();
        assertThat(plan.ofClass("SaslAuthTest"))
                .hasValueSatisfying(why -> assertThat(why.reason()).isEqualTo(SuitePlan.ExclusionReason.NOT_OFFERED));
        assertThat(plan.ofClass("HierarchicalQuorumTest"))
                .hasValueSatisfying(why -> assertThat(why.reason()).isEqualTo(SuitePlan.ExclusionReason.INSIDE));
        assertThat(plan.ofClass("AuthTest")).as("most of its tests run").isEmpty();
        assertThat(plan.ofClass("MultiOperationTest")).isEmpty();
        assertThat(plan.isExplicitlyIncluded("SessionTest")).isTrue();
        assertThat(plan.isExplicitlyIncluded("StandaloneTest")).isFalse();

        assertThat(plan.ofTestsIn("ZKUtilTest"))
                .singleElement()
                .satisfies(test -> assertThat(test.reason()).isEqualTo(SuitePlan.ExclusionReason.NO_SERVER));
        assertThat(plan.ofTestsIn("AuthTest"))
                .as("as the launcher of the tests names them")
                .anyMatch(test -> "org.apache.zookeeper.test.AuthTest#testSuperACL".matches(test.test()))
                .noneMatch(test -> "org.apache.zookeeper.test.AuthTest#testDigest".matches(test.test()));
    }
}
