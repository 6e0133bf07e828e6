package io.pbft.audit.history;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.checkpoint.tree.KeyPath;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Service;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.replica.ledger.replay.CertifiedState;
import io.pbft.support.text.Json;
import io.pbft.support.text.Literal;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * An observer's response to a request for a key.
 *
 * @param presentIn the other services that have the key, if it is absent. The proof does not cover this hint
 * @param unknownService whether the key's named service has no data at all, which suggests a misspelled name
 */
public record KeyLookup(LedgerProof.Key proof, List<String> presentIn, boolean unknownService) {
    /** Leaves half of a proof's capacity for the paths. */
    private static final int VALUE_BYTES_MAX = ProofFile.CONTENT_BYTES_MAX / 2;

    /**
     * Proves a key, as the clients of its service name it.
     *
     * @throws ProofException if the value is too large for a proof
     */
    public static KeyLookup of(CertifiedState state, String service, Bytes key) {
        Map<Bytes, KeyPath> paths = new LinkedHashMap<>();
        Optional<Bytes> value = ProvenKey.read(
                service,
                key,
                stored -> paths.computeIfAbsent(stored, state::path).value());
        if (value.isPresent() && value.get().size() > VALUE_BYTES_MAX) {
            throw new ProofException("the key is present, but its value has "
                    + value.get().size() + " bytes, and a proof can contain only " + VALUE_BYTES_MAX);
        }
        Bytes main = ProvenKey.storedKey(service, key);
        List<KeyPath> related =
                paths.values().stream().filter(path -> !path.key().equals(main)).toList();
        return new KeyLookup(
                new LedgerProof.Key(state.head(), paths.computeIfAbsent(main, state::path), related),
                value.isPresent() ? List.of() : servicesWith(key, state),
                value.isEmpty() && !service.isEmpty() && !state.serviceNames().contains(service));
    }

    private static List<String> servicesWith(Bytes key, CertifiedState state) {
        return Stream.concat(Stream.of(""), state.serviceNames().stream())
                .filter(service -> ProvenKey.storedKey(service, key).size() <= Limits.KEY_BYTES_MAX)
                .filter(service -> ProvenKey.read(
                                service, key, stored -> state.path(stored).value())
                        .isPresent())
                .toList();
    }

    public ObjectNode toJson() {
        ProvenKey proven = ProvenKey.of(proof);
        ObjectNode document = Json.object()
                .put("headSeq", proof.head().seq())
                .put("present", proven.value().isPresent())
                .put(
                        "statement",
                        unknownService
                                ? "The state has no service named " + Literal.of(proven.service())
                                        + " with any data. Check the name."
                                : proven.describe());
        Bytes prefix = proven.service().isEmpty() ? Bytes.EMPTY : Service.prefix(proven.service());
        Json.putTextOrHex(document, "key", prefix.concat(proven.key()));
        proven.value()
                .ifPresent(value -> Json.putTextOrHex(document.put("valueText", Literal.of(value)), "value", value));
        presentIn.forEach(document.putArray("presentIn")::add);
        return document;
    }
}
