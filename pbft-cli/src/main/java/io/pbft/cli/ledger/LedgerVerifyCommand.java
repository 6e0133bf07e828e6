package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Failures;
import io.pbft.cli.support.Json;
import io.pbft.cli.support.ProgressReporter;
import io.pbft.cli.text.TerminalText;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.DiskLedgerFiles;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerVerifier;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft ledger verify}: audits a whole copy. */
@Command(
        name = "verify",
        description = {
            "Verify that a copy of the ledger is the complete history that the replicas certified.",
            "Checks the era transitions, heads, entries, batches, client signatures and outcomes. Exits with 1, and"
                    + " lists the places, if anything is changed, missing or pruned. Only --head reveals a copy that"
                    + " is valid but outdated."
        },
        footer = {
            "Examples:",
            "  pbft ledger verify copy --genesis genesis.json --save-head mine.head",
            "  pbft ledger verify copy --genesis genesis.json --head mine.head"
        })
final class LedgerVerifyCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private LedgerOptions ledger;

    @Option(
            names = "--save-head",
            paramLabel = "FILE",
            description = "If the copy is valid, save its head for the next audit. Replaces only an earlier head.")
    private Optional<Path> savedHeadFile = Optional.empty();

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() throws Exception {
        SignatureScheme scheme = Ed25519.accelerated();
        LedgerVerifier verifier = new LedgerVerifier(ledger.source(), ledger.genesis(scheme), scheme);
        Optional<CheckpointCertificate> known = ledger.knownHead();
        savedHeadFile.ifPresent(file -> checkReplaceable(file, known));
        ProgressReporter progress = new ProgressReporter(spec.commandLine().getErr(), "verified", 0);
        LedgerVerifier.Report report = LedgerOptions.reportFailures(() -> verifier.verify(known, progress::report));
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, document(report));
        } else {
            lines(report, known).stream().map(TerminalText::escapeLine).forEach(out::println);
            out.flush();
        }
        if (!report.problems().isEmpty()) {
            return Exit.NEGATIVE_RESULT;
        }
        // A copy with the same entries may have an earlier head than the one that the auditor already has.
        CheckpointCertificate newest = report.head().orElseThrow().certificate();
        CheckpointCertificate best =
                known.filter(head -> head.seq() > newest.seq()).orElse(newest);
        savedHeadFile
                .map(Path::toAbsolutePath)
                .ifPresent(file -> new DiskLedgerFiles(Objects.requireNonNull(file.getParent()))
                        .replace(String.valueOf(file.getFileName()), HeadFrames.encode(best)));
        return Exit.OK;
    }

    /** An earlier head may be the only evidence of a fork, so it is replaced only by a head that extends it. */
    private static void checkReplaceable(Path file, Optional<CheckpointCertificate> known) {
        if (Files.exists(file) && (known.isEmpty() || !known.get().equals(HeadFile.read(file)))) {
            throw CliException.usage(
                    file + " exists. To replace it, also pass it as --head, so that the copy is checked against it");
        }
    }

    private static List<String> lines(LedgerVerifier.Report report, Optional<CheckpointCertificate> known) {
        List<String> lines = new ArrayList<>();
        if (!report.problems().isEmpty()) {
            lines.add("The copy is not the complete certified history:");
            report.problems().forEach(problem -> lines.add("  " + problem));
            if (report.problems().size() == LedgerVerifier.PROBLEMS_MAX) {
                lines.add("Verification stopped after " + LedgerVerifier.PROBLEMS_MAX + " problems.");
            }
            return lines;
        }
        LedgerReader.VerifiedHead head = report.head().orElseThrow();
        lines.add("The ledger is valid: " + Failures.pluralize(report.operations(), "operation") + " in "
                + head.tree().size() + (head.tree().size() == 1 ? " entry." : " entries."));
        lines.add("It reaches sequence number " + head.certificate().seq() + " in era "
                + head.config().era().number() + ", with the ledger root "
                + head.tree().root().toHex() + ".");
        report.lastEntry()
                .ifPresent(entry -> lines.add(
                        "Its last entry has the agreed time " + Instant.ofEpochMilli(entry.timeMillis()) + "."));
        lines.add(known.map(older -> "It extends the given head at sequence number " + older.seq() + ".")
                .orElse("The cluster may have a longer history. To detect a truncated copy, pass a recent head from"
                        + " a different source as --head."));
        if (report.uncheckedRequests() > 0) {
            lines.add("The signatures of " + Failures.pluralize(report.uncheckedRequests(), "request")
                    + " were not checked, because the genesis does not list their clients.");
        }
        return lines;
    }

    private static ObjectNode document(LedgerVerifier.Report report) {
        ObjectNode document = Json.object().put("valid", report.problems().isEmpty());
        report.head()
                .ifPresent(head -> document.put("seq", head.certificate().seq())
                        .put("era", head.config().era().number())
                        .put("entries", head.tree().size())
                        .put("root", head.tree().root().toHex()));
        report.lastEntry().ifPresent(entry -> document.put("timeMillis", entry.timeMillis()));
        document.put("operations", report.operations()).put("uncheckedRequests", report.uncheckedRequests());
        ArrayNode problems = document.putArray("problems");
        for (LedgerException.Problem problem : report.problems()) {
            ObjectNode item = problems.addObject();
            if (problem.entry() >= 0) {
                item.put("entry", problem.entry());
            }
            if (problem.seq() >= 0) {
                item.put("seq", problem.seq());
            }
            item.put("file", problem.file()).put("offset", problem.offset()).put("description", problem.description());
        }
        return document;
    }
}
