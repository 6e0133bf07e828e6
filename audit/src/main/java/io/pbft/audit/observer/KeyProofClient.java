package io.pbft.audit.observer;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.audit.history.ProvenKey;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.replica.table.RowName;
import io.pbft.support.CliException;
import io.pbft.support.text.Literal;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Requests the proof of a key or row from an observer, and checks that the proof is about that key. */
public final class KeyProofClient {
    private static final int ROW_ATTEMPTS_MAX = 10;

    private final LedgerSource source;
    private final String location;
    private final Optional<String> service;

    /** @param location the directory or URL of {@code source} */
    public KeyProofClient(LedgerSource source, String location, Optional<String> service) {
        this.source = source;
        this.location = location;
        this.service = service;
    }

    /**
     * A forged layout would yield a valid proof that the wrong key is absent. Both proofs must therefore have the same state, so
     * that the verification of the row's head covers the layout. The observer's head may advance between two requests.
     */
    public LedgerProof proveRow(RowName row) {
        for (int attempt = 0; attempt < ROW_ATTEMPTS_MAX; attempt++) {
            LedgerProof.Key layout = fetchProof(row.layoutKey());
            LedgerProof.Key proof = proveKey(row.storedKey(layout.path().value()));
            if (proof.head().state().equals(layout.head().state())) {
                return proof;
            }
        }
        throw CliException.failed(source + " did not prove the row and the layout of its table for the same state."
                + " Wait until that observer has caught up, or try a different one");
    }

    public LedgerProof.Key proveKey(Bytes key) {
        Bytes stored = ProvenKey.storedKey(service.orElse(""), key);
        CliException.checkRange("the size of --key", key.size(), 1, Limits.KEY_BYTES_MAX - stored.size() + key.size());
        LedgerProof.Key proof = fetchProof(key);
        if (service.isEmpty() && proof.path().value().isEmpty()) {
            requireAbsentElsewhere(key, fetch(keyQuery(key)));
        }
        return proof;
    }

    private String keyQuery(Bytes key) {
        return "key?hex=" + key.toHex() + "&service=" + service.orElse("");
    }

    /**
     * Requests the proof without its history, so that the response is bounded. The history comes from the files. The caller
     * confirms a disclosure when it exports the proof.
     */
    private LedgerProof.Key fetchProof(Bytes key) {
        String name = service.orElse("");
        Bytes stored = ProvenKey.storedKey(name, key);
        Bytes response = Files.isDirectory(Path.of(location))
                ? Bytes.EMPTY
                : fetch("proof/" + keyQuery(key) + "&disclose=true&fromEra=" + Era.NUMBER_MAX);
        if (response.isEmpty()) {
            throw CliException.usage(
                    "cannot prove a key, because " + source + " has no state. Pass the URL of an observer");
        }
        if (!(readProof(response) instanceof LedgerProof.Key proof)
                || !proof.path().key().equals(stored)
                || ProvenKey.of(proof).decoded() != ProvenKey.encodesKeys(name)) {
            throw CliException.failed(
                    source + " sent a proof that is not about this key. Upgrade that observer, or try a different one");
        }
        return proof;
    }

    /** An absence is rarely the statement that a user wants if they have only forgotten {@code --service}. */
    private static void requireAbsentElsewhere(Bytes key, Bytes lookup) {
        List<String> services = new ArrayList<>();
        try {
            new ObjectMapper()
                    .readTree(lookup.toByteArray())
                    .path("presentIn")
                    .forEach(name -> services.add(Literal.of(name.asText())));
        } catch (IOException e) {
            throw new UncheckedIOException("the observer's response about the key is not JSON", e);
        }
        if (!services.isEmpty()) {
            throw CliException.usage("the key " + Literal.of(key) + " is absent from the unnamed service, but present"
                    + " in " + String.join(" and ", services) + ". Pass --service NAME to prove its value, or"
                    + " --service '' to prove that absence");
        }
    }

    private Bytes fetch(String route) {
        return LedgerReader.await(source.read(route, 0, LedgerSource.READ_BYTES_MAX));
    }

    private static LedgerProof readProof(Bytes file) {
        try {
            return ProofFile.readUnverified(new ByteArrayInputStream(file.toByteArray()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
