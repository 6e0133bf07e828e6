package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.client.ClientConfig;
import io.pbft.client.NotSentException;
import io.pbft.client.OperationFailedException;
import io.pbft.client.OutcomeUnknownException;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.ReadTimeoutException;
import io.pbft.client.RejectedException;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.Callable;
import java.util.function.Function;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** Base class of the commands that execute one key-value operation, print its result and return an exit code. */
public abstract class KvCommand implements Callable<Integer> {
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
        ReadMode mode = readMode(options.receiptFile().isPresent());
        ClientConfig config = options.configForOneCall();
        PrintWriter err = spec.commandLine().getErr();
        Reply reply;
        try (PbftClient client = PbftClient.connect(config)) {
            Bytes payload = operation.encode();
            reply = mode == ReadMode.FAST ? client.query(payload, mode) : client.call(payload);
        } catch (OperationFailedException e) {
            options.saveReceipt(e.receipt(), config, err);
            throw CliException.failed("the service rejected the operation: " + e.getMessage());
        } catch (RejectedException e) {
            options.saveReceipt(e.receipt(), config, err);
            if (e.reason() == RejectedException.Reason.SESSION_IN_FUTURE
                    && e.receipt().isPresent()) {
                throw CliException.usage(
                        clockAheadMessage(e.receipt().get().leaf().timeMillis()), e);
            }
            throw e;
        } catch (NotSentException e) {
            throw CliException.unreachable(
                    options.unreachableMessage(e, "The request was not sent and will not be executed"), e);
        } catch (ReadTimeoutException e) {
            throw CliException.unreachable(
                    options.unreachableMessage(e, "Reads have no side effects, so it is safe to retry"), e);
        } catch (OutcomeUnknownException e) {
            throw CliException.unreachable(
                    options.unreachableMessage(
                            e,
                            "The outcome is unknown. The operation may have been executed or may still be"
                                    + " executed, at most once"),
                    e);
        }
        options.saveReceipt(reply.receipt(), config, err);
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
