package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.history.RepairText;
import io.pbft.audit.ledger.HeadAudit;
import io.pbft.audit.ledger.Verdict;
import io.pbft.checkpoint.io.Directories;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.NativeProvider;
import io.pbft.crypto.SignatureScheme;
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
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import io.pbft.support.text.ProgressReporter;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft ledger replay}: executes the history again and compares the results. */
@Command(
        name = "replay",
        description = {
            "Execute the ledger again, and compare every outcome and the certified state root.",
            "Exits with 1, and names the position, if a result differs, and with 2 if a jar is missing."
                    + " Only pbft ledger verify checks the client signatures."
        },
        footer = {
            "Examples:",
            "  pbft ledger replay copy --genesis genesis.json --service jars/",
            "  pbft ledger replay copy --genesis genesis.json --backup monday.backup"
        })
final class ReplayCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private LedgerOptions ledger;

    @Mixin
    private ReplayOptions replayOptions;

    @Mixin
    private PredecessorOptions predecessor;

    @Option(
            names = "--work-dir",
            paramLabel = "DIR",
            description = "Build the temporary state in this directory (default: the current one).")
    private Path workDirectory = Path.of(".");

    @Option(
            names = "--continue-from",
            paramLabel = "FILE",
            description = "If a result differs, continue from this later backup, and report the range that was not"
                    + " reproduced. The exit code is still 1. Repeat it for more backups, oldest first.")
    private List<Path> laterBackups = List.of();

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    private long bodyBytes;

    /** The last state that the replay has reproduced or loaded. Matching results after it may hide different writes. */
    private long checkedSeq;

    private final ArrayNode unreproduced = Json.object().arrayNode();
    private final Map<IndexRecord, ApprovedRepair> repairs = new LinkedHashMap<>();

    /** The verdict if the command fails. */
    private Verdict verdict = Verdict.UNVERIFIABLE;

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        SignatureScheme scheme = Ed25519.accelerated();
        ClusterConfig genesis = ledger.genesis(scheme);
        LedgerSource source = ledger.source();
        Path temporary = ReplayOptions.createTemporaryDirectory(workDirectory);
        try {
            return LedgerOptions.reportFailures(() -> judge(source, genesis, scheme, temporary.resolve("replay")));
        } catch (CliException e) {
            if (json) {
                ObjectNode document = verdict.document().put("reason", e.getMessage());
                unreproduced.forEach(range -> document.withArray("unreproduced").add(range));
                Json.print(spec.commandLine().getOut(), document);
            }
            throw e;
        } finally {
            Directories.delete(temporary);
        }
    }

    private int judge(LedgerSource source, ClusterConfig genesis, SignatureScheme scheme, Path directory)
            throws Exception {
        try {
            return replay(source, genesis, scheme, directory);
        } catch (LedgerException e) {
            verdict = Verdict.of(List.of(e.problem()));
            throw e;
        } catch (LedgerReplay.ReplayException e) {
            throw ReplayOptions.failure(e);
        }
    }

    private static CliException wrongGenesis(String reason) {
        String advice = Verdict.advice(LedgerException.Cause.WRONG_GENESIS);
        return CliException.failed("cannot check the history: " + reason + ". " + advice);
    }

    private int replay(LedgerSource source, ClusterConfig genesis, SignatureScheme scheme, Path directory)
            throws Exception {
        PredecessorOptions.Report origin = predecessor.check(genesis);
        LedgerReader reader = new LedgerReader(source);
        CheckpointCertificate head =
                ledger.verifiedHead(reader, genesis, scheme).certificate();
        Iterator<Path> backups = laterBackups.iterator();
        LedgerReplay.ReplayException failure = null;
        ReplayOptions options = replayOptions;
        while (true) {
            try (LedgerReplay replay = options.openBefore(head, source, genesis, directory)) {
                long first = replay.nextEntry();
                long firstSeq = replay.executedSeq();
                if (failure == null) {
                    advance(replay, reader, genesis, head);
                    return printSuccess(first, firstSeq, head, origin);
                }
                if (firstSeq > checkedSeq) {
                    reportUnreproduced(firstSeq, failure);
                    advance(replay, reader, genesis, head);
                    PrintWriter err = spec.commandLine().getErr();
                    repairs.forEach((record, repair) -> err.println(RepairText.line(record, repair)));
                    throw CliException.failed("cannot reproduce "
                            + Phrases.pluralize(unreproduced.size(), "range") + " of the history. The replay found no"
                            + " other difference up to sequence number " + head.seq());
                }
            } catch (LedgerReplay.ReplayException e) {
                String difference = e.difference().orElseThrow(() -> e);
                GenesisCheck.differenceForReplay(reader, genesis, scheme).ifPresent(otherGenesis -> {
                    throw wrongGenesis(difference + ", but " + otherGenesis);
                });
                verdict = e.isMismatch() ? Verdict.MISMATCH : verdict;
                failure = e;
            }
            if (!backups.hasNext()) {
                reportUnreproduced(head.seq(), Objects.requireNonNull(failure));
                throw CliException.failed(ReplayOptions.failure(failure).getMessage()
                        + ". To check the rest, pass a backup from after that position as --continue-from");
            }
            options = replayOptions.startingFrom(backups.next());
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
        PrintWriter err = spec.commandLine().getErr();
        err.println("pbft: sequence numbers " + (checkedSeq + 1) + " to " + lastSeq + " are not reproduced: " + reason);
        err.flush();
    }

    private void advance(LedgerReplay replay, LedgerReader reader, ClusterConfig genesis, CheckpointCertificate head) {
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
        ProgressReporter progress = new ProgressReporter(spec.commandLine().getErr(), "replayed", 0);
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

    private int printSuccess(long first, long firstSeq, CheckpointCertificate head, PredecessorOptions.Report origin) {
        long size = HeadFrames.tree(head).size();
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            ObjectNode document = Verdict.VALID.document().put("replayedAfterSeq", firstSeq);
            document.put("replayedEntries", size - first).put("entries", size).setAll(origin.fields());
            repairs.forEach((record, repair) -> document.withArray("repairs").add(RepairText.toJson(record, repair)));
            Json.print(
                    out,
                    document.put("seq", head.seq())
                            .put("stateRoot", head.state().toHex()));
            return Exit.OK;
        }
        out.println("Replayed " + (size - first) + (size - first == 1 ? " entry" : " entries")
                + " after sequence number " + firstSeq + ". All outcomes match"
                + (repairs.values().stream()
                                .anyMatch(each -> each.repair().kept().isPresent())
                        ? ", but the kept state of a repair was not computed again."
                        : "."));
        repairs.forEach((record, repair) -> out.println(RepairText.line(record, repair)));
        out.println("Reproduced the certified state root " + head.state().toHex() + " at sequence number " + head.seq()
                + ".");
        origin.lines().forEach(out::println);
        out.flush();
        return Exit.OK;
    }
}
