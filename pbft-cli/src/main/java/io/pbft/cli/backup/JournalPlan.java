package io.pbft.cli.backup;

import io.pbft.cli.support.InputFile;
import io.pbft.crypto.Ed25519;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.replica.recovery.MergedHistory;
import io.pbft.replica.recovery.RecoveryException;
import io.pbft.replica.recovery.RestorePlan;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.disk.BackupFile.InvalidBackupException;
import io.pbft.replica.server.disk.BackupJournal;
import io.pbft.support.CliException;
import io.pbft.support.cluster.KnownEras;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The {@link RestorePlan} of a set of backup files.
 *
 * @param era the configuration in which the batches prepared
 * @param journals the journals that have a batch or an outcome after the checkpoint
 * @param executed the batches to execute, without a gap. The last one is not a null request
 * @param omitted the batches after a gap or after the operator's limit
 * @param history the merged journals, whose certificates are verified if the plan has any batch
 */
public record JournalPlan(
        BackupFile.Header header,
        ClusterConfig era,
        List<BackupJournal> journals,
        List<PreparedBatch> executed,
        List<PreparedBatch> omitted,
        MergedHistory history,
        JournalCoverage coverage) {
    /**
     * Verifies the checkpoint and the journals.
     *
     * @param known the trusted cluster; if empty, the configuration inside the backup is used
     * @throws InvalidBackupException if a certificate is invalid
     */
    public static JournalPlan verify(BackupFile.Header header, Optional<KnownEras> known, JournalOptions options) {
        if (known.isEmpty()) {
            BackupFile.requireCertified(header, header.cluster());
            return of(header, List.of(header.cluster()), options);
        }
        Optional<ClusterConfig> signers = BackupTrust.requireTrusted(header, known.get());
        return of(
                header,
                Stream.concat(known.get().configs().stream(), signers.stream()).toList(),
                options);
    }

    /** Verifies only the journals, with the configurations in {@code trusted} or the era that follows one of them. */
    public static JournalPlan of(BackupFile.Header header, List<ClusterConfig> trusted, JournalOptions options) {
        List<BackupJournal> journals = new ArrayList<>(List.of(header.journal()));
        options.otherBackups.stream().distinct().forEach(file -> journals.add(readOther(file, header)));
        JournalCoverage coverage = JournalCoverage.of(header, trusted, journals);
        long checkpoint = header.checkpoint().seq();
        journals.removeIf(journal -> journal.outcomes().lastComputedSeq() <= checkpoint
                && journal.outcomes().lastCertifiedSeq() <= checkpoint
                && journal.batches().stream()
                        .allMatch(each -> each.certificate().seq() <= checkpoint));
        List<PreparedBatch> all = journals.stream()
                .flatMap(journal -> journal.batches().stream())
                .filter(prepared -> prepared.certificate().seq() > checkpoint)
                .toList();
        List<OutcomeHistory> outcomes =
                journals.stream().map(BackupJournal::outcomes).toList();
        if (all.isEmpty()) {
            MergedHistory history = new MergedHistory(checkpoint, all, outcomes);
            return new JournalPlan(header, header.cluster(), journals, List.of(), List.of(), history, coverage);
        }
        long number = Era.of(all.get(0).certificate().view());
        ClusterConfig era = new KnownEras(header.cluster(), trusted, List.of())
                .eligibleForSeq(checkpoint + 1)
                .findConfig(
                        number,
                        journals.stream()
                                .flatMap(journal -> journal.transition().stream())
                                .toList())
                .filter(found -> found.era().base().seq() <= checkpoint)
                .orElseThrow(() -> new InvalidBackupException("its journal is from era " + number + ", which is"
                        + " unknown or does not follow its checkpoint. Use the cluster.json of that era"));
        Verifier verifier = new Verifier(era, new Ed25519(), 0);
        boolean hasCode = options.lastSeq.isPresent() || hasKnownCode(journals, checkpoint);
        try {
            RestorePlan plan = RestorePlan.of(
                    checkpoint, all, outcomes, verifier, options.lastSeq.orElse(Long.MAX_VALUE), hasCode);
            return new JournalPlan(header, era, journals, plan.executed(), plan.omitted(), plan.history(), coverage);
        } catch (RecoveryException e) {
            throw new InvalidBackupException(e.getMessage() + ". Check each backup with 'pbft verify --config'");
        }
    }

    /** The lists of services are not signed, so a single backup must not decide that all journals are left out. */
    private static boolean hasKnownCode(List<BackupJournal> journals, long checkpoint) {
        if (!isEmbedded(journals)) {
            return true;
        }
        if (journals.stream().allMatch(journal -> isEmbedded(List.of(journal)))) {
            return false;
        }
        throw CliException.usage("cannot decide whether to execute the journals, because only some backups claim to be"
                + " from an embedded replica or a release before 0.3.0. If the replicas ran the built-in services and"
                + " the jars of --replay-service, use --replay-until " + Long.MAX_VALUE + ". To leave the journals out,"
                + " use --replay-until " + checkpoint);
    }

    /**
     * Returns whether a replica ran a state machine that may differ from the built-in one in unknown ways. Since release
     * 0.3.0, {@code pbft replica} always hosts the etcd service.
     */
    static boolean isEmbedded(List<BackupJournal> journals) {
        return journals.stream().anyMatch(journal -> !journal.services().contains(EtcdMachine.SERVICE));
    }

    /** Reads only the header, because the backup with the latest checkpoint supplies the state. */
    private static BackupJournal readOther(Path path, BackupFile.Header first) {
        InputFile file = new InputFile(path);
        try (DataInputStream in = new DataInputStream(file.open())) {
            BackupFile.Header other = BackupFile.readHeader(in);
            BackupFile.requireSameCluster(other, first.cluster());
            if (other.checkpoint().seq() > first.checkpoint().seq()) {
                throw CliException.failed(file + " has the later checkpoint "
                        + other.checkpoint().seq() + ", so it must supply the state. Exchange it with the main backup");
            }
            return other.journal();
        } catch (InvalidBackupException e) {
            throw CliException.failed("cannot use the backup " + file + ": " + e.getMessage());
        } catch (IOException e) {
            throw file.readError(e);
        }
    }

    /** Returns the sequence number of the resulting state. */
    public long lastSeq() {
        return header.checkpoint().seq() + executed.size();
    }

    RecoveredBatches summarize(List<LedgerEntry> entries) {
        long lowestView = executed.stream()
                .mapToLong(each -> each.certificate().view())
                .min()
                .orElse(0);
        return new RecoveredBatches(summaries(executed), summaries(omitted), entries, lowestView);
    }

    static List<RecoveredBatches.Summary> summaries(List<PreparedBatch> batches) {
        return batches.stream()
                .filter(each -> !each.batch().isNull())
                .map(each -> new RecoveredBatches.Summary(
                        each.certificate().seq(),
                        each.certificate().digest(),
                        each.batch().operationCount()))
                .toList();
    }

    /** Returns one sentence for each omitted batch, which names its requests. */
    public List<String> describeOmitted() {
        return omitted.stream()
                .filter(each -> !each.batch().requests().isEmpty())
                .map(each -> "Sequence number " + each.certificate().seq() + " is left out, with "
                        + each.batch().requests().stream()
                                .map(signed -> signed.statement())
                                .map(request -> "operations " + request.firstNumber() + " to " + request.lastNumber()
                                        + " of client " + request.client() + " in session " + request.epoch())
                                .collect(Collectors.joining(", "))
                        + ".")
                .toList();
    }
}
