package io.pbft.replica.server.config;

import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.server.DurableFile;
import io.pbft.replica.server.KeptEras;
import io.pbft.replica.server.ReplicaFolder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * What a replica has run under, beside what it promised. A replica that starts again executes a part of the order again,
 * and has to do so under the same {@link ExecutionParameters}; what is in its journal is signed with the replicas' keys of then. So a
 * {@code cluster.json} that says something else about these is refused here, before anything is read by it.
 *
 * <pre>
 *   terms              what it executes under: {@link TermsFile}
 *   cluster.last.json  the cluster.json that all replicas knew when this one heard from them last
 *   cluster.first.json  the one that the cluster was made with, where the replicated state says who the clients are: it
 *                      began with those, also for a replica that starts after they have changed
 * </pre>
 *
 * Thread-safe.
 */
public final class KeptConfiguration {
    private static final String CONFIGURATION = "cluster configuration";

    private static final String CHANGED_BY_HAND =
            "they were changed by hand, and nobody reads them here: they change while the cluster runs, with"
                    + " pbft client and pbft key. It began with the ";

    private static final String NO_REJOIN = "Do not start it with --rejoin for this";

    private final ReplicaFolder folder;
    private final ClusterConfig cluster;
    private final List<ClientInfo> clientsBefore;
    private final List<ExecutionParameters> terms;
    private Optional<String> ignored = Optional.empty();

    /** What the cluster was made with, where that is kept: read once. */
    private final Optional<ClusterConfig> made;

    /** Where this replica's configuration is kept, for messages. */
    private final Path place;

    /** As the other one, for a replica that starts. */
    public KeptConfiguration(ReplicaFolder folder, ClusterConfig cluster) {
        this(folder, cluster, false);
    }

    /**
     * Compares {@code cluster} to what the replica of this folder ran under, and remembers it.
     *
     * @param crosses whether the replica goes on from another era: then {@link KeptEras} has just remembered it, and clients
     *     wait for each write
     * @throws ConfigException when the replica cannot go on under it, with what to do
     * @throws io.pbft.checkpoint.StorageFailure when the folder cannot be written
     */
    public KeptConfiguration(ReplicaFolder folder, ClusterConfig cluster, boolean crosses) {
        this.folder = folder;
        this.cluster = cluster;
        Optional<ClusterConfig> found = readMade();
        boolean first = folder.isNew() || !Files.exists(folder.lastCluster());
        ClusterConfig before = first ? cluster : ClusterConfig.read(folder.lastCluster(), new Ed25519());
        requireSameCluster(before);
        requireSameAdministrators(first, found);
        requireOwnFounders(found);
        boolean newEra = before.era().number() != cluster.era().number();
        this.place = newEra && Files.exists(folder.eraCluster()) ? folder.eraCluster() : folder.lastCluster();
        ClusterConfig begun = newEra ? new KeptEras(folder).begun(cluster) : before;
        requireSameReplicas(begun);
        requireSame("checkpointInterval", begun.parameters().checkpointInterval(), cluster.parameters());
        // Where an era ends counts from it: no two replicas may have another one, not for the time between two
        // restarts.
        if (cluster.administrators().exist()
                || cluster.parameters().window() < begun.parameters().window()) {
            requireSame("window", begun.parameters().window(), cluster.parameters());
        }
        // Nothing up to where an era began is ever executed again.
        List<ExecutionParameters> fromTheBeginning = List.of(TermsChange.terms(0, begun));
        if (!Files.exists(folder.terms())
                || (newEra && !TermsFile.read(folder.terms()).equals(fromTheBeginning))) {
            TermsFile.write(folder.terms(), fromTheBeginning);
        }
        if (cluster.administrators().exist() && found.isEmpty()) {
            folder.keepFirstCluster(cluster);
        }
        this.made = found.isPresent() ? found : readMade();
        this.terms = TermsFile.read(folder.terms());
        requireSameTerms(terms.get(terms.size() - 1));
        requireWholeUpgrade();
        this.clientsBefore = before.clients();
        if (!crosses) {
            keep(clientsBefore);
        }
    }

    private Optional<ClusterConfig> readMade() {
        return Files.exists(folder.firstCluster())
                ? Optional.of(ClusterConfig.read(folder.firstCluster(), new Ed25519()))
                : Optional.empty();
    }

    private void keep(List<ClientInfo> clients) {
        ClusterConfig last = new ClusterConfig(
                cluster.clusterId(),
                cluster.replicas(),
                clients,
                cluster.parameters(),
                cluster.administrators(),
                cluster.era());
        DurableFile.write(folder.lastCluster(), last.toJson().getBytes(StandardCharsets.UTF_8));
    }

    private void requireSameCluster(ClusterConfig before) {
        if (!before.clusterId().equals(cluster.clusterId())) {
            throw changed(
                    "clusterId",
                    "found " + cluster.clusterId() + ", and this replica belongs to cluster " + before.clusterId()
                            + "; take the folder and the configuration from the same cluster");
        }
    }

    private void requireSameReplicas(ClusterConfig before) {
        if (before.replicas().size() != cluster.replicas().size()) {
            throw changed(
                    "replicas",
                    "found " + cluster.replicas().size() + " of them, and this replica has run as one of "
                            + before.replicas().size() + ": its promises count only among these. " + putBack());
        }
        for (ReplicaInfo replica : cluster.replicas()) {
            ReplicaInfo known = before.replica(replica.id()).orElse(replica);
            if (!known.publicKey().equals(replica.publicKey())) {
                throw changed(
                        "replicas[" + replica.id() + "].publicKey",
                        "found " + replica.publicKey() + ", and this replica knows replica " + replica.id() + " by "
                                + known.publicKey()
                                + ": what it has in its journal is signed with that key, and would count for nothing. "
                                + putBack() + " " + NO_REJOIN);
            }
        }
    }

    /**
     * With administrators, batches in the journal name their clients' keys, and without they do not. So one kind's journal
     * reads as damaged under the other kind's configuration.
     */
    private void requireSameAdministrators(boolean first, Optional<ClusterConfig> made) {
        int found = cluster.administrators().needed();
        Path kept = made.isPresent() ? folder.firstCluster() : folder.lastCluster();
        boolean isKept = made.isPresent() || !first;
        int known = isKept
                ? made.orElseGet(() -> ClusterConfig.read(kept, new Ed25519()))
                        .administrators()
                        .needed()
                : 0;
        // Version 1 kept no configuration: what it left is a journal alone.
        boolean ran = isKept || (!folder.isNew() && SegmentJournal.wasBegun(folder.path()));
        if (!ran || found == known) {
            return;
        }
        if (known == 0) {
            throw changed(
                    "administrators",
                    "they were added, and this replica has run in a cluster without any. Stop all replicas, and then,"
                            + " on each machine: pbft upgrade activate --dir D. Or take the field out of cluster.json"
                            + " again. " + NO_REJOIN);
        }
        throw changed(
                "administrators",
                (found == 0 ? "they were taken out" : "found \"needed\": " + found)
                        + ", and this replica's cluster was made with \"needed\": " + known
                        + ", which cannot change. Put back what stood there: " + kept + " has it. " + NO_REJOIN
                        + (folder.isNew()
                                ? ". If no replica of this cluster has ever run, delete that file in the folders of all"
                                        + " replicas instead"
                                : ""));
    }

    /** What the cluster began with is this cluster's, and nobody has changed by hand what only administrators change. */
    private void requireOwnFounders(Optional<ClusterConfig> made) {
        if (!cluster.administrators().exist() || made.isEmpty()) {
            return;
        }
        ClusterConfig first = made.get();
        if (!first.clusterId().equals(cluster.clusterId())) {
            throw new ConfigException(
                    folder.firstCluster().toString(),
                    "clusterId",
                    "found " + first.clusterId() + ", and cluster.json is of cluster " + cluster.clusterId()
                            + ". Put the file there that the folders of the other replicas have");
        }
        Optional<String> edited = editedByHand(first);
        if (edited.isPresent() && folder.isNew()) {
            throw changed(
                    edited.get(),
                    CHANGED_BY_HAND + text(first)
                            + ". Put back what stood there. Or, if no replica of this cluster has ever run, delete that"
                            + " file in the folders of all replicas: the cluster then begins with what"
                            + " cluster.json says");
        }
        ignored = edited.map(field -> field + ": " + CHANGED_BY_HAND + text(first));
    }

    private String text(ClusterConfig first) {
        return first.clients().size() + " clients of " + folder.firstCluster();
    }

    /** What differs from the beginning though no command has written it; those leave the configuration's number. */
    private Optional<String> editedByHand(ClusterConfig first) {
        if (cluster.administrators().configuration() > 1) {
            return Optional.empty();
        }
        if (!first.clients().equals(cluster.clients())) {
            return Optional.of("clients");
        }
        return first.administrators().keys().equals(cluster.administrators().keys())
                ? Optional.empty()
                : Optional.of("administrators.publicKeys");
    }

    private void requireWholeUpgrade() {
        boolean counted = terms.get(0).clients() > 0;
        if (!cluster.administrators().exist()
                && counted
                && !ProtocolUpgradeWatcher.isPending(terms)
                && terms.get(terms.size() - 1).clients() == 0) {
            throw changed(
                    "administrators",
                    "they are missing, and " + folder.terms() + " says that there are some: pbft upgrade activate was"
                            + " cut short. Give it again, or take cluster.json from a machine where it was given");
        }
    }

    private void requireSameTerms(ExecutionParameters now) {
        ProtocolParameters found = cluster.parameters();
        requireTerm("clockSkewMillis", now.clockSkewMillis(), found.clockSkewMillis());
        requireTerm("sessionWindow", now.sessionWindow(), found.sessionWindow());
        requireTerm("sessionsPerClient", now.sessionsPerClient(), found.sessionsPerClient());
        requireTerm("resultBytesMax", now.resultBytesMax(), found.resultBytesMax());
        requireTerm("eventBytesMax", now.eventBytesMax(), found.eventBytesMax());
    }

    private static void requireTerm(String name, int now, int found) {
        if (now != found) {
            throw changed(
                    "parameters." + name,
                    "found " + found + ", and this replica executes under " + now
                            + ": operations that were answered could have other results when it executes them again."
                            + " Put " + now
                            + " back. To change it: pbft params set --dir D "
                            + name + "=" + found);
        }
    }

    private void requireSame(String name, int before, ProtocolParameters parameters) {
        int found = name.equals("window") ? parameters.window() : parameters.checkpointInterval();
        if (before != found) {
            throw changed(
                    "parameters." + name,
                    "found " + found + ", and what this replica promised counts under " + before + ". " + putBack());
        }
    }

    private String putBack() {
        return "Put back what stood there: " + place + " has it."
                + (cluster.administrators().exist()
                        ? " Replicas, their keys and these parameters change while the cluster runs: pbft member, pbft"
                                + " key, pbft params"
                        : "");
    }

    private static ConfigException changed(String field, String problem) {
        return new ConfigException(CONFIGURATION, field, problem);
    }

    /** What it executes under, in ascending order. */
    public List<ExecutionParameters> terms() {
        return terms;
    }

    /** Who was registered when the cluster began. */
    public GenesisRegistry founders() {
        if (!cluster.administrators().exist()) {
            return GenesisRegistry.NONE;
        }
        GenesisRegistry founders = GenesisRegistry.of(made.orElseThrow());
        // Terms without a number of clients are those of a cluster whose state knows it.
        return terms.stream()
                .filter(each -> each.clients() == 0)
                .findFirst()
                .map(each -> founders.after(each.after()))
                .orElseThrow(() -> changed(
                        "administrators",
                        "this replica has run in a cluster without any, and " + folder.terms()
                                + " does not say when they begin. Stop it, and then: pbft upgrade activate --dir D"));
    }

    /** Which service the replica runs. */
    KeptService service() {
        return KeptService.read(folder);
    }

    /** What somebody wrote into {@code cluster.json} that has no effect, if anything. */
    public Optional<String> ignored() {
        return ignored;
    }

    /** The clients that all replicas knew when this one heard from them last. */
    List<ClientInfo> clientsBefore() {
        return clientsBefore;
    }

    /** All replicas know the clients of this replica's {@code cluster.json}. */
    void clientsAreKnown() {
        keep(cluster.clients());
    }
}
