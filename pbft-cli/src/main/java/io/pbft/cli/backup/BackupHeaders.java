package io.pbft.cli.backup;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.core.admin.StoredSuccessions;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.ServiceIdentity;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.disk.BackupJournal;
import io.pbft.replica.server.disk.BackupOrigin;
import io.pbft.replica.server.files.ProofFiles;
import java.nio.file.Files;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;

/** Collects the proofs that a backup carries from the data directory of a replica. */
public final class BackupHeaders {
    private BackupHeaders() {}

    /**
     * Builds the head of a backup of {@code state}.
     *
     * @param local the local {@code cluster.json}, which may be older than the replica's era
     */
    public static BackupFile.Header of(
            ReplicaFolder folder, ClusterConfig local, CheckpointCertificate stable, StateSnapshot state) {
        ClusterConfig cluster = folder.newest(local);
        long era = cluster.era().number();
        ProofFiles proofs = new ProofFiles(folder.path());
        Optional<Link> last = proofs.read(era);
        if (last.isEmpty()) {
            return new BackupFile.Header(cluster, stable, state.entryCount(), List.of());
        }
        Iterable<EraProofChain.ProofResponse> history =
                eraProofPages(proofs, era, StoredSuccessions.read(state::systemEntry));
        if (stable.equals(cluster.era().base()) && Files.exists(folder.firstCluster())) {
            // The checkpoint that starts an era has no signatures in that era. The previous era signed it.
            ClusterConfig previous = folder.inEra(ClusterConfig.read(folder.firstCluster(), new Ed25519()), era - 1);
            BackupFile.Header signed =
                    new BackupFile.Header(previous, last.get().border(), state.entryCount(), history);
            if (BackupFile.isCertified(signed)) {
                return signed;
            }
        }
        return new BackupFile.Header(cluster, stable, state.entryCount(), history);
    }

    /** Adds the batches of {@code era} that follow the checkpoint in the replica's journal. */
    public static BackupFile.Header withJournal(
            BackupFile.Header head,
            ReplicaFolder folder,
            Era era,
            StateSnapshot state,
            JournalContents contents,
            BackupOrigin origin) {
        Optional<EraProofChain.ProofResponse> transition = new ProofFiles(folder.path())
                .read(era.number())
                .filter(link -> head.cluster().era().number() < era.number())
                .map(link ->
                        new EraProofChain.ProofResponse(List.of(link), StoredSuccessions.read(state::systemEntry)));
        BackupJournal journal = new BackupJournal(
                contents.batches(),
                List.copyOf(ServiceIdentity.read(folder).services().keySet()),
                JarServices.recordedBuilds(folder).orElse(List.of()),
                transition,
                contents.outcomes(),
                Optional.of(origin));
        return new BackupFile.Header(
                head.cluster(), head.checkpoint(), head.entryCount(), head.eraProofPages(), journal);
    }

    /** A replica lacks the links from before it joined, and a link is useless without the ones that follow it. */
    public static Iterable<EraProofChain.ProofResponse> eraProofPages(
            ProofFiles proofs, long era, List<Succession> successions) {
        long earliest = proofs.earliestEra(era);
        Iterable<Link> eraProofs = () -> LongStream.rangeClosed(earliest + 1, era)
                .mapToObj(number -> proofs.read(number)
                        .orElseThrow(() -> new StorageFailure("the proof of era " + number + " was removed from "
                                + proofs.directory() + " during the backup. Repeat the backup")))
                .iterator();
        return EraHistory.splitIntoPages(eraProofs, successions);
    }

    /** Returns the earliest era from which the proofs in a head that {@link #of} built lead to the backup. */
    public static long earliestEra(BackupFile.Header head) {
        Iterator<EraProofChain.ProofResponse> pages = head.eraProofPages().iterator();
        return pages.hasNext()
                ? pages.next().proofs().get(0).plan().plan().era() - 1
                : head.cluster().era().number();
    }
}
