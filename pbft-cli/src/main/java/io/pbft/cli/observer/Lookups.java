package io.pbft.cli.observer;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.observer.ObserverEndpoint.RequestException;
import io.pbft.cli.support.Json;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.service.Service;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.LedgerProver;
import io.pbft.replica.ledger.proof.ProofFile;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;

/** Turns the requests for keys and receipts into proofs, and describes those proofs as JSON. Thread-safe. */
final class Lookups {
    private final Observer observer;
    private final LedgerSource source;

    Lookups(Observer observer, LedgerSource source) {
        this.observer = observer;
        this.source = source;
    }

    /** Proves the key in the parameter {@code hex}, within the optional {@code service}. */
    LedgerProof.Key key(Map<String, String> query) throws InterruptedException {
        Bytes key;
        try {
            String service = query.getOrDefault("service", "");
            Bytes prefix = service.isEmpty() ? Bytes.EMPTY : Service.prefix(service);
            key = prefix.concat(Bytes.fromHex(query.getOrDefault("hex", "")));
        } catch (IllegalArgumentException e) {
            throw new RequestException(400, "expected hexadecimal digits in hex, and a valid name in service");
        }
        if (key.isEmpty() || key.size() > Limits.KEY_BYTES_MAX) {
            throw new RequestException(400, "the key must have 1 to " + Limits.KEY_BYTES_MAX + " bytes");
        }
        observer.keyReadProblem().ifPresent(problem -> {
            throw new RequestException(503, problem);
        });
        try {
            return observer.proveKey(key).get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e);
        }
    }

    /** Proves that the ledger records the operation and the result of the receipt in a request's body. */
    LedgerProof.Inclusion receipt(InputStream body) throws IOException {
        byte[] encoding = body.readNBytes(ProofFile.CONTENT_BYTES_MAX + 1);
        if (encoding.length > ProofFile.CONTENT_BYTES_MAX) {
            throw new RequestException(413, "the file is too large for a receipt");
        }
        Receipt receipt;
        try {
            receipt = Receipt.decode(Bytes.wrap(encoding));
        } catch (Receipt.MalformedReceipt e) {
            throw new RequestException(400, "the file is not a receipt: " + e.getMessage());
        }
        return new LedgerProver(source).inclusion(receipt.leaf(), receipt.operation(), receipt.result());
    }

    static ObjectNode describe(LedgerProof.Key proof) {
        Optional<Bytes> value = proof.path().value();
        ObjectNode document = Json.object().put("headSeq", proof.head().seq()).put("present", value.isPresent());
        Json.putTextOrHex(document, "key", proof.path().key());
        value.ifPresent(bytes -> Json.putTextOrHex(document, "value", bytes));
        return document;
    }

    static ObjectNode describe(LedgerProof.Inclusion proof) {
        ReplyLeaf leaf = proof.leaf();
        return Json.object()
                .put("headSeq", proof.head().seq())
                .put("entry", proof.entryPath().index())
                .put("seq", leaf.seq())
                .put("time", Instant.ofEpochMilli(leaf.timeMillis()).toString())
                .put("client", leaf.client())
                .put("outcome", leaf.outcome().name());
    }
}
