package io.pbft.cli.backup;

import io.pbft.audit.history.DecodedOperation;
import io.pbft.cli.support.InputFile;
import io.pbft.cli.text.Durations;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.service.Service;
import io.pbft.support.CliException;
import io.pbft.support.text.ArgumentBytes;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The question that a receipt or certificate must answer. Valid signatures also fit an old answer or a different request. */
final class ReceiptQuestion {
    @Option(
            names = "--service",
            paramLabel = "NAME",
            description = "Require an answer of this service (default with a request: the unnamed service).")
    private Optional<String> service = Optional.empty();

    @Option(names = "--request", paramLabel = "TEXT", description = "Require an answer to exactly this request.")
    private Optional<String> requestText = Optional.empty();

    @Option(names = "--request-file", paramLabel = "FILE", description = "Read that request from FILE, byte for byte.")
    private Optional<Path> requestFile = Optional.empty();

    @Option(
            names = "--max-age",
            paramLabel = "DURATION",
            description = "Require an answer whose time is within this duration of now, such as 5m.")
    private Optional<String> ageMax = Optional.empty();

    @Option(names = "--client-id", paramLabel = "ID", description = "Require an answer to this client.")
    private Optional<Integer> client = Optional.empty();

    @Option(
            names = "--outcome",
            paramLabel = "NAME",
            description = "Require this outcome, such as failed (default with a request: executed).")
    private Optional<Outcome> outcome = Optional.empty();

    @Option(names = "--query", description = "Accept a certificate, because the request is a query and not a command.")
    private boolean isQuery;

    boolean isPresent() {
        return isQuery
                || service.isPresent()
                || hasRequest()
                || hasMaxAge()
                || client.isPresent()
                || outcome.isPresent();
    }

    boolean hasRequest() {
        return requestText.isPresent() || requestFile.isPresent();
    }

    boolean hasMaxAge() {
        return ageMax.isPresent();
    }

    /** Returns the reason why a correctly signed receipt does not answer the question, or empty if it does. */
    Optional<String> mismatch(Receipt receipt, boolean isCertificate, Instant now) {
        Optional<Bytes> request = request();
        // A gateway could send the bytes of a command as a query, instead of executing it or after doing so.
        if (isCertificate && request.isPresent() && !isQuery) {
            return Optional.of(
                    "only a receipt proves the outcome of a command. If your request is a query, add --query");
        }
        // An administrator's operation never reaches a service, even if it has the bytes of a request.
        if ((service.isPresent() || request.isPresent())
                && (receipt.leaf().client() >= Administrators.FIRST_ID
                        || !DecodedOperation.serviceOf(receipt.operation()).equals(service.orElse("")))) {
            return Optional.of("it is for a different service");
        }
        Bytes proven = Service.withoutPrefix(receipt.operation());
        if (request.isPresent() && !request.get().equals(proven)) {
            return Optional.of("it is for a different request, which has " + proven.size() + " bytes");
        }
        if (client.isPresent() && client.get() != receipt.leaf().client()) {
            return Optional.of("it is for a different client");
        }
        Outcome found = receipt.leaf().outcome();
        Outcome expected = outcome.orElse(request.isPresent() ? Outcome.EXECUTED : found);
        if (found != expected) {
            return Optional.of("its outcome is " + found + ", not " + expected);
        }
        Duration age = Duration.between(Instant.ofEpochMilli(receipt.leaf().timeMillis()), now);
        return ageMax.map(text -> Durations.parse("--max-age", text, "0s", "99999d"))
                .filter(limit -> age.abs().compareTo(limit) > 0)
                .map(limit -> "its age of " + age.toSeconds() + " s is not within --max-age");
    }

    private Optional<Bytes> request() {
        if (requestFile.isEmpty()) {
            return requestText.map(ArgumentBytes::toBytes);
        }
        if (requestText.isPresent()) {
            throw CliException.usage("expected --request or --request-file, found both");
        }
        return Optional.of(new InputFile(requestFile.get()).readStart(Limits.OPERATION_BYTES_MAX + 1));
    }
}
