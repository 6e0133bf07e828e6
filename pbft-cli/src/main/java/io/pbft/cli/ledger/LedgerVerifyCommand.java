package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.ledger.LedgerVerifier;
import io.pbft.audit.ledger.Verdict;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.EntryRanges;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerException.Cause;
import io.pbft.replica.ledger.LedgerException.Problem;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import io.pbft.support.text.ProgressReporter;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft ledger verify}: audits a copy, or the entries that it has gained since the last audit. */
@Command(
        name = "verify",
        description = {
            "Verify that a copy of the ledger is the complete history that the replicas certified.",
            "Checks the era transitions, heads, entries, batches, client signatures and outcomes, and names the"
                    + " checked entries. Exits with 1, and lists the places, if the copy is forged or cannot be"
                    + " checked. Only a newer head reveals a copy that is valid but outdated. For a URL that needs a"
                    + " password or token, set PBFT_LEDGER_CREDENTIALS_FILE."
        },
        footer = {
            "Examples:",
            "  pbft ledger verify copy --genesis genesis.json --resume mine.head",
            "  pbft ledger verify copy --genesis genesis.json --head theirs.head"
        })
final class LedgerVerifyCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private LedgerOptions ledger;

    @Mixin
    private PredecessorOptions predecessor;

    @Option(
            names = "--save-head",
            paramLabel = "FILE",
            description = "If the copy is valid, save its head for the next audit. Replaces only an earlier head.")
    private Optional<Path> savedHeadFile = Optional.empty();

    @Option(
            names = "--resume",
            paramLabel = "FILE",
            description = "Check only the entries after the head that your last audit saved in this file, and save the"
                    + " progress there. If the file does not exist, start at the beginning.")
    private Optional<Path> resumeFile = Optional.empty();

    @Option(
            names = "--from-entry",
            paramLabel = "N",
            description = "Leave the entries before N unchecked, for example because they were pruned.")
    private long firstEntry;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() throws Exception {
        if (firstEntry < 0) {
            throw CliException.usage("--from-entry: expected at least 0, found " + firstEntry);
        }
        SignatureScheme scheme = Ed25519.accelerated();
        ClusterConfig genesis = ledger.genesis(scheme);
        PredecessorOptions.Report origin = checkPredecessor(genesis);
        Optional<CheckpointCertificate> known = ledger.knownHead();
        Optional<ResumeFile> resume = resumeFile.map(file -> new ResumeFile(file, firstEntry));
        long skipped = resume.map(ResumeFile::skippedBefore).orElse(0L);
        if (skipped > 0) {
            spec.commandLine()
                    .getErr()
                    .println("pbft: note: an earlier audit used --from-entry " + skipped
                            + ", so the saved head includes entries that were never checked.");
        }
        LedgerVerifier.Start start = new LedgerVerifier.Start(
                resume.flatMap(ResumeFile::head), resume.flatMap(file -> file.era(genesis, scheme)), firstEntry);
        savedHeadFile.ifPresent(file -> checkReplaceable(file, known, start.audited()));
        ProgressReporter progress = new ProgressReporter(spec.commandLine().getErr(), "verified", 0);
        LedgerVerifier.Report report = new LedgerVerifier(ledger.source(), genesis, scheme)
                .verify(start, known, progress::report, head -> resume.ifPresent(file -> file.advance(head)));
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, document(report).setAll(origin.fields()));
        } else {
            lines(report, start, known).stream().map(TerminalText::escapeLine).forEach(out::println);
            origin.lines().forEach(out::println);
            out.flush();
        }
        for (Problem problem : report.problems()) {
            if (problem.cause() == Cause.UNREACHABLE && Verdict.of(report.problems()) != Verdict.FORGED) {
                throw CliException.unreachable(TerminalText.escapeLine(problem.description()));
            }
        }
        if (!report.problems().isEmpty()) {
            return Exit.NEGATIVE_RESULT;
        }
        LedgerReader.VerifiedHead newest = report.head().orElseThrow();
        resume.ifPresent(file -> file.advance(newest));
        // A copy with the same entries may have an earlier head than those that the auditor already has.
        CheckpointCertificate best = Stream.of(Optional.of(newest.certificate()), known, start.audited())
                .flatMap(Optional::stream)
                .max(Comparator.comparingLong(CheckpointCertificate::seq))
                .orElseThrow();
        savedHeadFile.ifPresent(file -> ResumeFile.replace(file, HeadFrames.encode(best)));
        return Exit.OK;
    }

    private PredecessorOptions.Report checkPredecessor(ClusterConfig genesis) throws Exception {
        try {
            return predecessor.check(genesis);
        } catch (CliException e) {
            if (json) {
                Json.print(
                        spec.commandLine().getOut(),
                        Verdict.UNVERIFIABLE.document().put("reason", e.getMessage()));
            }
            throw e;
        }
    }

    /** An earlier head may be the only evidence of a fork, so it is replaced only by a head that extends it. */
    private static void checkReplaceable(
            Path file, Optional<CheckpointCertificate> known, Optional<CheckpointCertificate> audited) {
        if (Files.exists(file)
                && ((known.isEmpty() && audited.isEmpty())
                        || !List.of(known, audited).contains(Optional.of(HeadFile.read(file))))) {
            throw CliException.usage(
                    file + " exists. To replace it, also pass it as --head, so that the copy is checked against it");
        }
    }

    private List<String> lines(
            LedgerVerifier.Report report, LedgerVerifier.Start start, Optional<CheckpointCertificate> known) {
        List<String> lines = report.problems().isEmpty() ? summary(report, start, known) : problems(report);
        lines.add("Checked: " + format(report.checked()) + ".");
        if (!report.unchecked().isEmpty()) {
            String reason = firstEntry == start.entry() ? "--from-entry" : "the head in " + resumeFile.orElseThrow();
            lines.add("Not checked: " + format(report.unchecked()) + "."
                    + (start.entry() > 0
                            ? " The audit started at entry " + start.entry() + " because of " + reason + "."
                            : ""));
        }
        if (report.startsAfterSeq() > 0) {
            lines.add("The ledger starts after sequence number " + report.startsAfterSeq() + ", because it was enabled"
                    + " late or the cluster was restored. It has no record of earlier operations.");
        }
        if (report.uncheckedRequests() > 0) {
            lines.add("The signatures of " + Phrases.pluralize(report.uncheckedRequests(), "request")
                    + " were not checked, because the genesis does not list their clients.");
        }
        return lines;
    }

    private static String format(EntryRanges entries) {
        return entries.isEmpty()
                ? "no entries"
                : entries.ranges().stream().map(String::valueOf).collect(Collectors.joining(", "));
    }

    private static List<String> problems(LedgerVerifier.Report report) {
        List<String> lines = new ArrayList<>();
        lines.add(
                Verdict.of(report.problems()) == Verdict.FORGED
                        ? "The copy is forged or corrupt:"
                        : "Cannot check the copy. The audit fails, but these problems prove no forgery:");
        report.problems().forEach(problem -> lines.add("  " + problem));
        if (report.problems().size() == LedgerVerifier.PROBLEMS_MAX) {
            lines.add("Verification stopped after " + LedgerVerifier.PROBLEMS_MAX + " problems.");
        }
        report.problems().stream()
                .map(Problem::cause)
                .distinct()
                .forEach(cause -> lines.add(Verdict.advice(cause)
                        + (cause == Cause.PRUNED ? " To accept the copy without them, pass --from-entry." : "")));
        return lines;
    }

    private static List<String> summary(
            LedgerVerifier.Report report, LedgerVerifier.Start start, Optional<CheckpointCertificate> known) {
        List<String> lines = new ArrayList<>();
        LedgerReader.VerifiedHead head = report.head().orElseThrow();
        long entries = report.checked().count();
        lines.add((report.unchecked().isEmpty() ? "The ledger" : "The checked part of the ledger") + " is valid: "
                + Phrases.pluralize(report.operations(), "operation") + " in " + entries
                + (entries == 1 ? " entry." : " entries."));
        lines.add("It reaches sequence number " + head.certificate().seq() + " in era "
                + head.config().era().number() + ", with the ledger root "
                + head.tree().root().toHex() + ".");
        report.lastEntry()
                .ifPresent(entry -> lines.add(
                        "Its last entry has the agreed time " + Instant.ofEpochMilli(entry.timeMillis()) + "."));
        start.audited()
                .ifPresent(older -> lines.add("It extends the saved head at sequence number " + older.seq() + "."));
        lines.add(known.map(older -> "It extends the given head at sequence number " + older.seq() + ".")
                .orElse("The cluster may have a longer history. To detect a truncated copy, pass a recent head from"
                        + " a different source as --head."));
        return lines;
    }

    private static ObjectNode document(LedgerVerifier.Report report) {
        ObjectNode document = Verdict.of(report.problems()).document();
        report.head()
                .ifPresent(head -> document.put("seq", head.certificate().seq())
                        .put("era", head.config().era().number())
                        .put("entries", head.tree().size())
                        .put("root", head.tree().root().toHex()));
        report.lastEntry().ifPresent(entry -> document.put("timeMillis", entry.timeMillis()));
        if (report.startsAfterSeq() > 0) {
            document.put("startsAfterSeq", report.startsAfterSeq());
        }
        putRanges(document.putArray("checked"), report.checked());
        putRanges(document.putArray("unchecked"), report.unchecked());
        document.put("operations", report.operations()).put("uncheckedRequests", report.uncheckedRequests());
        Verdict.putProblems(document, report.problems());
        return document;
    }

    private static void putRanges(ArrayNode items, EntryRanges entries) {
        entries.ranges()
                .forEach(range -> items.addObject().put("first", range.from()).put("last", range.to() - 1));
    }
}
