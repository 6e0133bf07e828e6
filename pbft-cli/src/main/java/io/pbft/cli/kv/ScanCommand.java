package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.ReadModeOption;
import io.pbft.cli.text.Encoding;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

/** {@code pbft scan}. */
@Command(
        name = "scan",
        description = "Print the keys that start with a prefix, and their values.",
        footer = {
            "Examples:",
            "  pbft scan --dir D",
            "  pbft scan --dir D user/ --limit 100",
            "  pbft scan --dir D user/ --limit 100 --after user/zoe",
            "",
            "Each page of up to 1000 keys or 256 KiB is a consistent snapshot, and a receipt covers one page. If"
                    + " keys remain, a notice on standard error shows how to continue.",
            "Control characters and bytes that are not text are shown as \\n, \\t, \\x00;",
            "--encoding and --json show every byte."
        })
public final class ScanCommand extends KvCommand {
    @Mixin
    private ReadModeOption read;

    @Parameters(
            index = "0",
            paramLabel = "PREFIX",
            arity = "0..1",
            defaultValue = "",
            description = "The key prefix (default: all keys).")
    private String prefix;

    @Option(names = "--limit", paramLabel = "N", description = "Print at most N keys (default: all).")
    private int limit = Integer.MAX_VALUE;

    @Option(names = "--after", paramLabel = "KEY", description = "Return only keys that sort after KEY.")
    private @Nullable String after;

    @Option(names = "--after-hex", paramLabel = "HEX", description = "Like --after, with the key in hexadecimal.")
    private @Nullable String afterHex;

    private int printedCount;
    private Optional<KvOperation> nextPage = Optional.empty();

    @Override
    KvOperation.Scan operation() {
        CliException.checkRange("--limit", limit, 1, Integer.MAX_VALUE);
        if (after != null && afterHex != null) {
            throw new ParameterException(spec().commandLine(), "expected --after or --after-hex, found both");
        }
        Optional<Bytes> last = afterHex == null
                ? Optional.ofNullable(after).map(word -> encodingOptions().decodeArgument("--after", word))
                : Optional.of(Encoding.HEX.decode(afterHex));
        return pageAfter(last);
    }

    private KvOperation.Scan pageAfter(Optional<Bytes> last) {
        int entries = Math.min(limit - printedCount, KvOperation.SCAN_ENTRIES_MAX);
        return new KvOperation.Scan(encodingOptions().decodeArgument("PREFIX", prefix), last, entries);
    }

    @Override
    Optional<KvOperation> continuation() {
        return nextPage;
    }

    @Override
    ReadMode readMode(boolean withReceipt) {
        return read.mode(withReceipt);
    }

    @Override
    int printResult(KvResult result, PrintWriter out, ObjectNode document) {
        if (!(result instanceof KvResult.Entries found)) {
            throw unexpectedResultError(result);
        }
        ArrayNode entries = document.withArrayProperty("entries");
        for (KvResult.Entry entry : found.entries()) {
            if (options().json()) {
                ObjectNode row = entries.addObject();
                encodingOptions().putEncoded(row, "key", entry.key());
                encodingOptions().putEncoded(row, "value", entry.value());
            } else {
                out.print(escapeForLine(entry.key()) + "\t" + escapeForLine(entry.value()) + System.lineSeparator());
            }
        }
        out.flush();
        printedCount += found.entries().size();
        document.put("more", found.more());
        nextPage = Optional.empty();
        if (found.more()) {
            return continueAfter(found.entries().get(found.entries().size() - 1).key());
        }
        if (printedCount == 0) {
            KvOperation.Scan scan = operation();
            String behind = scan.after()
                    .map(key -> " after " + encodingOptions().formatForMessage(key))
                    .orElse("");
            spec().commandLine()
                    .getErr()
                    .println(noKeysMessage(scan.prefix(), encodingOptions()::formatForMessage) + behind);
        }
        return Exit.OK;
    }

    private int continueAfter(Bytes last) {
        PrintWriter err = spec().commandLine().getErr();
        if (printedCount == limit) {
            err.println("pbft: more keys remain. Continue with " + continuationOption(last));
        } else if (options().receiptFile().isPresent()) {
            err.println("pbft: the output is incomplete, because a receipt covers only one page. Pass --limit "
                    + printedCount + " to request that page, and continue with " + continuationOption(last));
            return Exit.USAGE;
        } else {
            nextPage = Optional.of(pageAfter(Optional.of(last)));
        }
        return Exit.OK;
    }

    private String escapeForLine(Bytes bytes) {
        return TerminalText.escapeLine(encodingOptions().encoding().encode(bytes));
    }

    /** Returns the shell-quoted option that continues the scan after {@code last}. */
    private String continuationOption(Bytes last) {
        String words = encodingOptions().encoding().encode(last);
        boolean plain = !words.startsWith("-") && words.equals(TerminalText.escapeLine(words));
        return plain ? "--after '" + words.replace("'", "'\\''") + "'" : "--after-hex " + last.toHex();
    }
}
