package io.pbft.audit.ledger;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.history.RepairText;
import io.pbft.checkpoint.io.Directories;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.replica.ledger.GenesisCheck;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.support.CliException;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import io.pbft.support.text.ProgressReporter;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;

/** Executes a ledger again up to a verified head, and records the ranges whose results it cannot reproduce. */
public final class ReplayAudit {
    /** Opens the replay at its initial state, or at a later backup. */
    public interface Starts {
        LedgerReplay open(CheckpointCertificate head, Optional<Path> laterBackup);
    }

    /** A replay that has reproduced everything from the entry {@code firstEntry}, which follows {@code afterSeq}. */
    public record Result(
            long firstEntry, long afterSeq, CheckpointCertificate head, Map<IndexRecord, ApprovedRepair> repairs) {}

    private final LedgerReader reader;
    private final ClusterConfig genesis;
    private final List<Path> laterBackups;
    private final PrintWriter err;
    private long bodyBytes;

    /** The last state that the replay has reproduced or loaded. Matching results after it may hide different writes. */
    private long checkedSeq;

    private final ArrayNode unreproduced = Json.object().arrayNode();
    private final Map<IndexRecord, ApprovedRepair> repairs = new LinkedHashMap<>();

    /** The verdict if the audit fails. */
    private Verdict verdict = Verdict.UNVERIFIABLE;

    /** @param laterBackups the backups to continue from after a difference, oldest first */
    public ReplayAudit(LedgerSource source, ClusterConfig genesis, List<Path> laterBackups, PrintWriter err) {
        this.reader = new LedgerReader(source);
        this.genesis = genesis;
        this.laterBackups = laterBackups;
        this.err = err;
    }

    /**
     * Runs the audit once.
     *
     * @param directory the location of the replay's state, which is deleted before each later backup
     * @throws CliException if the history cannot be reproduced
     * @throws LedgerException if the copy is invalid
     */
    public Result run(Function<LedgerReader, LedgerReader.VerifiedHead> verifyHead, Path directory, Starts starts)
            throws IOException {
        try {
            return replay(verifyHead.apply(reader).certificate(), directory, starts);
        } catch (LedgerException e) {
            verdict = Verdict.of(List.of(e.problem()));
            throw e;
        } catch (LedgerReplay.ReplayException e) {
            throw explain(e);
        }
    }

    /** Returns the verdict of a failed audit, with the ranges that it did not reproduce. */
    public ObjectNode describeFailure(CliException failure) {
        ObjectNode document = verdict.document().put("reason", failure.getMessage());
        unreproduced.forEach(range -> document.withArray("unreproduced").add(range));
        return document;
    }

    /** Checks that the ledger's replicas have certified a backup. */
    public static void requireCertified(BackupFile.Header backup, LedgerSource source, ClusterConfig genesis) {
        long era = backup.cluster().era().number();
        BackupFile.requireCertified(
                backup, LedgerReader.await(new LedgerReader(source).newestEra(genesis, Ed25519.accelerated(), era)));
    }

    public static CliException explain(LedgerReplay.ReplayException e) {
        String message = (e.isMismatch() ? "cannot reproduce" : "cannot check") + " the history: " + e.getMessage();
        return e.getCause() == null ? CliException.failed(message) : CliException.usage(message, e);
    }

    private static CliException wrongGenesis(String reason) {
        String advice = Verdict.advice(LedgerException.Cause.WRONG_GENESIS);
        return CliException.failed("cannot check the history: " + reason + ". " + advice);
    }

    private Result replay(CheckpointCertificate head, Path directory, Starts starts) throws IOException {
        Iterator<Path> backups = laterBackups.iterator();
        LedgerReplay.ReplayException failure = null;
        Optional<Path> backup = Optional.empty();
        while (true) {
            try (LedgerReplay replay = starts.open(head, backup)) {
                long first = replay.nextEntry();
                long firstSeq = replay.executedSeq();
                if (failure == null) {
                    advance(replay, head);
                    return new Result(first, firstSeq, head, repairs);
                }
                if (firstSeq > checkedSeq) {
                    reportUnreproduced(firstSeq, failure);
                    advance(replay, head);
                    repairs.forEach((record, repair) -> err.println(RepairText.line(record, repair)));
                    throw CliException.failed("cannot reproduce "
                            + Phrases.pluralize(unreproduced.size(), "range") + " of the history. The replay found no"
                            + " other difference up to sequence number " + head.seq() + "."
                            + LedgerReplay.javaAdvice());
                }
            } catch (LedgerReplay.ReplayException e) {
                String difference = e.difference().orElseThrow(() -> e);
                GenesisCheck.differenceForReplay(reader, genesis, Ed25519.accelerated())
                        .ifPresent(otherGenesis -> {
                            throw wrongGenesis(difference + ", but " + otherGenesis);
                        });
                verdict = e.isMismatch() ? Verdict.MISMATCH : verdict;
                failure = e;
            }
            if (!backups.hasNext()) {
                reportUnreproduced(head.seq(), Objects.requireNonNull(failure));
                throw CliException.failed(explain(failure).getMessage()
                        + ". To check the rest, pass a backup from after that position as --continue-from");
            }
            backup = Optional.of(backups.next());
            Directories.delete(directory);
        }
    }

    private void reportUnreproduced(long lastSeq, LedgerReplay.ReplayException cause) {
        String reason = cause.difference().orElseThrow();
        unreproduced
                .addObject()
                .put("firstSeq", checkedSeq + 1)
                .put("lastSeq", lastSeq)
                .put("reason", reason);
        err.println("pbft: sequence numbers " + (checkedSeq + 1) + " to " + lastSeq + " are not reproduced: " + reason);
        err.flush();
    }

    private void advance(LedgerReplay replay, CheckpointCertificate head) {
        long size = HeadFrames.tree(head).size();
        long first = replay.nextEntry();
        checkedSeq = replay.executedSeq();
        if (genesis.era().number() > 0 && checkedSeq < genesis.era().base().seq()) {
            throw wrongGenesis("--genesis describes era " + genesis.era().number());
        }
        long pruned = LedgerReader.await(reader.pruned());
        if (first < Math.min(pruned, size)) {
            throw CliException.failed("cannot replay this copy, because the bodies before entry " + pruned
                    + " were pruned. Use a complete copy, or pass a later backup as --backup");
        }
        ProgressReporter progress = new ProgressReporter(err, "replayed", 0);
        replay.observeRepairs((record, body) -> body.repair().ifPresent(repair -> repairs.put(record, repair)));
        Consumer<IndexRecord> onEntry = record -> {
            bodyBytes += record.length();
            progress.report(record.index() + 1 - first, size - first, bodyBytes);
        };
        // Comparing the stored heads is slower, but narrows a range that is not reproduced.
        ClusterConfig era = genesis;
        for (long entry = first; !laterBackups.isEmpty() && entry < size; entry = LedgerLayout.segmentEnd(entry)) {
            for (CheckpointCertificate stored : LedgerReader.await(reader.heads(LedgerLayout.segmentOf(entry)))) {
                if (stored.seq() > checkedSeq && stored.seq() < head.seq()) {
                    era = LedgerReader.await(reader.newestEra(era, Ed25519.accelerated(), HeadFrames.era(stored)));
                    HeadFrames.verify(stored, era, Ed25519.accelerated(), "heads", 0);
                    HeadAudit.checkExtends(reader, era, Ed25519.accelerated(), head, stored);
                    replay.advanceTo(stored, onEntry);
                    checkedSeq = stored.seq();
                }
            }
        }
        replay.advanceTo(head, onEntry);
    }
}
