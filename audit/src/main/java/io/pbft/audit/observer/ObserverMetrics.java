package io.pbft.audit.observer;

import com.fasterxml.jackson.databind.JsonNode;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.pbft.replica.server.admin.DroppedLogLines;

/** Renders the status of an observer in the Prometheus text format, so that the page and the alerts always agree. */
final class ObserverMetrics {
    private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);

    private ObserverMetrics() {}

    static String scrape(JsonNode status) {
        ObserverMetrics metrics = new ObserverMetrics();
        try {
            metrics.register(status);
            return metrics.registry.scrape();
        } finally {
            metrics.registry.close();
        }
    }

    private void register(JsonNode status) {
        add("entries", status.at("/head/entries").asLong(), "Entries under the observer's head");
        add("missing.entries", status.path("missingEntries").asLong(), "Certified entries that it has yet to copy");
        add("unreplayed.entries", status.path("unreplayedEntries").asLong(), "Entries that it has yet to replay");
        add("lag.seconds", status.path("lagSeconds").asLong(), "Time since it last had all that its sources offered");
        add("failing.sources", status.path("failingSources").size(), "Sources whose head it cannot confirm");
        add("serves.keys", status.has("keyReadProblem") ? 0 : 1, "1 if it serves keys");
        add("forks", status.path("forks").size(), "Forks that no operator has acknowledged");
        add(
                "retired.key.conflicts",
                status.path("retiredKeyConflicts").size(),
                "Unacknowledged conflicts that leaked retired keys would explain");
        add("corruptions", status.path("corruptions").asLong(), "Corrupt data that it has found since its start");
        DroppedLogLines.register("pbft.observer.dropped.log.lines", registry);
    }

    private void add(String name, long value, String description) {
        Gauge.builder("pbft.observer." + name, () -> value)
                .description(description)
                .register(registry);
    }
}
