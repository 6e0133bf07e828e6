package io.pbft.replica.server.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.replica.host.limits.ServiceCallTracker.Call;
import io.pbft.replica.host.limits.ServiceCallTracker.Kind;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ServiceMetricsTest {
    private final SimpleMeterRegistry registry = new SimpleMeterRegistry();
    private final ServiceMetrics metrics = new ServiceMetrics(registry);

    private void count(Bytes payload, boolean succeeded) {
        Call call = new Call(1, Kind.OPERATION, 0, 1, payload, payload);
        metrics.count(call, succeeded, List.of(JarVersion.retired("bank", 1)));
    }

    @Test
    void inventedNamesNeitherGrowTheLabelsNorDisplaceAPinnedJar() {
        count(Service.prefix("unknown"), false);
        count(Bytes.utf8("unnamed"), true);
        count(Bytes.fromHex("fe01"), false);
        assertThat(registry.getMeters()).isEmpty();

        IntStream.range(0, 500).forEach(i -> count(Service.prefix("s" + i), true));
        count(Bundle.of(List.of(Service.prefix("bank"), Service.prefix("bank"))), false);

        assertThat(registry.get("pbft.service.operations").counters()).hasSize(385);
        assertThat(registry.counter("pbft.service.rejections", "service", "bank", "kind", "operation")
                        .count())
                .isEqualTo(2);
    }
}
