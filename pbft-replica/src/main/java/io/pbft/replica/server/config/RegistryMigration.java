package io.pbft.replica.server.config;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.RejoinMarker;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;

/**
 * Determines whether a data directory has left protocol version 1, in which {@code cluster.json} listed the clients and there
 * was no registry. It changes no file.
 *
 * <p>The offline migration records the activation point in {@code terms}; see {@link ExecutionParametersChange}. Releases up
 * to 0.9.0 could also activate the registry online. They <i>prepared</i> each directory with a line in {@code terms} that applies
 * after {@link GenesisRegistry#NOT_ACTIVATED}, and then ordered {@link AdminOperation.ActivateRegistry}. That line stays until
 * the next era, so only the journal and the state show whether the operation was ordered.
 */
public final class RegistryMigration {
    /** The advice for a prepared replica whose peers ordered the activation without it. */
    public static final String MISSED_ACTIVATION_ADVICE =
            "move its directory 'state' away and start it, so that it fetches the state from its peers";

    /**
     * Whether the online activation was ordered, according to one directory. If it is {@code CERTAIN} in any directory, a quorum
     * has accepted the batch and will start. Otherwise no replica has executed it, so the offline migration changes no result.
     */
    private enum Ordered {
        NO,
        POSSIBLE,
        CERTAIN
    }

    private RegistryMigration() {}

    /** @throws ConfigException if the registry was never activated */
    public static void requireActivated(ReplicaFolder folder, ClusterConfig cluster) {
        if (isMissing(folder, cluster)) {
            throw new ConfigException(
                    folder.path().toString(),
                    "",
                    "cannot start, because this replica uses protocol version 1, which has no administrators. Its data"
                            + " is intact, so do not use --rejoin. Stop all replicas, and migrate them with"
                            + " 'pbft upgrade activate --dir D'. For several machines, see that command's --help"
                            + (isPrepared(folder)
                                    ? ". If the peers do start, they ordered an online activation without this replica."
                                            + " In that case only, " + MISSED_ACTIVATION_ADVICE
                                    : ""));
        }
    }

    /** Returns whether the directory shows that the registry was never activated. */
    public static boolean isMissing(ReplicaFolder folder, ClusterConfig cluster) {
        // A directory that is absent or belongs to a different user shows nothing.
        if (cluster.charter().exists() || !Files.isDirectory(folder.path()) || !Files.isReadable(folder.path())) {
            return false;
        }
        if (isPrepared(folder)) {
            // A preparation wrote cluster.first.json last, and the migration deletes it first.
            Ordered needed = Files.exists(folder.firstCluster()) ? Ordered.POSSIBLE : Ordered.CERTAIN;
            return cluster.era().number() == 0
                    && findActivation(folder, cluster).compareTo(needed) < 0;
        }
        if (Files.exists(folder.terms()) && history(folder).stream().allMatch(line -> line.clients() > 0)) {
            return true;
        }
        if (Files.exists(folder.firstCluster())) {
            return false;
        }
        if (DirectoryMarkers.hasNeverStarted(folder)) {
            return !cluster.administrators().exist();
        }
        if (Files.exists(folder.lastCluster())) {
            return !ClusterConfig.read(folder.lastCluster(), new Ed25519())
                    .administrators()
                    .exist();
        }
        // Release 0.1.0 stored no configuration, so its journal is the only sign that it ran.
        return SegmentJournal.exists(folder.path()) || !cluster.administrators().exist();
    }

    /** Returns whether the directory was prepared for an online activation. */
    public static boolean isPrepared(ReplicaFolder folder) {
        return Files.exists(folder.terms()) && isPrepared(history(folder));
    }

    static boolean isPrepared(List<ExecutionParameters> history) {
        return history.get(history.size() - 1).afterSeq() == GenesisRegistry.NOT_ACTIVATED;
    }

    /** Returns the history without the line of a preparation, which never applies. */
    static List<ExecutionParameters> withoutPreparation(List<ExecutionParameters> history) {
        return isPrepared(history) ? history.subList(0, history.size() - 1) : history;
    }

    private static List<ExecutionParameters> history(ReplicaFolder folder) {
        return ExecutionParametersFile.read(folder.terms());
    }

    /** Returns whether a stopped replica may have executed an online activation, which the migration must then not replace. */
    public static boolean hasOrderedActivation(ReplicaFolder folder, ClusterConfig cluster) {
        return isPrepared(folder) && findActivation(folder, cluster) == Ordered.CERTAIN;
    }

    /** Lost data proves nothing, and must not keep a replica of an activated cluster from recovering. */
    private static Ordered findActivation(ReplicaFolder folder, ClusterConfig cluster) {
        try {
            if (!SegmentJournal.exists(folder.path())) {
                return Ordered.POSSIBLE;
            }
            SegmentJournal.JournalSummary summary = SegmentJournal.inspect(folder.path());
            JournalContents journal = JournalContents.read(summary.entries(), cluster.era());
            if (journal.batches().stream().anyMatch(prepared -> activates(prepared.batch()))) {
                return Ordered.CERTAIN;
            }
            Ordered inState = findInState(folder, journal.stable());
            boolean isInDoubt = summary.votesLost()
                    || new RejoinMarker(folder).isSet()
                    || journal.proposedBatches().stream().anyMatch(RegistryMigration::activates);
            return inState == Ordered.NO && isInDoubt ? Ordered.POSSIBLE : inState;
        } catch (StorageFailure e) {
            // The replica's startup and the migration both report such a failure, or recover from it.
            return Ordered.POSSIBLE;
        }
    }

    private static Ordered findInState(ReplicaFolder folder, CheckpointCertificate stable) {
        if (stable.seq() == 0) {
            return Files.exists(folder.state()) ? Ordered.NO : Ordered.POSSIBLE;
        }
        Optional<StateSnapshot> found = StateSnapshot.open(folder.path(), false, stable.seq(), stable.state());
        if (found.isEmpty()) {
            return Ordered.POSSIBLE;
        }
        try (StateSnapshot state = found.get()) {
            return state.systemEntry(SystemEntry.REGISTRY_ACTIVATION.key()).isPresent() ? Ordered.CERTAIN : Ordered.NO;
        }
    }

    private static boolean activates(Batch batch) {
        Bytes activation = new AdminOperation.ActivateRegistry().encode();
        return batch.requests().stream()
                .anyMatch(request -> request.statement().client() >= Administrators.FIRST_ID
                        && request.statement().operations().contains(activation));
    }

    /** Adds the initial clients and administrators of a prepared directory, which its {@code cluster.json} need not list. */
    public static ClusterConfig withPreparedRegistry(ReplicaFolder folder, ClusterConfig cluster) {
        if (cluster.administrators().exist() || !Files.exists(folder.firstCluster()) || !isPrepared(folder)) {
            return cluster;
        }
        ClusterConfig first = ClusterConfig.read(folder.firstCluster(), new Ed25519());
        return first.clusterId().equals(cluster.clusterId())
                ? new ClusterConfig(
                        cluster.clusterId(),
                        cluster.replicas(),
                        first.clients(),
                        cluster.parameters(),
                        first.administrators(),
                        cluster.era())
                : cluster;
    }
}
