package io.pbft.cli.cluster;

import io.pbft.cli.probe.ClientKey;
import io.pbft.cli.probe.HistoryQuery;
import io.pbft.cli.support.Failures;
import io.pbft.cli.support.InputFile;
import io.pbft.client.ClientConfig;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.proof.EraProofChain;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The file {@code RECEIPT.eras}, which holds the era transition proofs that lead from an earlier {@code cluster.json}
 * to the replicas that signed a receipt. It is a separate file, so that existing verifiers can read the receipt.
 */
public final class ReceiptHistory {
    private ReceiptHistory() {}

    private static Path file(Path receipt) {
        return receipt.resolveSibling(receipt.getFileName() + ".eras");
    }

    /** Fetches and saves the proofs, if any are needed. The operation has been executed, so a failure only warns. */
    public static void save(Path receipt, ClientConfig client, long fromEra, long receiptEra, PrintWriter err) {
        if (fromEra >= receiptEra || !Files.isRegularFile(receipt)) {
            return;
        }
        ClientKey key = new ClientKey(client.clientId(), client.privateKey());
        Optional<Bytes> history = HistoryQuery.fetch(key, client.cluster(), fromEra, receiptEra, client.deadline());
        String warning = "pbft: warning: the receipt may verify only with the cluster.json of era " + receiptEra + ": ";
        if (history.isEmpty()) {
            err.println(warning + "no replica supplied the changes since era " + fromEra);
            return;
        }
        try {
            Files.write(file(receipt), history.get().toByteArray());
            err.println("pbft: keep " + file(receipt) + " with the receipt, to verify it with a cluster.json of era "
                    + fromEra);
        } catch (IOException e) {
            err.println(warning + "cannot write " + file(receipt) + ": " + Failures.reason(e));
        }
    }

    /** Reads the proofs that accompany a receipt. The caller must verify them. */
    public static EraProofChain.Answer read(InputFile receipt, PrintWriter err) {
        if (!receipt.isRegularFile() || !Files.exists(file(receipt.path()))) {
            return EraProofChain.Answer.NONE;
        }
        Path file = file(receipt.path());
        try (InputStream in = Files.newInputStream(file)) {
            return EraProofChain.readAnswer(Bytes.wrap(in.readNBytes(Limits.FRAME_BYTES_MAX)));
        } catch (IOException | MalformedMessage e) {
            err.println("pbft: warning: ignoring " + file + ", which is unreadable or corrupt: " + e.getMessage());
            return EraProofChain.Answer.NONE;
        }
    }
}
