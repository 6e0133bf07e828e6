package io.pbft.replica.server.config;

import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.membership.Registration;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.DurableFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.LongFunction;

/**
 * Detects a manual edit of the clients or administrators in {@code cluster.json}. It has no effect, because the replicated
 * state defines them, so a deleted client would keep its access. Every command that changes them raises the configuration
 * number.
 *
 * <p>The running replica compares the file with the replicated state. It reports a difference, and otherwise records the
 * file. A later start fails if its file contradicts that record, so a correct file is never refused.
 *
 * <p>A file under a charter has no number, so an edit usually looks like an older file and never prevents a start.
 */
public final class ClientEditGuard {
    public static final String REMEDY = "Undo the edit, and make the change on the running cluster with"
            + " 'pbft client revoke', 'pbft client add' or 'pbft key rotate'.";

    private final ReplicaFolder directory;
    private final ClusterConfig cluster;
    private final Path record;
    private final boolean usesRecord;

    private boolean comparedWithState;
    private volatile boolean edited;

    /** @param followsEra whether an earlier era of this process has already checked the file */
    public ClientEditGuard(ReplicaFolder directory, ClusterConfig cluster, boolean followsEra) {
        this.directory = directory;
        this.cluster = cluster;
        this.record = directory.path().resolve("cluster.started.json");
        this.usesRecord = !followsEra
                && cluster.administrators().exist()
                && !cluster.charter().exists();
    }

    /** @throws ConfigException if an earlier start had the same configuration number, but different keys */
    public void requireUnedited() {
        // The initial clients may change until the first start.
        if (!usesRecord || DirectoryMarkers.hasNeverStarted(directory)) {
            return;
        }
        recorded()
                .filter(before -> before.clusterId().equals(cluster.clusterId())
                        && before.administrators().configuration()
                                == cluster.administrators().configuration())
                .flatMap(before ->
                        differingField(before.clients(), before.administrators().keys()))
                .ifPresent(field -> {
                    throw new ConfigException(
                            "cluster configuration",
                            field,
                            "they differ from those of an earlier start, which are in " + record + ". An edit of"
                                    + " cluster.json neither grants nor revokes access. " + REMEDY);
                });
    }

    /**
     * Compares the file with the replicated state, once that has reached the file's number. Call it on the core's thread.
     *
     * @param registrationsAt returns the registrations of a configuration number, or none if it is in the future
     */
    public void compareWithState(LongFunction<List<Registration>> registrationsAt) {
        List<Registration> agreed = comparedWithState
                ? List.of()
                : registrationsAt.apply(cluster.administrators().configuration());
        if (agreed.isEmpty()) {
            return;
        }
        comparedWithState = true;
        List<ClientInfo> clients = agreed.stream()
                .filter(each -> !each.isAdministrator())
                .map(each -> new ClientInfo(each.id(), each.key()))
                .toList();
        List<PublicKey> administrators = agreed.stream()
                .filter(Registration::isAdministrator)
                .map(Registration::key)
                .toList();
        if (cluster.charter().exists()) {
            // These are the initial clients. Every command writes at least those, or none at all.
            edited = !cluster.clients().isEmpty() && cluster.clients().size() < clients.size();
        } else if (differingField(clients, administrators).isPresent()) {
            edited = true;
        } else if (usesRecord) {
            DurableFile.write(record, cluster.toJson().getBytes(StandardCharsets.UTF_8));
        }
    }

    /** Returns whether the file is known to contradict the replicated state. Thread-safe. */
    public boolean isEdited() {
        return edited;
    }

    private Optional<String> differingField(List<ClientInfo> clients, List<PublicKey> administrators) {
        if (!clients.equals(cluster.clients())) {
            return Optional.of("clients");
        }
        return administrators.equals(cluster.administrators().keys())
                ? Optional.empty()
                : Optional.of("administrators.publicKeys");
    }

    private Optional<ClusterConfig> recorded() {
        try {
            return Optional.of(ClusterConfig.read(record, new Ed25519()));
        } catch (ConfigException e) {
            // Release 0.9.0 wrote no record, and a corrupt one is no evidence of an edit.
            return Optional.empty();
        }
    }
}
