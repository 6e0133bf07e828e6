package io.pbft.replica.host.limits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.WorkLimits;
import org.junit.jupiter.api.Test;

/** Tests a call whose step limit is lower than that of its jar, as in a certified query. */
class LoweredLimitTest {
    private static final int JAR_STEPS = Math.toIntExact(3 * WorkLimits.DEFAULT.steps());

    /** Runs the probes of a jar's class initializer. */
    private static boolean initializeClass(int steps) {
        JarRules rules = JarRules.newest(new WorkLimits(JAR_STEPS, WorkLimits.DEFAULT.depth()));
        return HostContext.runWithin(
                1_000,
                () -> WorkMeter.run(rules, () -> {
                    MeteredFrame frame = MeteredFrame.enterInitializer(1, 1, MeteredFrame.ORDINARY);
                    MeteredFrame.call(steps, MeteredFrame.LIBRARY, frame);
                    MeteredFrame.exitInitializer(frame);
                    return true;
                }));
    }

    /** A failed class stays broken, so a query would otherwise change the ordered results of one replica. */
    @Test
    void classInitializerKeepsTheLimitOfItsJar() {
        assertThat(initializeClass(JAR_STEPS - 100)).isTrue();
        assertThatThrownBy(() -> initializeClass(JAR_STEPS + 100)).isInstanceOf(NoClassDefFoundError.class);
    }
}
