package io.pbft.replica.server.config;

import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.validation.ClientKeys;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.files.EraStore;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Stores the configuration that a replica has run with, and rejects incompatible changes to {@code cluster.json} before
 * the journal is read. A restarted replica re-executes operations and must use the same {@link ExecutionParameters},
 * and its journal is signed with the replica keys of that time.
 *
 * <pre>
 * terms               the execution parameters; see {@link ExecutionParametersFile}
 * cluster.last.json   the last cluster.json that the replica ran with, except that its clients never change
 * cluster.first.json  the initial configuration. Every replica
 *                     starts from these clients, even if they have changed before its first start
 * </pre>
 *
 * <p>Thread-safe.
 */
public final class StoredConfiguration {
    private static final String ERROR_SOURCE_NAME = "cluster configuration";

    private static final String NO_REJOIN_ADVICE = "Do not start it with --rejoin for this";

    private final ReplicaFolder directory;
    private final ClusterConfig cluster;

    /** The clients of {@code cluster.last.json}. After a migration, they are the last that all replicas were known to have. */
    private final List<ClientInfo> earlierClients;

    private final List<ExecutionParameters> parameterHistory;

    private final ClusterConfig initialConfig;

    /** The path of the stored configuration, for error messages. */
    private final Path storedConfigPath;

    /** Checks and stores the configuration of a replica that is starting. */
    public StoredConfiguration(ReplicaFolder directory, ClusterConfig cluster) {
        this(directory, cluster, false);
    }

    /**
     * Checks {@code cluster} against the stored configuration, and stores it.
     *
     * @param continuesPreviousEra whether the replica continues from the previous era. The write is then skipped, because {@link
     *     EraStore} has just stored the configuration and every fsync delays clients
     * @throws ConfigException if the replica cannot run with this configuration
     * @throws io.pbft.checkpoint.StorageFailure if the data directory cannot be written
     */
    public StoredConfiguration(ReplicaFolder directory, ClusterConfig cluster, boolean continuesPreviousEra) {
        this.directory = directory;
        this.cluster = cluster;
        Optional<ClusterConfig> found = readInitialConfig();
        boolean first = DirectoryMarkers.hasNeverStarted(directory) || !Files.exists(directory.lastCluster());
        ClusterConfig before = first ? cluster : ClusterConfig.read(directory.lastCluster(), new Ed25519());
        requireSameCluster(before);
        if (!cluster.charter().exists()) {
            requireSameAdministrators(
                    found.orElse(before), found.isPresent() ? directory.firstCluster() : directory.lastCluster());
        }
        requireMatchingGenesis(found);
        boolean newEra = before.era().number() != cluster.era().number();
        this.storedConfigPath =
                newEra && Files.exists(directory.eraCluster()) ? directory.eraCluster() : directory.lastCluster();
        ClusterConfig eraStartConfig = newEra ? new EraStore(directory).configAtEraStart(cluster) : before;
        requireSameReplicas(eraStartConfig);
        requireSameParameter(
                "checkpointInterval", eraStartConfig.parameters().checkpointInterval(), cluster.parameters());
        if (eraStartConfig.parameters().ledger() != cluster.parameters().ledger()) {
            throw changedFieldException(
                    "parameters.ledger",
                    "found " + cluster.parameters().ledger() + ", but this replica's checkpoints are valid only with "
                            + eraStartConfig.parameters().ledger() + ". " + restoreAdvice());
        }
        requireSamePreferredPrimary(eraStartConfig.parameters().preferredPrimary());
        // The end of an era is computed from the window, so replicas must never disagree on it, not even during a
        // rolling restart.
        requireSameParameter("window", eraStartConfig.parameters().window(), cluster.parameters());
        // Operations before the start of an era are never re-executed, so earlier parameters can be dropped.
        List<ExecutionParameters> initialParameters =
                List.of(ExecutionParametersChange.deriveParameters(0, eraStartConfig));
        if (!Files.exists(directory.terms())
                || (newEra && !ExecutionParametersFile.read(directory.terms()).equals(initialParameters))) {
            ExecutionParametersFile.write(directory.terms(), initialParameters);
        }
        if (found.isEmpty()) {
            directory.keepFirstCluster(cluster);
        }
        this.initialConfig = found.or(this::readInitialConfig).orElseThrow();
        this.parameterHistory = ExecutionParametersFile.read(directory.terms());
        requireSameExecutionParameters(parameterHistory.get(parameterHistory.size() - 1));
        this.earlierClients = before.clients();
        if (!continuesPreviousEra) {
            storeWithClients(earlierClients);
        }
    }

    private Optional<ClusterConfig> readInitialConfig() {
        return Files.exists(directory.firstCluster())
                ? Optional.of(ClusterConfig.read(directory.firstCluster(), new Ed25519()))
                : Optional.empty();
    }

    private void storeWithClients(List<ClientInfo> clients) {
        ClusterConfig last = new ClusterConfig(
                cluster.clusterId(),
                cluster.replicas(),
                clients,
                cluster.parameters(),
                cluster.administrators(),
                cluster.era());
        DurableFile.write(directory.lastCluster(), last.toJson().getBytes(StandardCharsets.UTF_8));
    }

    private void requireSameCluster(ClusterConfig before) {
        if (!before.clusterId().equals(cluster.clusterId())) {
            throw changedFieldException(
                    "clusterId",
                    "found " + cluster.clusterId() + ", and this replica belongs to cluster " + before.clusterId()
                            + "; use a data directory and a configuration from the same cluster");
        }
    }

    private void requireSameReplicas(ClusterConfig before) {
        if (before.replicas().size() != cluster.replicas().size()) {
            throw changedFieldException(
                    "replicas",
                    "found " + cluster.replicas().size() + " of them, and this replica has run as one of "
                            + before.replicas().size() + ": its votes are valid only for that"
                            + " membership. " + restoreAdvice());
        }
        for (ReplicaInfo replica : cluster.replicas()) {
            ReplicaInfo known = before.replica(replica.id()).orElse(replica);
            if (!known.publicKey().equals(replica.publicKey())) {
                throw changedFieldException(
                        "replicas[" + replica.id() + "].publicKey",
                        "found " + replica.publicKey() + ", and this replica knows replica " + replica.id() + " by "
                                + known.publicKey()
                                + ": its journal contains signatures by that key, which would become invalid. "
                                + restoreAdvice() + " " + NO_REJOIN_ADVICE);
            }
        }
    }

    /** The number of required signatures is part of the initial state, so it must be the same on all replicas. */
    private void requireSameAdministrators(ClusterConfig stored, Path storedFile) {
        int found = cluster.administrators().needed();
        int known = stored.administrators().needed();
        if (found == known) {
            return;
        }
        throw changedFieldException(
                "administrators",
                (found == 0 ? "they were removed" : "found \"needed\": " + found)
                        + ", and this replica's cluster was created with \"needed\": " + known
                        + ", which cannot change. Restore the previous value from " + storedFile + ". "
                        + (found == 0 ? "If 'pbft upgrade activate' was interrupted, run it again. " : "")
                        + NO_REJOIN_ADVICE
                        + (DirectoryMarkers.hasNeverStarted(directory)
                                ? ". If no replica of this cluster has ever run, delete that file in"
                                        + " all data directories instead"
                                : ""));
    }

    /** Checks that the initial configuration belongs to this cluster and that its keys were not edited by hand. */
    private void requireMatchingGenesis(Optional<ClusterConfig> originalConfig) {
        if (originalConfig.isEmpty()) {
            return;
        }
        ClusterConfig first = originalConfig.get();
        if (!first.clusterId().equals(cluster.clusterId())) {
            throw new ConfigException(
                    directory.firstCluster().toString(),
                    "clusterId",
                    "found " + first.clusterId() + ", but cluster.json belongs to cluster " + cluster.clusterId()
                            + ". Copy this file from another replica's data directory");
        }
        if (cluster.era().number() == 0
                && first.era().number() == 0
                && !first.era().base().equals(cluster.era().base())) {
            throw changedFieldException(
                    "initialState", "it cannot change. Restore it from " + directory.firstCluster());
        }
        Optional<String> edited = manuallyEditedField(first);
        if (edited.isPresent() && DirectoryMarkers.hasNeverStarted(directory)) {
            throw changedFieldException(
                    edited.get(),
                    "they were edited by hand, which has no effect. Change them on the running cluster with"
                            + " pbft client and pbft key. The cluster started with the "
                            + first.clients().size() + " clients of " + directory.firstCluster()
                            + ". Restore the previous value. Alternatively, if no replica of this"
                            + " cluster has ever run, delete that file in all data directories, so that"
                            + " the cluster starts from cluster.json");
        }
    }

    /** Returns the field that was edited by hand, if any. Commands would have raised the configuration number. */
    private Optional<String> manuallyEditedField(ClusterConfig first) {
        if (cluster.administrators().configuration() > 1 || cluster.charter().exists()) {
            return Optional.empty();
        }
        if (!first.clients().equals(cluster.clients())) {
            return Optional.of("clients");
        }
        return first.administrators().keys().equals(cluster.administrators().keys())
                ? Optional.empty()
                : Optional.of("administrators.publicKeys");
    }

    private void requireSameExecutionParameters(ExecutionParameters now) {
        ProtocolParameters found = cluster.parameters();
        requireExecutionParameter("clockSkewMillis", now.clockSkewMillis(), found.clockSkewMillis());
        requireExecutionParameter("sessionWindow", now.sessionWindow(), found.sessionWindow());
        requireExecutionParameter("sessionsPerClient", now.sessionsPerClient(), found.sessionsPerClient());
        requireExecutionParameter("resultBytesMax", now.resultBytesMax(), found.resultBytesMax());
        requireExecutionParameter("eventBytesMax", now.eventBytesMax(), found.eventBytesMax());
    }

    private static void requireExecutionParameter(String name, int now, int found) {
        if (now != found) {
            throw changedFieldException(
                    "parameters." + name,
                    "found " + found + ", but this replica runs with " + now
                            + ": re-executing acknowledged operations could produce different results."
                            + " Restore the value " + now + ". To change it, run: pbft params set --dir D "
                            + name + "=" + found);
        }
    }

    /** The next plan would carry an edited value to replicas that may be unable to decode it. */
    private void requireSamePreferredPrimary(int agreed) {
        int found = cluster.parameters().preferredPrimary();
        if (found != agreed) {
            throw changedFieldException(
                    "parameters.preferredPrimary",
                    "found " + found + ", but this replica has run with " + agreed + ". " + restoreAdvice());
        }
    }

    private void requireSameParameter(String name, int before, ProtocolParameters parameters) {
        int found = name.equals("window") ? parameters.window() : parameters.checkpointInterval();
        if (before != found) {
            throw changedFieldException(
                    "parameters." + name,
                    "found " + found + ", but this replica's votes are valid only with " + before + ". "
                            + restoreAdvice());
        }
    }

    private String restoreAdvice() {
        return "Restore the previous value from " + storedConfigPath + ". To change replicas, their keys or these"
                + " parameters on the running cluster, use pbft member, pbft key or pbft params";
    }

    private static ConfigException changedFieldException(String field, String problem) {
        return new ConfigException(ERROR_SOURCE_NAME, field, problem);
    }

    /** Returns the history of execution parameters, in ascending order. */
    public List<ExecutionParameters> parameterHistory() {
        return parameterHistory;
    }

    /** Returns the initial clients and administrators. */
    public GenesisRegistry genesisRegistry() {
        GenesisRegistry founders = GenesisRegistry.of(initialConfig);
        // The client count is 0 in the parameters from the point at which the replicated state defines the clients.
        return parameterHistory.stream()
                .filter(each -> each.clients() == 0)
                .findFirst()
                .map(each -> founders.activatedAfter(each.afterSeq()))
                .orElseThrow();
    }

    /**
     * Returns the keys for the batches from before the registry's activation. If the cluster stopped during a change of its
     * clients, such a batch can be signed with either key, and a replica that lags must still accept it from its peers.
     */
    public ClientKeys preActivationKeys() {
        ClientKeys registered = genesisRegistry().preActivationKeys();
        ClientKeys earlier = ClientKeys.fromList(
                earlierClients.stream().map(ClientInfo::publicKey).toList());
        return client -> Stream.concat(registered.of(client).stream(), earlier.of(client).stream())
                .distinct()
                .toList();
    }

    /** Returns the service that the replica runs. */
    ServiceIdentity service() {
        return ServiceIdentity.read(directory);
    }
}
