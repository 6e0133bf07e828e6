package io.pbft.cli.governance;

import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.replicated.RepairRules;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.SupersededTails;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.outcome.BatchOutcome;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.disk.BackupJournal;
import io.pbft.replica.server.disk.ExecutedBatches;
import io.pbft.replica.server.disk.RepairStore;
import io.pbft.support.CliException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The history after the stable checkpoint, as the disk of a local replica has it. The replica may be running, stuck or stopped.
 *
 * @param status the status of the replica, if it is running
 * @param signed its CHECKPOINTs after the stable one, in ascending order
 */
record LocalHistory(
        int id,
        ReplicaFolder folder,
        ClusterConfig cluster,
        Optional<ReplicaStatus> status,
        CheckpointCertificate stable,
        List<PreparedBatch> prepared,
        List<Checkpoint> signed,
        OutcomeHistory outcomes,
        ExecutedBatches executed) {

    /** Returns the members whose state is in the directory. */
    static List<Integer> localReplicas(ClusterDirectory directory) {
        return directory.readNewestConfig().era().members().ids().stream()
                .filter(id ->
                        Files.isDirectory(ReplicaFolder.of(directory.path(), id).state()))
                .toList();
    }

    static LocalHistory read(ClusterDirectory directory, int id) {
        ReplicaFolder folder = ReplicaFolder.of(directory.path(), id);
        if (!Files.isDirectory(folder.state())) {
            throw CliException.usage("no replica state found in " + folder.path()
                    + ". Run the command on the replica's machine, as the replica's user");
        }
        NativeProvider.register();
        ClusterConfig cluster = folder.newest(directory.readNewestConfig());
        Optional<ReplicaStatus> status =
                Optional.ofNullable(StatusResult.query(directory, id).status());
        List<JournalEntry> entries = SegmentJournal.readWithoutLock(folder.path(), loss -> {
            throw CliException.failed("cannot read the journal of replica " + id + ": " + loss
                    + ". Select a different replica with --id");
        });
        CheckpointCertificate stable = BackupJournal.stableCheckpoint(entries, cluster.era());
        List<Checkpoint> signed = entries.stream()
                .filter(entry -> entry.kind() == JournalEntry.Kind.CHECKPOINT && entry.seq() > stable.seq())
                .map(JournalEntry::content)
                .map(content ->
                        ((Signed<?>) Codec.decode(content)).as(Checkpoint.class).statement())
                .sorted(Comparator.comparingLong(Checkpoint::seq))
                .toList();
        return new LocalHistory(
                id,
                folder,
                cluster,
                status,
                stable,
                BackupJournal.preparedAfter(stable.seq(), cluster.era(), entries),
                signed,
                BackupJournal.outcomesAfter(stable.seq(), entries),
                ExecutedBatches.read(folder));
    }

    RepairStore repairs() {
        return new RepairStore(folder);
    }

    long firstHeldSeq() {
        return RepairRules.firstHeldSeq(outcomes, stable.seq(), signed, cluster.era(), cluster.parameters());
    }

    Optional<Digest> signedRoot(long seq) {
        return signed.stream()
                .filter(vote -> vote.seq() == seq)
                .map(Checkpoint::state)
                .findFirst();
    }

    /** Returns the peers whose signed votes differ from this replica's, if it is running and no vote has a quorum. */
    List<Integer> divergedPeers() {
        return status.stream()
                .flatMap(running -> running.concerns().stream())
                .filter(concern -> concern.kind() == Concern.Kind.STATE_DIFFERS)
                .map(Concern::replica)
                .toList();
    }

    /** Returns the settings after the last outcome, or else those of the stable checkpoint. */
    private StoredSettings settings() {
        return outcomes.records().stream()
                .max(Comparator.comparingLong(OutcomeRecord::seq))
                .flatMap(
                        last -> BatchOutcome.decode(last).settings().getOrDefault(StoredSettings.KEY, Optional.empty()))
                .or(() -> systemEntry(stable, StoredSettings.KEY))
                .map(StoredSettings::decode)
                .orElseGet(() -> StoredSettings.initial(
                        cluster.clusterId(), cluster.era().genesisJars()));
    }

    /** Returns whether the replica reveals the results of its last batches only with a certificate. */
    boolean confirmsOutcomes() {
        StoredSettings settings = settings();
        return outcomes.lastComputedSeq() > outcomes.lastCertifiedSeq()
                || settings.jars().stream()
                        .anyMatch(jar -> !jar.isRetired() && settings.confirmsOutcomes(jar.service()));
    }

    /** Returns the last sequence number at which a batch other than a null request prepared, or that of the stable checkpoint. */
    long lastRequestSeq() {
        return prepared.stream()
                .filter(each -> !each.batch().isNull())
                .mapToLong(each -> each.certificate().seq())
                .max()
                .orElse(stable.seq());
    }

    /** Returns whether the settings pin a jar with this name, or a later batch may have activated one. */
    boolean mayHavePinnedJar(String service) {
        // Activations have several encodings, each of which contains the name.
        return JarVersion.find(settings().jars(), service).isPresent()
                || (!service.isEmpty()
                        && prepared.stream()
                                .flatMap(each -> each.batch().requests().stream())
                                .filter(request -> request.statement().client() >= Administrators.FIRST_ID)
                                .flatMap(request -> request.statement().operations().stream())
                                .anyMatch(operation -> operation
                                        .toHex()
                                        .contains(Bytes.utf8(service).toHex())));
    }

    /** Returns why the replica would reject the repair, apart from its approvals and any {@link #loss}. */
    Optional<String> problem(RepairFile file) {
        return RepairRules.fileProblem(
                        file, cluster.era(), cluster.parameters(), new Verifier(cluster, new Ed25519(), 0))
                .or(() -> RepairRules.journalProblem(
                        file,
                        stable.seq(),
                        prepared.stream().map(PreparedBatch::certificate).toList(),
                        signed))
                .or(() -> repairs()
                        .findAccepted()
                        .flatMap(accepted -> RepairRules.replacementProblem(file.repair(), accepted)));
    }

    /** Returns how the repair loses results that clients may have received, whether or not it has the permission. */
    Optional<String> loss(RepairFile file) {
        boolean dropsResults = file.repair().dropsOutcome(outcomes.lastCertifiedSeq())
                || (!confirmsOutcomes() && showsExecution(file));
        return dropsResults
                ? Optional.of(RepairStore.DROPS_EXECUTED_BATCHES)
                : repairs().loss(file, signed, firstHeldSeq());
    }

    /** Returns whether the repair executes a batch again whose outcome has changed before. */
    boolean repeatsChangedBatch(Repair repair) {
        return executed.firstRecomputedCheckpoint(repair.startSeq(), repair.firstDroppedSeq() - 1) < Long.MAX_VALUE;
    }

    /** Returns whether the journal or the status shows that some replica has executed a batch that the repair drops. */
    private boolean showsExecution(RepairFile file) {
        // A replica with a pending repair executes null requests in place of the dropped batches.
        long reported = status.filter(running -> !running.state().equals("REJOINING"))
                .map(ReplicaStatus::lastExecuted)
                .orElse(0L);
        long lastPrepared =
                stable.seq() + RepairFile.digests(stable.seq(), bySeq()).size();
        long checkpoint = signed.stream()
                .mapToLong(Checkpoint::seq)
                .filter(seq -> seq <= lastPrepared)
                .max()
                .orElse(0);
        // A primary proposes only a few batches beyond its last executed batch.
        long known = Math.max(
                Math.max(reported, checkpoint),
                lastPrepared - cluster.parameters().pipelineDepth());
        return file.dropped().stream().anyMatch(each -> each.certificate().seq() <= known);
    }

    Map<Long, PreparedBatch> bySeq() {
        Map<Long, PreparedBatch> batches = new TreeMap<>();
        prepared.forEach(each -> batches.put(each.certificate().seq(), each));
        return batches;
    }

    /** Returns the state that the replica signed, as its changes since {@code base}, if it still has both. */
    Optional<KeptState> state(Checkpoint vote, CheckpointCertificate base) {
        Map<Bytes, Optional<Bytes>> system = new TreeMap<>();
        Map<Bytes, Optional<Bytes>> application = new TreeMap<>();
        return StateSnapshot.open(folder.path(), status.isPresent(), vote.seq(), vote.state())
                .flatMap(opened -> {
                    try (StateSnapshot snapshot = opened) {
                        boolean found = snapshot.changesSince(
                                base.seq(),
                                base.state(),
                                (entry, present) -> (entry.system() ? system : application)
                                        .put(
                                                entry.key(),
                                                Optional.of(entry.value()).filter(any -> present)));
                        return Optional.of(new KeptState(vote.seq(), vote.state(), system, application))
                                .filter(any -> found);
                    }
                });
    }

    Optional<Bytes> systemEntry(CheckpointCertificate checkpoint, Bytes key) {
        return StateSnapshot.open(folder.path(), status.isPresent(), checkpoint.seq(), checkpoint.state())
                .flatMap(opened -> {
                    try (StateSnapshot snapshot = opened) {
                        return snapshot.systemEntry(key);
                    }
                });
    }

    /** Returns the ledger's entries between {@code base} and a signed state, even if a restart has replaced them. */
    Optional<List<RepairFile.KeptEntry>> entries(Checkpoint vote, CheckpointCertificate base) {
        LedgerFiles files = new DiskLedgerFiles(folder.ledger());
        return entries(LedgerSource.of(files), vote, base)
                .or(() -> new SupersededTails(files)
                        .sources().stream()
                                .flatMap(tail -> entries(tail, vote, base).stream())
                                .findFirst());
    }

    private static Optional<List<RepairFile.KeptEntry>> entries(
            LedgerSource source, Checkpoint vote, CheckpointCertificate base) {
        List<RepairFile.KeptEntry> entries = new ArrayList<>();
        try {
            vote.ledger().ifPresent(head -> {
                LedgerScan.forEach(
                        new LedgerReader(source),
                        head,
                        HeadFrames.tree(base).size(),
                        head.size(),
                        (record, body) -> entries.add(new RepairFile.KeptEntry(
                                record.entry().seq(), record.entry().timeMillis(), body.batch(), body.leaves())));
            });
            return Optional.of(entries);
        } catch (LedgerException e) {
            return Optional.empty();
        }
    }
}
