package io.pbft.trials.zookeeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Tests the exclusion list for ZooKeeper's tests. */
class SuitePlanTest {
    @Test
    void classesAndTestsAreLeftOutByTheirNames() throws IOException {
        SuitePlan plan = SuitePlan.read();
        assertThat(plan.classExclusion("SaslAuthTest"))
                .hasValueSatisfying(why -> assertThat(why.reason()).isEqualTo(SuitePlan.ExclusionReason.NOT_OFFERED));
        assertThat(plan.classExclusion("HierarchicalQuorumTest"))
                .hasValueSatisfying(why -> assertThat(why.reason()).isEqualTo(SuitePlan.ExclusionReason.INSIDE));
        assertThat(plan.classExclusion("AuthTest")).as("most of its tests run").isEmpty();
        assertThat(plan.classExclusion("MultiOperationTest")).isEmpty();
        assertThat(plan.isExplicitlyIncluded("SessionTest")).isTrue();
        assertThat(plan.isExplicitlyIncluded("StandaloneTest")).isFalse();

        assertThat(plan.testExclusions("ZKUtilTest"))
                .singleElement()
                .satisfies(test -> assertThat(test.reason()).isEqualTo(SuitePlan.ExclusionReason.NO_SERVER));
        assertThat(plan.testExclusions("AuthTest"))
                .as("as the launcher of the tests names them")
                .anyMatch(test -> "org.apache.zookeeper.test.AuthTest#testSuperACL".matches(test.testNamePattern()))
                .noneMatch(test -> "org.apache.zookeeper.test.AuthTest#testDigest".matches(test.testNamePattern()));
    }
}
