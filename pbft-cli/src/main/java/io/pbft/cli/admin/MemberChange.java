package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.PublicPack;
import io.pbft.cli.probe.MarginWarning;
import io.pbft.cli.support.Failures;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.internal.DataRisks;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import picocli.CommandLine.Model.CommandSpec;

/** Computes and submits the next set of replicas. */
final class MemberChange {
    private final AdminOptions options;
    private final CommandSpec spec;
    private final AdminSession session;
    private final Reconfiguration reconfiguration;

    MemberChange(AdminOptions options, CommandSpec spec, AdminSession session) {
        this.options = options;
        this.spec = spec;
        this.session = session;
        this.reconfiguration = session.reconfiguration(spec.commandLine().getErr());
    }

    /** Returns the member or joining replica with this ID. */
    ReplicaInfo requireReplica(int id) {
        if (!reconfiguration.hasReplica(id)) {
            throw CliException.usage("there is no replica " + id + "; expected "
                    + ClusterDirectory.formatReplicaIds(reconfiguration.currentConfig()));
        }
        return reconfiguration.requireReplica(id);
    }

    /** Returns the first ID above those in use that has no directory or pack here. */
    private int nextId() {
        int id = reconfiguration.currentConfig().era().members().idLimit();
        while (isIdTaken(id)) {
            id++;
        }
        if (id >= Limits.REPLICAS_MAX) {
            // Reuse the IDs of replicas that have left.
            id = 0;
            while (isIdTaken(id)) {
                id++;
            }
        }
        if (id >= Limits.REPLICAS_MAX) {
            throw CliException.usage("all replica IDs up to " + (Limits.REPLICAS_MAX - 1)
                    + " are in use. Move the directories and packs of removed replicas out of "
                    + options.clusterDirectory().path());
        }
        return id;
    }

    private boolean isIdTaken(int id) {
        return reconfiguration.hasReplica(id)
                || Files.exists(options.clusterDirectory().replicaDirectory(id))
                || Files.exists(options.clusterDirectory().publicPackFile(id));
    }

    /** Adds a replica, in place of {@code leaving} if that is present, and returns its ID. */
    int addReplica(
            Optional<ReplicaInfo> leaving, String host, int port, Optional<PublicKey> publicKey, RiskOptions risks) {
        risks.confirm(RiskOptions.wildcardRisks(host, port));
        int id = nextId();
        boolean local = publicKey.isEmpty() && !options.dryRun();
        PublicKey key = local ? createReplicaDirectory(id) : publicKey.orElseGet(ClusterDirectory::placeholderKey);
        ReplicaInfo joining = new ReplicaInfo(id, host, port, key);
        Path pack = options.clusterDirectory().publicPackFile(id);
        boolean sent = false;
        try {
            List<ReplicaInfo> replicas = reconfiguration.replicasWith(
                    joining, leaving.stream().mapToInt(ReplicaInfo::id).findFirst());
            // The files are written first, because the change may take effect even if this command is interrupted.
            if (local) {
                ReplicaFolder.of(options.clusterDirectory().path(), id).markJoining(joining.address());
            } else if (!options.dryRun()) {
                PublicPack.write(
                        options.clusterDirectory().publicPackFile(joining.id()), session.readCurrentConfig(), joining);
            }
            sent = true;
            applyChange(id, replicas, () -> reconfiguration.stageMembers(replicas));
        } catch (CliException | AdminException e) {
            // After a timeout or a local failure, the change may be pending, and it needs the files.
            boolean rejected = e instanceof AdminException && Failures.exitCode(e) != Exit.UNREACHABLE;
            if (!options.dryRun() && (!sent || rejected)) {
                deleteReplicaFiles(local ? options.clusterDirectory().replicaDirectory(id) : pack);
            }
            throw e;
        }
        if (!options.dryRun()) {
            spec.commandLine()
                    .getErr()
                    .println((local ? "Start" : "Copy " + pack + " to its machine and start") + " replica " + id
                            + ". Then run 'pbft member wait' here to update cluster.json.");
        }
        return id;
    }

    private PublicKey createReplicaDirectory(int id) {
        Path directory = options.clusterDirectory().replicaDirectory(id);
        try {
            PublicKey key = ClusterDirectory.createKeyDirectory(directory, new SecureRandom());
            ReplicaFolder.of(options.clusterDirectory().path(), id).markNew();
            return key;
        } catch (IOException e) {
            throw CliException.usage("cannot create " + directory + " for the new replica's key: " + e, e);
        }
    }

    void removeReplica(ReplicaInfo leaving, RiskOptions risks) {
        int id = leaving.id();
        List<ReplicaInfo> remaining = reconfiguration.replicasWithout(id);
        confirmLedgerGaps(id, risks);
        applyChange(id, remaining, () -> reconfiguration.removeReplica(id));
        if (reconfiguration.currentConfig().replica(id).isPresent()) {
            printMessage("replica " + id + " is no longer a member; stop it");
            return;
        }
        printMessage("replica " + id + " will not join; stop it"
                + reconfiguration.pendingPlan().orElseThrow().leavingReplicas().stream()
                        .filter(member -> remaining.stream().anyMatch(candidate -> candidate.id() == member.id()))
                        .map(member -> ". Replica " + member.id() + " stays a member")
                        .collect(Collectors.joining()));
    }

    void confirmLedgerGaps(int leavingId, RiskOptions risks) {
        risks.confirm(
                new DataRisks(session).ofRemoval(reconfiguration.currentConfig(), List.of(leavingId), risks::note));
    }

    void move(int id, String host, int port, RiskOptions risks) {
        risks.confirm(RiskOptions.wildcardRisks(host, port));
        List<ReplicaInfo> replicas = reconfiguration.replicasWithAddress(id, host, port);
        applyChange(
                id,
                replicas,
                () -> reconfiguration.applyAndAwaitEra(
                        replicas, reconfiguration.currentConfig().parameters()));
        printMessage("replica " + id + " now has the address " + Addresses.format(host, port));
    }

    private void applyChange(int id, List<ReplicaInfo> replicas, LongSupplier command) {
        ClusterConfig current = reconfiguration.currentConfig();
        MarginWarning.print(current, session.probe(current), spec.commandLine().getErr());
        long number = 0;
        if (options.dryRun()) {
            Quorum quorum = reconfiguration.dryRun(
                    replicas, reconfiguration.currentConfig().parameters());
            if (!options.json()) {
                spec.commandLine()
                        .getOut()
                        .println(quorum.replicas() + " replicas, of which " + quorum.faulty()
                                + " may be faulty. The cluster needs a quorum of " + quorum.quorum());
            }
        } else {
            number = command.getAsLong();
        }
        if (options.json()) {
            ObjectNode document = Json.object();
            document.put("id", id);
            document.put("configuration", number);
            document.put("changed", number > 0);
            Json.print(spec.commandLine().getOut(), document);
        }
    }

    /** Deletes the pack or the new directory of a replica that was rejected. */
    private static void deleteReplicaFiles(Path path) {
        try {
            if (Files.isDirectory(path)) {
                try (DirectoryStream<Path> files = Files.newDirectoryStream(path)) {
                    for (Path file : files) {
                        Files.delete(file);
                    }
                }
            }
            if (Files.exists(path)) {
                Files.delete(path);
            }
        } catch (IOException e) {
            throw CliException.usage("cannot remove " + path + ", which belongs to the rejected replica: " + e, e);
        }
    }

    void printMessage(String text) {
        if (!options.json() && !options.dryRun()) {
            spec.commandLine().getOut().println(text);
        }
    }
}
