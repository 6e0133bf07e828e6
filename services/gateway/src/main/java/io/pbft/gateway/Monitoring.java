package io.pbft.gateway;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.pbft.client.PbftClient;
import io.pbft.replica.server.admin.DroppedLogLines;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/** Serves the gateway's health checks and metrics. Neither sends anything to the cluster. Thread-safe. */
final class Monitoring {
    static final String METRICS = "/metrics";
    private static final String LIVE = "/health/live";
    static final Set<String> HEALTH_CHECKS = Set.of(LIVE, "/health/ready");
    private static final String TEXT = "text/plain; charset=utf-8";

    private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    private final PbftClient client;
    private final Optional<KeyedOperations> keyed;

    Monitoring(PbftClient client, Optional<KeyedOperations> keyed) {
        this.client = client;
        this.keyed = keyed;
        addGauge("connected.replicas", this::connectedReplicas, "Replicas that the gateway is connected to");
        keyed.ifPresent(operations -> {
            addGauge("keys", operations::keyCount, "Stored idempotency keys");
            addGauge("keys.limit", operations::keysMax, "Idempotency keys that the gateway can store");
            addGauge("pending.keys", operations::pendingCount, "Idempotency keys whose operation has no outcome yet");
        });
        DroppedLogLines.register("pbft.gateway.dropped.log.lines", registry);
    }

    void addGauge(String name, Supplier<Number> value, String description) {
        Gauge.builder("pbft.gateway." + name, value).description(description).register(registry);
    }

    void countResponse(int status) {
        Counter.builder("pbft.gateway.responses")
                .description("HTTP responses")
                .tag("status", Integer.toString(status))
                .register(registry)
                .increment();
    }

    private int connectedReplicas() {
        return client.connectedReplicas().join();
    }

    /** Waits for the client's thread, so it must not run on the event loop. */
    void serve(Exchange exchange, String path) {
        if (path.equals(METRICS)) {
            exchange.send(200, "text/plain; version=0.0.4; charset=utf-8", registry.scrape());
        } else if (path.equals(LIVE)) {
            exchange.send(200, TEXT, "live\n");
        } else if (connectedReplicas() < client.cluster().quorum().quorum()) {
            exchange.send(503, TEXT, "not ready: the gateway is not connected to a quorum of replicas\n");
        } else if (keyed.isPresent() && !keyed.get().isLogAccepted()) {
            exchange.send(503, TEXT, "not ready: the cluster has not accepted the gateway's log yet\n");
        } else {
            exchange.send(200, TEXT, "ready\n");
        }
    }
}
