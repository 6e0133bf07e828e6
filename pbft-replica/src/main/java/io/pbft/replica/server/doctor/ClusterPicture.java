package io.pbft.replica.server.doctor;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.status.ProbeResult;
import java.util.List;

/**
 * The state of a whole cluster: {@code GET /cluster} of {@link io.pbft.replica.server.admin.AdminEndpoint}.
 *
 * @param self the replica that looked, or -1
 * @param headline whether the cluster serves, and what it can lose
 * @param findings what blocks progress or soon will, the worst first
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record ClusterPicture(int self, String headline, List<Finding> findings, List<ProbeResult> replicas) {
    public ClusterPicture {
        findings = List.copyOf(findings);
        replicas = List.copyOf(replicas);
    }

    /** What the sightings of all replicas say. */
    public static ClusterPicture of(int self, ClusterConfig cluster, List<ProbeResult> replicas) {
        for (ProbeResult seen : replicas) {
            // The current members reject a removed replica's connections, which is no sign of an outage.
            if (seen.id() == self && Diagnosis.isRemoved(seen)) {
                return new ClusterPicture(
                        self,
                        "This replica was removed from the cluster. Ask a current member for the cluster's health.",
                        List.of(Diagnosis.removed(self)),
                        List.of(seen));
            }
        }
        return new ClusterPicture(
                self, Diagnosis.headline(cluster, replicas), Diagnosis.of(cluster, replicas), replicas);
    }
}
