package io.pbft.audit.observer;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.history.KeyLookup;
import io.pbft.audit.history.OperationText;
import io.pbft.audit.history.ProvenKey;
import io.pbft.audit.observer.ObserverEndpoint.RequestException;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.LedgerProver;
import io.pbft.replica.table.RowName;
import io.pbft.support.text.Json;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;

/** Turns the requests for keys and receipts into proofs, and describes those proofs as JSON. Thread-safe. */
public final class Lookups {
    /** Building a proof can hold a whole batch in memory, so only a few are built at once. */
    private static final int CONCURRENT_PROOFS_MAX = 4;

    /** Never held while waiting for a client. */
    private final Semaphore permits = new Semaphore(CONCURRENT_PROOFS_MAX, true);

    /** A search reads far more than a proof, so searches wait only for each other. */
    private final Semaphore searchPermit = new Semaphore(1, true);

    private final Observer observer;
    private final LedgerSource source;

    public Lookups(Observer observer, LedgerSource source) {
        this.observer = observer;
        this.source = source;
    }

    /** Proves the key in the parameter {@code hex}, within the optional {@code service}. */
    public KeyLookup key(Map<String, String> query) throws InterruptedException {
        return lookUp(query.getOrDefault("service", ""), requestedKey(query));
    }

    private KeyLookup lookUp(String service, Bytes key) throws InterruptedException {
        permits.acquire();
        try {
            return observer.lookUp(service, key).get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e);
        } finally {
            permits.release();
        }
    }

    /** With the parameter {@code table}, the parameter {@code hex} has the text of a row's key. */
    private Bytes requestedKey(Map<String, String> query) throws InterruptedException {
        Bytes key = readableKey(query);
        if (query.getOrDefault("table", "").isEmpty()) {
            return key;
        }
        try {
            RowName row = new RowName(query.getOrDefault("table", ""), key.toUtf8());
            KeyLookup layout = lookUp(query.getOrDefault("service", ""), row.layoutKey());
            return row.storedKey(layout.proof().path().value());
        } catch (IllegalArgumentException e) {
            throw new RequestException(400, "cannot find the row: " + e.getMessage());
        }
    }

    /** Lists the newest changes of that key, or those {@code before} the end of an earlier response. */
    public ObjectNode history(Map<String, String> query) throws InterruptedException {
        String before = query.get("before");
        if (before != null && !before.matches("[0-9]{1,18}")) {
            throw new RequestException(400, "before must be the field older of an earlier response");
        }
        Bytes key = requestedKey(query);
        searchPermit.acquire();
        try {
            return observer.changesOf(
                    query.getOrDefault("service", ""), key, before == null ? Long.MAX_VALUE : Long.parseLong(before));
        } finally {
            searchPermit.release();
        }
    }

    private Bytes readableKey(Map<String, String> query) {
        String service = query.getOrDefault("service", "");
        Bytes key;
        Bytes stored;
        try {
            key = Bytes.fromHex(query.getOrDefault("hex", ""));
            stored = ProvenKey.storedKey(service, key);
        } catch (IllegalArgumentException e) {
            throw new RequestException(400, "expected hexadecimal digits in hex, and a valid name in service");
        }
        if (stored.isEmpty() || stored.size() > Limits.KEY_BYTES_MAX) {
            throw new RequestException(400, "the key must have 1 to " + Limits.KEY_BYTES_MAX + " bytes");
        }
        observer.keyReadProblem().ifPresent(problem -> {
            throw new RequestException(503, problem);
        });
        return key;
    }

    /** Proves that the ledger records the operation and the result of a receipt. */
    LedgerProof.Inclusion receipt(Bytes encoding) throws InterruptedException {
        Receipt receipt;
        try {
            receipt = Receipt.decode(encoding);
        } catch (Receipt.MalformedReceipt e) {
            throw new RequestException(400, "the file is not a receipt: " + e.getMessage());
        }
        permits.acquire();
        try {
            return new LedgerProver(source).inclusion(receipt.leaf(), receipt.operation(), receipt.result());
        } finally {
            permits.release();
        }
    }

    static ObjectNode describe(LedgerProof.Inclusion proof) {
        ReplyLeaf leaf = proof.leaf();
        return Json.object()
                .put("headSeq", proof.head().seq())
                .put("entry", proof.entryPath().index())
                .put("seq", leaf.seq())
                .put("time", Instant.ofEpochMilli(leaf.timeMillis()).toString())
                .put("client", leaf.client())
                .put("outcome", leaf.outcome().name())
                .put("operationText", OperationText.operation(leaf.client(), proof.operation()))
                .put(
                        "resultText",
                        OperationText.result(leaf.client(), proof.operation(), leaf.outcome(), proof.result()));
    }
}
