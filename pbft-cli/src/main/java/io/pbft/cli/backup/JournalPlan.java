package io.pbft.cli.backup;

import io.pbft.cli.support.InputFile;
import io.pbft.crypto.Ed25519;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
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
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The verified batches that follow the checkpoint of a backup. As in a view change, the certificate with the highest view
 * decides each sequence number, so the journals of a quorum yield every committed batch.
 *
 * @param era the configuration in which the batches prepared
 * @param journals the journals that have a batch or an outcome after the checkpoint
 * @param executed the batches to execute, without a gap. The last one is not a null request
 * @param omitted the batches after a gap or after the operator's limit
 */
public record JournalPlan(
        BackupFile.Header header,
        ClusterConfig era,
        List<BackupJournal> journals,
        List<PreparedBatch> executed,
        List<PreparedBatch> omitted,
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
    static JournalPlan of(BackupFile.Header header, List<ClusterConfig> trusted, JournalOptions options) {
        List<BackupJournal> journals = new ArrayList<>(List.of(header.journal()));
        options.otherBackups.stream().distinct().forEach(file -> journals.add(readOther(file, header)));
        JournalCoverage coverage = JournalCoverage.of(header, trusted, journals);
        long checkpoint = header.checkpoint().seq();
        journals.removeIf(journal -> new JournalOutcomes(List.of(journal), checkpoint).lastSeq() == 0
                && journal.batches().stream()
                        .allMatch(each -> each.certificate().seq() <= checkpoint));
        List<PreparedBatch> all = journals.stream()
                .flatMap(journal -> journal.batches().stream())
                .filter(prepared -> prepared.certificate().seq() > checkpoint)
                .toList();
        JournalOutcomes outcomes = new JournalOutcomes(journals, checkpoint);
        if (all.isEmpty()) {
            return new JournalPlan(header, header.cluster(), journals, List.of(), List.of(), coverage);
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
        for (OutcomeCertificate certificate : outcomes.certificates()) {
            if (verifier.verify(certificate).isPresent()) {
                throw notSigned("outcome", certificate.seq());
            }
        }
        TreeMap<Long, PreparedBatch> bySeq = new TreeMap<>();
        for (PreparedBatch prepared : all) {
            PreparedCertificate certificate = prepared.certificate();
            if (verifier.verify(certificate).isPresent()
                    || !certificate.digest().equals(prepared.batch().digest())) {
                throw notSigned("batch", certificate.seq());
            }
            bySeq.merge(certificate.seq(), prepared, PreparedBatch::orHigherView);
        }
        long limit = options.lastSeq.orElseGet(() -> defaultLimit(journals, checkpoint));
        List<PreparedBatch> ordered = List.copyOf(bySeq.values());
        int count = 0;
        for (int i = 0; bySeq.containsKey(checkpoint + i + 1); i++) {
            // A certified outcome does not need the unknown code of an embedded replica.
            if (checkpoint + i >= limit && (options.lastSeq.isPresent() || outcomes.needsService(ordered.get(i)))) {
                break;
            }
            count = ordered.get(i).batch().isNull() ? count : i + 1;
        }
        return new JournalPlan(
                header, era, journals, ordered.subList(0, count), ordered.subList(count, ordered.size()), coverage);
    }

    private static InvalidBackupException notSigned(String subject, long seq) {
        return new InvalidBackupException("the replicas did not sign the " + subject + " that a journal has at sequence"
                + " number " + seq + ". Check each backup with 'pbft verify --config'");
    }

    /** Returns the outcomes of the journals. Their certificates are verified if the plan has any batch. */
    JournalOutcomes outcomes() {
        return new JournalOutcomes(journals, header.checkpoint().seq());
    }

    /** The lists of services are not signed, so a single backup must not decide that all journals are left out. */
    private static long defaultLimit(List<BackupJournal> journals, long checkpoint) {
        if (!isEmbedded(journals)) {
            return Long.MAX_VALUE;
        }
        if (journals.stream().allMatch(journal -> isEmbedded(List.of(journal)))) {
            return checkpoint;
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
