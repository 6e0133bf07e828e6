package io.pbft.replica.server.disk;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.recovery.RepairAcceptance;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the repairs of one replica. An operator offers a repair, and the replica accepts or rejects it at its next start, when
 * its journal cannot change. An accepted repair is a promise not to vote, so it is stored with the journal.
 */
public record RepairStore(ReplicaFolder folder) {
    private static final Logger LOG = LoggerFactory.getLogger(RepairStore.class);

    private Path offered() {
        return folder.path().resolve("repair.offered");
    }

    private Path accepted() {
        return folder.journal().resolve("repair");
    }

    private Path rejected() {
        return folder.path().resolve("repair.rejected");
    }

    public void offer(RepairFile file) {
        DurableFile.writePrivate(offered(), file.encode().toByteArray());
        // The key may belong to root, but the replica has created its state.
        DurableFile.copyOwner(folder.state(), offered());
    }

    /** Returns whether the replica has accepted exactly this repair with these approvals, and not yet archived it. */
    public boolean hasAccepted(RepairFile file) {
        return Files.exists(accepted()) && read(accepted()).approved().equals(file.approved());
    }

    /** Returns the accepted repair, unless it is archived or unreadable. The replica may be running. */
    public Optional<Repair> findAccepted() {
        return find(accepted()).map(RepairFile::repair);
    }

    /** Returns the repairs that this replica has received, and that its peers may therefore have accepted. */
    public List<RepairFile> findReceived() {
        return Stream.of(accepted(), offered(), rejected())
                .flatMap(file -> find(file).stream())
                .toList();
    }

    private static Optional<RepairFile> find(Path file) {
        try {
            return Optional.of(read(file));
        } catch (StorageFailure e) {
            return Optional.empty();
        }
    }

    /** Decides on the offered repair, and returns {@code recovered} with the accepted repair if that is still pending. */
    public Recovered recover(Config config, Recovered recovered, Verifier verifier, Digest clusterId) {
        try {
            if (Files.exists(offered())) {
                decideOnOffer(config, recovered, verifier, clusterId);
            }
            if (!Files.exists(accepted())) {
                return recovered;
            }
            RepairFile file = read(accepted());
            Recovered repairing = recovered.withRepair(file, config.era());
            if (repairing.repair().isEmpty() && !recovered.rejoining()) {
                DurableFiles.rename(
                        accepted(),
                        folder.path().resolve("repair-" + file.repair().resumeSeq()));
            }
            return repairing;
        } catch (IOException e) {
            throw new StorageFailure("cannot store the repair in " + folder.path() + ": " + e, e);
        }
    }

    private void decideOnOffer(Config config, Recovered recovered, Verifier verifier, Digest clusterId)
            throws IOException {
        Optional<String> refusal;
        try {
            RepairFile file = RepairFile.decode(Bytes.wrap(Files.readAllBytes(offered())));
            refusal = RepairAcceptance.of(config, recovered, verifier, findAccepted(), ExecutedBatchesFile.read(folder))
                    .refusalAtStartup(file, config, recovered, clusterId, new Ed25519());
        } catch (MalformedMessage e) {
            refusal = Optional.of(String.valueOf(e.getMessage()));
        }
        if (refusal.isEmpty()) {
            DurableFiles.rename(offered(), accepted());
        } else {
            LOG.error("replica {} rejects the offered repair, because {}", config.self(), refusal.get());
            DurableFiles.rename(offered(), rejected());
        }
    }

    private static RepairFile read(Path file) {
        try {
            return RepairFile.decode(Bytes.wrap(Files.readAllBytes(file)));
        } catch (IOException | MalformedMessage e) {
            throw new StorageFailure(
                    "cannot read the accepted repair " + file + " (" + e.getMessage()
                            + "). Delete the file, and run 'pbft provision --rejoin --accept-risks'",
                    e);
        }
    }
}
