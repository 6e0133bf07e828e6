package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaHeap;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.config.ClientEditGuard;
import io.pbft.replica.server.config.FormerMembers;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.PeerConfigTracker;
import io.pbft.replica.server.config.PeerJars;
import io.pbft.replica.server.config.StoredConfiguration;
import io.pbft.replica.server.files.EraStore;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Derives the configuration of the core, the verifier and the transport for one era. It combines the cluster
 * configuration with the settings and eras that the replica has stored in its folder.
 */
final class EraConfiguration {
    /** The size of the signature cache, which fits the votes of 31 replicas for a full window, plus requests. */
    private static final int VERIFIER_CACHE_ENTRIES = 32_768;

    private final int id;
    private final ClusterConfig cluster;
    private final ReplicaFolder directory;
    private final JarServices services;
    private final ClientEditGuard editGuard;
    private final StoredConfiguration storedConfig;
    private final PeerConfigTracker peerConfigs;

    /** @param followsEra whether this era follows an earlier one in the same process */
    EraConfiguration(int id, ClusterConfig cluster, ReplicaFolder directory, StateMachine machine, boolean followsEra) {
        this.services = JarServices.of(machine);
        services.requireCompatibleWithLastStart(directory);
        this.id = id;
        this.cluster = cluster;
        this.directory = directory;
        this.editGuard = new ClientEditGuard(directory, cluster, followsEra);
        editGuard.requireUnedited();
        this.storedConfig = new StoredConfiguration(directory, cluster, followsEra);
        this.peerConfigs = new PeerConfigTracker(id, cluster, storedConfig, services.builds());
    }

    ClientEditGuard editGuard() {
        return editGuard;
    }

    /** Returns the tracker that compares this configuration with those of the peers. */
    PeerConfigTracker peerConfigs() {
        return peerConfigs;
    }

    /** Checks the service jars against the recovered state, records them, and returns their comparison with the peers. */
    PeerJars checkJars(StateStore store, Recovered recovered, BooleanSupplier emptyState) {
        List<JarVersion> pinned = StoredSettings.jarsIn(store.systemEntry(StoredSettings.KEY));
        services.checkAndRecord(directory, store.state(), pinned);
        Set<String> names = pinned.stream().map(JarVersion::service).collect(Collectors.toSet());
        peerConfigs.announcePinnedServices(names);
        boolean lostState = recovered.rejoining() || recovered.stable().seq() > 0;
        return new PeerJars(
                id, cluster.quorum().faulty(), cluster.era().number(), services.builds(), names, emptyState, lostState);
    }

    Config coreConfig(EraStore eras, ReplicaHeap heap) {
        return new Config(
                id,
                cluster.quorum(),
                cluster.clients().size(),
                cluster.parameters(),
                storedConfig.parameterHistory(),
                storedConfig.genesisRegistry(),
                cluster.era(),
                eras.recentProofs(cluster.era().number()),
                heap);
    }

    /** @param served supplies the current client keys */
    Verifier createVerifier(Ed25519 scheme, Supplier<Map<Integer, PublicKey>> served) {
        VerifierContext context = VerifierContext.of(cluster).withSelf(NodeId.replica(id));
        Verifier verifier = new Verifier(context, scheme, VERIFIER_CACHE_ENTRIES);
        return storedConfig.genesisRegistry().activeAfterSeq() == 0
                ? verifier.withClientsInState(client -> keysOf(client, served.get()))
                : verifier.withClientsInState(client -> keysOf(client, served.get()), storedConfig.preActivationKeys());
    }

    private static List<PublicKey> keysOf(int client, Map<Integer, PublicKey> served) {
        PublicKey key = served.get(client);
        return key == null ? List.of() : List.of(key);
    }

    /** Returns the frames that prove to each former member that it was removed. */
    Map<PublicKey, List<Bytes>> proofsByRetiredKey(Config config) {
        return FormerMembers.proofsByRetiredKey(
                cluster, storedConfig.genesisRegistry().replicaKeys(), config.links());
    }
}
