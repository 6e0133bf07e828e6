package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ReceiptProofFile;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Json;
import io.pbft.client.ClientConfig;
import io.pbft.client.NotSentException;
import io.pbft.client.OperationFailedException;
import io.pbft.client.OutcomeUnknownException;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.ReadTimeoutException;
import io.pbft.client.Receipt;
import io.pbft.client.RejectedException;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Function;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** Base class of the commands that execute one key-value operation, print its result and return an exit code. */
public abstract class KvCommand implements Callable<Integer> {
    /** Keeps the command from waiting on close for an operation that has already timed out. */
    private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(200);

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClientOptions options;

    @Mixin
    private EncodingOptions encodingOptions;

    /** @throws IllegalArgumentException if the arguments do not form a valid operation */
    abstract KvOperation operation();

    /** Returns how to submit the operation. Writes must use {@link ReadMode#ORDERED}. */
    ReadMode readMode(boolean withReceipt) {
        return ReadMode.ORDERED;
    }

    /** Prints the result to {@code out}, adds it to {@code document}, and returns the exit code. */
    abstract int printResult(KvResult result, PrintWriter out, ObjectNode document);

    EncodingOptions encodingOptions() {
        return encodingOptions;
    }

    CommandSpec spec() {
        return spec;
    }

    @Override
    public final Integer call() {
        KvOperation operation;
        try {
            operation = operation();
        } catch (IllegalArgumentException e) {
            throw CliException.usage(e.getMessage() + "; nothing was sent", e);
        }
        options.receiptFile().ifPresent(file -> requireWritable("--receipt", file));
        ReadMode mode = readMode(options.receiptFile().isPresent());
        ClientConfig config = options.config().withCloseTimeout(CLOSE_TIMEOUT);
        long fromEra = options.receiptFromEra().orElse(config.cluster().era().number());
        Reply reply;
        try (PbftClient client = PbftClient.connect(config)) {
            Bytes payload = operation.encode();
            reply = mode == ReadMode.FAST ? client.query(payload, mode) : client.call(payload);
        } catch (OperationFailedException e) {
            saveReceipt(e.receipt(), config, fromEra);
            throw CliException.failed("the service rejected the operation: " + e.getMessage());
        } catch (RejectedException e) {
            saveReceipt(e.receipt(), config, fromEra);
            if (e.reason() == RejectedException.Reason.SESSION_IN_FUTURE
                    && e.receipt().isPresent()) {
                throw CliException.usage(
                        clockAheadMessage(e.receipt().get().leaf().timeMillis()), e);
            }
            throw e;
        } catch (NotSentException e) {
            throw CliException.unreachable(unreachableMessage("The request was not sent and will not be executed"), e);
        } catch (ReadTimeoutException e) {
            throw CliException.unreachable(unreachableMessage("Reads have no side effects, so it is safe to retry"), e);
        } catch (OutcomeUnknownException e) {
            throw CliException.unreachable(
                    unreachableMessage("The outcome is unknown. The operation may have been executed or may still be"
                            + " executed, at most once"),
                    e);
        }
        saveReceipt(reply.receipt(), config, fromEra);
        ObjectNode document = Json.object();
        PrintWriter out = spec.commandLine().getOut();
        document.put("ok", true);
        int exit = printResult(
                KvResult.decode(reply.result()),
                options.json() ? new PrintWriter(PrintWriter.nullWriter()) : out,
                document);
        if (options.json()) {
            document.put("ok", exit == Exit.OK);
            document.put("seq", reply.seq());
            document.put("timeMillis", reply.timeMillis());
            options.receiptFile().ifPresent(file -> document.put("receipt", file.toString()));
            Json.print(out, document);
        }
        out.flush();
        return exit;
    }

    private static String clockAheadMessage(long agreedMillis) {
        Instant localTime = Instant.now().truncatedTo(ChronoUnit.SECONDS);
        Instant agreed = Instant.ofEpochMilli(agreedMillis).truncatedTo(ChronoUnit.SECONDS);
        return "the replicas rejected the request, because this machine's clock reads " + localTime + ", which is "
                + Duration.between(agreed, localTime).toSeconds() + " s ahead of the cluster's agreed time, " + agreed
                + ". Nothing was changed. Synchronize the clock (check with timedatectl) and retry";
    }

    private String unreachableMessage(String certain) {
        return "too few replicas sent matching replies within "
                + options.timeout().toMillis() / 1000.0
                + " s. " + certain + "."
                + options.identity()
                        .connectionProblem()
                        .map(problem -> " " + problem + ".")
                        .orElse("") + " See: pbft status --dir "
                + options.directory();
    }

    static void requireWritable(String option, Path file) {
        Path parent = file.toAbsolutePath().getParent();
        if (Files.isDirectory(file) || parent == null || !Files.isDirectory(parent)) {
            throw CliException.usage(option + ": " + file
                    + " cannot be written: expected a file in a directory that exists; nothing was sent");
        }
    }

    /**
     * Saves the receipt. If the file cannot be written, the error message includes the receipt so that it is not lost.
     */
    private void saveReceipt(Optional<Receipt> receipt, ClientConfig config, long fromEra) {
        Optional<Path> file = options.receiptFile();
        if (file.isEmpty()) {
            return;
        }
        if (receipt.isEmpty()) {
            throw CliException.unreachable("the operation completed, but the reply has no receipt");
        }
        try {
            Files.write(file.get(), receipt.get().encode().toByteArray());
        } catch (IOException e) {
            throw CliException.usage("the operation was executed, but its receipt cannot be written to " + file.get()
                    + ": " + e + ". The receipt, in hexadecimal: "
                    + receipt.get().encode().toHex());
        }
        ReceiptProofFile.fetchAndSave(
                file.get(),
                options.identity().clusterDirectory().configFile(),
                config,
                fromEra,
                receipt.get().era(),
                spec.commandLine().getErr());
    }

    /** Returns a notice for an empty result, which helps the user spot a mistyped {@code prefix}. */
    public static String noKeysMessage(Bytes prefix, Function<Bytes, String> show) {
        return "pbft: there is no key" + (prefix.isEmpty() ? "" : " that begins with " + show.apply(prefix));
    }

    /** Reports a result of the wrong type, which cannot occur while at most f replicas are faulty. */
    public static IllegalStateException unexpectedResultError(KvResult result) {
        return new IllegalStateException(
                "the service answered with " + result.getClass().getSimpleName());
    }
}
