package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.cli.support.InputFile;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.protocol.membership.Release;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.recovery.MergedHistory;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.text.PlainText;
import io.pbft.support.CliException;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Json;
import io.pbft.support.text.ProgressReporter;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * Reads a complete backup and verifies it against the signed checkpoint, for {@code pbft verify} and {@code pbft
 * export}.
 */
public final class BackupCheck {
    private static final int MAGIC_BYTES = 8;

    /** Decompressors, by the magic number of their format. */
    private static final Map<String, String> DECOMPRESSORS =
            Map.of("1f8b", "gzip", "28b52ffd", "zstd", "fd377a58", "xz", "425a68", "bzip2", "04224d18", "lz4");

    private BackupCheck() {}

    /**
     * Returns whether {@code in} starts like a backup, without consuming it.
     *
     * @throws CliException if the input is compressed
     */
    static boolean isBackup(InputFile file, BufferedInputStream in) throws IOException {
        Bytes start = InputFile.peek(in, MAGIC_BYTES);
        DECOMPRESSORS.forEach((magic, program) -> {
            if (start.startsWith(Bytes.fromHex(magic))) {
                throw CliException.usage(file + " is compressed. Decompress it first, or pipe the output of \""
                        + program + " -dc\" into this command and pass - as the file");
            }
        });
        return BackupFile.isBackup(start);
    }

    /**
     * The summary of a fully verified backup.
     *
     * @param settings system entries, including the one with the cluster's settings if the state has it
     */
    record VerifiedBackup(
            JournalPlan journal,
            BackupFile.EntrySummary totals,
            List<StateView.Entry> settings,
            List<String> warnings) {
        BackupFile.Header header() {
            return journal.header();
        }

        /** Returns whether the backup records a quorum's confirmation. Releases before 0.7.0 recorded neither answer. */
        boolean isUpToDate() {
            int initial = FeatureLevel.initial(header().cluster().clusterId());
            return journal.coverage().isUpToDate()
                    && Math.max(initial, StoredSettings.featureLevelIn(settings)) >= Release.V0_7.generation();
        }
    }

    private static void collectSettings(StateEntry entry, List<StateView.Entry> settings) {
        if (entry.system() && SystemEntry.SETTINGS.matches(entry.key())) {
            settings.add(new StateView.Entry(entry.key(), entry.value()));
        }
    }

    /** Reads and verifies backups, and executes their journals in a temporary directory below {@code workParent}. */
    record Reader(Optional<KnownEras> known, JournalOptions options, Path workParent, PrintWriter err) {
        /**
         * Passes the entries of the resulting state to {@code sink}.
         *
         * @throws BackupFile.InvalidBackupException if the input is not a backup or does not match its certificates
         */
        VerifiedBackup read(InputStream input, String activity, BackupFile.EntrySink sink) throws IOException {
            NativeProvider.register();
            DataInputStream in = new DataInputStream(input);
            BackupFile.Header head = BackupFile.readHeader(in);
            JournalPlan plan = JournalPlan.verify(head, known, options);
            JournalReplay replay = new JournalReplay(plan, options, err);
            List<StateView.Entry> settings = new ArrayList<>();
            BackupFile.EntrySummary totals = replay.run(in, activity, workParent, entry -> {
                collectSettings(entry, settings);
                sink.accept(entry);
            });
            return new VerifiedBackup(plan, totals, settings, replay.warnings());
        }
    }

    /** Verifies the signatures of the journal without executing it, so that no jars are needed. */
    static VerificationResult verify(InputStream in, Optional<KnownEras> known, PrintWriter err) throws IOException {
        ObjectNode document = Json.object();
        document.put("kind", "backup");
        VerifiedBackup whole;
        try {
            NativeProvider.register();
            DataInputStream data = new DataInputStream(in);
            BackupFile.Header head = BackupFile.readHeader(data);
            JournalPlan plan = JournalPlan.verify(head, known, new JournalOptions());
            ProgressReporter progress = new ProgressReporter(err, "checked", head.entryCount());
            List<StateView.Entry> settings = new ArrayList<>();
            BackupFile.EntrySummary totals =
                    BackupFile.readEntries(data, head, progress, entry -> collectSettings(entry, settings));
            whole = new VerifiedBackup(plan, totals, settings, List.of());
        } catch (BackupFile.InvalidBackupException e) {
            document.put("valid", false);
            document.put("reason", e.getMessage());
            return new VerificationResult(
                    false, List.of("This backup cannot be used: " + e.getMessage() + "."), document);
        }
        MergedHistory outcomes = whole.journal().history();
        long certified = whole.header().journal().batches().stream()
                .filter(each -> outcomes.certifiedAt(each.certificate().seq()).isPresent())
                .count();
        document.put("valid", known.isPresent())
                .put("intact", true)
                .put("upToDate", whole.isUpToDate())
                .put("certifiedOutcomes", certified);
        addSummaryToJson(document, whole.header(), whole.totals());
        return new VerificationResult(
                true,
                List.of(
                        known.isPresent() ? "The backup is valid." : "The backup is intact, but it could be forged.",
                        describeContent(whole.header(), whole.totals())
                                + (certified == 0 ? "" : " Batches with a certified outcome: " + certified + "."),
                        describeSigners(BackupTrust.signers(whole.header()), known.isPresent()),
                        whole.isUpToDate()
                                ? "According to the machine that wrote it, a quorum confirmed that it was up to date."
                                : "It was not confirmed as up to date, so it may lack writes that were acknowledged"
                                        + " before it was taken."),
                document);
    }

    private static String describeSigners(List<Integer> signers, boolean trusted) {
        if (!trusted) {
            return "Replicas " + signers + " signed it, according to the keys in the backup itself. To check that it"
                    + " comes from your cluster, use --config cluster.json instead.";
        }
        return signers.isEmpty()
                ? "The cluster's configuration names this state as its initial one, so it needs no signatures."
                : "Replicas " + signers + " of the cluster signed this state.";
    }

    static String describeContent(BackupFile.Header head, BackupFile.EntrySummary passed) {
        List<RecoveredBatches.Summary> journal =
                JournalPlan.summaries(head.journal().batches());
        return "It contains the state of checkpoint " + head.checkpoint().seq() + ", at the agreed time "
                + Instant.ofEpochMilli(passed.timeMillis())
                + String.format(Locale.ROOT, ": %,d entries, ", passed.entries())
                + PlainText.formatMegabytes(passed.bytes()) + "."
                + (journal.isEmpty() ? "" : " Its journal adds " + RecoveredBatches.describe(journal) + ".");
    }

    static void addSummaryToJson(ObjectNode document, BackupFile.Header head, BackupFile.EntrySummary passed) {
        document.put("clusterId", head.cluster().clusterId().toHex());
        document.put("seq", head.checkpoint().seq());
        document.put("timeMillis", passed.timeMillis());
        document.put("entries", passed.entries());
        document.put("bytes", passed.bytes());
        BackupTrust.signers(head).forEach(document.putArray("replicas")::add);
        addBatchesToJson(
                document, "journal", JournalPlan.summaries(head.journal().batches()));
    }

    public static void addBatchesToJson(ObjectNode document, String field, List<RecoveredBatches.Summary> batches) {
        ArrayNode array = document.putArray(field);
        batches.forEach(batch -> array.addObject()
                .put("seq", batch.seq())
                .put("digest", batch.digest().toHex())
                .put("operations", batch.operations()));
    }
}
