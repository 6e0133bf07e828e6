package io.pbft.gateway;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.client.Certificate;
import io.pbft.client.OperationFailedException;
import io.pbft.client.OutcomeUnknownException;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.Receipt;
import io.pbft.client.RejectedException;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.support.text.Json;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * The outcome of an operation or query, as {@code pbft call} and the gateway report it.
 *
 * @param error the explanation, unless the operation was executed
 * @param reply the result and its position, if the operation was executed or its failure has a receipt or certificate
 */
public record Answer(Kind kind, String error, Optional<Reply> reply) {
    public enum Kind {
        EXECUTED("executed", 200),
        /** The service refused the operation, which changed nothing. */
        FAILED("failed", 422),
        /** The operation was not executed and never will be. */
        REJECTED("rejected", 503),
        /** The operation was sent, and no reply has arrived. */
        TIMED_OUT("unknown", 504),
        /** The operation was sent, and the replicas can no longer report its outcome. */
        LOST("unknown", 502);

        final String outcome;
        public final int status;

        Kind(String outcome, int status) {
            this.outcome = outcome;
            this.status = status;
        }
    }

    Answer(Kind kind, String error) {
        this(kind, error, Optional.empty());
    }

    /** Sends an operation that has no idempotency key, or an unordered query. */
    public static CompletableFuture<Answer> send(PbftClient client, Bytes operation, boolean ordered) {
        return outcomeOf(ordered ? client.submit(operation) : client.read(operation, ReadMode.FAST));
    }

    /** Converts a call. Requires the client's own future, because a dependent stage would wrap the exception. */
    public static CompletableFuture<Answer> outcomeOf(CompletableFuture<Reply> call) {
        return call.handle(
                (reply, failure) -> failure == null ? new Answer(Kind.EXECUTED, "", Optional.of(reply)) : of(failure));
    }

    /**
     * Runs a query without ordering before it is ordered for a receipt, because ordering would execute a command. Returns an
     * answer if the query must not be ordered.
     */
    public static CompletableFuture<Optional<Answer>> refuseCommand(PbftClient client, Bytes query) {
        if (!TypedOperations.mayBeCommand(query)) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        // FAST would often be ordered under write load, so the ledger would contain the query twice.
        return outcomeOf(client.read(query, ReadMode.FAST_RESULT_ONLY)).thenApply(answer -> {
            boolean ran = answer.kind() == Kind.EXECUTED || answer.kind() == Kind.FAILED;
            boolean isQuery = ran && !answer.code().equals(Optional.of(Rejection.NOT_A_QUERY));
            return isQuery ? Optional.empty() : Optional.of(answer);
        });
    }

    /** Converts the receipt of an executed or failed operation. */
    public static Answer of(Receipt receipt) {
        Optional<Reply> reply = Optional.of(
                new Reply(receipt.result(), receipt.leaf().seq(), receipt.leaf().timeMillis(), Optional.of(receipt)));
        return receipt.leaf().outcome() == Outcome.EXECUTED
                ? new Answer(Kind.EXECUTED, "", reply)
                : new Answer(Kind.FAILED, receipt.result().toUtf8(), reply);
    }

    /** Converts the certificate of an executed or failed query. */
    public static Answer of(Certificate certificate) {
        Optional<Reply> reply = Optional.of(new Reply(
                certificate.result(), 0, certificate.timeMillis(), Optional.empty(), Optional.of(certificate)));
        return certificate.outcome() == Outcome.EXECUTED
                ? new Answer(Kind.EXECUTED, "", reply)
                : new Answer(Kind.FAILED, certificate.result().toUtf8(), reply);
    }

    /** Converts an exception of the client. */
    static Answer of(Throwable failure) {
        String message = String.valueOf(failure.getMessage());
        if (failure instanceof OperationFailedException failed) {
            return failed.receipt()
                    .map(Answer::of)
                    .or(() -> failed.certificate().map(Answer::of))
                    .orElseGet(() -> new Answer(Kind.FAILED, message))
                    .asReported();
        }
        if (failure instanceof RejectedException rejected
                && rejected.reason() != RejectedException.Reason.RESULTS_FULL) {
            return new Answer(Kind.LOST, message + ". An earlier or later copy may be executed, at most once");
        }
        return new Answer(failure instanceof OutcomeUnknownException ? Kind.TIMED_OUT : Kind.REJECTED, message);
    }

    /** Reports a failure as rejected if no service has seen the operation, so that the caller may repeat it with the same key. */
    public Answer asReported() {
        return code().filter(Set.of(ServiceCondition.SUSPENDED_CODE, LogBinding.WRONG_LOG_CODE)::contains)
                        .isPresent()
                ? new Answer(Kind.REJECTED, error, reply)
                : this;
    }

    public Optional<String> code() {
        return Rejection.codeOf(error);
    }

    /** Returns whether the operation has changed nothing and can succeed later, so that its idempotency key stays unused. */
    boolean isRetryable() {
        return kind == Kind.REJECTED || code().equals(Optional.of(ServiceCondition.BUILDING_CODE));
    }

    public Optional<Receipt> receipt() {
        return reply.flatMap(Reply::receipt);
    }

    public Optional<Certificate> certificate() {
        return reply.flatMap(Reply::certificate);
    }

    public ObjectNode toJson(Payloads.Style style) {
        ObjectNode document = Json.object().put("outcome", kind.outcome);
        if (kind == Kind.EXECUTED) {
            Payloads.put(document, "result", reply.orElseThrow().result(), style);
        } else {
            document.put("error", error);
            code().ifPresent(code -> document.put("code", code));
        }
        reply.filter(known -> known.certificate().isEmpty()).ifPresent(known -> document.put("seq", known.seq()));
        reply.ifPresent(known -> document.put("timeMillis", known.timeMillis()));
        return document;
    }
}
