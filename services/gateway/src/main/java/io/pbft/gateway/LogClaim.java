package io.pbft.gateway;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.client.ClosedException;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.Reply;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Binds the gateway's client to its log, and detects a binding to a different log. The replicas refuse the operations of a
 * wrong log themselves, so the checks only serve to bind an idle gateway and to end a useless one with an explanation.
 */
final class LogClaim {
    private static final Logger LOG = LoggerFactory.getLogger(LogClaim.class);
    private static final String ID_FILE = "log-id";
    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);
    private static final Duration DEADLINE = Duration.ofSeconds(10);

    final long id;
    private final Path directory;
    private final Optional<String> replaced;
    private volatile boolean accepted;

    /**
     * Reads the ID of the log, or makes a new one durable before any request can carry it.
     *
     * @param replaced the name of the binding that this log may replace
     */
    LogClaim(Path directory, Optional<String> replaced) {
        this.directory = directory;
        this.replaced = replaced;
        Path file = directory.resolve(ID_FILE);
        try {
            if (!Files.exists(file)) {
                String text = Long.toHexString(1 + new SecureRandom().nextLong(LogBinding.LOG_MAX)) + "\n";
                DurableFiles.replace(file, text.getBytes(StandardCharsets.UTF_8), DurableFiles.ownerOnly(directory));
            }
            String text = Files.readString(file, StandardCharsets.ISO_8859_1).strip();
            if (!text.matches("[1-9a-f][0-9a-f]{0,8}")) {
                throw new StorageFailure(file + " is corrupt. Delete it, and start the gateway again. The keys remain");
            }
            id = Long.parseLong(text, 16);
        } catch (IOException e) {
            throw new StorageFailure(
                    "cannot use " + file + ": " + Phrases.describeFileError(e)
                            + ". Check its permissions and the free space, and start the gateway again",
                    e);
        }
    }

    /** Prevents a new log from inheriting the ID of a deleted one. */
    static void discardId(Path directory) throws IOException {
        Files.deleteIfExists(directory.resolve(ID_FILE));
    }

    /** Returns whether the cluster has answered that it accepts this log. */
    boolean isAccepted() {
        return accepted;
    }

    /**
     * Checks the binding until the thread is interrupted or the client is closed.
     *
     * @param beforeBinding runs after each check that has not refused the log
     * @throws CliException if the client is bound to a different log
     */
    void maintain(PbftClient client, int clientId, Runnable beforeBinding) throws InterruptedException {
        while (true) {
            try {
                Optional<LogBinding> other = read(client).filter(binding -> binding.log() != id);
                Optional<String> name = other.filter(binding -> !binding.equals(LogBinding.NONE))
                        .map(LogBinding::name);
                if (name.isPresent() && !name.equals(replaced)) {
                    throw refusal(clientId, name.get());
                }
                accepted = name.isEmpty();
                beforeBinding.run();
                if (other.isPresent()) {
                    await(client.submit(other.get().encode(), DEADLINE));
                    LOG.info("Bound client {} to the log in {}", clientId, directory);
                    name.ifPresent(
                            old -> LOG.warn("Replaced the log {}. Retries of its requests execute again here", old));
                    accepted = true;
                }
            } catch (ClosedException e) {
                return;
            } catch (PbftException e) {
                LOG.debug("The next check of the log's binding follows shortly", e);
            }
            Thread.sleep(CHECK_INTERVAL);
        }
    }

    /** Returns empty for a read-only client, and below feature level 8, at which a service receives the query. */
    private static Optional<LogBinding> read(PbftClient client) {
        try {
            return LogBinding.decode(await(client.readWithoutOrdering(LogBinding.QUERY, DEADLINE))
                    .result());
        } catch (OperationFailedException e) {
            return Optional.empty();
        }
    }

    private static Reply await(CompletableFuture<Reply> call) {
        try {
            return PbftClient.await(call);
        } finally {
            // After an interrupt, the open call would delay the closing of the client.
            call.cancel(false);
        }
    }

    private CliException refusal(int client, String bound) {
        return CliException.usage("cannot use the idempotency keys in " + directory + ", because client " + client
                + " is bound to the log " + bound + " of a different gateway, whose retries would execute again here."
                + " Name that gateway's directory with --data, or give this gateway its own client. If that directory"
                + " is lost or obsolete, wait until its callers stop retrying, and start once with --replace-log "
                + bound);
    }
}
