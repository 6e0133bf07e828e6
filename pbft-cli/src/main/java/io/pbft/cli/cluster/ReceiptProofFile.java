package io.pbft.cli.cluster;

import io.pbft.cli.support.InputFile;
import io.pbft.client.ClientConfig;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.support.cluster.ClientKey;
import io.pbft.support.cluster.EraHistoryQuery;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Phrases;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * The file {@code RECEIPT.eras}, which holds the era transition proofs that lead from an earlier {@code cluster.json}
 * to the replicas that signed a receipt. It is a separate file, so that existing verifiers can read the receipt.
 * Evidence from a ledger is accompanied by the same kind of file.
 */
public final class ReceiptProofFile {
    private ReceiptProofFile() {}

    public static Path pathFor(Path receipt) {
        return receipt.resolveSibling(receipt.getFileName() + ".eras");
    }

    /** Fetches and saves the proofs, if any are needed. The operation has been executed, so a failure only warns. */
    public static void fetchAndSave(
            Path receipt, Path configFile, ClientConfig client, long fromEra, long receiptEra, PrintWriter err) {
        if (fromEra >= receiptEra || !Files.isRegularFile(receipt)) {
            return;
        }
        ClientKey key = new ClientKey(client.clientId(), client.privateKey());
        String warning =
                "pbft: note: " + receipt + " may verify only with the cluster.json of era " + receiptEra + ": ";
        // A faulty replica can alter any proof that is not verified here.
        ClusterConfig trusted = KnownEras.loadBeside(configFile, client.cluster())
                .findConfig(fromEra, List.of())
                .orElse(client.cluster());
        try {
            if (!EraHistoryQuery.save(
                    pathFor(receipt), key, client.cluster(), trusted, fromEra, receiptEra, client.deadline())) {
                err.println(warning + "no replica supplied the changes since era " + fromEra);
                return;
            }
            err.println("pbft: keep " + pathFor(receipt) + " with " + receipt
                    + ", to verify it with a cluster.json of era " + fromEra);
            if (trusted.era().number() > fromEra) {
                err.println("pbft: note: cannot check the changes before era "
                        + trusted.era().number()
                        + ", because there is no " + KnownEras.fileName(fromEra) + " next to " + configFile
                        + ". Run 'pbft verify' with the cluster.json of era " + fromEra
                        + " before you rely on " + receipt);
            }
        } catch (IOException e) {
            err.println(warning + "cannot write " + pathFor(receipt) + ": " + Phrases.describeFileError(e));
        }
    }

    /** Passes the proofs that accompany a receipt to {@code reader}, which must verify them, and returns its result. */
    public static <T> T read(
            InputFile receipt, PrintWriter err, Function<Iterable<EraProofChain.ProofResponse>, T> reader) {
        if (!receipt.isRegularFile() || !Files.exists(pathFor(receipt.path()))) {
            return reader.apply(List.of());
        }
        Path file = pathFor(receipt.path());
        try (BufferedInputStream in = new BufferedInputStream(Files.newInputStream(file))) {
            return reader.apply(decode(in));
        } catch (IOException | UncheckedIOException | MalformedMessage e) {
            err.println("pbft: note: ignoring " + file + ", which is unreadable or corrupt: " + e.getMessage());
            return reader.apply(List.of());
        }
    }

    /** Decodes the content of such a file lazily. A corrupt page ends the iteration with an {@link UncheckedIOException}. */
    public static Iterable<EraProofChain.ProofResponse> decode(BufferedInputStream in) throws IOException {
        return EraProofChain.isResponse(InputFile.peek(in, 1))
                ? List.of(EraProofChain.decodeResponse(Bytes.wrap(in.readNBytes(Limits.FRAME_BYTES_MAX))))
                : EraHistory.singleUseIterable(() -> readPage(in));
    }

    private static Optional<EraProofChain.ProofResponse> readPage(InputStream in) {
        try {
            return EraHistory.read(new DataInputStream(in));
        } catch (EOFException e) {
            throw new UncheckedIOException("it is truncated", e);
        } catch (MalformedMessage e) {
            throw new UncheckedIOException(e.getMessage(), new IOException(e));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
