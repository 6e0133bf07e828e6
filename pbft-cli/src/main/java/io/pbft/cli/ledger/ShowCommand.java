package io.pbft.cli.ledger;

import io.pbft.audit.history.EraCursor;
import io.pbft.audit.history.OperationDescriber;
import io.pbft.audit.history.OperationFilter;
import io.pbft.audit.history.OperationListing;
import io.pbft.audit.history.OperationListing.Format;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.OffsetDateTime;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft ledger show}: lists operations. */
@Command(
        name = "show",
        description = {
            "List the operations with their clients and times, in execution order.",
            "Each operation is verified against the certified head before it is printed. Requests that the replicas"
                    + " ordered but skipped, such as duplicates, are not listed. The ledger has neither results nor"
                    + " the keys that your own service changes, so these need a replay with its jars. Notes on standard"
                    + " error name anything that the list omits."
        },
        footer = {
            "Examples:",
            "  pbft ledger show copy --genesis genesis.json --key greeting",
            "  pbft ledger show copy --genesis genesis.json --client 3 --since 2026-01-31",
            "  pbft ledger show copy --genesis genesis.json --service jars/ --key alice"
        })
final class ShowCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private LedgerOptions ledger;

    @Option(names = "--client", paramLabel = "ID", description = "List only the operations of this client.")
    private Optional<Integer> client = Optional.empty();

    @Option(names = "--from", paramLabel = "SEQ", description = "The first sequence number.")
    private long fromSeq;

    @Option(names = "--to", paramLabel = "SEQ", description = "The last sequence number.")
    private Optional<Long> toSeq = Optional.empty();

    @Option(
            names = "--since",
            paramLabel = "TIME",
            description = "The earliest agreed time, such as 2026-01-31 (UTC) or 2026-01-31T12:00:00+01:00.")
    private Optional<String> since = Optional.empty();

    @Option(names = "--until", paramLabel = "TIME", description = "List only operations before this agreed time.")
    private Optional<String> until = Optional.empty();

    @Option(
            names = "--key",
            paramLabel = "KEY",
            description = "List only the operations that name or change this key, in any service.")
    private Optional<String> key = Optional.empty();

    @Option(names = "--prefix", paramLabel = "PREFIX", description = "Like --key, for all keys with this prefix.")
    private Optional<String> prefix = Optional.empty();

    @Option(
            names = "--table",
            paramLabel = "NAME",
            description = "List only the changes to this table. --key then selects rows by the first part of their key,"
                    + " or by several parts as a JSON array.")
    private Optional<String> table = Optional.empty();

    @Option(
            names = "--all",
            description = "Also list housekeeping: session probes, heartbeats, and the reads of administrators and"
                    + " front ends.")
    private boolean all;

    @Option(
            names = "--replay",
            description = "Execute the ledger, to show results, failure reasons, changed keys and every client's"
                    + " organization. Implied by --service and --backup.")
    private boolean replay;

    @Mixin
    private ReplayOptions replayOptions;

    @Option(
            names = "--work-dir",
            paramLabel = "DIR",
            description = "Build the temporary state of a replay in this directory (default: the current one).")
    private Path workDirectory = Path.of(".");

    @Option(names = "--json", description = "Print one JSON object per operation, including housekeeping.")
    private boolean json;

    @Override
    public Integer call() throws Exception {
        long sinceMillis = since.map(time -> parseTime("--since", time)).orElse(0L);
        long untilMillis = until.map(time -> parseTime("--until", time)).orElse(Long.MAX_VALUE);
        OperationFilter filter = OperationFilter.of(client, key, prefix, table);
        SignatureScheme scheme = new Ed25519();
        ClusterConfig genesis = ledger.genesis(scheme);
        LedgerSource source = ledger.source();
        LedgerReader reader = new LedgerReader(source);
        return LedgerOptions.reportFailures(() -> {
            LedgerReader.VerifiedHead head = ledger.verifiedHead(reader, genesis, scheme);
            LedgerHead tree = head.tree();
            long from = fromSeq <= 0 && since.isEmpty()
                    ? 0
                    : LedgerScan.firstEntry(
                            reader, tree, 0, entry -> entry.seq() >= fromSeq && entry.timeMillis() >= sinceMillis);
            long lastSeq = toSeq.orElse(Long.MAX_VALUE);
            long to = toSeq.isEmpty() && until.isEmpty()
                    ? tree.size()
                    : LedgerScan.firstEntry(
                            reader, tree, from, entry -> entry.seq() > lastSeq || entry.timeMillis() >= untilMillis);
            OperationListing listing = new OperationListing(
                    new OperationDescriber(new EraCursor(reader, scheme, genesis, head.config())::at),
                    filter,
                    json ? Format.JSON : all ? Format.TEXT_WITH_HOUSEKEEPING : Format.TEXT,
                    head.config().charter().exists());
            ListedRange range = new ListedRange(source, genesis, head.certificate(), from, to);
            try {
                if (replays()) {
                    range.listWithReplay(listing, replayOptions, workDirectory, spec.commandLine());
                } else {
                    range.list(listing, spec.commandLine().getOut());
                }
            } catch (CancellationException e) {
                // Main reports the write error, unless the reader has only closed the pipe.
                return Exit.OK;
            }
            PrintWriter err = spec.commandLine().getErr();
            Stream.of(range.missingHistory().stream(), implicitFilter().stream(), listing.notes(replays()).stream())
                    .flatMap(notes -> notes)
                    .forEach(note -> err.println("Note: " + note));
            err.flush();
            return Exit.OK;
        });
    }

    private Optional<String> implicitFilter() {
        return client.filter(id -> !spec.commandLine().getParseResult().hasMatchedOption("--client"))
                .map(id -> "The list contains only the operations of client " + id + ", because PBFT_CLIENT is set.");
    }

    /** Jars that are only named in the environment do not start a replay, which may take hours. */
    private boolean replays() {
        return replay
                || Stream.of("--service", "--backup")
                        .anyMatch(spec.commandLine().getParseResult()::hasMatchedOption);
    }

    private static long parseTime(String option, String text) {
        try {
            return OffsetDateTime.parse(text.contains("T") ? text : text + "T00:00Z")
                    .toInstant()
                    .toEpochMilli();
        } catch (DateTimeException | ArithmeticException e) {
            throw CliException.usage(
                    option + ": expected a time such as 2026-01-31 or 2026-01-31T12:00:00Z, found " + text, e);
        }
    }
}
