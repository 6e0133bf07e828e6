package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Json;
import io.pbft.cli.text.ArgumentBytes;
import io.pbft.cli.text.TerminalText;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import java.io.PrintWriter;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.function.Predicate;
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
                    + " ordered but skipped, such as duplicates, are not listed. A client's name is shown if it was"
                    + " registered within the selected range."
        },
        footer = {
            "Examples:",
            "  pbft ledger show copy --genesis genesis.json --key greeting",
            "  pbft ledger show copy --genesis genesis.json --client 3 --since 2026-01-31"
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

    @Option(names = "--key", paramLabel = "KEY", description = "List only key-value operations on this key.")
    private Optional<String> key = Optional.empty();

    @Option(
            names = "--prefix",
            paramLabel = "PREFIX",
            description = "List only key-value operations under this prefix.")
    private Optional<String> prefix = Optional.empty();

    @Option(names = "--json", description = "Print one JSON object per operation.")
    private boolean json;

    @Override
    public Integer call() throws Exception {
        long sinceMillis = since.map(time -> parseTime("--since", time)).orElse(0L);
        long untilMillis = until.map(time -> parseTime("--until", time)).orElse(Long.MAX_VALUE);
        SignatureScheme scheme = new Ed25519();
        ClusterConfig genesis = ledger.genesis(scheme);
        LedgerReader reader = new LedgerReader(ledger.source());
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
            list(reader, tree, from, to, new OperationDescriber(genesis, head.config()));
            return Exit.OK;
        });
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

    private void list(LedgerReader reader, LedgerHead tree, long from, long to, OperationDescriber describer) {
        PrintWriter out = spec.commandLine().getOut();
        Optional<Bytes> exact = key.map(ArgumentBytes::toBytes);
        Bytes start = prefix.map(ArgumentBytes::toBytes).orElse(Bytes.EMPTY);
        Predicate<Bytes> selected =
                used -> used.startsWith(start) && exact.map(used::equals).orElse(true);
        try {
            LedgerScan.forEach(reader, tree, from, to, (record, body) -> {
                for (LedgerBody.Operation operation : body.operations(record)) {
                    if (client.map(id -> id == operation.leaf().client()).orElse(true)
                            && ((key.isEmpty() && prefix.isEmpty())
                                    || OperationDescriber.keys(operation).stream()
                                            .anyMatch(selected))) {
                        print(out, record.index(), operation, describer);
                    }
                    describer.learnNames(operation);
                }
                if (out.checkError()) {
                    throw new CancellationException();
                }
            });
        } catch (CancellationException e) {
            // Main reports the write error, unless the reader has only closed the pipe.
        }
    }

    private void print(PrintWriter out, long entry, LedgerBody.Operation operation, OperationDescriber describer) {
        ReplyLeaf leaf = operation.leaf();
        OperationDescriber.Identity who = describer.identity(operation);
        Optional<String> result = describer.result(operation);
        String what = OperationDescriber.text(operation);
        if (!json) {
            out.println(TerminalText.escapeLine(Instant.ofEpochMilli(leaf.timeMillis()) + "  seq " + leaf.seq() + "  "
                    + who.describe(leaf.client()) + "  " + leaf.outcome()
                    + result.map(text -> " (" + text + ")").orElse("") + "  " + what));
            return;
        }
        ObjectNode line = Json.object()
                .put("entry", entry)
                .put("seq", leaf.seq())
                .put("timeMillis", leaf.timeMillis())
                .put("client", leaf.client());
        operation.key().ifPresent(signer -> line.put("clientKey", signer.toString()));
        if (!who.name().isEmpty()) {
            line.put("name", who.name());
        }
        if (!who.organization().isEmpty()) {
            line.put("organization", who.organization());
        }
        line.put("operation", what).put("operationHex", operation.bytes().toHex());
        line.put("outcome", leaf.outcome().name());
        result.ifPresent(text -> line.put("result", text));
        Json.print(out, line.put("resultDigest", leaf.result().toHex()));
    }
}
