package io.pbft.cli.backup;

import io.pbft.cli.cluster.ClientIdentity;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Failures;
import io.pbft.cli.support.InputFile;
import io.pbft.cli.support.ProgressReporter;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.RejectedException;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.NativeProvider;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft import}. */
@Command(
        name = "import",
        description = {
            "Import keys and values from JSON objects, as 'pbft export' prints them. Other keys are" + " not changed.",
            "The objects may be on one line each, pretty-printed or in an array, in UTF-8 or UTF-16. The import stops"
                    + " at the first invalid or rejected entry, and can safely be repeated."
        },
        footer = {"Examples:", "  pbft import --dir D all.jsonl", "  pbft export --dir OLD | pbft import --dir NEW"})
public final class ImportCommand implements Callable<Integer> {
    private static final Duration DEADLINE = Duration.ofSeconds(60);

    /** The maximum number of writes in flight. */
    private static final int OUTSTANDING_MAX = 500;

    private static final long OUTSTANDING_BYTES_MAX = 8L << 20;

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClientIdentity identity;

    @Parameters(
            index = "0",
            paramLabel = "FILE",
            arity = "0..1",
            defaultValue = "-",
            description = "The file to import; standard input by default.")
    private Path file;

    /** A write in flight. */
    private record PendingPut(long line, int bytes, CompletableFuture<Reply> reply) {}

    private final Deque<PendingPut> outstanding = new ArrayDeque<>();
    private long outstandingBytes;
    private long imported;

    @Override
    public Integer call() {
        NativeProvider.register();
        InputFile input = new InputFile(file);
        try (PbftClient client = PbftClient.connect(identity.config().withDeadline(DEADLINE));
                EntryReader entries = new EntryReader(input.open())) {
            send(client, entries);
        } catch (EntryReader.InvalidInput e) {
            throw CliException.usage(e.getMessage() + ". " + progress() + " Correct the input and import it again", e);
        } catch (IOException e) {
            throw input.unreadable(e);
        }
        spec.commandLine().getOut().println("imported " + Failures.count(imported, "key"));
        return Exit.OK;
    }

    private void send(PbftClient client, EntryReader entries) throws IOException {
        ProgressReporter passing = new ProgressReporter(spec.commandLine().getErr(), "imported", 0);
        long puts = 0;
        long bytes = 0;
        try {
            for (Optional<EntryReader.Entry> entry = entries.next(); entry.isPresent(); entry = entries.next()) {
                Bytes operation = entry.get().put().encode();
                awaitInFlightLimit(OUTSTANDING_MAX - 1, OUTSTANDING_BYTES_MAX - operation.size());
                outstanding.add(new PendingPut(entry.get().line(), operation.size(), client.submit(operation)));
                outstandingBytes += operation.size();
                bytes += operation.size();
                passing.onProgress(++puts, bytes);
            }
        } catch (IOException e) {
            awaitInFlightLimit(0, 0);
            throw e;
        }
        awaitInFlightLimit(0, 0);
    }

    /** Waits until at most {@code count} puts with at most {@code bytes} bytes are in flight. */
    private void awaitInFlightLimit(int count, long bytes) {
        while (outstanding.size() > count || (outstandingBytes > bytes && !outstanding.isEmpty())) {
            PendingPut first = outstanding.remove();
            outstandingBytes -= first.bytes();
            try {
                PbftClient.await(first.reply());
                imported++;
            } catch (PbftException e) {
                throw failure(first.line(), e);
            }
        }
    }

    private CliException failure(long line, PbftException cause) {
        String what = "line " + line + ": " + cause.getMessage() + ". " + progress()
                + (outstanding.isEmpty()
                        ? ""
                        : " Up to " + outstanding.size() + " later ones may have been imported too.");
        if (cause instanceof OperationFailedException) {
            return CliException.failed(what + " The service rejected this entry. Remove it from the input, or use"
                    + " --client to select a client that may write it");
        }
        boolean transientFailure = Failures.exitCode(cause) == Exit.UNREACHABLE
                || (cause instanceof RejectedException rejected
                        && rejected.reason() == RejectedException.Reason.RESULTS_FULL);
        return transientFailure
                ? CliException.unreachable(what + " Run the import again when the cluster is available", cause)
                : CliException.usage(what, cause);
    }

    private String progress() {
        return "Imported " + Failures.count(imported, "key") + " before it.";
    }
}
