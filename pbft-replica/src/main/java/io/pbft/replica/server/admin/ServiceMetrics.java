package io.pbft.replica.server.admin;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.limits.CallWork;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Counts the calls of each named service. Clients can send any name, so a service gets its series only if it has a pinned
 * jar or a call has succeeded. Confined to the core's thread.
 */
public final class ServiceMetrics {
    /** Bounds the labels if the state machine accepts every name. */
    private static final int SERIES_MAX = 384;

    private record Labels(String service, ServiceCallTracker.Kind kind) {}

    private record Counters(Counter operations, Counter rejections, Counter steps) {}

    private final MeterRegistry registry;
    private final Map<Labels, Counters> series = new HashMap<>();

    ServiceMetrics(MeterRegistry registry) {
        this.registry = registry;
    }

    /** Counts the call that has just ended on this thread. The parts of a bundle share its outcome and its steps. */
    public void count(ServiceCallTracker.Call call, boolean succeeded, List<JarVersion> jars) {
        List<String> services = ServiceCallTracker.servicesOf(call.target());
        for (String service : services) {
            Labels labels = new Labels(service, call.kind());
            boolean mayAdd = (succeeded && series.size() < SERIES_MAX)
                    || JarVersion.find(jars, service).isPresent();
            Counters counters = mayAdd ? series.computeIfAbsent(labels, this::register) : series.get(labels);
            if (counters != null) {
                counters.operations.increment();
                counters.rejections.increment(succeeded ? 0 : 1);
                counters.steps.increment((double) CallWork.ofThisThread().localSteps() / services.size());
            }
        }
    }

    private Counters register(Labels labels) {
        Tags tags =
                Tags.of("service", labels.service, "kind", labels.kind.name().toLowerCase(Locale.ROOT));
        return new Counters(
                counter("pbft.service.operations", "Calls of a named service", tags),
                counter("pbft.service.rejections", "Calls of a named service that failed", tags),
                counter("pbft.service.steps", "Work of a named service's calls", tags));
    }

    private Counter counter(String name, String description, Tags tags) {
        return Counter.builder(name).description(description).tags(tags).register(registry);
    }
}
