package io.pbft.cli.kv;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.pbft.cli.cluster.ClientIdentityOptions;
import io.pbft.cli.cluster.ReceiptProofFile;
import io.pbft.cli.support.OutputFile;
import io.pbft.cli.support.StandardOutput;
import io.pbft.client.Certificate;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftException;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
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
    public static final String CERTIFICATE_HELP = "Write a quorum's signed answer to FILE, for pbft verify. Unlike a"
            + " receipt, it adds nothing to the ledger.";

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
            description = "Make the receipt or certificate verifiable with a cluster.json of this era, by saving the"
                    + " changes since then in FILE.eras (default: the era of the local cluster.json).")
    private Optional<Long> receiptFromEra = Optional.empty();

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    private Optional<Path> certificateFile = Optional.empty();

    /** Receives {@code --certificate}, which only some commands have. */
    public void requestCertificate(Path file) {
        certificateFile = Optional.of(file);
    }

    public Optional<Path> certificateFile() {
        return certificateFile;
    }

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
        if (receiptFile != null && certificateFile.isPresent()) {
            throw CliException.usage("expected --receipt or --certificate, found both");
        }
        Optional<Path> proofFile = receiptFile().or(() -> certificateFile);
        proofFile.ifPresent(file -> {
            String kind = certificateFile.isPresent() ? "certificate" : "receipt";
            OutputFile.requireProofOrEmpty(kind, certificateFile.isPresent() ? "PBFTCERT" : "PBFTRCPT", file);
            requireWritable("--" + kind, file);
        });
        if (receiptFromEra.isPresent() && (proofFile.isEmpty() || receiptFromEra.get() < 0)) {
            throw CliException.usage("--receipt-from-era requires --receipt or --certificate, and an era of 0 or more");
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
        if (receiptFile == null) {
            return true;
        }
        if (receipt.isEmpty()) {
            throw CliException.unreachable("the operation completed, but the reply has no receipt");
        }
        return save(
                "receipt", receiptFile, receipt.get().encode(), receipt.get().era(), config, err);
    }

    /** Works like {@link #saveReceipt}. Only a read with {@code --certificate} has a certificate. */
    @CanIgnoreReturnValue
    public boolean saveCertificate(Optional<Certificate> certificate, ClientConfig config, PrintWriter err) {
        return certificate
                .map(signed ->
                        save("certificate", certificateFile.orElseThrow(), signed.encode(), signed.era(), config, err))
                .orElse(true);
    }

    private boolean save(String kind, Path file, Bytes proof, long era, ClientConfig config, PrintWriter err) {
        try {
            DurableFiles.overwrite(file, proof.toByteArray(), DurableFiles.ownerOnly(file));
        } catch (IOException e) {
            err.println("pbft: the operation has completed, but its " + kind + " cannot be written to " + file + ": "
                    + e + ". The " + kind + ", in hexadecimal: " + proof.toHex());
            return false;
        }
        long fromEra = receiptFromEra.orElse(config.cluster().era().number());
        ReceiptProofFile.fetchAndSave(file, identity.clusterDirectory().configFile(), config, fromEra, era, err);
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
