package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.config.KeptService;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Which versions of the protocol a replica can speak. Version 1 is that of the builds up to 0.1.0. With version 2 a cluster has
 * administrators, and changes while it runs. Every build speaks the earlier ones too, until an administrator activates the next.
 *
 * @param protocol the newest that its build can speak
 * @param prepared the newest that may come into force here at any moment: the folder holds what that takes
 * @param inForce what it executes under
 * @param service the name of the service that it runs; empty where the state machine has none
 * @param releases the versions of the service that its build has
 * @param services the versions of every versioned service in its build, by name; {@code service} is empty if there are several
 * @param features the optional administrative operations that its build can execute
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record Versions(
        int protocol,
        int prepared,
        int inForce,
        String service,
        List<Integer> releases,
        Map<String, List<Integer>> services,
        List<String> features) {
    /** The newest version of this build. */
    public static final int PROTOCOL = 2;

    /** Of a build that says nothing of it. */
    public static final Versions FIRST = new Versions(1, 1, 1, "", List.of(), Map.of(), List.of());

    /** What was read may lack a part. */
    public Versions {
        service = Objects.requireNonNullElse(service, "");
        releases = List.copyOf(Objects.requireNonNullElse(releases, List.of()));
        features = List.copyOf(Objects.requireNonNullElse(features, List.of()));
        // Replicas of 0.2.0 report at most one service, and only in the older fields.
        Map<String, List<Integer>> single = service.isEmpty() ? Map.of() : Map.of(service, releases);
        services = Collections.unmodifiableMap(new TreeMap<>(Objects.requireNonNullElse(services, single)));
    }

    /** Returns a text such as {@code bank [1, 2], shop [1]}, which is empty if there is no versioned service. */
    public String describeServices() {
        return services.entrySet().stream()
                .map(entry -> entry.getKey() + " " + entry.getValue())
                .collect(Collectors.joining(", "));
    }

    /**
     * Of a replica of this build.
     *
     * @param after the sequence number after which it was to have administrators when it started
     */
    static Versions of(ClusterConfig cluster, long after, ReplicaStatus status, KeptService service) {
        boolean prepared = cluster.administrators().exist();
        boolean begun = status.lastExecuted() >= after
                || status.events().getOrDefault(CoreEvent.ADMINISTRATORS_BEGAN.name(), 0L) > 0;
        return new Versions(
                PROTOCOL,
                prepared ? PROTOCOL : 1,
                prepared && begun ? PROTOCOL : 1,
                service.name(),
                service.versions(),
                service.services(),
                List.of(ReplicaSummary.TIMER_ADMINISTRATION));
    }
}
