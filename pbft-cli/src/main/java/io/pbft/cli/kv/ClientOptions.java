package io.pbft.cli.kv;

import io.pbft.cli.cluster.ClientIdentityOptions;
import io.pbft.cli.support.CliException;
import io.pbft.client.ClientConfig;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Options shared by the key-value commands. */
final class ClientOptions {
    private static final BigDecimal TIMEOUT_SECONDS_MAX = BigDecimal.valueOf(1_000_000);

    @Mixin
    private ClientIdentityOptions identity;

    @Option(
            names = "--timeout",
            paramLabel = "SECONDS",
            defaultValue = "10",
            description = "Seconds to wait for the result, such as 2.5 (${DEFAULT-VALUE}).")
    private BigDecimal timeoutSeconds;

    @Option(
            names = "--receipt",
            paramLabel = "FILE",
            description = "Write the replicas' proof of the result to FILE, for pbft verify.")
    private @Nullable Path receiptFile;

    @Option(
            names = "--receipt-from-era",
            paramLabel = "ERA",
            description = "Make the receipt verifiable with a cluster.json of this era, by saving the changes since"
                    + " then in FILE.eras (default: the era of the local cluster.json).")
    private Optional<Long> receiptFromEra = Optional.empty();

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    ClientIdentityOptions identity() {
        return identity;
    }

    boolean json() {
        return json;
    }

    Optional<Path> receiptFile() {
        return Optional.ofNullable(receiptFile);
    }

    Optional<Long> receiptFromEra() {
        if (receiptFromEra.isPresent() && (receiptFile == null || receiptFromEra.get() < 0)) {
            throw CliException.usage("--receipt-from-era requires --receipt and an era of 0 or more");
        }
        return receiptFromEra;
    }

    String directory() {
        return identity.clusterDirectory().path().toString();
    }

    Duration timeout() {
        if (timeoutSeconds.signum() <= 0 || timeoutSeconds.compareTo(TIMEOUT_SECONDS_MAX) > 0) {
            throw CliException.usage("--timeout: expected seconds above 0 and up to " + TIMEOUT_SECONDS_MAX + ", found "
                    + timeoutSeconds);
        }
        return Duration.ofMillis(Math.max(1, timeoutSeconds.movePointRight(3).longValue()));
    }

    /** @throws CliException if the client is not in {@code cluster.json} */
    ClientConfig config() {
        return identity.config().withDeadline(timeout());
    }
}
