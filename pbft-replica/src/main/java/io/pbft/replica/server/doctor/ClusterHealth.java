package io.pbft.replica.server.doctor;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Charter;
import io.pbft.replica.server.status.ProbeResult;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The health of the whole cluster, as returned by {@code GET /cluster} on the admin endpoint.
 *
 * @param self the replica that collected the data, or -1
 * @param headline whether the cluster is available and how many more failures it tolerates
 * @param findings the current problems, with blocking ones first
 * @param margin null if it is unknown
 * @param charter null if administrators govern the cluster
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record ClusterHealth(
        int self,
        String headline,
        List<Finding> findings,
        List<ProbeResult> replicas,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Governance charter,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Margin margin) {
    /** The organizations that govern the cluster, with the IDs of their replicas. */
    @JsonIgnoreProperties(ignoreUnknown = true)
    public record Governance(int threshold, Map<String, List<Integer>> organizations) {
        static @Nullable Governance of(Charter charter) {
            Map<String, List<Integer>> organizations = new TreeMap<>();
            charter.organizations().forEach(each -> organizations.put(each.name(), each.replicas()));
            return charter.exists() ? new Governance(charter.threshold(), organizations) : null;
        }
    }

    public ClusterHealth(int self, String headline, List<Finding> findings, List<ProbeResult> replicas) {
        this(self, headline, findings, replicas, null, null);
    }

    public ClusterHealth {
        findings = List.copyOf(findings);
        replicas = List.copyOf(replicas);
    }

    /** Diagnoses the cluster from the probe results of all replicas. */
    public static ClusterHealth of(int self, ClusterConfig cluster, List<ProbeResult> replicas) {
        return of(self, cluster, replicas, new Ed25519());
    }

    /** Diagnoses a cluster whose replicas sign with {@code scheme}. */
    public static ClusterHealth of(
            int self, ClusterConfig cluster, List<ProbeResult> replicas, SignatureScheme scheme) {
        for (ProbeResult probe : replicas) {
            // The current members reject a removed replica's connections, which is no sign of an outage.
            if (probe.id() == self && Diagnosis.isRemoved(probe)) {
                return new ClusterHealth(
                        self,
                        "This replica was removed from the cluster. Ask a current member for the cluster's health.",
                        List.of(Diagnosis.replicaRemovedFinding(self)),
                        List.of(probe));
            }
        }
        Margin margin = Margin.of(cluster, replicas, scheme);
        return new ClusterHealth(
                self,
                Diagnosis.headline(cluster, replicas, margin),
                Diagnosis.of(cluster, replicas, margin),
                replicas,
                Governance.of(cluster.charter()),
                margin);
    }
}
