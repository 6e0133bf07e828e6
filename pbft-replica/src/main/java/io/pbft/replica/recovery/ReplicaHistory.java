package io.pbft.replica.recovery;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.SupersededTails;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.outcome.BatchOutcome;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The history after the stable checkpoint, as the disk of a local replica has it. The replica may be running, stuck or stopped.
 *
 * @param status the status of the replica, if it is running
 * @param accepted the repair that the replica has accepted last
 */
public record ReplicaHistory(
        int id,
        ClusterConfig cluster,
        Verifier verifier,
        Optional<ReportedStatus> status,
        JournalContents journal,
        ExecutedBatches executed,
        Optional<Repair> accepted,
        StateReader states) {

    /** Reads the checkpoints and the ledger of a replica. A result is empty if the replica lacks the checkpoint. */
    public interface StateReader {
        /** Returns a state that the replica has signed, as its changes since {@code base}. */
        Optional<KeptState> changes(Checkpoint vote, CheckpointCertificate base);

        Optional<Bytes> systemEntry(CheckpointCertificate checkpoint, Bytes key);

        LedgerFiles ledger();
    }

    public CheckpointCertificate stable() {
        return journal.lastStable();
    }

    /** Returns the replica's CHECKPOINTs after the stable one, in ascending order. */
    public List<Checkpoint> signed() {
        long stableSeq = stable().seq();
        return journal.checkpoints().stream()
                .filter(vote -> vote.seq() > stableSeq)
                .toList();
    }

    public RepairAcceptance acceptance() {
        return new RepairAcceptance(
                cluster.era(),
                cluster.parameters(),
                verifier,
                stable().seq(),
                journal.prepared(),
                journal.checkpoints(),
                journal.outcomes(),
                accepted,
                executed);
    }

    /** Returns whether the replica may have revealed results that none of its checkpoints contains. */
    public boolean needsCheckpoint() {
        long needed = lastRequestSeq();
        return needed > stable().seq()
                && needed < acceptance().firstHeldSeq()
                && signed().stream().noneMatch(vote -> vote.seq() >= needed || awaitsJarChangeAt(vote.seq()));
    }

    /** Returns whether execution has stopped at this unstable checkpoint (rule: checkpoint before a jar change). */
    boolean awaitsJarChangeAt(long seq) {
        return signedRoot(seq).isPresent()
                && journal.outcomes().lastComputedSeq() <= seq
                && journal.batches().stream()
                        .filter(next -> next.certificate().seq() == seq + 1)
                        .filter(next ->
                                !executed.contains(seq + 1, next.certificate().digest()))
                        .anyMatch(next -> Registry.hasJarChange(next.batch()));
    }

    Optional<Digest> signedRoot(long seq) {
        return signed().stream()
                .filter(vote -> vote.seq() == seq)
                .map(Checkpoint::state)
                .findFirst();
    }

    /** Returns the peers whose signed votes differ from this replica's, if it is running and no vote has a quorum. */
    List<Integer> divergedPeers() {
        return status.map(running -> running.replicasWith(Concern.Kind.STATE_DIFFERS))
                .orElse(List.of());
    }

    /** Returns the settings after the last outcome, or else those of the stable checkpoint. */
    private StoredSettings settings() {
        return journal.outcomes().records().stream()
                .max(Comparator.comparingLong(OutcomeRecord::seq))
                .flatMap(ReplicaHistory::settingsAfter)
                .or(() -> states.systemEntry(journal.stable(), StoredSettings.KEY))
                .map(StoredSettings::decode)
                .orElseGet(() -> StoredSettings.initial(
                        cluster.clusterId(), cluster.era().genesisJars()));
    }

    private static Optional<Bytes> settingsAfter(OutcomeRecord outcome) {
        return BatchOutcome.decode(outcome).settings().getOrDefault(StoredSettings.KEY, Optional.empty());
    }

    /** Returns whether the replica reveals the results of its last batches only with a certificate. */
    boolean confirmsOutcomes() {
        return journal.outcomes().lastComputedSeq() > journal.outcomes().lastCertifiedSeq()
                || settings().confirmsOutcomes();
    }

    /** Returns the last sequence number at which a batch other than a null request prepared, or that of the stable checkpoint. */
    long lastRequestSeq() {
        return journal.batches().stream()
                .filter(each -> !each.batch().isNull())
                .mapToLong(each -> each.certificate().seq())
                .reduce(stable().seq(), Math::max);
    }

    /** Returns whether the settings pin a jar with this name, or a later batch may have activated one. */
    public boolean mayHavePinnedJar(String service) {
        // Activations have several encodings, each of which contains the name.
        return JarVersion.find(settings().jars(), service).isPresent()
                || (!service.isEmpty()
                        && journal.batches().stream()
                                .flatMap(each -> each.batch().requests().stream())
                                .filter(request -> request.statement().client() >= Administrators.FIRST_ID)
                                .flatMap(request -> request.statement().operations().stream())
                                .anyMatch(operation -> operation
                                        .toHex()
                                        .contains(Bytes.utf8(service).toHex())));
    }

    /** Returns why the repair must not be offered to the replica, apart from its approvals. */
    public Optional<String> refusal(RepairFile file) {
        return acceptance().refusal(file, loss(file));
    }

    /** Returns how the repair loses results that clients may have received, whether or not it has the permission. */
    public Optional<String> loss(RepairFile file) {
        return !confirmsOutcomes() && showsExecution(file) && !provesConfirmation(file)
                ? Optional.of(RepairAcceptance.DROPS_EXECUTED_BATCHES)
                : acceptance().loss(file);
    }

    /**
     * Returns whether the last surviving batch has a certified outcome after which batches are chained. The disk of a lagging
     * replica may not show that. See spec/repair.md.
     */
    private boolean provesConfirmation(RepairFile file) {
        long lastSurvivingSeq = file.batches().values().stream()
                .filter(each -> !each.batch().isNull())
                .mapToLong(each -> each.certificate().seq())
                .filter(seq -> seq < file.repair().firstDroppedSeq())
                .reduce(file.base().seq(), Math::max);
        return file.firstGap().isEmpty()
                && RepairRules.certificateProblem(file, cluster.era(), verifier).isEmpty()
                && file.outcomes().certifiedRecords().stream()
                        .filter(outcome -> outcome.seq() == lastSurvivingSeq)
                        .flatMap(outcome -> settingsAfter(outcome).stream())
                        .anyMatch(settings -> StoredSettings.decode(settings).confirmsOutcomes());
    }

    /** Returns whether the repair executes a batch again whose outcome has changed before. */
    public boolean repeatsChangedBatch(Repair repair) {
        return executed.firstRecomputedCheckpoint(repair.startSeq(), repair.firstDroppedSeq() - 1) < Long.MAX_VALUE;
    }

    /** Returns whether the journal or the status shows that some replica has executed a batch that the repair drops. */
    private boolean showsExecution(RepairFile file) {
        // A replica with a pending repair executes null requests in place of the dropped batches.
        long reported = status.filter(running -> !running.isRejoining())
                .map(ReportedStatus::lastExecuted)
                .orElse(0L);
        long lastPrepared =
                journal.prepared().stream().mapToLong(PreparedCertificate::seq).reduce(stable().seq(), Math::max);
        long checkpoint = signed().stream()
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

    /** Returns the ledger's entries between {@code base} and a signed state, even if a restart has replaced them. */
    public Optional<List<RepairFile.KeptEntry>> entries(Checkpoint vote, CheckpointCertificate base) {
        LedgerFiles files = states.ledger();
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
