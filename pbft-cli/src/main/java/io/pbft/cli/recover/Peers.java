package io.pbft.cli.recover;

import io.pbft.cli.probe.ClusterProbe;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.cluster.ClientKey;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The agent's access to the other replicas. */
interface Peers {
    /** Returns the newest configuration that the replicas can prove. */
    EraDiscovery.ProvenConfig discoverConfig(ClusterConfig known);

    /** Like {@link #discoverConfig}, but waits up to {@code timeout} for the next era to begin. */
    EraDiscovery.ProvenConfig awaitNextEra(ClusterConfig known, Duration timeout);

    /** Returns the status of every member, or the reason for its absence. */
    List<ProbeResult> probe(ClusterConfig cluster);

    /** Submits a renewal and returns the verdict, or empty if the outcome is unknown. */
    Optional<AdminResult.Verdict> submitRenewal(ClusterConfig cluster, Plan plan, Bytes newKey, Duration timeout);

    /** Reaches the replicas over the network, with the recovery key of {@code replica}. */
    record OverNetwork(int replica, Bytes recoveryKey) implements Peers {
        private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(3);
        private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(200);

        @Override
        public EraDiscovery.ProvenConfig discoverConfig(ClusterConfig known) {
            return EraDiscovery.findWithProofs(known, RecoveryAgentIds.clientId(replica), recoveryKey);
        }

        @Override
        public EraDiscovery.ProvenConfig awaitNextEra(ClusterConfig known, Duration timeout) {
            return EraDiscovery.awaitNextEra(known, RecoveryAgentIds.clientId(replica), recoveryKey, timeout);
        }

        @Override
        public List<ProbeResult> probe(ClusterConfig cluster) {
            return ClusterProbe.queryAll(
                    new ClientKey(RecoveryAgentIds.clientId(replica), recoveryKey), cluster, PROBE_TIMEOUT);
        }

        @Override
        public Optional<AdminResult.Verdict> submitRenewal(
                ClusterConfig cluster, Plan plan, Bytes newKey, Duration timeout) {
            Plan.Approved signed = KeyRenewal.approve(
                    plan, cluster.clusterId(), new Ed25519().signer(recoveryKey), new Ed25519().signer(newKey));
            ClientConfig config = ClientConfig.of(cluster, RecoveryAgentIds.clientId(replica), recoveryKey)
                    .withDeadline(timeout)
                    .withCloseTimeout(CLOSE_TIMEOUT);
            try (PbftClient client = PbftClient.connect(config)) {
                Bytes result = client.call(new AdminOperation.AdoptPlan(signed).encode())
                        .result();
                return Optional.of(((AdminResult.ChangeResult) AdminResult.decode(result)).verdict());
            } catch (PbftException e) {
                return Optional.empty();
            }
        }
    }
}
