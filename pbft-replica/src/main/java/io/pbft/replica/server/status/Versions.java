package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.legacy.LayerChecks;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.config.ServiceIdentity;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * The protocol and service versions that a replica supports. Protocol version 1 is that of release 0.1.0. Version 2
 * adds administrators and online reconfiguration. Every build keeps using the earlier version until an administrator
 * activates the next.
 *
 * @param protocol the newest protocol version that the build supports
 * @param prepared the newest protocol version that the data directory is prepared to activate
 * @param inForce the active protocol version
 * @param service the name of the service, or an empty string if it has none
 * @param releases the versions of that service in the build
 * @param services the versions of every versioned service in the build, by name; {@code service} is empty if there are
 *     several. It also lists the {@link FeatureLevel}, the {@link OutcomeConfirmation}, and in an older cluster the
 *     {@link LayerChecks}
 * @param features a fixed list for scripts, because newer features belong to a {@link FeatureLevel}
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
    /** The newest protocol version of this build. */
    public static final int NEWEST_PROTOCOL = 2;

    /** The versions assumed for a build that does not report any. */
    public static final Versions VERSION_1_DEFAULTS = new Versions(1, 1, 1, "", List.of(), Map.of(), List.of());

    private static final List<String> FEATURES =
            List.of("timer-administration", "proactive-recovery", "renewal-pruning", "charter", "extended-charter");

    /** Supplies defaults for the fields that a faulty replica omits. */
    public Versions {
        service = Objects.requireNonNullElse(service, "");
        releases = List.copyOf(Objects.requireNonNullElse(releases, List.of()));
        features = List.copyOf(Objects.requireNonNullElse(features, List.of()));
        services = Collections.unmodifiableMap(new TreeMap<>(Objects.requireNonNullElse(services, Map.of())));
    }

    /**
     * Returns the versions of a replica that runs this build.
     *
     * @param after the sequence number after which administrators become active, as known when the replica started
     */
    static Versions of(ClusterConfig cluster, long after, ReplicaStatus status, ServiceIdentity service) {
        boolean prepared = cluster.administrators().exist();
        boolean hasStarted = status.lastExecuted() >= after
                || status.events().getOrDefault(CoreEvent.ADMINISTRATORS_BEGAN.name(), 0L) > 0;
        Map<String, List<Integer>> services = new TreeMap<>(service.services());
        services.putIfAbsent(FeatureLevel.SERVICE, FeatureLevel.SUPPORTED);
        services.putIfAbsent(OutcomeConfirmation.SERVICE, OutcomeConfirmation.VERSIONS);
        if (!Feature.LAYER_CHECKS.isInitialIn(cluster.clusterId())) {
            services.putIfAbsent(LayerChecks.SERVICE, LayerChecks.VERSIONS);
        }
        return new Versions(
                NEWEST_PROTOCOL,
                prepared ? NEWEST_PROTOCOL : 1,
                prepared && hasStarted ? NEWEST_PROTOCOL : 1,
                service.name(),
                service.versions(),
                services,
                FEATURES);
    }
}
