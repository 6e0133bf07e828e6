package io.pbft.replica.host.limits;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.limits.CallContext;
import java.math.BigDecimal;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** Tests the counts of JSON that a format decodes on a thread with a large stack. */
class DeepJsonMeterTest {
    private static final AtomicBoolean IS_COLD = new AtomicBoolean();

    public record Node(List<Node> children, BigDecimal amount) {
        public Node {
            if (IS_COLD.getAndSet(false)) {
                // These are the probes of a jar's class initializer.
                MeteredFrame.exitInitializer(MeteredFrame.enterInitializer(1, 1, MeteredFrame.ORDINARY));
            }
        }
    }

    private static long dataSteps(Format<Node> format) {
        Bytes json = Bytes.utf8("{\"children\":[".repeat(70) + "],\"amount\":1e99}".repeat(70));
        return WorkMeter.run(JarRules.newest(WorkLimits.DEFAULT), () -> {
            assertThat(format.decode(json).children()).hasSize(1);
            return CallContext.current().dataSteps();
        });
    }

    @Test
    void classInitializerDoesNotChangeTheCount() {
        Format<Node> format = Format.canonicalJson(Node.class);
        IS_COLD.set(true);
        long cold = dataSteps(format);
        assertThat(dataSteps(format)).isEqualTo(cold);
    }
}
