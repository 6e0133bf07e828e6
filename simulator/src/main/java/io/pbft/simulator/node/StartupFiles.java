package io.pbft.simulator.node;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.admin.ProofCorrection;
import io.pbft.simulator.SimOptions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The configuration and key that a replica reads at startup, corresponding to {@code cluster.json} and {@code key.pem}
 * in its directory. Both can change at an era boundary. Not thread-safe.
 */
final class StartupFiles {
    private final World world;
    private final int index;

    /** The initial configuration. */
    private Config initialConfig;

    private Config config;
    private Sealer sealer;

    /** The key for the next era, if administrators are rotating it. */
    private Optional<NodeKey> nextKey = Optional.empty();

    StartupFiles(World world, int index, Sealer sealer) {
        this.world = world;
        this.index = index;
        this.sealer = sealer;
        this.config = withGenesisJars(world, firstEraConfig(world, index));
        this.initialConfig = config;
    }

    private static Config firstEraConfig(World world, int index) {
        SimOptions options = world.options();
        ExecutionParameters inState = ExecutionParameters.of(options.adminActivationSeq(), 0, options.parameters());
        List<ExecutionParameters> parameterHistory = inState.afterSeq() == 0
                ? List.of(inState)
                : List.of(ExecutionParameters.of(0, options.clients(), options.parameters()), inState);
        // A ledger's transition proofs are verified from the genesis, whose era has the cluster's ID. Other runs keep
        // the placeholder, because their recorded seeds depend on it.
        Era first = Era.first(options.parameters().hasLedger() ? world.clusterId() : Digest.ZERO, options.replicas());
        return new Config(
                index,
                options.quorum(),
                options.clients(),
                options.parameters(),
                parameterHistory,
                world.genesis(),
                world.charteredConfig().map(cluster -> cluster.era()).orElse(first),
                List.of());
    }

    /** Without a charter, a real administrator activates the first jar before clients start. A run omits that step. */
    private static Config withGenesisJars(World world, Config config) {
        if (world.genesisJars().isEmpty()) {
            return config;
        }
        return new Config(
                config.self(),
                config.quorum(),
                config.clients(),
                config.parameters(),
                config.terms(),
                config.founders(),
                config.era().withGenesisJars(world.genesisJars()),
                config.links());
    }

    Config config() {
        return config;
    }

    void setConfig(Config next) {
        config = withGenesisJars(world, next);
    }

    /** Returns the replica's sealer for its current era. */
    Sealer sealer() {
        return sealer.in(config.era());
    }

    /** Installs the key that administrators are about to assign to this replica. */
    void stageNextEraKey(NodeKey key) {
        nextKey = Optional.of(key);
    }

    /** Switches to the era that the link leads to. */
    void enterEra(Link proof) {
        config = world.eras().nextEraConfig(config, proof);
        PublicKey key = proof.plan().plan().replicas().stream()
                .filter(replica -> replica.id() == index)
                .findFirst()
                .orElseThrow()
                .publicKey();
        nextKey.filter(next -> next.publicKey().equals(key)).ifPresent(next -> sealer = next.sealer());
    }

    /** Restores the approvals of the stored transition proofs from a checkpoint, as a server does. */
    void correctProofs(List<StateView.Entry> systemEntries) {
        Map<Long, Link> proofs = new TreeMap<>();
        Consumer<Link> store = proof -> proofs.put(proof.plan().plan().era(), proof);
        config.links().forEach(store);
        ProofCorrection.replacements(systemEntries, 1, era -> Optional.ofNullable(proofs.get(era)))
                .forEach(store);
        config = new Config(
                config.self(),
                config.quorum(),
                config.clients(),
                config.parameters(),
                config.terms(),
                config.founders(),
                config.era(),
                List.copyOf(proofs.values()));
    }

    /** Configures a new replica to start in the current era, as a member or a learner. */
    void joinCurrentEra(AdminResult.EraStatus now) {
        if (now.number() > 0) {
            config = world.eras().joiningReplicaConfig(index, config, now);
        }
        initialConfig = config;
    }

    /** Replaces all files, as a recovery agent does. */
    void reinstall(NodeKey key, AdminResult.EraStatus now) {
        sealer = key.sealer();
        joinCurrentEra(now);
    }

    /** Returns whether an older configuration exists that still lists the replica's key. */
    boolean hasOlderConfig() {
        return config.era().number() > initialConfig.era().number() && nextKey.isEmpty();
    }

    /** Restores the initial configuration. */
    void restoreInitialConfig() {
        config = initialConfig;
    }
}
