package io.pbft.replica.server.doctor;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.status.ProbeResult;
import java.util.List;

/**
 * The health of the whole cluster, as returned by {@code GET /cluster} on the admin endpoint.
 *
 * @param self the replica that collected the data, or -1
 * @param headline whether the cluster is available and how many more failures it tolerates
 * @param findings the current problems, with blocking ones first
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record ClusterHealth(int self, String headline, List<Finding> findings, List<ProbeResult> replicas) {
    public ClusterHealth {
        findings = List.copyOf(findings);
        replicas = List.copyOf(replicas);
    }

    /** Diagnoses the cluster from the probe results of all replicas. */
    public static ClusterHealth of(int self, ClusterConfig cluster, List<ProbeResult> replicas) {
        for (ProbeResult seen : replicas) {
            // The current members reject a removed replica's connections, which is no sign of an outage.
            if (seen.id() == self && Diagnosis.isRemoved(seen)) {
                return new ClusterHealth(
                        self,
                        "This replica was removed from the cluster. Ask a current member for the cluster's health.",
                        List.of(Diagnosis.replicaRemovedFinding(self)),
                        List.of(seen));
            }
        }
        return new ClusterHealth(
                self, Diagnosis.headline(cluster, replicas), Diagnosis.of(cluster, replicas), replicas);
    }
}
