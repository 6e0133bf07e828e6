package io.pbft.cli.kv;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.pbft.cli.cluster.ClientIdentityOptions;
import io.pbft.cli.cluster.ReceiptProofFile;
import io.pbft.cli.support.OutputFile;
import io.pbft.cli.support.StandardOutput;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftException;
import io.pbft.client.Receipt;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.IOException;
import java.io.PrintWriter;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Options shared by the key-value commands and {@code pbft call}. */
public final class ClientOptions {
    private static final BigDecimal TIMEOUT_SECONDS_MAX = BigDecimal.valueOf(1_000_000);

    /** Keeps the command from waiting on close for an operation that has already timed out. */
    private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(200);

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

    public boolean json() {
        return json;
    }

    public Optional<Path> receiptFile() {
        return Optional.ofNullable(receiptFile);
    }

    boolean requestsReceipt() {
        return receiptFile != null || receiptFromEra.isPresent();
    }

    String directory() {
        return identity.clusterDirectory().path().toString();
    }

    Duration timeout() {
        return toTimeout(timeoutSeconds);
    }

    /** Converts the value of a {@code --timeout} option. */
    public static Duration toTimeout(BigDecimal timeoutSeconds) {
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

    /** Returns the configuration for a single call, after checking that the call's receipt could be saved. */
    public ClientConfig configForOneCall() {
        receiptFile().ifPresent(file -> {
            OutputFile.requireReceiptOrEmpty("--receipt", file);
            requireWritable("--receipt", file);
        });
        if (receiptFromEra.isPresent() && (receiptFile == null || receiptFromEra.get() < 0)) {
            throw CliException.usage("--receipt-from-era requires --receipt and an era of 0 or more");
        }
        return config().withCloseTimeout(CLOSE_TIMEOUT);
    }

    static void requireWritable(String option, Path file) {
        Path parent = file.toAbsolutePath().getParent();
        if (Files.isDirectory(file) || parent == null || !Files.isDirectory(parent)) {
            throw CliException.usage(option + ": " + file
                    + " cannot be written: expected a file in a directory that exists; nothing was sent");
        }
    }

    /** Describes a timeout. {@code operationState} describes the operation's state. */
    String unreachableMessage(PbftException cause, String operationState) {
        ClusterConfig cluster = config().cluster();
        boolean mayHaveBudget =
                cluster.charter().exists() && cluster.parameters().hasLedger();
        return "too few replicas sent matching replies within " + timeout().toMillis() / 1000.0 + " s. "
                + operationState + "."
                + (mayHaveBudget && String.valueOf(cause.getMessage()).contains("ledger budget")
                        ? " Your operator can check with 'pbft config' whether a ledger budget is used up."
                        : "")
                + connectionAdvice();
    }

    /** Probes the replicas, and returns the sentences that end the message of a failed call. */
    public String connectionAdvice() {
        return identity.connectionProblem().map(problem -> " " + problem + ".").orElse("") + " See: pbft status --dir "
                + directory();
    }

    /**
     * Saves the receipt, if the user has requested one. If the file cannot be written, this prints the receipt so that it is
     * not lost, and returns false.
     */
    @CanIgnoreReturnValue
    public boolean saveReceipt(Optional<Receipt> receipt, ClientConfig config, PrintWriter err) {
        Optional<Path> file = receiptFile();
        if (file.isEmpty()) {
            return true;
        }
        if (receipt.isEmpty()) {
            throw CliException.unreachable("the operation completed, but the reply has no receipt");
        }
        try {
            DurableFiles.overwrite(
                    file.get(), receipt.get().encode().toByteArray(), DurableFiles.ownerOnly(file.get()));
        } catch (IOException e) {
            err.println("pbft: the operation has completed, but its receipt cannot be written to " + file.get()
                    + ": " + e + ". The receipt, in hexadecimal: "
                    + receipt.get().encode().toHex());
            return false;
        }
        ReceiptProofFile.fetchAndSave(
                file.get(),
                identity.clusterDirectory().configFile(),
                config,
                receiptFromEra.orElse(config.cluster().era().number()),
                receipt.get().era(),
                err);
        return true;
    }

    /** Returns the exit code of a write that took effect. After 1 or 2, a script would assume that it may repeat the write. */
    public static int exitCodeOfWrite(boolean isReceiptSaved, CommandLine command) {
        Optional<IOException> failure =
                StandardOutput.firstWriteError(command.getOut()).filter(e -> !StandardOutput.isClosedPipe(e));
        failure.ifPresent(e -> command.getErr()
                .println("pbft: the operation was executed, but " + StandardOutput.writeErrorMessage(e)));
        return isReceiptSaved && failure.isEmpty() ? Exit.OK : Exit.UNREACHABLE;
    }
}
