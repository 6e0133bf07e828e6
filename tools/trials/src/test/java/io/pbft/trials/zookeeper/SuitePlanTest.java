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
                .hasValueSatisfying(why -> assertThat(why.why()).isEqualTo(SuitePlan.Why.NOT_OFFERED));
        assertThat(plan.ofClass("HierarchicalQuorumTest"))
                .hasValueSatisfying(why -> assertThat(why.why()).isEqualTo(SuitePlan.Why.INSIDE));
        assertThat(plan.ofClass("AuthTest")).as("most of its tests run").isEmpty();
        assertThat(plan.ofClass("MultiOperationTest")).isEmpty();
        assertThat(plan.isAlsoMeant("SessionTest")).isTrue();
        assertThat(plan.isAlsoMeant("StandaloneTest")).isFalse();

        assertThat(plan.ofTestsIn("ZKUtilTest"))
                .singleElement()
                .satisfies(test -> assertThat(test.why()).isEqualTo(SuitePlan.Why.NO_SERVER));
        assertThat(plan.ofTestsIn("AuthTest"))
                .as("as the launcher of the tests names them")
                .anyMatch(test -> "org.apache.zookeeper.test.AuthTest#testSuperACL".matches(test.test()))
                .noneMatch(test -> "org.apache.zookeeper.test.AuthTest#testDigest".matches(test.test()));
    }
}
