package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.Registration;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Reads the configuration of a cluster from the certified state in its backup. A restore and a successor both derive their
 * settings from it, so the result for a given backup must never change; see {@link Inheritance}.
 */
public final class OldCluster {
    final Registry registry;
    private final Optional<EraConfig> certifiedConfig;
    private final EraConfig lastConfig;
    private final int requiredSignatures;

    /**
     * @param cluster a configuration of the old cluster. It supplies the replicas and parameters if the state has no plan.
     *     The caller must therefore verify it, or use only the {@link #certifiedConfig}
     * @param system the certified system entries of the backup
     */
    public OldCluster(ClusterConfig cluster, List<StateView.Entry> system) {
        SystemEntry.requireKnown(system);
        // Use the last adopted plan even if its era had not started when the backup was taken. If that plan expels an
        // organization, the previous charter would still count it towards the threshold for founding a successor.
        Optional<EraConfig> adopted = ReconfigurationState.storedPlans(system, 1).stream()
                .map(plan -> EraConfig.of(plan.plan()))
                .max(Comparator.comparingLong(EraConfig::era));
        GenesisRegistry genesis = adopted.isPresent() ? GenesisRegistry.NONE : GenesisRegistry.of(cluster);
        certifiedConfig = adopted.or(genesis::founding);
        lastConfig = certifiedConfig.orElseGet(() -> EraConfig.of(cluster));
        List<ExecutionParameters> terms = List.of(ExecutionParameters.of(0, 0, lastConfig.parameters()));
        registry = new Registry(new Config(0, cluster.quorum(), 0, lastConfig.parameters(), terms, genesis));
        registry.load(system);
        requiredSignatures = system.stream()
                .filter(entry -> SystemEntry.CONFIGURATION_NUMBER.matches(entry.key()))
                .map(entry -> entry.value().getInt(Long.BYTES))
                .findFirst()
                .orElse(genesis.requiredApprovals());
    }

    /** Returns the last adopted plan, or else the genesis, which the cluster ID authenticates. */
    Optional<EraConfig> certifiedConfig() {
        return certifiedConfig;
    }

    /** Returns the last configuration that the cluster had adopted. */
    public EraConfig lastConfig() {
        return lastConfig;
    }

    /** Returns the number of administrators that had to sign a change, or 0 if there were none. */
    public int requiredSignatures() {
        return requiredSignatures;
    }

    /** Returns the clients, including revoked ones, and the administrators. */
    public List<Registration> registrations() {
        return List.copyOf(registry.registrations().all());
    }

    /** Returns a new set with every key that the cluster is known to have used. */
    public Set<Bytes> usedKeys() {
        Set<Bytes> used = registry.registrations().registeredKeys();
        registry.reconfiguration().adoptedKeys().forEach(key -> used.add(key.encoded()));
        lastConfig.keys().forEach(key -> used.add(key.encoded()));
        return used;
    }
}
