package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.checkpoint.io.Directories;
import io.pbft.cli.history.RepairText;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Json;
import io.pbft.cli.support.ProgressReporter;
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
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.replay.LedgerReplay;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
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

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    private long bodyBytes;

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
                Json.print(spec.commandLine().getOut(), verdict.document().put("reason", e.getMessage()));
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
            Optional<String> otherGenesis = e.difference()
                    .flatMap(any -> GenesisCheck.differenceForReplay(new LedgerReader(source), genesis, scheme));
            if (otherGenesis.isPresent()) {
                throw wrongGenesis(e.difference().orElseThrow() + ", but " + otherGenesis.get());
            }
            verdict = e.isMismatch() ? Verdict.MISMATCH : Verdict.UNVERIFIABLE;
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
        long size = HeadFrames.tree(head).size();
        try (LedgerReplay replay = replayOptions.openBefore(head, source, genesis, directory)) {
            long first = replay.nextEntry();
            long firstSeq = replay.executedSeq();
            if (genesis.era().number() > 0 && firstSeq < genesis.era().base().seq()) {
                throw wrongGenesis("--genesis describes era " + genesis.era().number());
            }
            long pruned = LedgerReader.await(reader.pruned());
            if (first < Math.min(pruned, size)) {
                throw CliException.failed("cannot replay this copy, because the bodies before entry " + pruned
                        + " were pruned. Use a complete copy, or pass a later backup as --backup");
            }
            ProgressReporter progress = new ProgressReporter(spec.commandLine().getErr(), "replayed", 0);
            Map<IndexRecord, ApprovedRepair> repairs = new LinkedHashMap<>();
            replay.observeRepairs((record, body) -> body.repair().ifPresent(repair -> repairs.put(record, repair)));
            replay.advanceTo(head, record -> {
                bodyBytes += record.length();
                progress.report(record.index() + 1 - first, size - first, bodyBytes);
            });
            PrintWriter out = spec.commandLine().getOut();
            if (json) {
                ObjectNode document = Verdict.VALID.document().put("replayedAfterSeq", firstSeq);
                document.put("replayedEntries", size - first)
                        .put("entries", size)
                        .setAll(origin.fields());
                repairs.forEach(
                        (record, repair) -> document.withArray("repairs").add(RepairText.toJson(record, repair)));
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
            out.println("Reproduced the certified state root " + head.state().toHex() + " at sequence number "
                    + head.seq() + ".");
            origin.lines().forEach(out::println);
            out.flush();
            return Exit.OK;
        }
    }
}
